import {once} from 'node:events';
import {readFileSync} from 'node:fs';
import {type AddressInfo, createServer} from 'node:net';
import {join} from 'node:path';
import {beforeAll, expect, jest, test} from '@jest/globals';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {longestLog, parseLog} from '../../../source/load/history-checker.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {failure, success} from '../results.ts';
import {TestDirectory, waitUntil} from '../test-process.ts';

/** These tests start real replicas, which is slow on a busy machine. */
jest.setTimeout(180_000);

const directory = new TestDirectory();
beforeAll(async () => {
	await directory.writeConfig(1);
	// Wait for the cluster, or the client might start the replicas itself and stop them when it exits.
	await directory.start(['cluster']).waitForLog(/Ctrl\+C stops them$/m);
	expect(await directory.run(['--nick', 'ann'], 'one\n')).toMatchObject({code: 0});
});

const newAddresses = async (count: number) => (await freePorts(count)).map(port => `127.0.0.1:${port}`);

type ReplicaRow = {readonly id: number; readonly state: string; readonly role: string};
async function replicas(): Promise<readonly ReplicaRow[]> {
	const {stdout} = await directory.run(['monitor', '--once', '--json']);
	return (JSON.parse(stdout) as {readonly replicas: readonly ReplicaRow[]}).replicas;
}

const voterIds = async () =>
	(await replicas()).flatMap(({id, state, role}) => (state === 'up' && role !== 'nonVoting' ? [id] : []));

test('refuses unsafe or invalid reconfigurations', async () => {
	// The commands run concurrently, and each one probes its address by listening on it.
	const [address = '', other = ''] = await newAddresses(2);
	const stranger = createServer().listen(0, '127.0.0.1');
	await once(stranger, 'listening');
	const {port} = stranger.address() as AddressInfo;
	const refusals = [
		[['replace', `0=127.0.0.1:${port}`], /in use/],
		[['add', address], /even/],
		[['add', other, `127.0.0.1:${directory.ports[0]}`], /address/],
		[['remove', '7', '1'], /ID/],
		[['remove', '1'], /even/],
		[['add', 'nonsense'], /HOST:PORT/],
	] as const;
	const answers = await Promise.all(refusals.map(([args]) => directory.run(args)));
	for (const [index, [args, reason]] of refusals.entries()) {
		const {code, stdout, stderr} = answers[index]!;
		expect({args, code, stdout}).toEqual({args, code: expect.any(Number), stdout: ''});
		expect(code).not.toBe(0);
		expect(stderr).toMatch(reason);
		expect(stderr.trim().split('\n')).toHaveLength(1);
	}

	stranger.close();

	expect(await voterIds()).toEqual([0, 1, 2]);
});

test('without a quorum, changes nothing, even after the quorum returns', async () => {
	expect(await directory.run(['kill', '1', '2'])).toMatchObject({code: 0});
	expect(await directory.run(['remove', '1', '2'])).toEqual(
		failure(4, /^[^\n]*no quorum[^\n]*; nothing was changed; .* see "Backup and restore" .*\n$/),
	);
	expect(await directory.run(['cluster'])).toMatchObject({code: 0});
	expect(await directory.run(['--nick', 'ann'], 'two\n')).toMatchObject({code: 0});
	expect(await voterIds()).toEqual([0, 1, 2]);
});

test('the chat stays available while replicas are added, replaced and removed until no original is left', async () => {
	const bob = directory.start(['--nick', 'bob']);
	let count = 0;
	const timer = setInterval(() => bob.process.stdin!.write(`${++count}\n`), 50);
	const untilAnswered = () => {
		const next = count + 1;
		return waitUntil(() => bob.stdout.includes(`bob: ${next}\n`), `the answer to ${next}`);
	};

	await untilAnswered();
	const added = await newAddresses(2);
	expect(await directory.run(['add', ...added])).toEqual(success('r3 r4: now voting\n'));
	expect(await directory.run(['add', ...added])).toEqual(
		success('r3 r4: already voting; nothing was changed\n'),
	);
	await untilAnswered();
	const rows = await replicas();
	expect(rows.map(({id, state}) => [id, state])).toEqual([0, 1, 2, 3, 4].map(id => [id, 'up']));
	const leader = rows.find(({role}) => role === 'leader')!.id;
	const [address = ''] = await newAddresses(1);
	const replacement = ['replace', `${leader}=${address}`];
	const released = `r${leader}: no longer in the cluster, may be switched off`;
	const terminal = new TestTerminal(replacement, {cwd: directory.path});
	expect(await terminal.waitForExit()).toBe(0);
	expect(terminal.text).toMatch(/^Ctrl\+C only stops the waiting; .* cancel$/m);
	expect(terminal.rows).toContain(`r5: now voting; ${released}`);
	expect(await directory.run(replacement)).toEqual({
		code: 0,
		stdout: `r5: already voting; ${released}; nothing was changed\n`,
		stderr: '',
	});
	expect(await directory.run(['replace', `${leader}=${await newAddresses(1)}`])).toEqual(
		failure(2, /has already left/),
	);
	await untilAnswered();
	const old = [0, 1, 2].filter(id => id !== leader);
	expect(await directory.run(['remove', ...old.map(String)])).toMatchObject({code: 0});
	expect(await directory.run(['remove', ...old.map(String)])).toEqual(success(/; nothing was changed\n$/));
	await untilAnswered();
	clearInterval(timer);
	bob.process.stdin!.end();
	expect((await bob.exited).code).toBe(0);

	// By now, cluster.json lists only removed replicas.
	expect(await directory.run(['--nick', 'cyd'], 'who is there?\n')).toMatchObject({code: 0});
	const {stdout} = await directory.run(['monitor', '--once']);
	expect(stdout).toMatch(/^epoch [1-9]: r3 r4 r5 vote$/m);
	for (const each of [...added, address]) expect(stdout).toContain(` ${each} `);
	expect(await directory.run(['stop'])).toMatchObject({code: 0});

	const logs = [0, 1, 2, 3, 4, 5].map(replica => ({
		replica,
		bytes: readFileSync(join(directory.path, `data/replica-${replica}/chat.jsonl`)),
	}));
	const longest = longestLog(logs)!;
	for (const {bytes} of logs) expect(longest.bytes.subarray(0, bytes.length).equals(bytes)).toBe(true);
	const texts = parseLog(longest).messages.flatMap(({nick, text}) => (nick === 'bob' ? [text] : []));
	expect(texts).toEqual(Array.from({length: count}, (_, index) => `${index + 1}`));
});
