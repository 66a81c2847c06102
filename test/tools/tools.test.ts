import {cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync} from 'node:fs';
import {join, resolve} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {runCommand} from '../cli/test-process.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';

const directory = temporaryDirectory();

const runTool = (name: string, ...args: string[]) =>
	runCommand(args, {cwd: directory, script: resolve('test/tools', `${name}.ts`)});

describe('run-script', () => {
	const runScript = (script: string) => {
		writeFileSync(join(directory, 'script.txt'), script);
		return runTool('run-script', 'script.txt');
	};

	test('prints the trace of a script', async () => {
		const result = await runScript(
			'steps 0a 1a 2a\nestablish leader # comment\ncrash 1a\n---\nan earlier trace',
		);
		expect(result).toMatchObject({code: 0, stderr: ''});
		expect(result.stdout).toContain('> crash 1a\n  1a crashes\n\n> final state\n');
	});

	test('prints the command that failed', async () => {
		const result = await runScript('replicas 3\nrun 20 ticks\nexpect leader 2\nrun 1 tick');
		expect(result).toMatchObject({code: 1, stderr: ''});
		expect(result.stdout).toMatch(/> expect leader 2\n\nFAIL line 3, "expect leader 2": leader: 0\n$/);
	});
});

test.each(['bench/main.ts', 'test/tools/executable.ts', 'test/tools/pack-node.ts'])(
	'%s explains its usage, and refuses an unknown flag in one line',
	async path => {
		const options = {cwd: temporaryDirectory(), script: resolve(path)};
		const {code, stdout, stderr} = await runCommand(['--help'], options);
		expect([code, stdout + stderr]).toEqual([0, expect.stringContaining('npm run ')]);
		expect(await runCommand(['--hepl'], options)).toEqual({
			code: 2,
			stdout: '',
			stderr: expect.stringMatching(/^.+\n$/),
		});
		expect(readdirSync(options.cwd)).toEqual([]);
	},
);

test('model-check reports each scope', async () => {
	const {code, stdout} = await runTool('model-check', '--states', '10', '--json');
	expect(code).toBe(0);
	expect(JSON.parse(stdout)).toMatchObject({ok: true, scopes: expect.any(Array)});
});

describe('simulate', () => {
	test('reports no slot count for a reconfiguration run', async () => {
		const {code, stdout} = await runTool('simulate', '--seed', '8');
		expect(code).toBe(0);
		expect(stdout).toMatch(/^seed 8: node, .* events, \d+ commands$/m);
	});

	test('reports the seed of a run that fails', async () => {
		const folder = join(directory, 'with-bug');
		for (const part of ['source', 'cli', 'test']) cpSync(part, join(folder, part), {recursive: true});
		symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
		writeFileSync(join(folder, 'package.json'), '{"type": "module"}');
		// Inject a bug: one replica out of three counts as a majority.
		const path = join(folder, 'source/consensus/views.ts');
		const text = readFileSync(path, 'utf8');
		writeFileSync(path, text.replace('Math.floor(voters / 2) + 1;', 'Math.ceil(voters / 3);'));
		expect(readFileSync(path, 'utf8')).not.toBe(text);
		const {code, stdout} = await runCommand(['--seed', '1', '--runs', '20', '--json'], {
			cwd: folder,
			script: join(folder, 'test/tools/simulate.ts'),
		});
		expect(code).toBe(1);
		expect(JSON.parse(stdout)).toMatchObject({ok: false, failedSeed: expect.any(Number)});
	});
});
