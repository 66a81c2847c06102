import {execFile, spawn} from 'node:child_process';
import {once} from 'node:events';
import {cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync} from 'node:fs';
import {dirname, join} from 'node:path';
import {fileURLToPath} from 'node:url';
import {promisify} from 'node:util';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {attempt} from '../../../source/common/system-errors.ts';
import {root, textOf} from '../../source-files.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {TestDirectory, waitUntil} from '../test-process.ts';

const execute = promisify(execFile);
const buildScript = join(root, 'test/tools/executable.ts');
const manifest = JSON.parse(textOf('package.json'));

describe('the build of the executable', () => {
	/** Copies this Node into the layout of an archive from nodejs.org, which has this licence. */
	function installNode(license: string | undefined) {
		const prefix = temporaryDirectory();
		const node = join(prefix, 'bin/node');
		cpSync(process.execPath, node);
		if (license !== undefined) writeFileSync(join(prefix, 'LICENSE'), license);
		return {prefix, node, release: join(prefix, 'release')};
	}

	test('takes the licence of the Node that runs it', async () => {
		const license = 'Node.js is licensed for use in this test.\n';
		const {prefix, node, release} = installNode(license);
		// The injection that follows the licences takes long, and is tested below, so this build is killed.
		const env = {...process.env, TMPDIR: prefix};
		const build = spawn(node, [buildScript, release], {
			env,
			detached: true,
			stdio: ['ignore', 'ignore', 'inherit'],
		});
		const exited = once(build, 'exit');
		onCleanup(() => {
			attempt(() => process.kill(-build.pid!, 'SIGKILL'));
			return exited;
		});
		// The executable appears once the licences are complete.
		await waitUntil(() => existsSync(join(release, 'paxos-chat')), 'the copy of Node');
		expect(readFileSync(join(release, 'LICENSES.txt'), 'utf8')).toContain(
			`Node.js ${process.versions.node}\n\n${license}`,
		);
	}, 180_000);

	test.each([undefined, 'MIT License\n'])('says what it needs if the licence there is %j', async license => {
		const {node, release} = installNode(license);
		await expect(execute(node, [buildScript, release])).rejects.toMatchObject({
			code: 1,
			stderr: expect.stringMatching(/^[^\n]*must include Node's licence[^\n]*nodejs\.org[^\n]*\n$/),
		});
	});
});

describe('the single executable, without Node on the PATH', () => {
	const release = temporaryDirectory();
	const executable = join(release, 'paxos-chat');
	const environmentIn = (home: string) => ({HOME: home, PATH: release, PAXOS_CHAT_COMMAND: ''});

	/** Runs the executable in a directory that is also the user's home. Rejects unless it exits with 0. */
	function run(home: string, args: readonly string[], input = '') {
		const running = execute('paxos-chat', args, {cwd: home, env: environmentIn(home)});
		running.child.stdin!.end(input);
		return running;
	}

	beforeAll(() => execute(process.execPath, [buildScript, release]), 180_000);

	test('knows its version, and comes with the licences of Node and of every dependency', async () => {
		expect((await run(temporaryDirectory(), ['--version'])).stdout).toBe(`${manifest.version}\n`);
		const licenses = readFileSync(join(release, 'LICENSES.txt'), 'utf8');
		expect(licenses).toContain(`Node.js ${process.versions.node}\n`);
		// Only the node uses devalue.
		const {devalue: _, ...dependencies} = manifest.dependencies;
		for (const [name, version] of Object.entries(dependencies))
			expect(licenses).toContain(`\n${name} ${version}\n`);
	});

	test('unpacks the playground', async () => {
		const home = temporaryDirectory();
		const {stdout} = await run(home, ['playground']);
		expect(readFileSync(fileURLToPath(stdout.trim()), 'utf8')).toBe(textOf('dist/playground.html'));
	});

	test('reads the built-in configuration without writing to the home directory', async () => {
		const home = temporaryDirectory();
		await expect(run(home, ['kill', '9'])).rejects.toThrow(/a replica of the cluster: 0, 1, 2/);
		expect(readdirSync(home)).toEqual([]);
	});

	test('starts replicas from the TUI, formats a message, and survives the loss of the leader', async () => {
		const {path} = await TestDirectory.create(1);
		const terminal = new TestTerminal(['--nick', 'ann'], {
			cwd: path,
			program: [executable],
			environment: environmentIn(path),
		});
		await terminal.waitUntil(/up 3\/3/);
		// The emoji, the link and the emphasis each need a package that is loaded lazily.
		await terminal.type('*hello* :smile: https://example.org\r');
		await terminal.waitUntil(/✓ \*hello\* 😄 https:\/\/example\.org/);
		await run(path, ['kill', '0']);
		await terminal.type('still here\r');
		await terminal.waitUntil(/✓ still here/);
	}, 180_000);

	test("runs no code from the files beside it, even if DEV asks for Ink's developer tools", async () => {
		const {path} = await TestDirectory.create(0);
		const proof = join(path, 'proof');
		const code = `process.getBuiltinModule('node:fs').writeFileSync(${JSON.stringify(proof)}, '');`;
		for (const name of ['devtools.js', 'node_modules/react-devtools-core/index.js']) {
			mkdirSync(dirname(join(release, name)), {recursive: true});
			writeFileSync(join(release, name), code);
		}

		const terminal = new TestTerminal(['--nick', 'ann'], {
			cwd: path,
			program: [executable],
			environment: {...environmentIn(path), DEV: 'true', NODE_ENV: 'development'},
		});
		await terminal.waitUntil(/up 1\/1/);
		expect(terminal.rawOutput).not.toContain('Error');
		expect(existsSync(proof)).toBe(false);
	}, 180_000);

	test('logs no packets, whatever DEBUG says', async () => {
		const {path} = await TestDirectory.create(0);
		const env = {...environmentIn(path), DEBUG: '*'};
		const running = execute('paxos-chat', ['--nick', 'ann'], {cwd: path, env});
		running.child.stdin!.end('hunter2\n');
		const {stdout, stderr} = await running;
		expect(stdout).toContain('ann: hunter2\n');
		expect(stderr + readFileSync(join(path, 'data/replicas.log'), 'utf8')).not.toContain('hunter2');
	}, 180_000);

	test('invites a member over TLS, and names itself in hints', async () => {
		const {path} = await TestDirectory.create(1, {open: false, tls: true});
		await run(path, ['secret']);
		expect(readFileSync(join(path, 'cluster.json'), 'utf8')).toContain('"certificate"');
		await run(path, ['--nick', 'ann', '--leave-running'], 'welcome\n');
		const bob = temporaryDirectory();
		const joined = await run(bob, ['join'], (await run(path, ['invite', 'bob'])).stdout);
		expect(joined.stdout).toMatch(/run: paxos-chat\n"local" is your default chat\n$/);
		expect((await run(bob, [], 'thanks\n')).stdout).toContain('bob: thanks\n');
	}, 180_000);

	test('runs a scenario of the demo, whose replicas and clients are copies of itself', async () => {
		const {stdout} = await run(temporaryDirectory(), ['demo', 'normal-operation:5']);
		expect(stdout).toContain('PASS');
	}, 180_000);
});
