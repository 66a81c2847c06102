/** @stall-free-clock */
import {describe, expect, test} from '@jest/globals';
import * as fc from 'fast-check';
import type {ClientOptions} from '../../../../source/chat/client/client-options.ts';
import {Subscription, type SubscriptionStart} from '../../../../source/chat/client/reading/subscription.ts';
import type {ClusterConfig} from '../../../../source/chat/model/configuration/cluster.ts';
import type {ChatMessage} from '../../../../source/chat/model/state/types.ts';
import {onCleanup} from '../../../support/cleanup.ts';
import {rangeOf} from '../../../support/message-range.ts';
import {type FakeBehavior, FakeChat, FakeReplica, startFakeCluster, until} from '../fake-replica.ts';
import {createClient, messageAt, messagesFrom} from '../fixtures.ts';

const upTo = (last: number): number[] => Array.from({length: last}, (_, index) => index + 1);
const positions = (messages: readonly ChatMessage[]): number[] => messages.map(({position}) => position);

/** Starts fake replicas whose chat already has the given number of messages. */
async function startWithHistory(replicas: number, messages: number, behaviors?: readonly FakeBehavior[]) {
	const fakes = await startFakeCluster(replicas, behaviors);
	for (let count = 0; count < messages; count++) fakes.chat.add('alice', `m${count}`);
	return fakes;
}

/** Creates a client, and waits until it has the last five messages. */
async function followEnd(cluster: ClusterConfig) {
	const client = createClient({cluster, subscribeFrom: {last: 5}});
	await until('the end is here', () => client.store.getSnapshot().messages.length === 5);
	return client;
}

/** Subscribes a new client. Returns an array that collects the positions it receives. */
function follow(
	cluster: ClusterConfig,
	subscribeFrom: SubscriptionStart,
	options: Partial<ClientOptions> = {},
): readonly number[] {
	const received: number[] = [];
	createClient({
		...options,
		cluster,
		subscribeFrom,
		onMessages: messages => received.push(...positions(messages)),
	});
	return received;
}

describe('Client with a subscription', () => {
	test('resumes after the last message when it fails over', async () => {
		const {cluster, r0, r1, chat} = await startWithHistory(3, 25);
		const received = follow(cluster, {after: 0});
		await until('all history is here', () => received.length === 25);
		// One request per page of ten.
		expect(r0.subscriptions).toEqual([0, 10, 20]);
		await r0.stop();
		chat.add('bob', 'meanwhile');
		await until('the next is here', () => received.length === 26);
		expect(r1.subscriptions).toEqual([25]);
		r1.say('live');
		await until('the live one is here', () => received.length === 27);
		expect(received).toEqual(upTo(27));
	});

	test('delivers no text of a message whose redaction arrived first', async () => {
		const {cluster, r0} = await startWithHistory(1, 1);
		const texts: string[] = [];
		createClient({
			cluster,
			subscribeFrom: {after: 0},
			withAmendments: true,
			onMessages: messages => texts.push(...messages.map(({text}) => text)),
		});
		await until('the history is here', () => texts.length === 1);
		for (const socket of r0.sockets) socket.emit('redacted', [[2, 'root']]);
		r0.publish([
			messageAt(2, {text: 'secret'}),
			messageAt(3, {text: 'edited secret', target: {reference: {kind: 'edit', position: 2}}}),
			messageAt(4, {text: 'a reply', target: {reference: {kind: 'reply', position: 2}}}),
		]);
		await until('all messages are here', () => texts.length === 4);
		expect(texts).toEqual(['m0', '', '', 'a reply']);
	});

	test('receives no message twice from a replica that is behind', async () => {
		const {cluster, r0, r1, chat} = await startWithHistory(3, 8, [{}, {lastPosition: () => 4}]);
		const received = follow(cluster, {after: 0});
		await until('all is here', () => received.length === 8);
		await r0.stop();
		await until('r1 gets the request', () => r1.subscriptions.length > 0);
		expect(r1.subscriptions[0]).toBe(8);
		// The replica catches up message by message.
		chat.add('bob', 'new');
		for (const each of chat.messages.slice(4)) r1.publish([each]);
		await until('the new one is here', () => received.length === 9);
		expect(received).toEqual(upTo(9));
	});

	test('requests lost messages again', async () => {
		const {cluster, r0, chat} = await startFakeCluster(1);
		const received = follow(cluster, 'now', {requestTimeoutMs: 1500});
		await until('it has subscribed', () => r0.subscriptions.length === 1);
		for (const text of ['one', 'two', 'three']) chat.add('alice', text);
		r0.publish(chat.messages.slice(0, 1));
		r0.publish(chat.messages.slice(2));
		await until('all is here', () => received.length === 3);
		expect(received).toEqual(upTo(3));
		// The last message is lost and no other follows, so only the service state reveals it.
		chat.add('alice', 'four');
		r0.setServiceState({position: 4});
		await until('the last is here', () => received.length === 4);
		expect(r0.subscriptions).toEqual([0, 1, 3]);
		// A new connection would have subscribed again too.
		expect(r0.hellos).toHaveLength(1);
	});

	test('starts at the next message, at the last N messages, or not at all', async () => {
		const {cluster, r0} = await startWithHistory(1, 8);
		const now = follow(cluster, 'now');
		const last = follow(cluster, {last: 3});
		createClient({cluster, subscribeFrom: null});
		await until('all are connected', () => r0.hellos.length === 3);
		await until('the last messages are here', () => last.length === 3);
		r0.say('new');
		await until('the new one is here', () => now.length === 1 && last.length === 4);
		expect([now, last]).toEqual([[9], [6, 7, 8, 9]]);
		expect(r0.subscriptions.toSorted()).toEqual([5, 8]);
	});

	test('loads older messages on request while new ones arrive', async () => {
		const {cluster, r0} = await startWithHistory(1, 40);
		const {store} = await followEnd(cluster);
		void store.loadHistory(36, -1);
		expect(store.getSnapshot().isLoading).toBe(true);
		r0.say('new');
		await until('all is here', () => store.getSnapshot().messages.length === 41);
		expect(positions(store.getSnapshot().messages)).toEqual(upTo(41));
		expect(store.getSnapshot().isLoading).toBe(false);
		r0.say('newer');
		await until('the newer one is here', () => store.getSnapshot().messages.length === 42);
	});

	test('resumes reading older messages when it fails over', async () => {
		const {cluster, r0} = await startWithHistory(3, 40);
		const client = await followEnd(cluster);
		r0.behavior.read = () => void r0.stop();
		const pages = await Promise.all([
			client.read({before: 36, limit: 40}),
			client.read({after: 10, by: 1, limit: 1}),
		]);
		expect(pages.map(positions)).toEqual([upTo(35), [11]]);
	});

	test('retries a read for messages that its replica does not have yet', async () => {
		let lastPosition = 4;
		const {cluster, r0} = await startWithHistory(1, 8, [{lastPosition: () => lastPosition}]);
		r0.behavior.read = (request, socket) => {
			r0.answerRead(request, socket);
			lastPosition = 8;
		};
		const client = createClient({cluster});
		const {messages} = await client.store.read({after: 0, before: 7, by: -1, limit: 1});
		expect(positions(messages)).toEqual([6]);
	});

	test('ends a read past the end of the chat at the last message, even an unannounced one', async () => {
		const {cluster, chat} = await startWithHistory(1, 8);
		const client = createClient({cluster});
		expect(positions(await client.read({before: 1000, limit: 2}))).toEqual([7, 8]);
		chat.add('bob', 'new');
		expect(positions(await client.read({after: 7, before: 1000, by: 1, limit: 5}))).toEqual([8, 9]);
		expect(await client.read({after: 500, before: 1000, limit: 5})).toEqual([]);
	});

	test('does not end a read before an acknowledged message that its replica lacks', async () => {
		let lastPosition = 8;
		const {cluster, r0} = await startWithHistory(1, 8, [{lastPosition: () => lastPosition}]);
		r0.behavior.read = (request, socket) => {
			r0.answerRead(request, socket);
			if (request.before !== undefined) lastPosition = 9;
		};
		const client = createClient({cluster});
		await client.session('alice').submit('mine');
		expect(positions(await client.read({before: 1000, limit: 1}))).toEqual([9]);
	});

	test('rejects an invalid read without sending it, and answers the next one', async () => {
		const {cluster} = await startWithHistory(1, 8);
		const client = createClient({cluster});
		await expect(client.read({limit: 1.5})).rejects.toThrow('invalid read request');
		expect(positions(await client.read({limit: 1}))).toEqual([8]);
	});

	test('reads from the next replica if its replica ignores the request', async () => {
		const {cluster, r0} = await startWithHistory(3, 8);
		let ignored = 0;
		r0.behavior.read = () => void ignored++;
		const client = createClient({cluster, readTimeoutMs: 300});
		expect(positions(await client.read({limit: 1}))).toEqual([8]);
		expect(ignored).toBe(1);
	});

	test.each([
		['ignores', {text: 'ignored'}],
		['refuses', {text: 'refused'}],
		['has no messages for', {before: 1000}],
	])('rejects a read that every replica %s, and answers the next one', async (_, wanted) => {
		const {cluster, r0} = await startWithHistory(1, 8);
		r0.behavior.read = (request, socket) => {
			if (request.text === 'refused') socket.disconnect(true);
			else if (request.text !== 'ignored') r0.answerRead(request, socket);
		};
		const client = createClient({cluster, readTimeoutMs: 300});
		const failing = client.store.read({...wanted, after: 0, by: -1, limit: 1});
		const next = client.read({limit: 1});
		await expect(failing).rejects.toThrow('cannot read the chat log');
		expect(positions(await next)).toEqual([8]);
	});

	test('receives new messages while the whole history is read', async () => {
		const {cluster, r0} = await startWithHistory(1, 400);
		const client = await followEnd(cluster);
		const {store} = client;
		let isReading = true;
		const reading = (async () => {
			while (isReading) expect(await client.read({before: 100, limit: 100})).toHaveLength(99);
		})();
		for (let count = 1; count <= 5; count++) {
			r0.say('new');
			await until('the new one is here', () => store.getSnapshot().messages.length === 5 + count);
		}

		isReading = false;
		await reading;
	});
});

describe('Subscription', () => {
	test('delivers each message once, in order and without gaps', () => {
		const arrival = fc.record({
			first: fc.integer({min: 1, max: 30}),
			length: fc.integer({min: 0, max: 8}),
			isLive: fc.boolean(),
		});
		void fc.assert(
			fc.property(fc.array(arrival, {maxLength: 60}), fc.integer({min: 0, max: 10}), (arrivals, after) => {
				const received: number[] = [];
				const requests: number[] = [];
				const subscription = new Subscription({
					from: {after},
					now: () => 0,
					read: () => Promise.reject(new Error('unexpected read')),
					onAnswered() {},
					subscribe: position => requests.push(position),
					onMessages: ({messages}) => received.push(...positions(messages)),
				});
				subscription.onConnected(30);
				for (const {first, length, isLive} of arrivals) {
					const hasGap = first > subscription.position + 1 && length > 0;
					subscription.onMessages({...rangeOf(messagesFrom(first, length)), isLive});
					// After a gap, a request for the missing messages must be outstanding.
					if (hasGap)
						expect(subscription.isRequesting && requests.at(-1) === subscription.position).toBe(true);
				}

				expect(received).toEqual(upTo(after + received.length).slice(after));
				subscription.resubscribe();
				expect(requests.at(-1)).toBe(subscription.position);
				subscription.onMessages({
					...rangeOf(
						messagesFrom(subscription.position + 1, 40 - subscription.position),
						subscription.position,
					),
					isLive: true,
				});
				expect(received.at(-1)).toBe(40);
				expect(received).toHaveLength(40 - after);
			}),
			{numRuns: 500},
		);
	});
});

describe('a subscription that counts from the end of the chat', () => {
	test.each([
		['now', 9],
		[{last: 2}, 7],
	] as const)('starts from %j at the highest position, without waiting for a quorum', async (from, after) => {
		const behaviors = [3, 9, 5].map(position => ({lastPosition: () => position}));
		const {cluster, r0, replicas} = await startWithHistory(3, 9, behaviors);
		for (const replica of replicas) replica.serviceState = {...replica.serviceState, hasQuorum: false};
		follow(cluster, from);
		await until('it has subscribed', () => r0.subscriptions.length > 0);
		expect(r0.subscriptions[0]).toBe(after);
	});

	test('leaves a replica that has a quorum, but knows that a peer is ahead', async () => {
		const {cluster, r0, r1, replicas} = await startWithHistory(3, 9, [{lastPosition: () => 3, mayLag: true}]);
		follow(cluster, 'now');
		await until('it has subscribed', () => r0.subscriptions.length + r1.subscriptions.length > 0);
		expect([r0.subscriptions, r1.subscriptions, replicas[2]!.hellos]).toEqual([[], [9], []]);
	});

	test('counts a lagging replica as reached while it waits for the others', async () => {
		const {cluster, r1} = await startWithHistory(3, 0, [{mayLag: true}, {sendsChallenge: false}]);
		const client = createClient({cluster, subscribeFrom: 'now'});
		await until('it tries the next replica', () => r1.sockets.size > 0);
		expect(client.wasReached).toBe(true);
	});

	test("ignores another cluster's position, and settles for the only replica that answers", async () => {
		const {cluster, r0, r1} = await startWithHistory(3, 3, [{mayLag: true}, {isDown: true}, {isDown: true}]);
		const foreign = new FakeReplica(1, 3, new FakeChat(), {lastPosition: () => 100}, 'other');
		foreign.port = r1.port;
		await foreign.start();
		onCleanup(() => foreign.stop());
		follow(cluster, 'now');
		await until('it has subscribed', () => r0.subscriptions.length + foreign.subscriptions.length > 0);
		expect(r0.subscriptions).toEqual([3]);
	});
});

describe('a client whose first replica belongs to another cluster, and has no quorum', () => {
	test.each([
		['now', 3],
		[{after: 1}, 1],
	] as const)('subscribes from %j at the majority', async (from, after) => {
		const {cluster, r0, r1} = await startWithHistory(3, 3, [{isDown: true}]);
		const stray = new FakeReplica(0, 3, new FakeChat(), {lastPosition: () => 100}, 'other');
		stray.port = r0.port;
		stray.setServiceState({hasQuorum: false});
		await stray.start();
		onCleanup(() => stray.stop());
		follow(cluster, from);
		await until('it has subscribed', () => r1.subscriptions.length + stray.subscriptions.length > 0);
		expect([stray.subscriptions, r1.subscriptions]).toEqual([[], [after]]);
	});
});
