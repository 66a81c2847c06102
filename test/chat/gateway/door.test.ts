import {expect, test} from '@jest/globals';
import type {ReplicaEvent} from '../../../source/chat/protocol/events.ts';
import {waitUntil} from '../../cli/test-process.ts';
import {type InProcessCluster, startCluster} from '../server/test-cluster.ts';
import {connectClient, connectMonitor, createOpenRequest, createRequest} from './fixtures.ts';

/** Strangers against a replica on real files and sockets: they must not be in the way of others. */
let cluster: InProcessCluster;

/** A new person, with an open session under each of these names. */
async function connectStranger(...names: readonly string[]) {
	const client = await connectClient(cluster.config.replicas[0]!.port);
	client.attachSessions(...names);
	const nick = names[0]!;
	client.submit(...names.map(name => createOpenRequest(name, nick)));
	const sessions: number[] = [];
	while (sessions.length < names.length)
		for (const result of await client.next('results'))
			if (result.status === 'opened') sessions.push(result.session);
	/** Sends messages in all sessions at once. */
	const submit = (perSession: number, text: string) => {
		const requests = names.flatMap((name, index) =>
			Array.from({length: perSession}, (_, sequence) => ({
				...createRequest(name, sequence + 1, text),
				session: sessions[index]!,
				nick,
			})),
		);
		// A packet may have 256 KiB.
		const count = Math.floor(200_000 / (text.length + 60));
		for (let start = 0; start < requests.length; start += count)
			client.submit(...requests.slice(start, start + count));
	};
	return {client, submit};
}

test('thousands of waiting requests do not delay those of others', async () => {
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

test('regulars do not notice a stranger who writes without a pause, and others are told who', async () => {
	// 64 KiB at once.
	cluster = await startCluster(0, {writeBytesPerSecond: 64});
	const monitor = await connectMonitor(cluster.config.replicas[0]!.port);
	const regular = cluster.connect().session('regular');
	for (let count = 0; count < 8; count++) await regular.submit('hello');
	// Who appears as many people has no more than one.
	const strangers = await Promise.all(['eve', 'mallory'].map(name => connectStranger(name)));
	for (const {submit} of strangers) submit(16, 'x'.repeat(4096));
	let reported: readonly ReplicaEvent[] = [];
	while (!reported.some(event => event.type === 'clientLimited')) reported = await monitor.next('events');
	expect(cluster.logText(0)).toMatch(/127\.0\.0\.1: (?:eve|mallory) shares a network that writes too much/);
	expect(await regular.submit('hello again')).toMatchObject({status: 'ok'});
	expect(cluster.chatLog(0).length).toBeLessThan(64_000);
});

test('uninvited identities share the write budget of their network, also as regulars', async () => {
	// A burst of 256 KiB, and twice as much text.
	cluster = await startCluster(0, {writeBytesPerSecond: 256});
	const sessions = Array.from({length: 8}, (_, index) =>
		cluster.connect().session(`eve${'abcdefgh'[index]}`),
	);
	for (let count = 0; count < 8; count++) await Promise.all(sessions.map(session => session.submit('hi')));
	let answered = 0;
	for (const session of sessions)
		for (let count = 0; count < 16; count++) void session.submit('x'.repeat(4096)).then(() => answered++);
	const isLimited = () => cluster.logText(0).includes('shares a network that writes too much');
	await waitUntil(() => isLimited() || answered === 128, 'the limit or the last answer');
	const operator = cluster.connect({credentials: await cluster.operator()}).session('operator');
	expect(await operator.submit('hello')).toMatchObject({status: 'ok'});
	expect(cluster.chatLog(0).length).toBeLessThan(320_000);
});

test('monitors show from where connections are refused', async () => {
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
