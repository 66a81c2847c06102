import {execFileSync, spawn} from 'node:child_process';
import {once} from 'node:events';
import {isIP} from 'node:net';
import {join} from 'node:path';
import {expect, jest, test} from '@jest/globals';
import fc from 'fast-check';
import {lookUp} from '../../../source/common/sockets/lookup.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {failLookup, newHostName, replaceResolver} from '../../support/resolver.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {testWithTools} from '../../support/tools.ts';

const outcomeOf = (host: string) =>
	lookUp(host).then(
		([first]) => first!.address,
		({code}) => code,
	);

test('lookups share one query, reuse a slow answer, and keep an address only through an outage', async () => {
	let nowMs = 0;
	const clock = jest.spyOn(performance, 'now').mockImplementation(() => nowMs);
	onCleanup(() => clock.mockRestore());
	const steps = fc.array(
		fc.record({
			answer: fc.constantFrom('192.0.2.1', '192.0.2.2', 'ENOTFOUND', 'EAI_AGAIN'),
			pauseMs: fc.nat(6),
			durationMs: fc.nat(2),
		}),
	);
	await fc.assert(
		fc.asyncProperty(steps, async sequence => {
			const host = newHostName();
			let expected = '';
			let expiresAtMs = 0;
			for (const {answer, pauseMs, durationMs} of sequence) {
				const asked = replaceResolver(() => {
					nowMs += durationMs;
					return isIP(answer) ? [answer] : failLookup(answer);
				});
				nowMs += pauseMs;
				const isDue = nowMs >= expiresAtMs;
				const outcomes = await Promise.all([outcomeOf(host), outcomeOf(host)]);
				if (isDue && !(answer === 'EAI_AGAIN' && isIP(expected))) expected = answer;
				if (isDue && isIP(answer)) expiresAtMs = nowMs + 3 * durationMs;
				expect(outcomes).toEqual([expected, expected]);
				expect(asked).toEqual(isDue ? [host] : []);
			}
		}),
	);
});

test('a name keeps its address while DNS is silent', async () => {
	const clock = jest.spyOn(performance, 'now').mockReturnValue(0);
	onCleanup(() => clock.mockRestore());
	const host = newHostName();
	replaceResolver(() => ['192.0.2.1']);
	await lookUp(host);
	const asked = replaceResolver(() => new Promise(() => {}));
	expect(await outcomeOf(host)).toBe('192.0.2.1');
	expect(asked).toEqual([host]);
});

testWithTools(['mkfifo', 'getent'])('stuck lookups leave threads for syncing files', async () => {
	const cwd = temporaryDirectory();
	execFileSync('mkfifo', ['aliases'], {cwd});
	const script = `
		import {writeFile} from 'node:fs/promises';
		import {lookUp} from '${new URL('../../../source/common/sockets/lookup.ts', import.meta.url)}';
		let finished = 0;
		for (let index = 0; index < 8; index++) lookUp('host' + index).catch(() => finished++);
		await writeFile('journal', 'vote', {flush: true});
		console.log('synced after ' + finished + ' lookups');`;
	// glibc opens this file during each lookup, and opening a FIFO blocks.
	const env = {HOSTALIASES: join(cwd, 'aliases')};
	const child = spawn(process.execPath, ['--input-type=module', '-e', script], {cwd, env});
	onCleanup(() => child.kill('SIGKILL'));
	expect(String(await once(child.stdout, 'data'))).toBe('synced after 0 lookups\n');
});
