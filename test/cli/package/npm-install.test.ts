import {execFile} from 'node:child_process';
import {mkdirSync, readFileSync, realpathSync, symlinkSync} from 'node:fs';
import {delimiter, join} from 'node:path';
import {pathToFileURL} from 'node:url';
import {promisify} from 'node:util';
import {describe, expect, test} from '@jest/globals';
import {root} from '../../source-files.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {runCommand, TestDirectory} from '../test-process.ts';

const run = promisify(execFile);
const installMs = 900_000;

/** Returns the first block of commands below a heading of the manual's page on installing. */
function commandsBelow(heading: string): string {
	const [, section] = readFileSync(join(root, 'docs/installing.md'), 'utf8').split(`# ${heading}\n`);
	return /```sh\n(.*?)```/s.exec(section!)![1]!;
}

/** Returns the environment of a user who has this Node, but none of the checkout's tools. */
function environmentFor(prefix: string): NodeJS.ProcessEnv {
	const tools = temporaryDirectory();
	symlinkSync(process.execPath, join(tools, 'node'));
	const path = process.env.PATH!.split(delimiter).filter(folder => !folder.includes('node_modules'));
	return {...process.env, PATH: [tools, ...path].join(delimiter), npm_config_prefix: prefix};
}

// These tests need the npm registry, and install the last commit rather than the working tree.
describe('the commands in docs/installing.md', () => {
	test.each([
		{heading: 'The npm package', preparation: 'git clone --quiet URL .\n'},
		{heading: 'From a git URL', preparation: ''},
	])(
		'$heading: installs without a warning, and three replicas store a message',
		async ({heading, preparation}) => {
			const prefix = realpathSync(temporaryDirectory());
			mkdirSync(join(prefix, 'lib'));
			const options = {cwd: temporaryDirectory(), env: environmentFor(prefix)};
			const commands = (preparation + commandsBelow(heading)).replaceAll('URL', pathToFileURL(root).href);
			let lastErrors = '';
			for (const line of commands.trim().split('\n'))
				lastErrors = (await run('sh', ['-c', line], options)).stderr;
			expect(lastErrors).not.toMatch(/warn/i);

			const script = join(prefix, 'bin/paxos-chat');
			expect(realpathSync(script)).toBe(join(prefix, 'lib/node_modules/paxos-chat/cli/bin.js'));
			const {path} = await TestDirectory.create(1);
			const result = await runCommand(['--nick', 'ann'], {cwd: path, script, input: 'hello\n'});
			expect(result).toMatchObject({code: 0, stdout: '#1 ann: hello\n'});
			const logs = [0, 1, 2].map(id => readFileSync(join(path, `data/replica-${id}/chat.jsonl`), 'utf8'));
			expect(logs[0]).toContain('"text":"hello"');
			expect(new Set(logs).size).toBe(1);
		},
		installMs,
	);
});
