import {setImmediate as nextTurn} from 'node:timers/promises';
import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {decodeMessagePage} from '../../../../source/chat/model/protocol/client-codec.ts';
import type {
	EncodedMessagePage,
	MessagePage,
	MessageRange,
} from '../../../../source/chat/model/protocol/events.ts';
import {isLoad, isPrivate, loadRoom} from '../../../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../../../source/chat/model/state/types.ts';
import type {ClientConnection} from '../../../../source/chat/server/endpoint/client-connection.ts';
import {defaultEndpointLimits} from '../../../../source/chat/server/endpoint/limits.ts';
import {MessageGate} from '../../../../source/chat/server/endpoint/message-gate.ts';
import {SubscriberGroups} from '../../../../source/chat/server/endpoint/subscriber-groups.ts';
import {Subscriptions} from '../../../../source/chat/server/endpoint/subscriptions.ts';
import {rangeOf} from '../../../support/message-range.ts';
import {textOfBytes} from '../../../support/text-of-bytes.ts';
import {pollUntil, waitTimeoutMs} from '../../../support/wait.ts';
import {messageAt as plainMessageAt} from '../../client/fixtures.ts';
import {
	connectClient,
	connectReader,
	openRawClient,
	startEndpoint,
	startWithClient,
	type TestClient,
	tcpOf,
} from './fixtures.ts';

function failTest(line: string): never {
	throw new Error(line);
}

const clock = {now: () => 0, schedule: () => failTest('a group has rested')};

/** An in-memory subscriber that receives pages synchronously. */
class FakeSubscriber {
	/** The position up to which the subscriber has all messages. */
	position: number;
	isLive = false;
	isSlow = false;
	readonly sharePath = ['network'];
	readonly nonce = String(nextSocketId);
	/** Number of received pages for which the subscriber has yet to request the next one. */
	pendingPages = 0;
	pages = 0;
	refusals = 0;
	/** Whether the subscriber may read the private messages. */
	readonly isInsider: boolean;
	readonly hasLoads: boolean;
	#callback: (() => void) | undefined;
	/** The position at which the subscriber started. Messages up to it may be received again. */
	readonly #initialPosition: number;

	constructor(after: number) {
		this.position = after;
		this.#initialPosition = after;
		this.isInsider = after % 2 === 0;
		this.hasLoads = after % 3 === 0;
	}

	mayRead(message: ChatMessage): boolean {
		return this.isInsider || !isPrivate(message);
	}

	/** The socket.io room that the subscriber is in, if any. */
	room: string | undefined;
	readonly socket = {
		id: `${nextSocketId++}`,
		join: (room: string) => {
			this.room = room;
		},
		leave: (room: string) => {
			expect(room).toBe(this.room);
			this.room = undefined;
		},
		emit: (_event: string, rows: EncodedMessagePage) => this.receive(decodeMessagePage(rows)!),
	};

	refuse(): void {
		this.refusals++;
	}

	announcePage(): void {}

	whenDrained(callback: () => void): void {
		this.#callback = callback;
	}

	drain(): void {
		this.isSlow = false;
		const callback = this.#callback;
		this.#callback = undefined;
		callback?.();
	}

	receive({after, end, messages, isLive}: MessagePage): void {
		this.pages++;
		if (end > this.position) {
			// Each message is received once and in order.
			expect(after <= this.position).toBe(true);
			if (this.position > this.#initialPosition) expect(after).toBe(this.position);
			const first = Math.max(after, log.start);
			const expected = Array.from({length: end - first}, (_, index) => messageAt(first + 1 + index));
			expect(messages).toEqual(
				expected.filter(message => this.mayRead(message) && (this.hasLoads || !isLoad(message))),
			);
			this.position = end;
		}

		this.isLive = isLive;
		if (!isLive) this.pendingPages++;
	}
}

/** A simulated chat log that lets the test control when messages are written, published and read. */
class LogSimulation {
	readonly subscribers: FakeSubscriber[] = [];
	readonly reads: Array<() => void> = [];
	/** The queued broadcasts of subscriber groups. */
	readonly queuedBroadcasts: Array<() => void> = [];
	/** The queued page reads; undefined if reads start immediately. */
	queuedReads: Array<() => void> | undefined;
	written: number;
	published: number;
	/** The position after which the log starts. */
	readonly start: number;
	readonly #subscriptions: SubscriberGroups;

	constructor(isWaiting: boolean, last: number, start = 0) {
		this.start = start;
		// The latest messages may not be in the log yet when the first subscriber connects.
		this.written = isWaiting ? Math.max(start, last - 2) : last;
		this.published = this.written;
		this.#subscriptions = new SubscriberGroups({
			gate: new MessageGate(
				{
					publish: ([room], _event, rows, except = []) =>
						this.#broadcast(room!, decodeMessagePage(rows)!, except),
				},
				failTest,
			),
			scheduler: {
				add: (_path, run) => void (this.queuedReads ? this.queuedReads.push(run) : run()),
				addBroadcast: run => void this.queuedBroadcasts.push(run),
			},
			clock,
			withoutErasedText: message => message,
			lastPosition: () => last,
			readMessages: (after, limit) =>
				new Promise(resolve => {
					const early = this.#read(after, limit);
					// A read sees the log either as it was at the start of the read or as it is at the end.
					this.reads.push(() => resolve(this.reads.length % 2 === 0 ? early : this.#read(after, limit)));
				}),
			onError: error => {
				throw error;
			},
			limits: {
				...defaultEndpointLimits,
				pageMessages: 3,
				pageBytes: 500,
				connectionsPerTurn: 2,
				maxRestMs: 0,
			},
		});
	}

	subscribe(subscriber: FakeSubscriber): void {
		if (!this.subscribers.includes(subscriber)) this.subscribers.push(subscriber);
		subscriber.pendingPages = 0;
		const {hasLoads, position} = subscriber;
		this.#subscriptions.subscribe(subscriber as unknown as ClientConnection, {after: position, hasLoads});
	}

	publish(count: number): void {
		const until = Math.min(this.written, this.published + count);
		const messages = Array.from({length: until - this.published}, (_, index) =>
			messageAt(this.published + 1 + index),
		);
		this.published = until;
		this.#subscriptions.publish(messages);
	}

	/** Advances the log without publishing, as a state transfer does. */
	skip(count: number): void {
		this.written = Math.max(this.written, this.published + count);
		this.published += count;
	}

	retry(): void {
		this.#subscriptions.sweep();
	}

	#read(after: number, limit: number): MessageRange {
		const first = Math.max(after, this.start);
		const count = Math.max(0, Math.min(limit, this.written - first));
		const messages = Array.from({length: count}, (_, index) => messageAt(first + 1 + index));
		return {after: after < this.start ? 0 : after, end: first + count, messages};
	}

	#broadcast(room: string, page: MessagePage, excepted: readonly string[]): void {
		for (const subscriber of this.subscribers) {
			if (subscriber.room !== room || excepted.includes(subscriber.socket.id)) continue;
			expect(subscriber.isSlow).toBe(false);
			subscriber.receive(page);
		}
	}
}

let log: LogSimulation;
let nextSocketId = 0;

const messageAt = (position: number): ChatMessage =>
	plainMessageAt(position, {
		// Some messages are as large as a page.
		text: 'x'.repeat(position % 7 === 0 ? 400 : 1),
		...(position % 3 === 0 && {target: {room: '@b', readers: ['b0'.repeat(16)]}}),
		...(position % 5 === 0 && {target: {room: loadRoom}}),
	});

type Step =
	| {readonly kind: 'write' | 'publish' | 'skip' | 'join'; readonly count: number}
	| {readonly kind: 'request' | 'slow' | 'drain' | 'read' | 'turn'; readonly index: number};

const step: fc.Arbitrary<Step> = fc.oneof(
	{
		weight: 4,
		arbitrary: fc.record({kind: fc.constantFrom('write', 'publish'), count: fc.integer({min: 1, max: 5})}),
	},
	{weight: 2, arbitrary: fc.record({kind: fc.constant('join'), count: fc.nat({max: 12})})},
	{weight: 1, arbitrary: fc.record({kind: fc.constant('skip'), count: fc.integer({min: 1, max: 4})})},
	{
		weight: 6,
		arbitrary: fc.record({
			kind: fc.constantFrom('request', 'read', 'slow', 'drain', 'turn'),
			index: fc.nat({max: 5}),
		}),
	},
) as fc.Arbitrary<Step>;

async function execute(step: Step): Promise<void> {
	switch (step.kind) {
		case 'write':
			log.written += step.count;
			break;
		case 'publish':
			log.publish(step.count);
			break;
		case 'skip':
			log.skip(step.count);
			break;
		case 'join':
			log.subscribe(new FakeSubscriber(step.count));
			break;
		case 'request': {
			const subscriber = log.subscribers[step.index];
			if (subscriber && subscriber.pendingPages > 0) log.subscribe(subscriber);
			break;
		}
		case 'slow':
			if (log.subscribers[step.index]) log.subscribers[step.index]!.isSlow = true;
			break;
		case 'drain':
			log.subscribers[step.index]?.drain();
			break;
		case 'turn':
			log.queuedBroadcasts.shift()?.();
			break;
		case 'read':
			log.reads.splice(step.index % Math.max(1, log.reads.length), 1)[0]?.();
			await nextTurn();
			break;
	}
}

/** Completes all reads and requests until nothing is pending. */
async function drainAll(): Promise<void> {
	for (;;) {
		for (const run of log.queuedBroadcasts.splice(0)) run();
		for (const subscriber of log.subscribers) subscriber.drain();
		const waiting = log.subscribers.filter(({pendingPages}) => pendingPages > 0);
		for (const subscriber of waiting) log.subscribe(subscriber);
		const reads = log.reads.splice(0);
		for (const answer of reads) answer();
		await nextTurn();
		if (waiting.length === 0 && reads.length === 0 && log.reads.length === 0) return;
	}
}

test('Subscriptions sends every message once and in order, however reads and writes interleave', async () => {
	let joined = 0;
	await fc.assert(
		fc.asyncProperty(
			fc.boolean(),
			fc.nat({max: 8}),
			fc.constantFrom(0, 0, 3, 8),
			fc.array(step, {minLength: 10, maxLength: 60}),
			async (isWaiting, last, start, steps) => {
				log = new LogSimulation(isWaiting, start + last, start);
				for (const each of steps) await execute(each);
				await drainAll();
				// Publish all remaining messages plus a new one, which reveals any gap to the subscribers.
				log.written = Math.max(log.written, log.published, start + last) + 1;
				log.publish(Number.POSITIVE_INFINITY);
				await drainAll();
				log.retry();
				await drainAll();
				for (const subscriber of log.subscribers) {
					expect(subscriber.position).toBeGreaterThanOrEqual(log.published);
					expect(subscriber.isLive).toBe(true);
					expect(subscriber.refusals).toBe(0);
					expect(subscriber.room).toBeDefined();
					joined++;
				}
			},
		),
		{numRuns: 400},
	);
	expect(joined).toBeGreaterThan(400);
});

test('Subscriptions reads one page per turn for a subscriber, however often it asks', async () => {
	log = new LogSimulation(false, 50);
	log.queuedReads = [];
	const subscribers = Array.from({length: 5}, () => new FakeSubscriber(0));
	for (const subscriber of subscribers) for (let round = 0; round < 10; round++) log.subscribe(subscriber);
	expect([log.queuedReads.length, log.reads.length]).toEqual([5, 0]);
	for (const run of log.queuedReads.splice(0)) run();
	expect(log.reads).toHaveLength(5);
	log.queuedReads = undefined;
	await drainAll();
	for (const subscriber of subscribers) expect(subscriber.position).toBe(50);
});

test('Subscriptions skips the scheduler for a subscriber that is up to date', () => {
	log = new LogSimulation(false, 50);
	log.queuedReads = [];
	const subscriber = new FakeSubscriber(50);
	log.subscribe(subscriber);
	expect([subscriber.isLive, log.queuedReads.length]).toEqual([true, 0]);
});

test('SubscriberGroups serves one group at a time, batching the messages published in between', () => {
	log = new LogSimulation(false, 0);
	const subscribers = Array.from({length: 6}, () => new FakeSubscriber(0));
	for (const subscriber of subscribers) log.subscribe(subscriber);
	const positions = () => subscribers.map(({position}) => position);
	log.written = 2;
	log.publish(1);
	expect(positions()).toEqual([1, 1, 0, 0, 0, 0]);
	log.queuedBroadcasts.shift()!();
	expect(positions()).toEqual([1, 1, 1, 1, 0, 0]);
	const pages = subscribers[4]!.pages;
	log.publish(1);
	expect(log.queuedBroadcasts).toHaveLength(2);
	for (const run of log.queuedBroadcasts.splice(0)) run();
	expect(positions()).toEqual([2, 2, 2, 2, 2, 2]);
	expect(subscribers[4]!.pages).toBe(pages + 1);
});

test('Subscriptions answers the latest request of a subscriber', async () => {
	log = new LogSimulation(false, 50);
	const subscriber = new FakeSubscriber(0);
	log.subscribe(subscriber);
	subscriber.position = 7;
	log.subscribe(subscriber);
	await drainAll();
	expect(subscriber.position).toBe(50);
	expect(subscriber.isLive).toBe(true);
});

test('Subscriptions sends nothing beyond a gap in the log', async () => {
	const received: MessagePage[] = [];
	const subscriptions = new Subscriptions({
		gate: new MessageGate({publish() {}}, failTest),
		clock,
		room: 'chat',
		scheduler: {add: (_path, run) => void run(), addBroadcast: () => {}},
		lastPosition: () => 9,
		readMessages: () => Promise.resolve(rangeOf([messageAt(1), messageAt(2), messageAt(4)])),
		onError: () => {},
		limits: {...defaultEndpointLimits, pageMessages: 10, pageBytes: 1000, connectionsPerTurn: 1},
	});
	const socket = {emit: (_: string, rows: EncodedMessagePage) => received.push(decodeMessagePage(rows)!)};
	const connection = {
		isSlow: false,
		sharePath: [],
		nonce: '',
		socket,
		mayRead: () => true,
		announcePage() {},
	};
	subscriptions.subscribe(connection as unknown as ClientConnection, {after: 0});
	await nextTurn();
	expect(received).toEqual([{after: 0, end: 2, messages: [messageAt(1), messageAt(2)], isLive: false}]);
});

describe('Subscriptions with real connections', () => {
	/** Subscribes like a client, and returns the received positions. */
	async function subscribe(client: TestClient, after: number, until: number): Promise<number[]> {
		const positions: number[] = [];
		client.socket.emit('subscribe', {after});
		while ((positions.at(-1) ?? after) < until) {
			const {messages, isLive} = await client.next('messages');
			positions.push(...messages.map(({position}) => position));
			if (!isLive) client.socket.emit('subscribe', {after: positions.at(-1) ?? after});
		}

		return positions;
	}

	test('sends history in pages, the last of which is live', async () => {
		const {client, ...fixture} = await startWithClient({limits: {pageMessages: 200}});
		fixture.log.write(450);
		client.socket.emit('subscribe', {after: 20});
		const first = await client.next('messages');
		expect(first.messages.map(({position}) => position)).toEqual(Array.from({length: 200}, (_, i) => 21 + i));
		expect(first.isLive).toBe(false);
		// The next page has to be requested.
		await client.waitForServer();
		expect(client.unreadCount('messages')).toBe(0);
		client.socket.emit('subscribe', {after: 220});
		expect(await client.next('messages')).toMatchObject({isLive: false});
		client.socket.emit('subscribe', {after: 420});
		expect(await client.next('messages')).toMatchObject({isLive: true, messages: {length: 30}});
		fixture.endpoint.publishMessages(fixture.log.write(2));
		expect(await client.next('messages')).toEqual({
			after: 450,
			end: 452,
			messages: fixture.log.messages.slice(450),
			isLive: true,
		});
	});

	test('limits the size of a page to about 256 KiB', async () => {
		const {client, ...fixture} = await startWithClient();
		fixture.log.write(200, 'x'.repeat(4096));
		client.socket.emit('subscribe', {after: 0});
		const {messages, isLive} = await client.next('messages');
		expect(isLive).toBe(false);
		expect(messages).toHaveLength((256 * 1024) / 4096);
	});

	test('splits a burst of live messages into pages', async () => {
		const {client, endpoint, log} = await startWithClient();
		client.socket.emit('subscribe', {after: 0});
		await client.next('messages');
		endpoint.publishMessages(log.write(100, textOfBytes(4096)));
		const {messages} = await client.next('messages');
		expect(messages.length).toBeLessThan(100);
		expect([...messages, ...(await client.next('messages')).messages]).toEqual(log.messages);
	});

	test('makes a subscriber that is ahead of this replica live immediately', async () => {
		const {client, ...fixture} = await startWithClient();
		fixture.log.write(3);
		client.socket.emit('subscribe', {after: 5});
		expect(await client.next('messages')).toEqual({after: 5, end: 5, messages: [], isLive: true});
		fixture.endpoint.publishMessages(fixture.log.write(3));
		const {messages} = await client.next('messages');
		expect(messages.at(-1)!.position).toBe(6);
		expect(fixture.log.reads).toBe(0);
	});

	test('sends a live private message to its reader alone, and load to those who have asked for it', async () => {
		const {endpoint, port} = await startEndpoint();
		const {client: reader, target} = await connectReader(port);
		const clients = [reader, await connectClient(port), await connectClient(port)];
		for (const [index, client] of clients.entries()) {
			client.socket.emit('subscribe', {after: 0, ...(index === 2 && {hasLoads: true})});
			await client.next('messages');
		}

		const next = (client: TestClient) =>
			Promise.race([
				client.next('messages').then(page => page.messages.map(({position}) => position)),
				client.next('refused'),
			]);
		endpoint.publishMessages([plainMessageAt(1), plainMessageAt(2, {target})]);
		expect(await Promise.all(clients.map(next))).toEqual([[1, 2], [1], [1]]);
		endpoint.publishMessages([plainMessageAt(3), plainMessageAt(4, {target: {room: loadRoom}})]);
		expect(await Promise.all(clients.map(next))).toEqual([[3], [3], [3, 4]]);
	});

	test('sends a throttled subscriber only its own private messages', async () => {
		const {endpoint, port} = await startEndpoint();
		const [{client, target}, other] = [await connectReader(port), await connectReader(port)];
		client.socket.emit('subscribe', {after: 0, bytes: 4096});
		await client.next('messages');
		endpoint.publishMessages(
			Array.from({length: 20}, (_, index) =>
				plainMessageAt(index + 1, {text: 'x'.repeat(3000), target: index % 2 === 0 ? other.target : target}),
			),
		);
		expect(await Promise.race([client.next('messages'), client.next('refused')])).toMatchObject({
			isLive: false,
			messages: [{position: 2}, {position: 4}],
		});
	});

	test('moves a slow subscriber out of the live room, and sends it pages from the log', async () => {
		// On a slow machine, sweeps would close the paused connection before it resumes.
		const fixture = await startEndpoint({limits: {softBytes: 300_000, sweepIntervalMs: waitTimeoutMs}});
		const slow = await openRawClient(fixture.port);
		const quick = await connectClient(fixture.port);
		const received: number[] = [];
		let pages = 0;
		let isLive = false;
		slow.on('message', data => {
			const frame = String(data);
			if (!frame.startsWith('42["messages"')) return;
			const page = decodeMessagePage(JSON.parse(frame.slice(2))[1])!;
			received.push(...page.messages.map(({position}) => position));
			({isLive} = page);
			if (isLive) return;
			pages++;
			slow.send(`42["subscribe",{"after":${received.at(-1)}}]`);
		});
		slow.send('42["subscribe",{"after":0}]');
		quick.socket.emit('subscribe', {after: 0});
		expect(await quick.next('messages')).toEqual({after: 0, end: 0, messages: [], isLive: true});
		await pollUntil(() => isLive, 'a live subscription');
		tcpOf(slow).pause();
		const publish = async (count: number) => {
			fixture.endpoint.publishMessages(fixture.log.write(count, 'x'.repeat(1000)));
			expect((await quick.next('messages')).isLive).toBe(true);
		};

		for (let batch = 0; batch < 100; batch++) await publish(150);
		expect(fixture.log.reads).toBe(0);
		// The slow subscriber resumes reading while more messages are published.
		tcpOf(slow).resume();
		for (let batch = 0; batch < 20; batch++) await publish(10);
		await pollUntil(() => received.length >= fixture.log.messages.length, 'all messages');
		expect(received).toEqual(fixture.log.messages.map(({position}) => position));
		expect(pages).toBeGreaterThan(5);
		expect(isLive).toBe(true);
		await publish(1);
		await pollUntil(() => received.length >= fixture.log.messages.length, 'all messages');
	});

	test('sends messages once and in order when they are published at random times', async () => {
		const fixture = await startEndpoint();
		const total = 9000;
		const pause = async () => {
			for (let left = Math.floor(Math.random() * 4); left > 0; left--) await nextTurn();
		};

		// Write enough messages that no subscriber starts ahead of the log.
		fixture.log.write(3400);
		fixture.log.beforeRead = pause;
		const publishing = (async () => {
			while (fixture.log.messages.length < total) {
				const messages = fixture.log.write(1 + Math.floor(Math.random() * 40));
				// During this pause, the messages are in the log but not yet published.
				await pause();
				fixture.endpoint.publishMessages(messages);
				await pause();
			}
		})();
		const all = await Promise.all(
			Array.from({length: 12}, async (_, index) => {
				const client = await connectClient(fixture.port);
				const after = index * 300;
				const positions = await subscribe(client, after, total);
				client.close();
				return {after, positions};
			}),
		);
		await publishing;
		for (const {after, positions} of all)
			expect(positions).toEqual(Array.from(positions, (_, index) => after + 1 + index));
	});
});
