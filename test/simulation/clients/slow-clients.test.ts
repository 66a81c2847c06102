import {describe, expect, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import {ReplicaConnection} from '../../../source/chat/client/connection/connection.ts';
import type {SubscriptionStart} from '../../../source/chat/client/reading/subscription.ts';
import {helloOf} from '../../../source/chat/model/people/credentials.ts';
import type {Status} from '../../../source/chat/model/protocol/events.ts';
import type {Destination} from '../../../source/chat/model/state/types.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {clusterSecret} from '../founding.ts';
import {Simulation} from '../simulation.ts';
import {msPerUnit} from '../time-units.ts';

const longText = 'x'.repeat(3900);
const fast = Number.POSITIVE_INFINITY;
const upTo = (last: number) => Array.from({length: last}, (_, index) => index + 1);

/** Starts a chat with this many long messages. All durations are simulated milliseconds. */
async function startChat(messages: number) {
	const simulation = new Simulation(1, 3, noFaults, {checksClients: false, batchBytes: 100_000}).start();
	const {clientNetwork, cluster, eventQueue} = simulation;

	async function timeUntil(isTrue: () => boolean): Promise<number> {
		const start = eventQueue.now;
		const elapsedMs = () => (eventQueue.now - start) * msPerUnit;
		while (!isTrue()) {
			if (elapsedMs() > 120_000) throw new Error(`never true: ${isTrue}`);
			await simulation.advance(4);
		}

		return elapsedMs();
	}

	function join(nick: string, kilobitsPerSecond: number, subscribeFrom: SubscriptionStart | null = null) {
		const host = clientNetwork.addHost(nick);
		host.downlink.kilobitsPerSecond = kilobitsPerSecond;
		const seen = {positions: [] as number[], dials: 0, acknowledged: 0};
		const client = new Client({
			cluster,
			subscribeFrom,
			credentials: {identity: host.newIdentity(), secret: clusterSecret},
			environment: {
				...host.environment,
				dial(...parameters) {
					seen.dials++;
					return host.environment.dial(...parameters);
				},
			},
			onMessages: page => seen.positions.push(...page.map(({position}) => position)),
		});
		const session = client.session(nick);
		/** Submits the text `count` times, and returns how long that took. */
		function say(text: string, count = 1, target?: Destination, sessions = [session]): Promise<number> {
			const expected = seen.acknowledged + count;
			for (const index of upTo(count))
				sessions[index % sessions.length]!.submitUntracked(
					text,
					({status}) => {
						if (status === 'ok') seen.acknowledged++;
					},
					target,
				);
			return timeUntil(() => seen.acknowledged === expected);
		}

		return {host, client, seen, say};
	}

	/** Makes replica 0 send a user one large event, which the client ignores once it is complete. */
	function sendLargeEvent(nick: string, bytes: number): void {
		for (const socket of clientNetwork.portOf(0)!.sockets)
			if (socket.address === nick) socket.emit('padding', 'x'.repeat(bytes));
	}

	const wait = (ms: number) => simulation.advance(ms / msPerUnit);
	await wait(1000);
	const amy = join('amy', fast);
	await amy.say(longText, messages);
	return {simulation, amy, join, sendLargeEvent, timeUntil, wait};
}

describe('a client on a slow link', () => {
	test('gets the newest message first, and results while older ones follow', async () => {
		const {join, timeUntil} = await startChat(60);
		const {client, say, seen} = join('bob', 64, {recent: 500});
		expect(await timeUntil(() => seen.positions.includes(60))).toBeLessThan(2000);
		void client.store.loadHistory(seen.positions[0]!, -1);
		for (const _ of upTo(5)) expect(await say('hello')).toBeLessThan(2000);
		await timeUntil(() => client.store.getSnapshot().messages.length >= 55);
		expect(seen.positions).toEqual(upTo(65).slice(seen.positions[0]! - 1));
		expect(seen.dials).toBe(1);
	});

	test('delivers no recent messages if it is closed just as they arrive', async () => {
		const {join, timeUntil} = await startChat(1);
		const {client, host, seen} = join('bob', 32, {recent: 50});
		let hasArrived = false;
		host.onReceived = event => {
			if (event !== 'read') return;
			hasArrived = true;
			queueMicrotask(() => client.close());
		};
		await timeUntil(() => hasArrived);
		expect(seen.positions).toEqual([]);
	});

	test.each([16, 64])('catches up at %i kbit/s, with every message once and in order', async rate => {
		const {join, timeUntil} = await startChat(20);
		const {seen} = join('bob', rate, {after: 0});
		const plainMs = (20 * 8 * longText.length) / rate;
		expect(await timeUntil(() => seen.positions.length >= 20)).toBeLessThan(1.3 * plainMs);
		expect(seen).toMatchObject({positions: upTo(20), dials: 1});
	});

	test('gets results during a flood of new messages, and misses none', async () => {
		const {amy, join, timeUntil} = await startChat(0);
		const {say, seen} = join('bob', 64, 'now');
		await say('hello');
		await amy.say(longText, 40);
		expect(await say('hello')).toBeLessThan(3000);
		await timeUntil(() => seen.positions.length >= 42);
		expect(seen).toMatchObject({positions: upTo(42), dials: 1});
	});

	test('that is far away asks for no page that takes much over 400 ms', async () => {
		const {join, timeUntil} = await startChat(200);
		const {host, say, seen} = join('bob', 1200, {after: 0});
		host.delay = [60, 60];
		let largest = 0;
		host.onReceived = (event, data) => {
			if (event === 'messages') largest = Math.max(largest, JSON.stringify(data).length);
		};
		await say('hello');
		await timeUntil(() => seen.positions.length > 200);
		expect((8 * largest) / 1200).toBeLessThan(500);
	});

	test('is not sent a page for each message that it cannot see', async () => {
		const {amy, join, timeUntil} = await startChat(0);
		const {client, host, say, seen} = join('bob', 64, 'now');
		await say('hello');
		const pages: Array<{after: number; end: number}> = [];
		host.onReceived = (event, data) => {
			if (event === 'messages') pages.push(data as (typeof pages)[number]);
		};
		await amy.say('note', 50, {room: '@amy'});
		await amy.say('hello');
		await amy.say('note', 50, {room: '@amy'});
		expect(await timeUntil(() => client.store.receivedPosition === 102)).toBeLessThan(1100);
		expect(pages.length).toBeLessThan(60);
		expect(pages.slice(1).map(({after}) => after)).toEqual(pages.slice(0, -1).map(({end}) => end));
		expect(seen.positions).toEqual([1, 52]);
	});

	test('keeps up at 64 kbit/s with 150 people and 200 rooms that keep changing, and after a failover', async () => {
		const {amy, join, timeUntil, wait} = await startChat(0);
		const setTopic = (room: number, text: string) =>
			amy.say(text.padEnd(100, '.'), 1, {room: `#room${room}`, isTopic: true});
		const announce = (first: number) =>
			amy.client.setPresence(
				upTo(150).map(index => ({
					nick: `person${first + index}`,
					rooms: upTo(20).map(room => `#room${first + index + room}`),
					away: null,
				})),
			);
		for (const room of upTo(200)) await setTopic(room, 'topic');
		announce(0);
		await wait(10_000);
		const {client, host, say, seen} = join('bob', 64, 'now');
		const hasLists = (first: number) => {
			const {people, rooms} = client.store.getSnapshot();
			const nicks = people?.map(({nick}) => nick).sort();
			const topic = rooms.find(({name}) => name === `#room${first}`)?.topic;
			return (
				`${nicks}` ===
					`${upTo(150)
						.map(index => `person${first + index}`)
						.sort()}` &&
				rooms.filter(({topic}) => topic !== '').length === 200 &&
				(first === 0 || topic!.startsWith('news'))
			);
		};
		await timeUntil(() => hasLists(0));
		for (const round of upTo(20)) {
			announce(round);
			await setTopic(round, 'news');
			await wait(1000);
			expect(await say('hello')).toBeLessThan(1000);
		}

		expect(await timeUntil(() => hasLists(20))).toBeLessThan(2000);
		expect(seen.dials).toBe(1);
		host.cut([0]);
		announce(21);
		await setTopic(21, 'news');
		await timeUntil(() => seen.dials > 1 && hasLists(21));
	});

	test('waits for a result behind a large event', async () => {
		const {join, sendLargeEvent} = await startChat(0);
		const {say, seen} = join('bob', 64);
		await say('hello');
		sendLargeEvent('bob', 100_000);
		expect(await say('hello')).toBeGreaterThan(12_000);
		expect(seen.dials).toBe(1);
	});

	test('sends a large batch once', async () => {
		const {join} = await startChat(0);
		const {client, host, say, seen} = join('bob', fast);
		const sessions = upTo(20).map(() => client.session('bob'));
		await say('hello', 20, undefined, sessions);
		host.uplink.kilobitsPerSecond = 64;
		expect(await say(longText, 20, undefined, sessions)).toBeGreaterThan(9000);
		expect([seen.dials, client.retries]).toEqual([1, 0]);
	});

	test('leaves a replica that falls silent in the middle of an event after one timeout', async () => {
		const {join, sendLargeEvent, timeUntil, wait} = await startChat(0);
		const {host, say, seen} = join('bob', 256);
		await say('hello');
		sendLargeEvent('bob', 500_000);
		await wait(5000);
		expect(seen.dials).toBe(1);
		host.cut([0]);
		expect(await timeUntil(() => seen.dials > 1)).toBeLessThanOrEqual(1800);
	});

	test('leaves a replica that trickles below the minimum rate', async () => {
		const {join, sendLargeEvent, timeUntil} = await startChat(0);
		const {say, seen} = join('bob', 12);
		await say('hello');
		sendLargeEvent('bob', 100_000);
		expect(await timeUntil(() => seen.dials > 1)).toBeLessThan(4000);
	});
});

describe('a client on a fast link', () => {
	test('starts with all recent messages', async () => {
		const {join, timeUntil} = await startChat(60);
		const {seen} = join('bob', fast, {recent: 50});
		expect(await timeUntil(() => seen.positions.length > 0)).toBeLessThan(500);
		expect(seen.positions).toEqual(upTo(60).slice(10));
	});

	test.each([
		['subscribe', {after: 0}],
		['read', {recent: 1}],
	])('does not take the wait of a %s for a narrow link', async (name, start) => {
		const {join, timeUntil} = await startChat(60);
		const {client, host, seen} = join('bob', fast, start);
		await timeUntil(() => seen.positions.length > 0);
		// To the client, a request that is held up is one that waits at the replica.
		host.delay = [200, 200];
		const sizes: number[] = [];
		host.onSent = (event, {bytes = fast}) => {
			if (event === name) sizes.push(bytes);
		};
		void client.read({limit: name === 'read' ? 60 : 0});
		await timeUntil(() => sizes.includes(fast));
		expect(sizes).toEqual(sizes.toSorted((one, other) => one - other));
	});

	test.each([
		[10, 6],
		[600, 9],
	])('that is %i ms away catches up on 240 KB within %i pages', async (roundTripMs, maxPages) => {
		const {join, timeUntil} = await startChat(60);
		const {host, seen} = join('bob', fast, {after: 0});
		const delay = roundTripMs / 2 / msPerUnit;
		host.delay = [delay, delay];
		let pages = 0;
		host.onReceived = event => {
			if (event === 'messages') pages++;
		};
		await timeUntil(() => seen.positions.length === 60);
		expect(pages).toBeLessThanOrEqual(maxPages);
	});
});

test('a monitor of three replicas stays up to date on 32 kbit/s', async () => {
	const {amy, simulation, wait} = await startChat(20);
	const host = simulation.clientNetwork.addHost('monitor');
	host.downlink.kilobitsPerSecond = 32;
	const credentials = {identity: host.newIdentity()};
	const statuses: Status[] = [];
	for (const address of simulation.cluster.replicas)
		new ReplicaConnection({
			environment: host.environment,
			address,
			connectTimeoutMs: 4000,
			hello: challenge => helloOf('monitor', credentials, challenge, undefined),
			onWelcome() {},
			onServerEvent(event) {
				if (event.name === 'status') statuses[address.id] = event.data;
			},
			onClosed: ({reason}) => simulation.fail(new Error(reason)),
		});
	await wait(10_000);
	await amy.say('hello');
	await wait(1500);
	expect(statuses.map(({messages}) => messages)).toEqual([21, 21, 21]);
});
