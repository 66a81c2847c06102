import {execFileSync} from 'node:child_process';
import {mkdirSync, readFileSync, symlinkSync, writeFileSync} from 'node:fs';
import {dirname, join, resolve} from 'node:path';
import {fileURLToPath} from 'node:url';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {createProject} from '../../support/project-folder.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {runCommand, TestProcess} from '../test-process.ts';

const textOf = (path: string) => readFileSync(path, 'utf8');
const notice = 'using the built-in cluster.json, with all replicas on this machine\n';

describe('installed package', () => {
	const prefix = temporaryDirectory();
	const modules = join(prefix, 'node_modules');
	const program = join(modules, 'paxos-chat');
	const folder = join(prefix, 'empty');
	const script = join(modules, '.bin', 'paxos-chat');
	let shipped = '';

	/** Emulates `npm install FILE`, but symlinks the dependencies from this checkout. */
	beforeAll(async () => {
		for (const path of [program, folder, join(modules, '.bin')]) mkdirSync(path, {recursive: true});
		createProject(prefix);
		const {NODE_OPTIONS: _, ...env} = process.env;
		// Skip the build script: `npm test` has already built dist, and other tests are using it.
		const args = ['pack', '--ignore-scripts', '--silent', '--pack-destination', prefix];
		const file = execFileSync('npm', args, {
			env: {...env, NO_UPDATE_NOTIFIER: '1'},
			encoding: 'utf8',
		}).trim();
		execFileSync('tar', ['-xzf', join(prefix, file), '-C', program, '--strip-components=1']);
		const {bin, dependencies} = JSON.parse(textOf(join(program, 'package.json')));
		for (const name of Object.keys(dependencies)) {
			mkdirSync(dirname(join(modules, name)), {recursive: true});
			symlinkSync(resolve('node_modules', name), join(modules, name));
		}

		symlinkSync(join(program, bin['paxos-chat']), script);

		// The default ports may be in use on this machine.
		const config = join(program, 'cluster.json');
		shipped = textOf(config);
		const replicas = (await freePorts(3)).map((port, id) => ({id, host: '127.0.0.1', port}));
		writeFileSync(config, JSON.stringify({...JSON.parse(shipped), f: 1, replicas}));
	});

	test('contains the license, and has no install scripts', () => {
		const {scripts, license} = JSON.parse(textOf(join(program, 'package.json')));
		expect(textOf(join(program, 'LICENSE'))).toMatch(new RegExp(`^${license} License`));
		expect(Object.keys(scripts)).not.toEqual(
			expect.arrayContaining([expect.stringMatching(/^(?:pre|post)?install$|^prepare$/)]),
		);
	});

	test('includes the playground', async () => {
		const {stdout} = await runCommand(['playground'], {cwd: folder, script});
		expect(textOf(fileURLToPath(stdout.trim()))).toContain('<title>Break Paxos</title>');
	});

	test('starts the built-in cluster in an empty directory', async () => {
		expect(shipped).toBe(textOf('cluster.json'));
		const {code, stdout, stderr} = await runCommand(['--nick', 'ann'], {
			cwd: folder,
			script,
			input: 'hello\n',
		});
		expect({code, stdout}).toEqual({code: 0, stdout: '#1 ann: hello\n'});
		expect(stderr.replace(/ in \/.*/, '')).toBe(
			`${notice}starting replicas r0 r1 r2; their output goes to data/replicas.log\ncreated a new chat\n`,
		);
		const logs = [0, 1, 2].map(id => textOf(join(folder, 'data', `replica-${id}`, 'chat.jsonl')));
		expect(logs[0]).toContain('"text":"hello"');
		expect(new Set(logs).size).toBe(1);
	});

	test('uses the built-in cluster for all other commands', async () => {
		const run = (...args: readonly string[]) => runCommand(args, {cwd: folder, script});
		const [verify, monitor] = await Promise.all([run('verify'), run('monitor', '--once')]);
		expect(verify).toMatchObject({code: 0, stderr: notice});
		expect(monitor).toMatchObject({code: 3, stderr: expect.stringContaining(notice)});
		expect(await run('restart', '1')).toMatchObject({
			code: 0,
			stderr: notice,
		});
		expect(await run('stop')).toMatchObject({code: 0, stderr: ''});
	});

	test('shows in the TUI that the built-in cluster is used', async () => {
		const program = [process.execPath, script] as const;
		for (const args of [['--read-only'], ['monitor']]) {
			const screen = new TestTerminal(args, {cwd: folder, program});
			await screen
				.waitUntil(text => screen.isAlternate && /using the built-in/.test(text))
				.finally(() => screen.dispose());
		}
	});

	test('exports the client and the consensus core, with types', async () => {
		const path = join(folder, 'example.mts');
		writeFileSync(
			path,
			`import {connect, readConfig} from 'paxos-chat';
import {defaultOptions, Replica} from 'paxos-chat/consensus';

const commands = {keyOf: (command: string) => command, sizeOf: (command: string) => command.length};
const replica = new Replica({...defaultOptions, id: 0, storageId: '0'}, commands, []);
const view: number = replica.status().view;
const start = () => connect({cluster: readConfig('${join(program, 'cluster.json')}')});
const client = await start();
const result = await client.session('bob').submit('from a program');
client.close();
const later = await start();
// The second client has the same identity, so it can reuse the name.
console.log(view, result.status, await later.session('bob').open());
later.close();
`,
		);
		const compiler = [
			'--ignoreConfig',
			'--strict',
			'--noEmit',
			'--skipLibCheck',
			'--target',
			'es2023',
			'--module',
			'nodenext',
		];
		execFileSync(process.execPath, [
			resolve('node_modules/typescript/bin/tsc'),
			...[...compiler, '--types', 'node', '--typeRoots', resolve('node_modules/@types')],
			path,
		]);
		const cluster = new TestProcess(['cluster'], {cwd: folder, script});
		try {
			const {code, stdout, stderr} = await runCommand([], {cwd: folder, script: path});
			expect({code, stdout, stderr}).toEqual({code: 0, stdout: '-1 ok undefined\n', stderr: ''});
		} finally {
			await cluster.stop('SIGTERM');
		}
	});
});
