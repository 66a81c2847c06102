import {describe, expect, test} from '@jest/globals';
import {defaultOptions} from '../../source/consensus/default-options.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import {CoreHarness, heartbeat, request} from './core-harness.ts';

const {heartbeatTicks, suspicionTimeoutTicks} = defaultOptions;
const idleHeartbeatTicks = Math.floor(suspicionTimeoutTicks / 2);
const leading = heartbeat(0, {isLeading: true});

/** Returns the leader (0) or a follower (1) that has received only heartbeats for long enough to be idle. */
function idle(id: ReplicaId): CoreHarness {
	const core = new CoreHarness(id, defaultOptions);
	if (id === 0) core.lead();
	for (let count = 0; count < 10; count++) core.receive(1 - id, heartbeat(0, {isLeading: id === 1})).tick(30);
	core.receive(1 - id, heartbeat(0, {isLeading: id === 1}));
	core.takeOutput();
	return core;
}

/** Ticks the replica until it sends a heartbeat, and returns the number of ticks. */
function ticksUntilHeartbeat(core: CoreHarness): number {
	core.takeOutput();
	for (let ticks = 1; ; ticks++) if (core.tick().takeMessages('heartbeat').length > 0) return ticks;
}

test('an idle leader sends a heartbeat twice within the suspicion timeout, and does nothing before it is due', () => {
	const core = idle(0);
	ticksUntilHeartbeat(core);
	core.receive(0, leading);
	expect(core.replica.nextDueTick).toBe(idleHeartbeatTicks);
	expect(ticksUntilHeartbeat(core)).toBe(idleHeartbeatTicks);
});

test('an idle follower answers the heartbeats of the leader, and does nothing between them', () => {
	const core = idle(1);
	for (let round = 0; round < 10; round++) {
		expect(core.tick(idleHeartbeatTicks).takeMessages('heartbeat')).toEqual([]);
		expect(core.replica.nextDueTick).toBe(heartbeatTicks);
		expect(core.receive(0, leading).takeMessages('heartbeat')).toHaveLength(1);
		expect(core.receive(2, heartbeat(0)).takeMessages('heartbeat')).toEqual([]);
	}
});

for (const id of [0, 1])
	describe(`idle replica ${id}`, () => {
		test.each([
			['a request', (core: CoreHarness) => core.submit(request(1))],
			['a suspicion', (core: CoreHarness) => core.receive(2, heartbeat(0, {isSuspecting: true}))],
			['a replica that is behind', (core: CoreHarness) => core.receive(2, heartbeat(-1))],
			['a replica that is ahead', (core: CoreHarness) => core.receive(2, heartbeat(0, {deliveredSlot: 1}))],
		])('returns to the normal heartbeat rate after %s', (_what, happens) => {
			const core = idle(id);
			core.tick(heartbeatTicks);
			happens(core);
			expect(core.replica.nextDueTick).toBe(1);
			expect([ticksUntilHeartbeat(core), ticksUntilHeartbeat(core)]).toEqual([1, heartbeatTicks]);
		});
	});

test('an idle leader is suspected as quickly as a busy one', () => {
	const core = idle(1).tick(suspicionTimeoutTicks - 1);
	expect(core.replica.status().isSuspecting).toBe(false);
	expect(core.tick().replica.status().isSuspecting).toBe(true);
});

test('an idle leader whose heartbeat was lost is asked for the next one', () => {
	const follower = idle(1).tick(idleHeartbeatTicks);
	expect(follower.takeMessages('logRequest')).toEqual([]);
	const questions = follower.tick(suspicionTimeoutTicks - idleHeartbeatTicks - 1).takeMessages('logRequest');
	expect(questions.length).toBeGreaterThan(2);
	expect(follower.replica.status().isSuspecting).toBe(false);
	const [question] = questions;
	const leader = idle(0);
	ticksUntilHeartbeat(leader);
	leader.tick(heartbeatTicks).receive(1, question!);
	expect(ticksUntilHeartbeat(leader)).toBe(1);
});

test("a follower is not idle while the leader's heartbeats are frequent", () => {
	const core = idle(1).tick(heartbeatTicks).receive(0, leading);
	expect(core.replica.nextDueTick).toBe(1);
});
