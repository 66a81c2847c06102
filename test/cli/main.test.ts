import {spawnSync} from 'node:child_process';
import {copyFileSync, openSync, readdirSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {scenarios} from '../../source/demo/index.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {testOnLinux} from '../support/tools.ts';
import {packagesOf} from './imports.ts';
import {failure} from './results.ts';
import {mainScript, runCommand, TestDirectory} from './test-process.ts';

const cwd = temporaryDirectory();

describe('paxos-chat', () => {
	const bin = (...args: string[]) => runCommand(args, {cwd});

	test('prints its version, from dist and from the sources', async () => {
		const {version} = JSON.parse(readFileSync('package.json', 'utf8')) as {version: string};
		const expected = {code: 0, stdout: `${version}\n`, stderr: ''};
		expect(await bin('--version')).toEqual(expected);
		expect(await runCommand(['--version'], {cwd, script: mainScript})).toEqual(expected);
	});

	test.each([
		['22.12.0', 'm.isBuiltin=()=>false'],
		['16.0.0', 'delete m.isBuiltin;delete m.enableCompileCache'],
	])('reports an old Node in one line: %s', async (version, change) => {
		const oldNode = `data:text/javascript,import m from 'node:module';${change};Object.defineProperty(process.versions,'node',{value:'${version}'})`;
		const {code, stderr} = await runCommand(['--version'], {
			cwd,
			environment: {NODE_OPTIONS: `--import "${oldNode}"`},
		});
		expect(code).toBe(2);
		expect(stderr).toMatch(
			new RegExp(`^paxos-chat: needs Node 22\\.13 or later, with SQLite, but this is ${version}: .*\n$`),
		);
	});

	test('names the missing step in a checkout without dist', async () => {
		const script = join(cwd, 'bin.mjs');
		copyFileSync('cli/bin.js', script);
		expect(await runCommand([], {cwd, script})).toEqual(
			failure(2, 'parts of the program are missing: run `npm ci --ignore-scripts=false` first'),
		);
	});

	test('prints help to standard output', async () => {
		const {code, stdout, stderr} = await bin('--help');
		expect({code, stderr}).toEqual({code: 0, stderr: ''});
		expect(stdout).toMatch(/^paxos-chat: .*\n\nUsage: /);
		expect((await bin('kill', '-h')).stdout).toMatch(/^paxos-chat kill ID…: /);
	});

	test('describes all scenarios in order in `demo --help`', async () => {
		const {stdout} = await bin('demo', '--help');
		const entries = scenarios.map(
			({name, description, repetitions: {unit, defaultCount}}) =>
				`${name} ${description} N: ${unit} (default: ${defaultCount})`,
		);
		expect(stdout.replaceAll(/\s+/g, ' ')).toContain(`: ${entries.join(' ')}`);
	});

	test('reports invalid usage in one line on standard error', async () => {
		expect(await bin('--bathc', '3')).toEqual(failure(2, 'unknown flag --bathc; did you mean --batch?'));
		expect(await bin('kil')).toMatchObject({code: 2, stdout: ''});
	});

	test('refuses an invalid or missing cluster.json', async () => {
		writeFileSync(join(cwd, 'bad.json'), '{"f": 1, "replicas": [{"id": 0, "host": "a", "port": "x"}]}');
		expect(await bin('--config', 'bad.json')).toEqual(
			failure(2, 'bad.json: replicas[0].port: must be a whole number from 1 to 65535, got "x"'),
		);
		for (const args of [['monitor', '--once'], ['verify'], ['kill', '0'], ['replica', '0']])
			expect(await bin(...args, '--config', 'none.json')).toEqual(
				failure(2, 'none.json: no such file; specify the file with --config FILE'),
			);
	});

	test('warns that an IRC gateway without replicas cannot accept logins', async () => {
		const directory = await TestDirectory.create(1);
		const gateway = directory.start(['irc', '--listen', '127.0.0.1:0']);
		await gateway.waitForLog(/no replica is responding, .*; start one: .* cluster\n/);
		await gateway.stop('SIGTERM');
	});

	testOnLinux('/dev/full')('reports a full disk when writing to standard output', async () => {
		const {NODE_OPTIONS: _, ...env} = process.env;
		const stdio = ['ignore', openSync('/dev/full', 'w'), 'pipe'] as const;
		const {status, stderr} = spawnSync(process.execPath, ['cli/bin.js', '--help'], {stdio: [...stdio], env});
		expect({status, stderr: stderr.toString()}).toEqual({
			status: 1,
			stderr: 'paxos-chat: standard output: ENOSPC: no space left on device, write\n',
		});
	});

	test('escapes control characters in error messages', async () => {
		const {code, stderr} = await bin('--config', 'a\n\u001b[31mb');
		expect(code).toBe(2);
		expect(stderr).toBe('paxos-chat: a \\u001b[31mb: no such file; specify the file with --config FILE\n');
	});
});

describe('imports', () => {
	test('load only meow and the text decoder for help', () => {
		expect(packagesOf('cli/main.ts').filter(name => !name.startsWith('node:'))).toEqual([
			'meow',
			'@exodus/bytes/encoding-lite.js',
		]);
	});

	test('load Ink only for the TUI', () => {
		for (const file of readdirSync('cli/commands').filter(name => name.endsWith('.ts'))) {
			expect(packagesOf(`cli/commands/${file}`)).not.toContain('ink');
			expect(packagesOf(`cli/commands/${file}`)).not.toContain('react');
		}
	});

	test('load the server only in a replica, and no client in the supervisor', () => {
		for (const name of ['chat', 'batch', 'faults', 'monitor', 'cluster', 'restart', 'verify'])
			expect(packagesOf(`cli/commands/${name}.ts`)).not.toContain('socket.io');
		expect(packagesOf('cli/commands/replica.ts')).toContain('socket.io');
		expect(packagesOf('cli/commands/cluster.ts')).not.toContain('socket.io-client');
	});
});
