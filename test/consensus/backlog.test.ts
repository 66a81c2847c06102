import {describe, expect, test} from '@jest/globals';
import {accept, accepted, CoreHarness, heartbeat, options, request, value} from './core-harness.ts';

const one = value(request(1));
const two = value(request(2));
const three = value(request(3));
const leading = (deliveredSlot: number) => heartbeat(0, {isLeading: true, deliveredSlot});

/** Returns replica 1 with a full backlog, so that it accepts nothing until its next snapshot. */
function full(): CoreHarness {
	const core = new CoreHarness(1, {backlogBytes: 1})
		.receive(0, leading(0), accept(0, 1, one))
		.receive(2, accepted(0, 1));
	expect(core.takeOutput().decisions).toEqual([{slot: 1, value: one}]);
	return core;
}

describe('a replica with a backlog limit', () => {
	test('stops voting and requesting the log until the next snapshot', () => {
		const core = full();
		core.receive(0, accept(0, 2, two), leading(3)).receive(0, leading(3));
		core.receive(0, {type: 'logEntries', fromSlot: 2, values: [two, three], deliveredSlot: 3});
		const {messages, writes, decisions} = core.takeOutput();
		expect(messages.map(({message}) => message.type)).not.toContain('accepted');
		expect(messages.map(({message}) => message.type)).not.toContain('logRequest');
		expect([writes, decisions]).toEqual([[], []]);
	});

	test('reports a full backlog once', () => {
		const core = new CoreHarness(1, {backlogBytes: 1})
			.receive(0, accept(0, 1, one))
			.receive(2, accepted(0, 1))
			.tick(10);
		const {events} = core.takeOutput();
		expect(events.filter(({type}) => type === 'backlogFull')).toHaveLength(1);
	});

	test('does not suspect the leader because of its own full backlog', () => {
		const core = full();
		for (let round = 0; round < 2 * options.suspicionTimeoutTicks; round++)
			core.receive(0, leading(9)).tick();
		expect(core.replica.status().isSuspecting).toBe(false);
	});

	test('resumes voting and requesting missing slots after a snapshot', () => {
		const core = full().receive(0, accept(0, 2, two), leading(2));
		core.compact(1);
		core.takeOutput();
		expect(core.receive(0, leading(2)).takeMessages('logRequest')).toEqual([
			{type: 'logRequest', fromSlot: 2},
		]);
		expect(core.receive(0, accept(0, 2, two)).takeMessages('accepted')).toEqual([accepted(0, 2)]);
	});

	test('still counts the slots delivered after the snapshot', () => {
		const core = new CoreHarness(1, {backlogBytes: 300}).receive(0, leading(0));
		core.receive(0, {type: 'logEntries', fromSlot: 1, values: [one, two], deliveredSlot: 2});
		core.compact(1);
		core.receive(0, {type: 'logEntries', fromSlot: 3, values: [three], deliveredSlot: 3});
		core.takeOutput();
		expect(core.receive(0, accept(0, 4, one)).takeMessages('accepted')).toEqual([]);
		core.compact(2);
		expect(core.receive(0, accept(0, 4, one)).takeMessages('accepted')).toEqual([accepted(0, 4)]);
	});

	test("resumes voting after installing a peer's snapshot", () => {
		const core = full();
		core.compact(9);
		expect(core.receive(0, accept(0, 10, two)).takeMessages('accepted')).toEqual([accepted(0, 10)]);
	});

	test('votes above a hole up to the limit, and always within the window', () => {
		const core = new CoreHarness(1, {backlogBytes: 300, windowSlots: 2}).receive(0, leading(0));
		const voted = (slot: number) => core.receive(0, accept(0, slot, one)).takeMessages('accepted').length;
		expect([voted(10), voted(11), voted(12), voted(2)]).toEqual([1, 1, 0, 1]);
		// While the backlog is over its limit, the replica does not even resend earlier votes outside the window.
		expect([voted(11), voted(13)]).toEqual([0, 0]);
		core.receive(0, {type: 'logEntries', fromSlot: 1, values: [one, two], deliveredSlot: 2});
		core.compact(2);
		expect([voted(4), voted(5)]).toEqual([1, 0]);
		core.compact(12);
		expect([voted(15), voted(16)]).toEqual([1, 1]);
	});

	test("ignores peers' votes for slots that it cannot accept", () => {
		const core = full().receive(0, accept(0, 2, two));
		const before = JSON.stringify(core.replica.learner.fingerprint);
		for (let slot = 2; slot < 100; slot++) core.receive(2, accepted(0, slot));
		expect(JSON.stringify(core.replica.learner.fingerprint)).toBe(before);
	});

	test('does not count a vote that a higher view has replaced', () => {
		const core = new CoreHarness(1, {backlogBytes: 300, windowSlots: 2});
		for (const view of [0, 3, 6]) core.receive(0, accept(view, 10, one));
		core.takeOutput();
		expect(core.receive(0, accept(6, 11, two)).takeMessages('accepted')).toEqual([accepted(6, 11)]);
	});

	test('still decides the proposals that it accepted before the backlog was full', () => {
		const core = new CoreHarness(1, {backlogBytes: 1}).receive(0, accept(0, 1, one), accept(0, 2, two));
		core.receive(2, accepted(0, 1)).receive(2, accepted(0, 2));
		expect(core.takeOutput().decisions.map(({slot}) => slot)).toEqual([1, 2]);
	});
});
