import {expect, test} from '@jest/globals';
import type {ReplicaEvent} from '../../../../source/chat/model/protocol/events.ts';
import {waitUntil} from '../../../cli/test-process.ts';
import {type InProcessCluster, startCluster} from '../test-cluster.ts';
import {connectClient, connectMonitor, createOpenRequest, createRequest} from './fixtures.ts';

/** These tests attack a replica on real files and sockets, and check that other users are not affected. */
let cluster: InProcessCluster;

/** Connects with a new identity and opens a session for each name. */
async function connectStranger(...names: readonly string[]) {
	const client = await connectClient(cluster.config.replicas[0]!.port);
	client.attachSessions(...names);
	const nick = names[0]!;
	client.submit(...names.map(name => createOpenRequest(name, nick)));
	const sessions: number[] = [];
	while (sessions.length < names.length)
		for (const result of await client.next('results'))
			if (result.status === 'opened') sessions.push(result.session);
	/** Sends `perSession` messages in every session at once. */
	const submit = (perSession: number, text: string) => {
		const requests = names.flatMap((name, index) =>
			Array.from({length: perSession}, (_, sequence) => ({
				...createRequest(name, sequence + 1, text),
				session: sessions[index]!,
				nick,
			})),
		);
		// Stay below the packet limit of 256 KiB.
		const count = Math.floor(200_000 / (text.length + 60));
		for (let start = 0; start < requests.length; start += count)
			client.submit(...requests.slice(start, start + count));
	};
	return {client, submit};
}

test('thousands of queued requests do not delay other users', async () => {
	cluster = await startCluster(0, {batchBytes: 2000});
	const session = cluster.connect().session('honest');
	await session.open();
	const stranger = await connectStranger(...Array.from({length: 200}, (_, index) => `flood-${index}`));
	stranger.submit(16, 'x'.repeat(200));
	await stranger.client.next('results');
	const result = await session.submit('hello');
	expect(result).toMatchObject({status: 'ok'});
	expect(result.status === 'ok' && result.position).toBeLessThan(1600);
});

test('a flooding stranger does not affect regulars, and is reported to monitors', async () => {
	// This rate allows a burst of 64 KiB.
	cluster = await startCluster(0, {writeBytesPerSecond: 64});
	const monitor = await connectMonitor(cluster.config.replicas[0]!.port);
	const regular = cluster.connect().session('regular');
	for (let count = 0; count < 8; count++) await regular.submit('hello');
	// Several identities from one network share a single budget.
	const strangers = await Promise.all(['eve', 'mallory'].map(name => connectStranger(name)));
	for (const {submit} of strangers) submit(16, 'x'.repeat(4096));
	let reported: readonly ReplicaEvent[] = [];
	while (!reported.some(event => event.type === 'clientLimited')) reported = await monitor.next('events');
	expect(cluster.logText(0)).toMatch(
		/127\.0\.0\.1: (?:eve|mallory) shares a network that exceeds the write rate/,
	);
	expect(await regular.submit('hello again')).toMatchObject({status: 'ok'});
	expect(cluster.chatLog(0).length).toBeLessThan(64_000);
});

test("uninvited identities share their network's write budget, even as regulars", async () => {
	// The burst allowance is 256 KiB, and the test sends twice that.
	cluster = await startCluster(0, {writeBytesPerSecond: 256});
	const sessions = Array.from({length: 8}, (_, index) =>
		cluster.connect().session(`eve${'abcdefgh'[index]}`),
	);
	for (let count = 0; count < 8; count++) await Promise.all(sessions.map(session => session.submit('hi')));
	let answered = 0;
	for (const session of sessions)
		for (let count = 0; count < 16; count++) void session.submit('x'.repeat(4096)).then(() => answered++);
	const isLimited = () => cluster.logText(0).includes('shares a network that exceeds the write rate');
	await waitUntil(() => isLimited() || answered === 128, 'the limit or the last answer');
	const operator = cluster.connect({credentials: await cluster.operator()}).session('operator');
	expect(await operator.submit('hello')).toMatchObject({status: 'ok'});
	expect(cluster.chatLog(0).length).toBeLessThan(320_000);
});

test('monitors are told the network of a refused connection', async () => {
	cluster = await startCluster(0);
	const {port} = cluster.config.replicas[0]!;
	const monitor = await connectMonitor(port);
	const stranger = await connectClient(port);
	for (let count = 0; count < 10; count++) stranger.socket.emit('faultCommand', {by: 'eve', kind: 'kill'});
	await stranger.closed;
	let reported: readonly ReplicaEvent[] = [];
	while (!reported.some(event => event.type === 'connectionRefused' && event.network === '127.0.0.1'))
		reported = await monitor.next('events');
	expect(cluster.logText(0)).toContain('127.0.0.1: refused: too many protocol errors');
});
