import {execFileSync, spawn} from 'node:child_process';
import {once} from 'node:events';
import {join} from 'node:path';
import {expect, jest, test} from '@jest/globals';
import {lookUp} from '../../../source/common/sockets/lookup.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {failLookup, newHostName, replaceResolver} from '../../support/resolver.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {testWithTools} from '../../support/tools.ts';

test('attempts share a pending lookup', async () => {
	const asked = replaceResolver(() => ['192.0.2.1']);
	const host = newHostName();
	await Promise.all([lookUp(host), lookUp(host)]);
	expect(asked).toEqual([host]);
});

test.each<[string, () => Promise<string[]>, string]>([
	['follows a changed address', async () => ['192.0.2.2'], '192.0.2.2'],
	['forgets a deleted name', () => failLookup('ENOTFOUND'), 'ENOTFOUND'],
	['keeps the address while DNS is unreachable', () => failLookup('EAI_AGAIN'), '192.0.2.1'],
	['keeps the address while DNS is silent', () => new Promise(() => {}), '192.0.2.1'],
])('a second lookup %s', async (_, second, expected) => {
	const clock = jest.spyOn(performance, 'now').mockReturnValue(0);
	onCleanup(() => clock.mockRestore());
	const asked: readonly string[] = replaceResolver(() => (asked.length === 1 ? ['192.0.2.1'] : second()));
	const host = newHostName();
	await lookUp(host);
	expect(
		await lookUp(host).then(
			([first]) => first!.address,
			({code}) => code,
		),
	).toBe(expected);
	expect(asked).toHaveLength(2);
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
