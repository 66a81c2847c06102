import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {expect} from '@jest/globals';
import {isAlive} from '../../../../source/chat/storage/directory/process-file.ts';
import {waitUntil} from '../../../cli/test-process.ts';
import {testWithProc} from '../../../support/tools.ts';

testWithProc('isAlive is false for a zombie process', async () => {
	// `exec` replaces the shell with a program that never reaps the child.
	const parent = spawn('sh', ['-c', 'sleep 60 & echo $!; exec cat'], {
		stdio: ['pipe', 'pipe', 'inherit'],
	});
	try {
		const [output] = await once(parent.stdout, 'data');
		const child = Number(output);
		// The echo shows that the shell is gone.
		parent.stdin.write('\n');
		await once(parent.stdout, 'data');
		process.kill(child, 'SIGKILL');
		expect(isAlive(parent.pid!)).toBe(true);
		await waitUntil(() => !isAlive(child), 'the child to end');
		expect(process.kill(child, 0)).toBe(true);
	} finally {
		parent.kill('SIGKILL');
		await once(parent, 'exit');
	}

	expect(isAlive(parent.pid!)).toBe(false);
});
