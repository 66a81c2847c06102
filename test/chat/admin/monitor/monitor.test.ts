/** @stall-free-clock */
import {once} from 'node:events';
import {type AddressInfo, connect, createServer} from 'node:net';
import {isDeepStrictEqual} from 'node:util';
import {beforeEach, describe, expect, jest, test} from '@jest/globals';
import {Monitor, type MonitorOptions} from '../../../../source/chat/admin/monitor/monitor.ts';
import {formatAgreement, logVerdictOf} from '../../../../source/chat/admin/monitor/monitor-report.ts';
import {MonitorStore} from '../../../../source/chat/admin/monitor/monitor-store.ts';
import {notRunning} from '../../../../source/chat/client/connection/connection-failure.ts';
import type {Status} from '../../../../source/chat/model/protocol/events.ts';
import {closeAfterTest, onCleanup} from '../../../support/cleanup.ts';
import {type FakeBehavior, startFakeCluster, statusOf, until} from '../../client/fake-replica.ts';
import {placesOf, viewEntered} from '../../client/fixtures.ts';

const createMonitor = (options: MonitorOptions) => closeAfterTest(new Monitor(options));

const progress = (slot: number) => ({
	accepted: slot,
	decided: slot,
	delivered: slot,
	appliedSlot: slot,
	hashSlot: slot,
});

/** Starts fake replicas that have applied all slots up to `slot`. */
async function startAt(slot: number, count = 3, behaviors?: readonly FakeBehavior[], identity?: string) {
	const fakes = await startFakeCluster(count, behaviors, identity);
	for (const replica of fakes.replicas) replica.setStatus(progress(slot));
	return fakes;
}

/** Returns the report for a cluster in which a replica of another cluster occupies r2's address. */
async function reportWithForeigner(...behaviors: readonly FakeBehavior[]) {
	const {cluster} = await startAt(7, 3, behaviors);
	const foreign = await startAt(7, 3, [{}, {}, {hash: () => 'b'.repeat(64)}], 'other');
	const replicas = cluster.replicas.with(2, foreign.cluster.replicas[2]!);
	return createMonitor({cluster: {...cluster, replicas}}).once();
}

describe('Monitor.once', () => {
	test('rejects with `closed` if it is called before or after the monitor closes', async () => {
		const {cluster} = await startFakeCluster(1, [{sendsChallenge: false}]);
		const monitor = createMonitor({cluster});
		const report = monitor.once();
		monitor.close();
		await expect(report).rejects.toMatchObject({code: 'closed'});
		await expect(monitor.once()).rejects.toMatchObject({code: 'closed'});
	});

	test('reports the state of each replica and compares them at one slot', async () => {
		const {cluster, replicas} = await startFakeCluster(3);
		for (const replica of replicas) replica.setStatus({...progress(40), messages: 30});
		const report = await createMonitor({cluster}).once();
		expect(report).toMatchObject({agreement: 'identical', comparedAt: 40, leftOut: []});
		expect(formatAgreement(report)).toMatch(/^logs identical on r0 r1 r2 up to slot 40, hash \w{8}$/);
		expect(report.replicas[1]).toEqual({
			id: 1,
			address: `127.0.0.1:${replicas[1]!.port}`,
			state: 'up',
			epoch: 0,
			why: null,
			view: 0,
			leader: 0,
			role: 'follower',
			voters: [0, 1, 2],
			accepted: 40,
			decided: 40,
			executed: 40,
			messages: 30,
			hash: 'a'.repeat(64),
			hashSlot: 40,
			holes: [],
			waiting: 0,
			skips: [],
			clients: 0,
			hears: [],
			faults: null,
			counts: {retriesAnswered: 0, viewsEntered: 0, noOps: 0},
		});
	});

	test('includes everything that a linearizable read has confirmed', async () => {
		const {cluster, replicas} = await startAt(40);
		// Slot 41 is acknowledged, but no status report includes it yet.
		const asked = new Set<number>();
		for (const {behavior, id} of replicas) {
			behavior.confirm = () => {
				asked.add(id);
				return 41;
			};
		}

		const once = createMonitor({cluster}).once();
		await until('all three are asked', () => asked.size === 3);
		for (const replica of replicas) replica.setStatus(progress(41));
		expect(await once).toMatchObject({
			freshThrough: 41,
			replicas: expect.arrayContaining([expect.objectContaining({executed: 41})]),
		});
	});

	test('reports possibly stale data if the slot stays undecided or too few voters answer', async () => {
		const hole = await startFakeCluster(3);
		for (const {behavior} of hole.replicas) behavior.confirm = () => null;
		for (const replica of hole.replicas) replica.setStatus({...progress(40), accepted: 42});
		const minority = await startAt(40, 3, [{}, {isDown: true}, {isDown: true}]);
		const reports = [hole, minority].map(({cluster}) => createMonitor({cluster}).once());
		expect((await Promise.all(reports)).map(({freshThrough}) => freshThrough)).toEqual([null, null]);
	});

	test('compares replicas at one slot while they apply new ones', async () => {
		const {cluster, replicas} = await startFakeCluster(3);
		let slot = 100;
		const advance = () => {
			slot += 50;
			for (const [id, replica] of replicas.entries()) replica.setStatus(progress(slot - 3 * id));
		};
		advance();
		const timer = setInterval(advance, 10);
		onCleanup(() => clearInterval(timer));
		for (const replica of replicas)
			replica.behavior.hash = slot =>
				slot <= replica.status.appliedSlot ? slot.toString(16).padStart(64, '0') : null;
		const report = await createMonitor({cluster}).once();
		expect(report.agreement).toBe('identical');
		expect(report.replicas.map(({state, hashSlot}) => [state, hashSlot])).toEqual(
			replicas.map(() => ['up', report.comparedAt]),
		);
		expect(report.comparedAt).toBeGreaterThan(100);
	});

	test('reports unreachable and silent replicas as down, with null for unknown values', async () => {
		const {cluster} = await startAt(7, 5, [{}, {}, {isDown: true}, {answersRequests: false}]);
		const report = await createMonitor({cluster}).once();
		expect(report.replicas.map(({state}) => state)).toEqual(['up', 'up', 'down', 'down', 'up']);
		expect(report.replicas[2]).toMatchObject({
			why: 'is not running',
			view: null,
			role: null,
			executed: null,
			hash: null,
			faults: null,
		});
		expect(report).toMatchObject({agreement: 'identical', comparedAt: 7});
		expect(formatAgreement(report)).toMatch(/ on r0 r1 r4 up to slot 7, hash \w+; r2 is down; r3 is down$/);
	});

	const isolated = {faults: {loss: 0, isIsolated: true, dropped: 0}};
	const newStorage = {role: 'nonVoting'} as const;
	const noLeader = {role: 'follower', leader: null} as const;
	const healthCases: ReadonlyArray<
		[state: string, why: RegExp | null, all: Partial<Status>, Record<number, Partial<Status>>]
	> = [
		['ok', null, {}, {}],
		['degraded', /^messages are accepted, but r2 is cut off from the other replicas$/, {}, {2: isolated}],
		['degraded', /^messages are accepted, but r2 has no vote$/, {}, {2: newStorage}],
		['degraded', /^messages are accepted, but the disk of r1 is nearly full$/, {}, {1: {isDiskLow: true}}],
		['unavailable', /^no quorum: r1 is running, but cut off /, {}, {1: isolated, 2: newStorage}],
		['unavailable', /^electing: /, {}, {0: noLeader, 1: noLeader, 2: noLeader}],
		['unavailable', /^no quorum: r0, r1 and r2 are running, but cut off /, {hasQuorum: false}, {}],
		['unavailable', /^no space: the disks of r0 and r2 are nearly full; /, {fullDisks: [0, 2]}, {}],
		['unavailable', /^waiting: slot 8 is a hole$/, {hole: 8}, {}],
	];
	test('reports whether messages are accepted', async () => {
		// Run the cases concurrently, because some of them wait for two seconds.
		const reports = healthCases.map(async ([, , all, changes]) => {
			const {cluster, replicas} = await startFakeCluster(3);
			for (const [id, replica] of replicas.entries()) replica.setStatus({...all, ...changes[id]});
			return createMonitor({cluster}).once();
		});
		for (const [index, {state, why}] of (await Promise.all(reports)).entries()) {
			const [expectedState, expectedWhy] = healthCases[index]!;
			expect({state, why}).toEqual({
				state: expectedState,
				why: expectedWhy && expect.stringMatching(expectedWhy),
			});
		}
	});

	test('does not report a short-lived hole as a problem', async () => {
		const {cluster, replicas} = await startFakeCluster(3);
		replicas[0]!.setStatus({hole: 8});
		const monitor = createMonitor({cluster});
		await until('the first hole', () => replicas[0]!.hellos.length > 0);
		const report = monitor.once();
		setTimeout(() => replicas[0]!.setStatus({hole: 9}), 500);
		expect(await report).toMatchObject({state: 'ok', why: null});
	});

	test('reports a replica as up even if each response takes 700 ms', async () => {
		const {cluster} = await startFakeCluster(1);
		const {port} = cluster.replicas[0]!;
		const slowLink = createServer(incoming => {
			const outgoing = connect(port, '127.0.0.1');
			for (const [from, to] of [
				[incoming, outgoing],
				[outgoing, incoming],
			] as const) {
				from.on('data', data => setTimeout(() => to.write(data), 350));
				from.on('error', () => to.destroy());
				from.on('close', () => to.destroy());
			}
		}).listen(0, '127.0.0.1');
		await once(slowLink, 'listening');
		onCleanup(() => slowLink.close());
		const replicas = cluster.replicas.map(address => ({
			...address,
			port: (slowLink.address() as AddressInfo).port,
		}));
		const report = await createMonitor({cluster: {...cluster, replicas}}).once();
		expect(report.replicas).toMatchObject([{state: 'up', why: null}]);
	});

	test('does not compare a replica of another cluster at a configured address', async () => {
		// Delay the real replicas, so that the foreign one answers first.
		const report = await reportWithForeigner({challengeDelayMs: 100}, {challengeDelayMs: 100});
		expect(report).toMatchObject({state: 'degraded', agreement: 'identical'});
		expect(report.replicas[2]).toMatchObject({state: 'down', why: 'belongs to another cluster'});
	});

	test.each([
		['stale', 'fake', '1', 2],
		['stray', 'other', '2', 9],
	])(
		'ignores the list and the slots of a %s replica that answers first',
		async (_, identity, digit, slot) => {
			const majority = await startAt(7, 3, [{}, {challengeDelayMs: 100}, {challengeDelayMs: 100}]);
			const lone = await startAt(slot, 3, [], identity);
			const replicas = majority.cluster.replicas.with(0, lone.cluster.replicas[0]!);
			const places = replicas.map(({id, host, port}) => ({id, host, port}));
			const list = {slot: 5, places, nextId: 3, cluster: '1'.repeat(32)};
			for (const {behavior} of majority.replicas) behavior.list = list;
			lone.r0.behavior.list = {slot, places: places.slice(0, 1), nextId: 1, cluster: digit.repeat(32)};
			lone.r0.setStatus({hasQuorum: false});
			const monitor = createMonitor({cluster: {...majority.cluster, replicas}});
			expect((await monitor.once()).replicas.slice(1)).toMatchObject([{state: 'up'}, {state: 'up'}]);
			expect(monitor.known).toEqual(list);
		},
	);

	test('does not count a replica of another cluster toward the majority', async () => {
		const report = await reportWithForeigner({}, {isDown: true});
		expect(report).toMatchObject({freshThrough: null, agreement: 'unknown'});
	});

	test('reports an unknown agreement for as long as all replicas are down', async () => {
		const {cluster, replicas} = await startAt(7, 3, [{isDown: true}, {isDown: true}, {isDown: true}]);
		const monitor = createMonitor({cluster});
		const report = await monitor.once();
		expect(report).toMatchObject({agreement: 'unknown', comparedAt: null});
		expect(report.replicas.map(({state}) => state)).toEqual(['down', 'down', 'down']);
		await Promise.all(replicas.map(replica => replica.start()));
		await until('all are up', () => replicas.every(({id}) => monitor.store.replica(id)?.state === 'up'));
		expect(await monitor.once()).toMatchObject({agreement: 'identical', comparedAt: 7, freshThrough: 7});
	});

	test('distinguishes electing, many slots behind, and two seconds behind', async () => {
		const {cluster, replicas} = await startFakeCluster(5);
		const [r0, r1, r2, r3, r4] = replicas;
		r0!.setStatus(progress(5000));
		r1!.setStatus(progress(3999));
		r2!.setStatus(progress(4990));
		r3!.setStatus({...progress(5000), leader: null, view: 3, role: 'candidate'});
		r4!.setStatus(progress(4900));
		const once = createMonitor({cluster}).once();
		// r4 is a little behind and catches up during the report; r2 does not.
		await until('r4 is connected', () => r4!.hellos.length > 0);
		r4!.setStatus(progress(5000));
		const report = await once;
		expect(report.replicas.map(({state}) => state)).toEqual(['up', 'behind', 'behind', 'electing', 'up']);
		expect(report.replicas.map(({why}) => why)).toEqual([
			null,
			'1001 slots behind',
			'10 slots and more than 2 s behind',
			'knows no leader in view 3',
			null,
		]);
		expect(report).toMatchObject({agreement: 'identical', comparedAt: 5000, leftOut: [1, 2]});
		expect(formatAgreement(report)).toMatch(
			/^logs identical on r0 r3 r4 up to slot 5000, hash \w+; r1 is behind; r2 is behind; r3 is electing$/,
		);
	});

	test('does not count a replica as compared if it has returned no hash', async () => {
		const {cluster} = await startAt(7, 3, [{hash: () => null}]);
		const report = await createMonitor({cluster}).once();
		expect(formatAgreement(report)).toMatch(
			/^logs identical on r1 r2 up to slot 7, hash \w+; r0 is unchecked$/,
		);
		expect(logVerdictOf(report).compared).toEqual([1, 2]);
	});

	test('excludes a replica that is too far behind from the comparison', async () => {
		const {cluster, replicas} = await startFakeCluster(3);
		for (const replica of replicas) {
			replica.setStatus(progress(replica.id === 2 ? 10 : 30_000));
			replica.behavior.hash = slot => (replica.id !== 2 && slot < 20_000 ? null : 'b'.repeat(64));
		}

		const report = await createMonitor({cluster}).once();
		expect(report).toMatchObject({agreement: 'identical', comparedAt: 30_000, leftOut: [2]});
		expect(report.replicas[2]).toMatchObject({
			state: 'behind',
			why: '29990 slots behind',
			hash: '0'.repeat(64),
			hashSlot: 10,
		});
	});

	test('keeps reporting a divergence', async () => {
		const {cluster, replicas} = await startAt(9);
		for (const {id, behavior} of replicas) behavior.hash = () => (id === 1 ? 'b' : 'a').repeat(64);

		const monitor = createMonitor({cluster, compareIntervalMs: 50});
		const report = await monitor.once();
		expect(report).toMatchObject({agreement: 'diverged', comparedAt: 9});
		expect(report.replicas.map(({hash}) => hash?.[0])).toEqual(['a', 'b', 'a']);
		for (const replica of replicas) replica.behavior.hash = () => 'c'.repeat(64);
		expect((await monitor.once()).agreement).toBe('diverged');
	});
});

describe('Monitor', () => {
	test('compares as soon as a replica returns, and keeps the slot if that one is behind', async () => {
		const {cluster, r0} = await startAt(4);
		const {store} = createMonitor({cluster, compareIntervalMs: 3_600_000});
		const isComparedOn = (names: string) => store.agreement.description.endsWith(` on ${names}`);
		await until('all are compared', () => isComparedOn('r0 r1 r2'));
		await r0.stop();
		await until('the others are compared', () => isComparedOn('r1 r2'));
		r0.setStatus(progress(3));
		await r0.start();
		await until('it is left out', () => store.agreement.leftOut.length > 0);
		expect(store.agreement).toMatchObject({leftOut: [0], description: 'identical up to slot 4 on r1 r2'});
	});

	test('follows a replica through a restart, and collects its events', async () => {
		const {cluster, r0} = await startAt(3);
		const {store} = createMonitor({cluster, compareIntervalMs: 100});
		const states = () => store.getSnapshot().replicas.map(({state}) => state);
		await until('all are up', () => states().every(state => state === 'up'));
		await until('they are compared', () => store.getSnapshot().agreement.comparedAt === 3);
		await until('the round trip times are known', () =>
			store.getSnapshot().replicas.every(({roundTripMs}) => roundTripMs !== null),
		);
		await r0.stop();
		await until('it is down', () => states()[0] === 'down');
		// The store keeps the last status of a replica that is down.
		expect(store.getSnapshot().replicas[0]!.status?.appliedSlot).toBe(3);
		await r0.start();
		await until('it is up', () => states()[0] === 'up');
		for (const socket of r0.sockets) socket.emit('events', [viewEntered(1, 0, 1), viewEntered(2, 2, 1)]);
		await until('the event is here', () => store.getSnapshot().events.length > 0);
		expect(store.getSnapshot().events).toMatchObject([{view: 1, replica: 0}]);
	});

	test('distinguishes a replica that denies access from one that is not running', async () => {
		const {cluster, r0} = await startFakeCluster(3, [{sendsChallenge: false}, {isDown: true}]);
		const {store} = createMonitor({cluster});
		await until('r0 has denied access', () => {
			for (const socket of r0.sockets) socket.emit('refused', 'notMember');
			return store.replica(0)?.isDenied === true;
		});
		await until('r1 is down', () => store.replica(1)?.state === 'down');
		expect(store.replica(1)?.isDenied).toBeUndefined();
		r0.behavior.sendsChallenge = true;
		await until('r0 is up', () => store.replica(0)?.state === 'up');
		expect(store.replica(0)?.isDenied).toBeUndefined();
	});

	test('dial connects immediately, and only once', async () => {
		const {cluster, r0} = await startFakeCluster(3);
		// Stop the monitor's clock, so that its own next attempt is never due.
		const clocks = [Date, performance].map(clock => jest.spyOn(clock, 'now').mockReturnValue(clock.now()));
		for (const clock of clocks) onCleanup(() => clock.mockRestore());
		const monitor = createMonitor({cluster});
		const untilStateIs = (state: string) =>
			until(`it is ${state}`, () => {
				monitor.store.refresh(Date.now());
				return monitor.store.replica(0)!.state === state;
			});
		await untilStateIs('up');
		await r0.stop();
		await untilStateIs('down');
		await r0.start();
		monitor.dial(0);
		monitor.dial(0);
		await untilStateIs('up');
		expect(r0.hellos).toHaveLength(2);
		await r0.stop();
		await untilStateIs('down');
		await r0.start();
		monitor.close();
		monitor.dial(0);
		// A connection of the closed monitor would arrive before that of a later one.
		const later = createMonitor({cluster});
		await until('the later one is connected', () => later.store.replica(0)!.state === 'up');
		expect(r0.hellos).toHaveLength(3);
	});

	test("ignores another replica's status, and reconnects after a malformed one", async () => {
		const {cluster, r0} = await startFakeCluster(1);
		const {store} = createMonitor({cluster});
		await until('it is up', () => store.getSnapshot().replicas[0]!.state === 'up');
		for (const socket of r0.sockets)
			for (const status of [statusOf(5, {appliedSlot: 99}), statusOf(0, {appliedSlot: -1})])
				socket.emit('status', status);
		r0.setStatus({appliedSlot: 4});
		await until(
			'a valid status is accepted',
			() => store.getSnapshot().replicas[0]!.status?.appliedSlot === 4,
		);
		expect(store.appliedSlot).toBe(4);
		expect(r0.hellos).toHaveLength(2);
	});
});

test('Monitor follows the system clock after the machine has slept', async () => {
	const {cluster, replicas} = await startFakeCluster(1);
	const {store} = createMonitor({cluster});
	await until('it is up', () => store.replica(0)!.state === 'up');
	const wakeTime = Date.now() + 3_600_000;
	const clock = jest.spyOn(Date, 'now').mockReturnValue(wakeTime);
	onCleanup(() => clock.mockRestore());
	await replicas[0]!.stop();
	await until('it is down', () => store.replica(0)!.state === 'down');
	expect(store.replica(0)!.sinceMs).toBeGreaterThanOrEqual(wakeTime);
});

describe('MonitorStore', () => {
	const start = 1_790_000_000_000;
	let store: MonitorStore;
	beforeEach(() => {
		store = new MonitorStore(placesOf('a b'), start);
	});

	test('reports a replica as down after a second without a status', () => {
		expect(store.getSnapshot().replicas[0]).toMatchObject({
			state: 'unknown',
			description: 'no status received yet',
			sinceMs: start,
		});
		store.onStatus(statusOf(0), start + 100);
		store.refresh(start + 1100);
		expect(store.replica(0)).toMatchObject({state: 'up', sinceMs: start + 100, address: 'a:1'});
		store.refresh(start + 1101);
		expect(store.replica(0)).toMatchObject({state: 'down', sinceMs: start + 1101, lastSeenAt: start + 100});
	});

	test('reports a replica as behind after 1,000 slots or two seconds', () => {
		const stateAfter = (ms: number, first: number, second: number) => {
			store.onStatus(statusOf(0, {appliedSlot: first}), start + ms);
			store.onStatus(statusOf(1, {appliedSlot: second}), start + ms);
			return store.replica(1)!.state;
		};
		expect(stateAfter(0, 1000, 0)).toBe('up');
		expect(stateAfter(200, 1001, 0)).toBe('behind');
		expect(stateAfter(400, 1001, 900)).toBe('up');
		// Slot 1001 was applied at 200 ms, so a replica that lacks it at 2200 ms is two seconds behind.
		expect(stateAfter(2100, 1500, 1000)).toBe('up');
		expect(stateAfter(2200, 1500, 1000)).toBe('behind');
		expect(stateAfter(2300, 1500, 1001)).toBe('up');
		expect(stateAfter(4100, 1500, 1499)).toBe('behind');
	});

	test('expects a slot of every replica once it is two seconds old, or has been compared', () => {
		store.onStatus(statusOf(0, {appliedSlot: 10}), start);
		store.onStatus(statusOf(0, {appliedSlot: 20}), start + 1000);
		expect([1999, 2000, 3000].map(ms => store.expectedSlot(start + ms))).toEqual([0, 10, 20]);
		store.setAgreement({state: 'identical', comparedAt: 15, hashes: [], leftOut: [], description: ''});
		expect(store.expectedSlot(start + 1000)).toBe(15);
	});

	test('reports who killed a replica until it answers again', () => {
		store.onStatus(statusOf(0), start);
		store.onEvents([{type: 'faultInjected', fault: 'kill', by: 'ta', view: 0, replica: 0, at: start}], start);
		expect(store.replica(0)).toMatchObject({state: 'down', killedBy: 'ta'});
		store.onStatus(statusOf(0), start + 5);
		store.onDisconnected(0, notRunning, start + 10);
		expect(store.replica(0)).toMatchObject({state: 'down', killedBy: 'ta', description: 'is not running'});

		store.setStarting(0, true);
		expect(store.replica(0)).toMatchObject({state: 'down', isStarting: true});
		store.onStatus(statusOf(0), start + 500);
		store.onDisconnected(0, notRunning, start + 600);
		expect(store.replica(0)).toMatchObject({state: 'down', killedBy: null, isStarting: false});
	});

	test('lists peers that reach a replica only after a later local attempt has failed', () => {
		const reachedBy = () => store.replica(0)!.reachedBy;
		const onPeerStatus = (at: number) => store.onStatus(statusOf(1, {connectedPeers: [0]}), at);
		store.onStatus(statusOf(0), start);
		onPeerStatus(start);
		store.onDisconnected(0, {kind: 'other', reason: 'connection lost'}, start + 1);
		// The peer has not yet noticed that replica 0 is down.
		onPeerStatus(start + 1000);
		store.onDisconnected(0, notRunning, start + 1001);
		expect(reachedBy()).toEqual([]);
		// The replica has restarted, and the monitor has not tried to reconnect yet.
		onPeerStatus(start + 5000);
		expect(reachedBy()).toEqual([]);
		store.onDisconnected(0, notRunning, start + 5001);
		expect(reachedBy()).toEqual([1]);
		store.onStatus(statusOf(0), start + 5500);
		expect(reachedBy()).toEqual([]);
	});

	test('does not report a replica as down while its first answer may still arrive', () => {
		store.onDisconnected(0, {kind: 'noAnswer', reason: 'no answer'}, start + 1000);
		store.onDisconnected(1, notRunning, start + 1000);
		expect(store.getSnapshot().replicas.map(({state}) => state)).toEqual(['unknown', 'down']);
		store.refresh(start + 3001);
		expect(store.replica(0)).toMatchObject({state: 'down', description: 'no answer'});
	});

	test('does not mistake its own suspension for silent replicas', () => {
		store.onStatus(statusOf(0), start);
		store.onResumed(start + 60_000);
		store.refresh(start + 60_000);
		expect(store.replica(0)!.state).toBe('up');
		store.refresh(start + 61_001);
		expect(store.replica(0)!.state).toBe('down');
		// The connections may have been closed while the monitor was suspended.
		store.onStatus(statusOf(0), start + 62_000);
		store.onResumed(start + 90_000);
		store.onDisconnected(0, {kind: 'other', reason: 'connection lost'}, start + 90_000);
		expect(store.replica(0)!.state).toBe('up');
		store.refresh(start + 91_001);
		expect(store.replica(0)!.state).toBe('down');
	});

	test('does not count the backlog of a late replica as throughput', () => {
		store.onStatus(statusOf(0, {messages: 10}), start);
		store.onStatus(statusOf(1, {messages: 9000}), start + 100);
		store.refresh(start + 1000);
		expect(store.getSnapshot().throughput.perSecond).toBe(0);
		store.onStatus(statusOf(1, {messages: 9005}), start + 2000);
		expect(store.getSnapshot().throughput.perSecond).toBe(5);
	});

	test('keeps one minute of throughput history', () => {
		for (let second = 0; second <= 90; second++)
			store.onStatus(statusOf(0, {messages: 500 + second * 10}), start + second * 1000);
		expect(store.getSnapshot().throughput.perSecond).toBe(10);
		expect(store.getSnapshot().throughput.history).toEqual(Array.from({length: 60}, () => 10));
	});

	test('deduplicates events', () => {
		const event = (replica: number, at: number) => viewEntered(1, replica, at);
		store.onEvents([event(0, 1), event(0, 2)], start);
		const before = store.getSnapshot();
		store.onEvents([event(0, 1), event(0, 2)], start);
		expect(store.getSnapshot().events).toBe(before.events);
		store.onEvents([event(0, 2), event(0, 3), event(1, 1)], start);
		expect(store.getSnapshot().events.map(({replica, at}) => [replica, at])).toEqual([
			[0, 1],
			[0, 2],
			[0, 3],
			[1, 1],
		]);
	});

	test('keeps 2,000 events', () => {
		for (let page = 0; page < 30; page++)
			store.onEvents(
				Array.from({length: 100}, (_, index) => ({
					type: 'snapshotInstalled' as const,
					view: 0,
					slot: page * 100 + index,
					replica: 0,
					at: start,
				})),
				start,
			);
		const {events} = store.getSnapshot();
		expect(events).toHaveLength(2000);
		expect(events.at(-1)).toMatchObject({slot: 2999});
	});
});

test('applies and checks the changes of a status, whether or not only its time has changed', async () => {
	const {cluster, r0} = await startFakeCluster(1, [{answersRequests: false}]);
	const {store} = createMonitor({cluster});
	await until('the monitor has connected', () => r0.hellos.length > 0);
	const send = (name: string, payload: object): void => {
		for (const socket of r0.sockets) (socket as {emit: typeof send}).emit(name, payload);
	};
	send('status', r0.status);
	const expected = {...r0.status};
	for (const changes of [{now: 1}, {now: 2, clients: 7}, {now: 3}, {clients: 8}]) {
		send('statusChanges', changes);
		Object.assign(expected, changes);
		await until('the status has changed', () => isDeepStrictEqual(store.replica(0)!.status, expected));
	}

	send('statusChanges', {now: -1});
	await until('the monitor has reconnected', () => r0.hellos.length > 1);
	expect(store.replica(0)!.status).toEqual(expected);
});
