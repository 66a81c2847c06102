import {afterEach, beforeEach, describe, expect, jest, test} from '@jest/globals';
import {defaults} from '../../../../source/chat/model/configuration/cluster.ts';
import type {ReplicaEvent, Status} from '../../../../source/chat/model/protocol/events.ts';
import type {Request} from '../../../../source/chat/model/state/types.ts';
import type {ChatReplica} from '../../../../source/chat/server/chat-replica.ts';
import {StatusReporter} from '../../../../source/chat/server/monitoring/status.ts';
import type {Heartbeat} from '../../../../source/consensus/index.ts';
import {systemHost} from '../../../../source/replication/index.ts';
import type {ReplicaObserver} from '../../../../source/replication/replica/running-replica.ts';
import {startCluster} from '../test-cluster.ts';

beforeEach(() => {
	jest.useFakeTimers();
});
afterEach(() => {
	jest.useRealTimers();
});

/**
 * Creates a reporter for a fake replica. `observer` exposes the hooks that the reporter installs in `start`.
 */
function createReporter(hasMonitors = true) {
	const sent: Array<Status | ReplicaEvent> = [];
	const logged: string[] = [];
	const chat = {appliedSlot: 5, position: 3, hash: ''};
	const replica = {
		options: {id: 0},
		view: 1,
		leader: 0,
		skipHold: null as {slot: number; ticks: number} | null,
		proposer: {phase: 'idle'},
		acceptor: {accepted: new Map(), compactedThrough: 0, highestAcceptedSlot: 0},
		learner: {decided: new Map(), highestDecidedSlot: 0, deliveredSlot: 0},
		voters: {ids: [], epoch: 0},
		status: () => ({}),
	};
	const observer = {} as Required<ReplicaObserver<Request>>;
	const running = {
		core: replica,
		machine: {listeners: []},
		voters: {livePeers: new Map()},
		faults: {loss: 0, isIsolated: false, dropped: 0},
		observe: (hooks: ReplicaObserver<Request>) => Object.assign(observer, hooks),
	};
	const reporter = new StatusReporter({
		chat: {
			replica: running,
			state: chat,
			diskSpace: {isLow: false},
			voters: {hasQuorum: true},
			uptimeMs: () => 0,
		} as unknown as ChatReplica,
		cluster: {...defaults, f: 1, open: true, replicas: []},
		clock: systemHost.clock,
		hasFaultInjection: true,
		clients: () => 0,
		log: (line, level = 'info') => logged.push(`${level} ${line}`),
		hasMonitors: () => hasMonitors,
		sendEvents: events => sent.push(...events),
		sendStatus: status => sent.push(status),
	});
	return {reporter, observer, chat, replica, sent, logged};
}

const heartbeat = (deliveredSlot: number) =>
	({type: 'heartbeat', isLeading: true, deliveredSlot}) as Heartbeat;

describe('StatusReporter', () => {
	test('logs progress at most every two seconds, and not while the log is idle', () => {
		const {reporter, observer, chat, logged} = createReporter(false);
		reporter.start();
		logged.length = 0;
		for (let slot = 1; slot <= 100; slot++) {
			if (slot <= 30) Object.assign(chat, {appliedSlot: slot, position: 2 * slot, hash: `${slot}`.repeat(9)});
			observer.onWake();
			jest.advanceTimersByTime(100);
		}

		expect(logged).toEqual([
			'debug applied slot 1: 2 messages, log hash 11111111',
			'info applied slot 21: 42 messages, log hash 21212121',
			'info applied slot 30: 60 messages, log hash 30303030',
		]);
	});

	test('logs a hole as a warning', () => {
		const {reporter, logged} = createReporter();
		reporter.start();
		reporter.report([{type: 'holeFound', view: 1, slot: 6, highestDecidedSlot: 7}]);
		expect(logged).toEqual([
			expect.stringMatching(/^info .* starts /),
			expect.stringMatching(/^warn view 1 slot 6: /),
		]);
	});

	test('sends the status with each event, and on the first progress after an idle period', () => {
		const {reporter, observer, chat, sent} = createReporter();
		jest.advanceTimersByTime(1000);
		reporter.start();
		observer.onWake();
		sent.length = 0;
		chat.position++;
		reporter.report([{type: 'holeFilled', view: 1, slot: 5}]);
		expect(sent).toEqual([
			expect.objectContaining({appliedSlot: 5}),
			expect.objectContaining({type: 'holeFilled'}),
		]);
		jest.advanceTimersByTime(1000);
		sent.length = 0;
		for (chat.appliedSlot of [6, 7, 8]) observer.onWake();
		expect(sent).toEqual([expect.objectContaining({appliedSlot: 6})]);
	});

	test('sends the status to monitors at least every 600 ms, and needs no wakeups without monitors', () => {
		const {reporter, observer, sent} = createReporter();
		reporter.start();
		observer.onWake();
		sent.length = 0;
		for (let count = 0; count < 10; count++) {
			jest.advanceTimersByTime(observer.wakeInMs());
			observer.onWake();
		}
		const times = sent.map(status => (status as Status).now);
		expect(times).toHaveLength(10);
		expect(times[9]! - times[0]!).toBe(5400);
		const unwatched = createReporter(false);
		unwatched.reporter.start();
		expect(unwatched.observer.wakeInMs()).toBe(Number.POSITIVE_INFINITY);
	});

	test('reports a skip countdown that never increases, even when ticks are late', () => {
		const {reporter, replica} = createReporter();
		const remaining: number[] = [];
		for (let ticks = 1000; ticks > 0; ticks--) {
			replica.skipHold = {slot: 6, ticks};
			remaining.push(reporter.status().skippedSlot!.remainingMs!);
			jest.advanceTimersByTime(ticks % 300 < 100 ? 40 : 10);
		}

		expect(remaining).toEqual(remaining.toSorted((one, other) => other - one));
		expect(remaining[0]).toBe(10_000);
	});

	test('reports the start before a view that the core entered during startup', async () => {
		jest.useRealTimers();
		// A single replica enters its first view while it applies its journal.
		const cluster = await startCluster(0);
		await cluster.untilLogged(0, 'enters view 0');
		expect(cluster.logText(0)).toMatch(/ starts [\s\S]* enters view 0/);
	});

	test('reports the catch-up once after a start', () => {
		const {reporter, observer, chat, sent} = createReporter();
		reporter.start();
		observer.onWake();
		observer.onHeartbeat(0, heartbeat(9));
		observer.onWake();
		expect(sent).toContainEqual(expect.objectContaining({type: 'started', ownSlot: 5}));
		expect(sent).not.toContainEqual(expect.objectContaining({type: 'recovered'}));
		chat.appliedSlot = 9;
		for (let tick = 0; tick < 3; tick++) observer.onWake();
		expect(sent.filter(each => 'type' in each && each.type === 'recovered')).toEqual([
			expect.objectContaining({ownSlot: 5, appliedSlot: 9}),
		]);
	});

	test.each([
		[5, [6, 7], [{ownSlot: 7, appliedSlot: 7}]],
		[5, [7], [{ownSlot: 5, appliedSlot: 7}]],
		[0, [1, 2, 3, 4, 5, 6, 7], []],
	])(
		'does not report slots it had accepted as fetched, starting from slot %i',
		(ownSlot, voted, reported) => {
			const {reporter, observer, chat, replica, sent} = createReporter();
			chat.appliedSlot = ownSlot;
			reporter.start();
			for (const slot of voted) replica.acceptor.accepted.set(slot, {});
			chat.appliedSlot = 7;
			observer.onHeartbeat(0, heartbeat(7));
			observer.onWake();
			expect(sent.filter(each => 'type' in each && each.type === 'recovered')).toMatchObject(reported);
		},
	);

	test.each([
		['a leader', ({reporter}) => reporter.report([{type: 'leading', view: 0, fromSlot: 1, promises: 2}])],
		['a follower', ({observer}) => observer.onHeartbeat(0, heartbeat(0))],
	] satisfies [string, (created: ReturnType<typeof createReporter>) => void][])(
		'reports no recovery for %s of a new cluster, even if it has applied a slot by then',
		(_, findLeader) => {
			const created = createReporter();
			created.chat.appliedSlot = 0;
			created.reporter.start();
			findLeader(created);
			created.chat.appliedSlot = 1;
			created.observer.onWake();
			expect(created.sent).not.toContainEqual(expect.objectContaining({type: 'recovered'}));
		},
	);
});
