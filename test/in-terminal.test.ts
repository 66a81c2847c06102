import {spawnSync} from 'node:child_process';
import {expect} from '@jest/globals';
import {testWithTools} from './support/tools.ts';

const test = testWithTools(
	['bash', 'script'],
	process.platform === 'linux' ? undefined : 'it needs util-linux',
);

test('.ci/in-terminal gives a command a terminal, and keeps its exit code and the lines that stay', async () => {
	const progress = `\nRUNS one\nTests: 0${'\r\u001b[K\r\u001b[1A'.repeat(2)}`;
	const output = `\u001b[31mFAIL\u001b[0m one\n${progress}${progress}SKIPPED two\n`;
	const script = 'test -t 1 && echo "$TERM CI=$CI"; printf %s "$0"; exit 3';
	const env = {...process.env, CI: 'true'};
	const {status, stdout} = spawnSync('.ci/in-terminal', ['sh', '-c', script, output], {
		env,
		encoding: 'utf8',
	});
	expect({status, stdout}).toEqual({status: 3, stdout: 'xterm-256color CI=\nFAIL one\nSKIPPED two\n'});
});
