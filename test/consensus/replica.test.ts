import {describe, expect, test} from '@jest/globals';
import {noOp} from '../../source/consensus/index.ts';
import {accept, accepted, CoreHarness, heartbeat, options, prepare, request, value} from './core-harness.ts';

const leading = heartbeat(0, {isLeading: true});

describe('Replica', () => {
	test('sends its view, delivered slot and suspicion at every heartbeat', () => {
		const core = new CoreHarness(1).receive(0, leading);
		core.takeOutput();
		expect(core.tick(2).takeMessages('heartbeat')).toEqual([heartbeat(0)]);
	});

	test('suspects a leader that it has not seen, or that is silent', () => {
		const core = new CoreHarness(1);
		expect(core.replica.status().isSuspecting).toBe(true);
		core.receive(0, leading);
		expect(core.replica.status().isSuspecting).toBe(false);
		core.tick(2 * options.suspicionTimeoutTicks);
		expect(core.replica.status().isSuspecting).toBe(true);
	});

	test('suspects a leader that sends heartbeats and delivers nothing, but not one that makes progress', () => {
		const idle = new CoreHarness(1).receive(0, leading).submit(request(1));
		const busy = new CoreHarness(1).receive(0, leading).submit(request(1), request(2));
		for (let tick = 0; tick < 2 * options.suspicionTimeoutTicks; tick++) {
			idle.tick().receive(0, leading);
			const slot = tick + 1;
			busy.tick().receive(0, accept(0, slot, value(request(slot, 'bob'))), accepted(0, slot), leading);
		}

		expect(idle.replica.status().isSuspecting).toBe(true);
		expect(busy.replica.status()).toMatchObject({isSuspecting: false, waiting: 2});
	});

	test('suspects the leader because of a hole only after the timeout', () => {
		const core = new CoreHarness(1)
			.receive(0, leading)
			.receive(0, accept(0, 2, value(request(1))), accepted(0, 2))
			.submit(request(2));
		for (let tick = 0; tick < options.holeTimeoutTicks - 1; tick++) core.tick().receive(0, leading);
		expect(core.replica.status()).toMatchObject({isSuspecting: false, holes: [1]});
		for (let tick = 0; tick < 2 * options.suspicionTimeoutTicks; tick++) core.tick().receive(0, leading);
		expect(core.replica.status().isSuspecting).toBe(true);
	});

	describe('a slot that the leader skips on command', () => {
		const {holeTimeoutTicks, skipHoldTicks, suspicionTimeoutTicks} = options;
		const follower = () =>
			new CoreHarness(1).receive(0, leading).receive(0, accept(0, 2, value(request(1))), accepted(0, 2));

		test("is tolerated for at most skipHoldTicks while the leader's heartbeat reports it", () => {
			const core = follower();
			const naming = heartbeat(0, {isLeading: true, skippedSlot: 1});
			for (let tick = 0; tick < skipHoldTicks - 1; tick++) core.tick().receive(0, naming);
			expect(core.replica.status()).toMatchObject({isSuspecting: false, holes: [1]});
			for (let tick = 0; tick < 2 * suspicionTimeoutTicks; tick++) core.tick().receive(0, naming);
			expect(core.replica.status().isSuspecting).toBe(true);
		});

		test('does not excuse another hole', () => {
			const core = follower();
			const naming = heartbeat(0, {isLeading: true, skippedSlot: 3});
			for (let tick = 0; tick < holeTimeoutTicks + 2 * suspicionTimeoutTicks; tick++)
				core.tick().receive(0, naming);
			expect(core.replica.status().isSuspecting).toBe(true);
		});

		test('is filled by the next view when the leader goes silent', () => {
			const core = follower().receive(0, heartbeat(0, {isLeading: true, skippedSlot: 1}));
			core.tick(2 * suspicionTimeoutTicks);
			expect(core.replica.status().isSuspecting).toBe(true);
		});

		test('is reported by the leader with the time left, and filled with a no-op by heal', () => {
			const core = new CoreHarness(0).lead().step({type: 'skip', slot: 1}).submit(request(1));
			expect(core.takeMessages('accept')).toMatchObject([{slot: 2}]);
			expect(
				core
					.receive(1, accepted(0, 2))
					.tick(2 * options.heartbeatTicks)
					.takeMessages('heartbeat')
					.at(-1),
			).toMatchObject({
				isLeading: true,
				skippedSlot: 1,
			});
			expect(core.replica.skipHold).toEqual({slot: 1, ticks: skipHoldTicks - 2 * options.heartbeatTicks});

			core.step({type: 'heal'});
			expect(core.takeMessages('accept')).toEqual([accept(0, 1, noOp)]);
			core.receive(1, accepted(0, 1));
			expect(core.takeOutput().decisions.map(({slot}) => slot)).toEqual([1, 2]);
			expect(core.replica.skipHold).toBeNull();
			expect(core.tick(options.heartbeatTicks).takeMessages('heartbeat')).toMatchObject([{skippedSlot: 0}]);
		});
	});

	test('leaves a view when a majority suspects its leader, and not before', () => {
		const core = new CoreHarness(1).receive(0, leading).tick(2 * options.suspicionTimeoutTicks);
		expect(core.replica).toMatchObject({view: 0});
		core.takeOutput();
		core.receive(2, heartbeat(0, {isSuspecting: true}));
		expect(core.replica.view).toBe(1);
		expect(core.takeMessages('prepare')).toEqual([prepare(1, 1)]);
	});

	test('does not count a suspicion that was withdrawn', () => {
		const core = new CoreHarness(1)
			.receive(0, leading)
			.receive(2, heartbeat(0, {isSuspecting: true}))
			.receive(2, heartbeat(0));
		core.tick(2 * options.suspicionTimeoutTicks);
		expect(core.replica.view).toBe(0);
	});

	test('counts a suspicion for two heartbeats, so that one late heartbeat does not break a bare majority', () => {
		const core = new CoreHarness(1).receive(0, leading).receive(2, heartbeat(0, {isSuspecting: true}));
		core.tick(2 * options.heartbeatTicks);
		expect(core.replica.view).toBe(0);
		core.step({type: 'disconnected', peer: 0});
		expect(core.replica.view).toBe(1);
	});

	test('delays its campaign by one stagger for each candidate ahead of it', () => {
		const core = new CoreHarness(2).receive(0, leading);
		const step = () => core.receive(1, heartbeat(0, {isSuspecting: true})).tick();
		while (!core.replica.status().isSuspecting) core.tick();
		for (let tick = 0; tick < options.staggerTicks - 1; tick++) step();
		expect(core.replica.view).toBe(0);
		for (let tick = 0; tick < 2; tick++) step();
		expect(core.replica.view).toBe(2);
	});

	test('prepares the first view of an epoch immediately if it is the first voter', () => {
		expect(new CoreHarness(0).tick().takeMessages('prepare')).toContainEqual(prepare(0, 1));
		expect(new CoreHarness(1).tick().takeMessages('prepare')).toEqual([]);
	});

	test('suspects a disconnected leader at once, and reports that to all replicas', () => {
		const core = new CoreHarness(2).receive(0, leading);
		core.takeOutput();
		expect(core.step({type: 'disconnected', peer: 0}).takeMessages('heartbeat')).toEqual([
			heartbeat(0, {isSuspecting: true}),
		]);
		expect(core.step({type: 'disconnected', peer: 1}).takeMessages('heartbeat')).toEqual([]);
	});

	test('sends requests to the leader until they are delivered, and the oldest one to all replicas', () => {
		const core = new CoreHarness(1).receive(0, leading);
		core.takeOutput();
		core.submit(request(1), request(2));
		expect(core.takeOutput().messages).toEqual([
			{to: 0, message: {type: 'request', requests: [request(1), request(2)]}},
		]);
		core.tick(6);
		const repeated = core.takeOutput().messages.filter(({message}) => message.type === 'request');
		expect(repeated).toContainEqual({
			to: 'all',
			message: {type: 'request', requests: [request(1)]},
			isRepeat: true,
		});
		expect(repeated).toContainEqual({
			to: 0,
			message: {type: 'request', requests: [request(2)]},
			isRepeat: true,
		});
	});

	test('sends pending requests to a new leader', () => {
		const core = new CoreHarness(2).receive(0, leading).submit(request(1));
		core.takeOutput();
		core.receive(1, prepare(1, 1));
		expect(core.takeOutput().messages).toContainEqual({
			to: 1,
			message: {type: 'request', requests: [request(1)]},
		});
	});

	test('drops a request when it is delivered', () => {
		const core = new CoreHarness(1).receive(0, leading).submit(request(1));
		expect(core.replica.status().waiting).toBe(1);
		core.receive(0, accept(0, 1, value(request(1))), accepted(0, 1));
		expect(core.replica.status().waiting).toBe(0);
	});

	test('rejects requests when the queue is full', () => {
		const core = new CoreHarness(1).receive(0, leading);
		core.submit(...[1, 2, 3, 4, 5].map(sequence => request(sequence)));
		expect(core.takeOutput().rejected).toEqual([request(5)]);
		expect(core.submit(request(4)).takeOutput().rejected).toEqual([]);
	});

	test('ignores accept and prepare from a replica that does not own the view', () => {
		const core = new CoreHarness(1).receive(2, accept(0, 1, value(request(1))));
		expect(core.takeOutput().writes.filter(({type}) => type === 'accepted')).toEqual([]);
		expect(core.receive(2, prepare(0, 1)).takeMessages('promise')).toEqual([]);
	});

	test("resumes after the slot of a peer's snapshot", () => {
		const core = new CoreHarness(1).receive(0, leading).submit(request(1), request(2));
		core.receive(0, {type: 'compacted', compactedThrough: 7});
		core.compact(7).step({type: 'obsolete', requests: [request(1)]});
		expect(core.replica.status()).toMatchObject({delivered: 7, waiting: 1});
		core.receive(0, accept(0, 8, value(request(2))), accepted(0, 8));
		expect(core.takeOutput().decisions.map(({slot}) => slot)).toEqual([8]);
		expect(core.receive(2, prepare(2, 1)).takeMessages('promise')).toMatchObject([{unknownThrough: 7}]);
	});

	test('produces the same outputs for the same inputs', () => {
		const run = () => {
			const core = new CoreHarness(0).lead().submit(request(1)).receive(1, accepted(0, 1)).tick(9);
			return core.receive(2, heartbeat(0, {isSuspecting: true})).takeOutput();
		};
		expect(run()).toEqual(run());
	});
});
