import {describe, expect, test} from '@jest/globals';
import type {
	ChatPeerMessage,
	LogBytes,
	LogTransfer,
} from '../../../../source/chat/model/protocol/messages.ts';
import {findText, type RedactedSlot, withoutTexts} from '../../../../source/chat/model/state/redaction.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import {requestFunctions} from '../../../../source/chat/model/state/requests.ts';
import type {Request} from '../../../../source/chat/model/state/types.ts';
import {LogFetcher} from '../../../../source/chat/storage/log/log-fetcher.ts';
import type {ReplicaId} from '../../../../source/consensus/index.ts';
import {nextHash} from '../../../../source/replication/index.ts';
import type {LogPoint} from '../../../../source/replication/journal/log-point.ts';
import {logStart} from '../../../../source/replication/journal/log-point.ts';
import {FlowControl} from '../../../../source/replication/peers/flow-control.ts';
import {EventQueue} from '../../../../source/simulation/event-queue.ts';

/** The network latency, in virtual milliseconds. */
const latencyMs = 5;
const heartbeatMs = 100;

/** A replica without a consensus core: only its state, its log and the log's sparse index (`marks`). */
class TestReplica {
	readonly chat = new ReplicatedState({sessions: 10});
	log = '';
	readonly marks: LogPoint[] = [logStart];
	isRunning = true;
	fetcher!: LogFetcher;

	append(text: string): void {
		this.log += text;
		this.marks.push(this.chat.end);
	}

	/** Applies more slots, each with one request. */
	applySlots(slots: number, {textBytes = 10} = {}): void {
		for (let count = 0; count < slots; count++) {
			const {appliedSlot, position} = this.chat;
			const opening = {type: 'openSession', client: 'a', nonce: '', nick: 'a'} as const;
			const message = {
				type: 'message' as const,
				client: 'a',
				session: 1,
				sequence: position + 1,
				nick: 'a',
				text: 'x'.repeat(textBytes),
			};
			const request = appliedSlot === 0 ? opening : message;
			this.append(this.chat.apply(appliedSlot + 1, {at: appliedSlot, requests: [request]}).logText);
		}
	}
}

type Options = {readonly slots?: number; readonly textBytes?: number; readonly leader?: ReplicaId | null};

/**
 * A network in which replica 0 has three slots, and receives heartbeats from two peers that are further
 * ahead.
 */
class TestNetwork {
	readonly events = new EventQueue();
	readonly replicas = [0, 1, 2].map(() => new TestReplica());
	/** Returns the message to deliver, or null to drop it. */
	intercept: (from: ReplicaId, message: ChatPeerMessage) => ChatPeerMessage | null = (_from, message) =>
		message;
	maxPartBytes = 300;
	/** The time that r0 takes to process one part. `workedMs` is the running total. */
	msPerPart = 0;
	workedMs = 0;
	readonly requests: Array<readonly [peer: ReplicaId, fromByte: number]> = [];
	readonly mismatches: ReplicaId[] = [];
	readonly redacted: RedactedSlot[] = [];
	caughtUp = 0;

	constructor({slots = 100, textBytes = 10, leader = null}: Options = {}) {
		for (const [id, replica] of this.replicas.entries()) {
			replica.applySlots(id === 0 ? 3 : slots, {textBytes});
			replica.fetcher = this.#createFetcher(id, replica, leader);
		}

		this.#sendHeartbeats();
	}

	get behind(): TestReplica {
		return this.replicas[0]!;
	}

	get isEqual(): boolean {
		return this.behind.chat.hash === this.replicas[2]!.chat.hash && this.behind.log === this.replicas[2]!.log;
	}

	/** Runs until r0 has the log of r2. Returns false if that takes longer than `withinMs`. */
	run(withinMs: number): boolean {
		const end = this.events.now + withinMs;
		while (!this.isEqual && this.events.runNext(end));
		return this.isEqual;
	}

	deliver(from: ReplicaId, to: ReplicaId, message: ChatPeerMessage, delayMs = latencyMs): void {
		this.events.schedule(delayMs, () => {
			const {isRunning, fetcher} = this.replicas[to]!;
			if (!isRunning) return;
			if (message.type === 'logBytesRequest') fetcher.onRequest(from, message);
			else if (message.type === 'logBytes') fetcher.onBytes(from, message);
		});
	}

	#createFetcher(id: ReplicaId, replica: TestReplica, leader: ReplicaId | null): LogFetcher {
		const now = () => this.events.now + this.workedMs;
		const carry = (to: ReplicaId, message: ChatPeerMessage) => {
			if (message.type === 'logBytesRequest') this.requests.push([to, message.fromByte]);
			const carried = this.intercept(id, message);
			if (carried) this.deliver(id, to, carried);
		};
		const flowControl = new FlowControl<Request, LogTransfer>(
			{broadcast: () => {}, send: (to, messages) => messages.map(message => carry(to, message))},
			requestFunctions,
			now,
		);
		return new LogFetcher({
			end: () => replica.chat.end,
			apply: (slots, redacted) => {
				this.redacted.push(...redacted);
				for (const {lines, end} of slots) replica.chat.replay(lines, end);
				replica.append(slots.map(({text}) => text).join(''));
				this.workedMs += this.msPerPart;
			},
			read: (fromByte, maxBytes, done) => {
				const {marks, log} = replica;
				const mark = marks.findLast(
					({bytes}) => bytes <= fromByte + maxBytes && (bytes > fromByte || bytes === log.length),
				);
				const data = log.slice(fromByte, mark?.bytes ?? fromByte + maxBytes);
				done({data, hash: mark?.hash ?? null, logBytes: log.length, restoredAt: 0});
			},
			transfers: {
				send: (to, message) => flowControl.send(to, [message]),
				pageBytes: (to, offset) => Math.min(flowControl.pageBytes(to, offset), this.maxPartBytes),
				sendPage: (to, message, page) => flowControl.sendPage(to, message, page),
				leader: () => leader,
				onProgress: () => {},
				onComplete: () => this.caughtUp++,
				onMismatch: peer => this.mismatches.push(peer),
			},
			clock: {
				now,
				schedule: (run, ms) => {
					this.events.schedule(ms, run);
					return () => {};
				},
			},
		});
	}

	#sendHeartbeats(): void {
		for (const [id, {isRunning, log}] of this.replicas.entries())
			if (isRunning && log.length > this.behind.log.length) this.behind.fetcher.requestFrom(id);
		this.events.schedule(heartbeatMs, () => this.#sendHeartbeats());
	}
}

const isPart = (message: ChatPeerMessage): message is LogBytes => message.type === 'logBytes';

test('fetches a long log in parts, and each byte once', () => {
	const network = new TestNetwork();
	expect(network.run(1000)).toBe(true);
	const {requests, behind, caughtUp, mismatches} = network;
	expect(behind.chat.state()).toEqual(network.replicas[1]!.chat.state());
	expect([caughtUp, mismatches]).toEqual([1, []]);
	expect(requests.length).toBeGreaterThan(30);
	expect(new Set(requests.map(([, fromByte]) => fromByte)).size).toBe(requests.length);
});

test('applies a slot that spans several parts only once it is complete', () => {
	const network = new TestNetwork({slots: 20, textBytes: 1000});
	const lengths = new Set<number>();
	network.intercept = (_from, message) => {
		lengths.add(network.behind.log.length);
		return message;
	};
	expect(network.run(2000)).toBe(true);
	const ends = network.replicas[1]!.marks.map(({bytes}) => bytes);
	expect(lengths.size).toBeGreaterThan(10);
	for (const length of lengths) expect(ends).toContain(length);
});

describe('lost, late or duplicated parts', () => {
	test.each(['logBytesRequest', 'logBytes'])('a lost %s is sent again', type => {
		const network = new TestNetwork();
		let count = 0;
		network.intercept = (_from, message) => (message.type === type && ++count === 5 ? null : message);
		expect(network.run(2000)).toBe(true);
		const bytes = network.requests.map(([, fromByte]) => fromByte);
		expect(bytes.length - new Set(bytes).size).toBe(1);
	});

	test.each([
		['repeated', [latencyMs, 40]],
		['later than the timeout', [1300]],
	])('%s: nothing is applied twice', (_, delays) => {
		const network = new TestNetwork({slots: 40});
		network.intercept = (from, message) => {
			if (!isPart(message)) return message;
			for (const delay of delays) network.deliver(from, 0, message, delay);
			return null;
		};
		expect(network.run(60_000)).toBe(true);
		expect(network.mismatches).toEqual([]);
	});

	test('an unsolicited part is ignored', () => {
		const network = new TestNetwork();
		const {log, chat} = network.behind;
		const part = {fromByte: log.length, data: 'rubbish\n', hash: chat.hash, logBytes: 10_000};
		expect(network.run(1000)).toBe(true);
		network.behind.fetcher.onBytes(1, {
			type: 'logBytes',
			...part,
			restoredAt: 0,
			fromByte: network.behind.log.length,
		});
		expect(network.mismatches).toEqual([]);
	});

	test('empty parts cause no busy loop', () => {
		const network = new TestNetwork();
		network.intercept = (_from, message) => (isPart(message) ? {...message, data: '', hash: null} : message);
		expect(network.run(5000)).toBe(false);
		expect(network.requests.length).toBeLessThan(12);
	});
});

test('a peer that never answers is not always asked first', () => {
	const network = new TestNetwork();
	network.intercept = (from, message) => (from === 1 ? null : message);
	expect(network.run(2000)).toBe(true);
});

describe('a peer that stops mid-transfer', () => {
	test('is replaced by another peer, which resumes at the same byte', () => {
		const network = new TestNetwork({slots: 20, textBytes: 1000});
		let parts = 0;
		network.intercept = (from, message) => {
			if (from === 1 && ++parts === 10) network.replicas[1]!.isRunning = false;
			return network.replicas[from]!.isRunning ? message : null;
		};
		expect(network.run(4000)).toBe(true);
		const last = network.requests.findLast(([peer]) => peer === 1)!;
		const next = network.requests.find(([peer]) => peer === 2)!;
		expect(next[1]).toBe(last[1]);
		// The transfer resumed in the middle of a slot.
		expect(network.replicas[1]!.marks.map(({bytes}) => bytes)).not.toContain(next[1]);
	});

	test('is not asked for the rest forever, although its heartbeats still arrive', () => {
		const network = new TestNetwork({slots: 20, textBytes: 1000});
		let parts = 0;
		network.intercept = (from, message) => (from === 1 && ++parts >= 10 ? null : message);
		expect(network.run(2500)).toBe(true);
	});

	test('does not get its successor blamed for the corrupt bytes it sent', () => {
		const network = new TestNetwork({slots: 20, textBytes: 1000});
		network.intercept = (from, message) => {
			if (!isPart(message) || from !== 1) return message;
			if (message.hash !== null) network.replicas[1]!.isRunning = false;
			return network.replicas[1]!.isRunning ? {...message, data: message.data.replaceAll('x', 'y')} : null;
		};
		expect(network.run(6000)).toBe(true);
		expect(network.mismatches).toEqual([]);
	});
});

describe('a peer that sends invalid bytes', () => {
	test.each<[string, (part: LogBytes) => Partial<LogBytes>]>([
		['a changed text', ({data}) => ({data: data.replace('xx', 'xy')})],
		['a missing line', ({data}) => ({data: data.replace(/^.*\n/, '')})],
		['half a line more', ({data}) => ({data: `${data}{"posi`})],
		['no lines', () => ({data: 'rubbish\n'})],
		['the hash of another log', () => ({hash: '0'.repeat(64)})],
		['a slot without an end', () => ({data: 'x'.repeat(70_000_000), hash: null})],
	])('is not asked again for a while: %s', (_, change) => {
		const network = new TestNetwork();
		network.intercept = (from, message) =>
			isPart(message) && from === 1 ? {...message, ...change(message)} : message;
		expect(network.run(4000)).toBe(true);
		expect(network.mismatches).toEqual([1]);
		expect(network.requests.filter(([peer]) => peer === 1)).toHaveLength(1);
	});

	test('is retried later if it is the only peer', () => {
		const network = new TestNetwork();
		network.replicas[2]!.isRunning = false;
		network.intercept = (_from, message) =>
			isPart(message) && network.mismatches.length < 3 ? {...message, data: 'rubbish\n'} : message;
		expect(network.run(25_000)).toBe(false);
		expect(network.run(10_000)).toBe(true);
	});
});

describe('a slot with an erased text', () => {
	/** Lets r0 fetch slot 4 from peers that have erased its text, and whose record also lists `otherTexts`. */
	function fetchErased(otherTexts: RedactedSlot['texts']) {
		const network = new TestNetwork({slots: 4});
		const {log, marks} = network.replicas[1]!;
		const [start, end] = marks.slice(3) as [LogPoint, LogPoint];
		const lines = Buffer.from(log.slice(start.bytes));
		const texts = [findText(lines, start.bytes, end.position)!, ...otherTexts];
		const erased = withoutTexts(lines, start.bytes, {texts});
		const record = {slot: 4, texts, hash: end.hash, redactedHash: nextHash(start.hash, erased)};
		network.intercept = (_from, message) =>
			isPart(message) ? {...message, data: `${erased}`, redacted: [record]} : message;
		network.run(100);
		return {network, record};
	}

	test('is applied together with its record', () => {
		const {network, record} = fetchErased([]);
		expect([network.behind.chat.appliedSlot, network.redacted]).toEqual([4, [record]]);
	});

	test.each([0, 1e6])('is refused if its record would erase byte %d, in another slot', from => {
		const {network} = fetchErased([[from, from + 1]]);
		expect([network.behind.chat.appliedSlot, network.redacted]).toEqual([3, []]);
	});
});

test("detects that its own log differs from all its peers' logs, and applies nothing", () => {
	const network = new TestNetwork();
	network.behind.applySlots(1, {textBytes: 11});
	expect(network.run(5000)).toBe(false);
	expect([network.mismatches.sort(), network.behind.chat.appliedSlot]).toEqual([[1, 2], 4]);
});

test('resumes from the new end immediately if the replica learns slots by other means', () => {
	const network = new TestNetwork({slots: 20, textBytes: 1000});
	let parts = 0;
	network.intercept = (_from, message) => {
		if (isPart(message) && ++parts === 10) network.behind.applySlots(2, {textBytes: 1000});
		return message;
	};
	expect(network.run(1000)).toBe(true);
	expect(network.mismatches).toEqual([]);
});

describe('protecting an active leader', () => {
	test('a follower is asked first, and the leader only if the follower does not answer', () => {
		const network = new TestNetwork({leader: 1});
		expect(network.run(1000)).toBe(true);
		expect(new Set(network.requests.map(([peer]) => peer))).toEqual(new Set([2]));

		const silent = new TestNetwork({leader: 1});
		silent.intercept = (from, message) => (from === 2 ? null : message);
		expect(silent.run(4000)).toBe(true);
		expect(silent.requests[0]![0]).toBe(2);
	});

	/** Returns how long r0 takes to catch up, excluding its own processing time. */
	const durationOf = (leader: ReplicaId | null, msPerPart: number, {isBusy = true} = {}): number => {
		const network = new TestNetwork({leader});
		let growth = 0;
		network.intercept = (_from, message) =>
			isBusy && isPart(message) ? {...message, logBytes: message.logBytes + growth++} : message;
		network.msPerPart = msPerPart;
		expect(network.run(20_000)).toBe(true);
		return network.events.now;
	};

	test('the replica pauses for as long as a part took while the log grows, but for no more than five seconds', () => {
		const withoutRests = durationOf(1, 0);
		const parts = new TestNetwork({leader: 1});
		parts.run(1000);
		expect(durationOf(1, 2) - withoutRests).toBe((parts.requests.length - 2) * 2);
		expect(durationOf(1, 200)).toBeLessThan(5000 + withoutRests);
		// Simulate a process that was suspended for an hour while applying a part.
		expect(durationOf(1, 3_600_000)).toBeLessThan(5000 + withoutRests);
	});

	test('the replica does not pause while nobody writes', () => {
		expect(durationOf(1, 2, {isBusy: false})).toBe(durationOf(1, 0));
	});

	test('the replica does not pause without a leader, because it may become the next one', () => {
		expect(durationOf(null, 2)).toBe(durationOf(null, 0));
	});
});

test('delays other messages on a 1 Mbit/s link by less than 100 ms, and sends nothing twice', () => {
	const network = new TestNetwork({slots: 3000});
	network.maxPartBytes = Number.POSITIVE_INFINITY;
	const link = {freeAt: 0, maxDelayMs: 0, bytes: 0};
	network.intercept = (from, message) => {
		if (!isPart(message)) return message;
		const {now} = network.events;
		link.freeAt = Math.max(link.freeAt, now) + message.data.length / 125;
		link.maxDelayMs = Math.max(link.maxDelayMs, link.freeAt - now);
		link.bytes += message.data.length;
		network.deliver(from, 0, message, link.freeAt - now);
		return null;
	};
	expect(network.run(30_000)).toBe(true);
	expect(network.behind.log.length).toBeGreaterThan(250_000);
	expect(link.maxDelayMs).toBeLessThan(100);
	expect(link.bytes).toBeLessThan(1.02 * network.behind.log.length);
});
