import {expect, test} from '@jest/globals';
import {ClusterClock} from '../../../source/replication/replica/cluster-clock.ts';

const day = 86_400_000;

/** Creates a `ClusterClock` whose wall clock is off by `machine.error` milliseconds. */
function createClock() {
	const machine = {uptime: 5000, error: 0, sleptMs: 0};
	const reported: number[] = [];
	const trueTime = () => 1_800_000_000_000 + machine.uptime + machine.sleptMs;
	const clock = new ClusterClock({
		wallClock: () => trueTime() + machine.error,
		steadyClock: () => machine.uptime,
		sleptMs: () => machine.sleptMs,
	});
	const check = () => {
		const differenceMs = clock.check();
		if (differenceMs !== undefined) reported.push(differenceMs);
	};
	return {machine, reported, trueTime, clock, check};
}

test('trusts its own clock while it is alone or the peers agree', () => {
	const {machine, reported, trueTime, clock, check} = createClock();
	machine.error = 30 * day;
	expect(clock.now()).toBe(trueTime() + 30 * day);
	machine.error = 4000;
	clock.updatePeer(1, trueTime());
	clock.updatePeer(2, trueTime() - 4000);
	check();
	expect(clock.now()).toBe(trueTime() + 4000);
	expect(reported).toEqual([]);
});

test("uses the peers' time if its own clock is wrong, and reports that once", () => {
	const {machine, reported, trueTime, clock, check} = createClock();
	for (const peer of [1, 2]) clock.updatePeer(peer, trueTime());
	machine.error = 30 * day;
	machine.uptime += 60_000;
	expect(clock.now()).toBe(trueTime());
	check();
	check();
	machine.error = -day;
	expect(clock.now()).toBe(trueTime());
	machine.error = 0;
	check();
	check();
	expect(reported).toEqual([30 * day, 0]);
});

test.each([false, true])('trusts its own clock after a suspension (peers heard since: %p)', isHeard => {
	const {machine, reported, trueTime, clock, check} = createClock();
	for (const peer of [1, 2]) clock.updatePeer(peer, trueTime());
	for (const sleptMs of [day, 8000, 8000]) {
		machine.sleptMs += sleptMs;
		if (isHeard) for (const peer of [1, 2]) clock.updatePeer(peer, trueTime());
		expect(clock.now()).toBe(trueTime());
		check();
	}

	machine.error = day;
	expect(clock.now()).toBe(trueTime());
	expect(reported).toEqual([]);
});

test('reports nothing if a millisecond passes during the check', () => {
	let time = 1_800_000_000_000;
	const clock = new ClusterClock({wallClock: () => ++time, steadyClock: () => 0, sleptMs: () => 0});
	expect(clock.check()).toBeUndefined();
});

test('is not misled by a minority with wrong clocks', () => {
	const {trueTime, clock} = createClock();
	for (const [peer, error] of [0, 0, 30 * day, -30 * day].entries())
		clock.updatePeer(peer + 1, trueTime() + error);
	expect(clock.now()).toBe(trueTime());
});

test('prefers the earlier of two clocks', () => {
	const {machine, trueTime, clock} = createClock();
	clock.updatePeer(1, trueTime());
	machine.error = 30 * day;
	expect(clock.now()).toBe(trueTime());
	machine.error = -30 * day;
	expect(clock.now()).toBe(trueTime() - 30 * day);
});
