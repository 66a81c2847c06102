import {setImmediate as nextTurn} from 'node:timers/promises';
import {afterEach, describe, expect, jest, test} from '@jest/globals';
import {createReplicaHttpServer} from '../../../../source/chat/server/endpoint/sockets/http-server.ts';
import {SocketClientNetwork} from '../../../../source/chat/server/endpoint/sockets/socket-client-network.ts';
import {WorkScheduler} from '../../../../source/chat/server/endpoint/work-scheduler.ts';
import {systemHost} from '../../../../source/replication/index.ts';
import {EventQueue} from '../../../../source/simulation/event-queue.ts';
import {pollUntil} from '../../../support/wait.ts';

const {httpServer, quota} = createReplicaHttpServer({untrusted: 1, total: 1});
const network = new SocketClientNetwork(httpServer, quota);
const createScheduler = (burstMs?: number) =>
	new WorkScheduler(systemHost.clock, () => network.dispatched(), burstMs);

const spin = (ms: number) => {
	for (const end = performance.now() + ms; performance.now() < end; );
};

/** Freezes `performance.now`, so that machine load has no effect. Returns a function that advances it. */
function simulateClock(): (ms: number) => void {
	let now = 0;
	jest.spyOn(performance, 'now').mockImplementation(() => now);
	return ms => {
		now += ms;
	};
}
afterEach(() => {
	jest.restoreAllMocks();
});

test('gives short tasks as much time as a broadcast took', async () => {
	const advance = simulateClock();
	const scheduler = createScheduler();
	let order = '';
	const work = (name: string, ms: number) => () => {
		advance(ms);
		order += name;
	};
	for (let count = 0; count < 4; count++) scheduler.addBroadcast(work('M', 2));
	for (let count = 0; count < 6; count++) scheduler.add(['10.0.0.1'], work('s', 0.5));
	await pollUntil(() => order.length >= 10, 'all tasks');
	expect(order).toBe('MssssMssMM');
});

test('leaves half of the time for other work while networks compete, in slices of a few milliseconds', async () => {
	const scheduler = createScheduler(0);
	const start = performance.now();
	let done = 0;
	for (let count = 0; count < 50; count++)
		scheduler.add([`10.0.0.${count % 2}`], () => {
			spin(2);
			done++;
		});
	let most = 0;
	for (let before = 0; done < 50; before = done) {
		await nextTurn();
		most = Math.max(most, done - before);
	}

	expect(most).toBeLessThanOrEqual(3);
	expect(performance.now() - start).toBeGreaterThan(150);
});

test('does not throttle a burst after an idle period', async () => {
	const advance = simulateClock();
	const pause = jest.spyOn(globalThis, 'setTimeout');
	const scheduler = createScheduler(100);
	const work = async (count: number) => {
		for (let left = count; left > 1; left--) scheduler.add([`10.0.0.${left % 2}`], () => advance(2));
		await new Promise<void>(done => scheduler.add(['10.0.0.1'], done));
	};
	await work(40);
	expect(pause).not.toHaveBeenCalled();
	await work(100);
	expect(pause.mock.calls.reduce((sum, [, ms]) => sum + ms!, 0)).toBeGreaterThan(50);
});

describe.each([
	['a newcomer', ['10.0.0.1']],
	['a regular', ['regulars of 10.0.0.1', 'bob', 'laptop']],
])('a search by %s that needs 4 s', (_, path) => {
	/** Returns the simulated milliseconds that it sleeps. `beside` is called in each of its turns of 1 ms. */
	async function sleepOf(beside: (scheduler: WorkScheduler, turn: number) => unknown): Promise<number> {
		const events = new EventQueue();
		let turns = 0;
		const clock = {
			...systemHost.clock,
			now: () => events.now + turns,
			defer: (run: () => void) => void events.schedule(0, run),
			schedule(run: () => void, ms: number) {
				events.schedule(ms, run);
				return () => {};
			},
		};
		const scheduler = new WorkScheduler(clock, async () => {});
		const search = () => {
			beside(scheduler, turns++);
			if (turns < 4000) scheduler.add(path, search);
		};
		scheduler.add(path, search);
		while (events.runNext(Number.POSITIVE_INFINITY)) await nextTurn();
		expect(turns).toBe(4000);
		return events.now;
	}

	test('never sleeps on an idle replica', async () => {
		expect(await sleepOf(() => {})).toBe(0);
	});

	test('hardly sleeps for the probes of idle clients', async () => {
		const slept = await sleepOf((scheduler, turn) => turn % 50 === 0 && scheduler.add(['ada'], () => {}));
		expect(slept).toBeLessThan(100);
	});

	test('sleeps half of the time after its burst while somebody else has work', async () => {
		expect(await sleepOf(scheduler => scheduler.add(['ada'], () => {}))).toBeGreaterThan(2900);
	});

	test('sleeps half of the time as soon as requests are decided, and only as long', async () => {
		const slept = await sleepOf((scheduler, turn) => turn >= 2000 && turn < 2500 && scheduler.onDecided());
		expect(slept).toBeGreaterThanOrEqual(500);
		expect(slept).toBeLessThan(650);
	});
});

test('never pauses for the work of members, or for broadcasts', async () => {
	const advance = simulateClock();
	const pause = jest.spyOn(globalThis, 'setTimeout');
	const scheduler = createScheduler(0);
	for (let count = 0; count < 100; count++) {
		scheduler.add(['ada'], () => advance(2));
		scheduler.addBroadcast(() => advance(2));
	}

	await new Promise<void>(done => scheduler.add(['ada'], done));
	expect(pause).not.toHaveBeenCalled();
});

test.each([
	['ada', 20],
	['10.0.0.1', 5],
])('gives the work of %s %i ms after other work has taken 20', async (share, expectedMs) => {
	const advance = simulateClock();
	const scheduler = createScheduler();
	let done = 0;
	for (let count = 0; count < 40; count++)
		scheduler.add([share], () => {
			advance(1);
			done++;
		});
	advance(20);
	await nextTurn();
	expect(done).toBe(expectedMs);
	await pollUntil(() => done >= 40, 'all tasks');
});

test('accounts for deferred work', async () => {
	const scheduler = createScheduler();
	let done = 0;
	for (let count = 0; count < 20; count++) scheduler.add(['10.0.0.1'], () => done++, 1);
	await nextTurn();
	expect(done).toBeLessThanOrEqual(5);
	await pollUntil(() => done >= 20, 'all tasks');
});

test('accounts for work that a packet triggers on the next tick', async () => {
	const scheduler = createScheduler();
	let done = 0;
	const work = () => {
		spin(2);
		done++;
	};
	for (let count = 0; count < 20; count++) scheduler.add(['10.0.0.1'], () => process.nextTick(work));
	await nextTurn();
	expect(done).toBeLessThanOrEqual(3);
	// Drain the queue, or the remaining work would spin forever in a later test that freezes the clock.
	await pollUntil(() => done >= 20, 'all tasks');
});

test("starts no other work until the previous task's promise resolves", async () => {
	const scheduler = createScheduler();
	const page = Promise.withResolvers<void>();
	const other = Promise.withResolvers<void>();
	let isPageRead = false;
	scheduler.add(['10.0.0.1'], () => page.promise);
	scheduler.add(['10.0.0.2'], () => {
		expect(isPageRead).toBe(true);
		other.resolve();
	});
	for (let turn = 0; turn < 5; turn++) await nextTurn();
	isPageRead = true;
	page.resolve();
	await other.promise;
});

test('does not let newcomers from many networks delay regulars or broadcasts', async () => {
	simulateClock();
	const scheduler = createScheduler();
	let strangers = 0;
	let isDone = false;
	const addStranger = (network: string) => {
		scheduler.add(
			[network],
			() => {
				strangers++;
				if (!isDone) addStranger(network);
			},
			1,
		);
	};
	const turnOf = (add: (run: () => void) => void) => new Promise<void>(resolve => add(resolve));
	const waits: number[] = [];
	for (let network = 0; network < 100; network++) addStranger(`10.0.0.${network}`);
	for (let count = 0; count < 10; count++) {
		const before = strangers;
		await turnOf(run => scheduler.add(['ada'], run));
		await turnOf(run => scheduler.addBroadcast(run));
		waits.push(strangers - before);
	}

	isDone = true;
	expect(Math.max(...waits)).toBeLessThan(10);
});
