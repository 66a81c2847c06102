import {describe, expect, test} from '@jest/globals';
import {firstViewOf, noOp} from '../../source/consensus/index.ts';
import {
	accept,
	accepted,
	CoreHarness,
	firstVoters,
	heartbeat,
	prepare,
	promise,
	request,
	value,
} from './core-harness.ts';

const one = value(request(1));
const two = value(request(2));

/** Returns the slots proposed since the last call, each with its number of requests. */
const proposals = (core: CoreHarness) =>
	core.takeMessages('accept').map(({slot, value: {requests}}) => [slot, requests.length]);

describe('Proposer', () => {
	test('proposes nothing before a majority has promised', () => {
		const core = new CoreHarness(0).campaign();
		expect(core.replica.view).toBe(0);
		core.submit(request(1));
		expect(proposals(core)).toEqual([]);
		core.lead();
		expect(proposals(core)).toEqual([[1, 1]]);
	});

	test('does not count the promise of a replica that is not a voter', () => {
		const core = new CoreHarness(0).campaign();
		expect(core.receive(7, promise(0, 1)).replica.role).toBe('candidate');
		expect(core.receive(1, promise(0, 1)).replica.role).toBe('leader');
	});

	test('recovers more slots than a function can take as arguments', () => {
		const {replica} = new CoreHarness(0).campaign(3);
		const votes = Array.from({length: 150_000}, (_, index) => ({view: 1, slot: index + 1, value: noOp}));
		const {messages} = replica.step({
			type: 'messages',
			now: 0,
			from: 1,
			messages: [promise(3, 1, {accepted: votes})],
		});
		expect(messages.at(-1)?.message).toEqual(accept(3, votes.length, noOp));
	});

	test('re-proposes the highest-view value for each slot, or a no-op if there is none', () => {
		const core = new CoreHarness(0).receive(1, {
			type: 'accept',
			view: 1,
			slot: 1,
			value: one,
		});
		core.lead(3, [
			{view: 2, slot: 1, value: two},
			{view: 2, slot: 3, value: two},
		]);
		const again = core.takeMessages('accept').filter(({view}) => view === 3);
		expect(again.map(({slot, value: proposed}) => [slot, proposed])).toEqual([
			[1, two],
			[2, noOp],
			[3, two],
		]);
	});

	test.each(['123', '132', '213', '231', '312', '321'])(
		'takes the highest view of three reports for one slot, which arrive in the order %s',
		order => {
			// With seven voters, the candidate needs all three promises besides its own, which reports nothing.
			const core = new CoreHarness(0, {replicas: 7}, [{type: 'view', view: 6}]);
			for (const peer of [1, 2, 3, 4]) core.receive(peer, heartbeat(6, {isSuspecting: true}));
			for (const [index, view] of [...order].map(Number).entries())
				core.receive(index + 1, promise(7, 1, {accepted: [{view, slot: 1, value: value(request(view))}]}));
			expect(core.takeMessages('accept')).toEqual([accept(7, 1, value(request(3)))]);
		},
	);

	test('proposes new requests after all slots that older views left undecided', () => {
		const core = new CoreHarness(0).campaign().submit(request(7));
		core.lead(0, [{view: 0, slot: 2, value: two}]);
		expect(proposals(core)).toEqual([
			[1, 0],
			[2, 1],
			[3, 1],
		]);
	});

	test('catches up before leading if a promise has compacted slots that it has not delivered', () => {
		const core = new CoreHarness(0).campaign().submit(request(3)).lead(0, [], 2);
		expect(core.replica.status().role).toBe('candidate');
		expect(proposals(core)).toEqual([]);
		core.receive(1, {type: 'logEntries', fromSlot: 1, values: [one, two], deliveredSlot: 2});
		expect(core.replica.status().role).toBe('leader');
		expect(proposals(core)).toEqual([[3, 1]]);
	});

	test('leads without catching up if enough other promises have compacted nothing', () => {
		const core = new CoreHarness(1);
		core.campaign(1);
		core.receive(2, promise(1, 1, {unknownThrough: 9}));
		expect(core.replica.status().role).toBe('candidate');
		core.receive(0, promise(1, 1));
		expect(core.replica.status().role).toBe('leader');
	});

	test('counts a promise when it has received all of its pages', () => {
		const core = new CoreHarness(0).campaign();
		core.takeOutput();
		const first = promise(0, 1, {untilSlot: 2, accepted: [{view: 0, slot: 1, value: one}]});
		core.receive(1, first);
		expect(core.replica.status().role).toBe('candidate');
		expect(core.takeMessages('prepare')).toEqual([prepare(0, 2)]);
		core.receive(1, first);
		expect(core.replica.status().role).toBe('candidate');
		core.receive(1, {
			...first,
			fromSlot: 2,
			untilSlot: null,
			accepted: [{view: 0, slot: 2, value: two}],
		});
		expect(proposals(core)).toEqual([
			[1, 1],
			[2, 1],
		]);
	});

	test('batches the requests that had to wait for the window', () => {
		const core = new CoreHarness(0, {windowSlots: 1, queueRequests: 9}).lead();
		core.submit(request(1)).submit(request(2)).submit(request(3), request(4));
		expect(proposals(core)).toEqual([[1, 1]]);
		core.receive(1, accepted(0, 1));
		expect(proposals(core)).toEqual([[2, 2]]);
		core.receive(1, accepted(0, 2));
		expect(proposals(core)).toEqual([[3, 1]]);
	});

	test('skips a slot on command', () => {
		const core = new CoreHarness(0).lead().step({type: 'skip', slot: 2});
		for (const sequence of [1, 2, 3]) core.submit(request(sequence));
		expect(proposals(core)).toEqual([
			[1, 1],
			[3, 1],
			[4, 1],
		]);
		expect(core.replica.status().skips).toEqual([]);
	});

	test('still skips a slot after the voters have changed', () => {
		const next = {...firstVoters(3), epoch: 1};
		const core = new CoreHarness(0, {skipSlots: [3]}).lead();
		core.step({type: 'changeVoters', now: 1000, next}).receive(1, accepted(0, 1));
		core.lead(firstViewOf(1)).takeOutput();
		core.submit(request(1)).submit(request(2));
		expect(proposals(core)).toEqual([
			[2, 1],
			[4, 1],
		]);
	});

	test('reports a missed skip when another leader has filled the slot', () => {
		const core = new CoreHarness(0, {skipSlots: [1, 9]}).lead().receive(1, heartbeat(1));
		core.receive(1, accept(1, 1, one), accepted(1, 1));
		expect(core.takeOutput().events).toContainEqual({type: 'skipMissed', view: 1, slot: 1});
		expect(core.replica.status().skips).toEqual([9]);
	});

	test('does not skip a slot that is already proposed', () => {
		const core = new CoreHarness(0).lead().submit(request(1)).step({type: 'skip', slot: 1});
		expect(core.replica.status().skips).toEqual([]);
	});

	test('does not re-propose a request that is decided above a hole', () => {
		const core = new CoreHarness(0)
			.lead()
			.step({type: 'skip', slot: 1})
			.submit(request(1))
			.receive(1, accepted(0, 2));
		expect(core.replica.status()).toMatchObject({delivered: 0, holes: [1]});
		core.takeOutput();
		core
			.receive(1, {type: 'request', requests: [request(1)]})
			.submit(request(1))
			.tick(8);
		expect(proposals(core)).toEqual([]);
	});

	test('deduplicates a queued request that an older view has already proposed', () => {
		const core = new CoreHarness(0).campaign().submit(request(1), request(2));
		core.lead(0, [{view: 0, slot: 1, value: one}]);
		const {messages} = core.takeOutput();
		const proposed = messages.flatMap(({message}) =>
			message.type === 'accept' ? message.value.requests : [],
		);
		expect(proposed).toMatchObject([{sequence: 1}, {sequence: 2}]);
	});

	test('retransmits prepare and accept on heartbeats until they are answered', () => {
		const core = new CoreHarness(0).campaign();
		core.takeOutput();
		expect(core.tick(2).takeMessages('prepare')).toEqual([prepare(0, 1)]);
		core.lead().submit(request(1)).tick(2);
		core.takeOutput();
		expect(proposals(core.tick(2))).toEqual([[1, 1]]);
		core.receive(1, accepted(0, 1));
		core.takeOutput();
		expect(proposals(core.tick(4))).toEqual([]);
	});

	test('retransmits only the lowest slots when the proposals exceed batchBytes', () => {
		const core = new CoreHarness(0, {batchBytes: 300}).lead();
		core.submit(request(1)).submit(request(2)).submit(request(3)).tick(2).takeOutput();
		expect(proposals(core.tick(2))).toEqual([
			[1, 1],
			[2, 1],
		]);
	});

	test('stops the replica on an attempt to prepare a view twice, or two views at once', () => {
		const {proposer} = new CoreHarness(0).campaign().replica;
		expect(() => proposer.prepare(3, 1)).toThrow('R3');
		proposer.stepDown();
		expect(() => proposer.prepare(0, 1)).toThrow('R3');
	});

	test('ignores a change of voters that is requested before it leads', () => {
		const next = {...firstVoters(3), epoch: 1};
		const core = new CoreHarness(0).campaign().step({type: 'changeVoters', now: 1000, next});
		expect(proposals(core.lead())).toEqual([]);
	});

	test('holds no requests while another replica leads', () => {
		const core = new CoreHarness(1).receive(2, {type: 'request', requests: [request(1)]});
		expect(core.replica.proposer.hasCommands).toBe(false);
	});

	test('proposes a recovered request again if it is repeated after its delivery', () => {
		const core = new CoreHarness(0).lead(3, [{view: 1, slot: 1, value: one}]).receive(1, accepted(3, 1));
		expect(core.takeOutput().decisions).toEqual([{slot: 1, value: one}]);
		expect(proposals(core.submit(request(1)))).toEqual([[2, 1]]);
	});

	test("proposes again only the requests whose slots a peer's snapshot has covered", () => {
		const core = new CoreHarness(0, {windowSlots: 3, batchRequests: 1, queueRequests: 9}).lead();
		const requests = [1, 2, 3, 4, 5].map(sequence => request(sequence));
		// The snapshot covers request 1. Request 2 is in flight, 3 is decided above a hole, and 4 and 5 are
		// queued.
		core
			.submit(...requests)
			.receive(1, accepted(0, 3))
			.takeOutput();
		core.compact(1).receive(1, {type: 'request', requests});
		for (let slot = 2; slot < 10; slot++) core.receive(1, accepted(0, slot));
		expect(core.takeMessages('accept').flatMap(({value: proposed}) => proposed.requests)).toEqual([
			request(4),
			request(5),
			request(1),
		]);
	});

	describe('with a promise in several pages', () => {
		const firstPage = promise(3, 1, {untilSlot: 2, accepted: [{view: 1, slot: 1, value: one}]});
		const lastPage = promise(3, 2, {accepted: [{view: 1, slot: 2, value: two}]});

		test('does not lead on a last page that arrives before the first', () => {
			const core = new CoreHarness(0).campaign(3).receive(1, lastPage);
			expect(proposals(core)).toEqual([]);
			core.receive(1, firstPage, lastPage);
			expect(core.takeMessages('accept')).toEqual([accept(3, 1, one), accept(3, 2, two)]);
		});

		test('catches up before leading if the acceptor has compacted slots between two pages', () => {
			const core = new CoreHarness(0).campaign(3).receive(1, firstPage, promise(3, 2, {unknownThrough: 2}));
			expect(core.replica.status().role).toBe('candidate');
			core.receive(1, {type: 'logEntries', fromSlot: 1, values: [one, two], deliveredSlot: 2});
			expect(core.replica.status().role).toBe('leader');
			expect(proposals(core)).toEqual([]);
		});

		test('requests the missing page again on a heartbeat', () => {
			const core = new CoreHarness(0).campaign(3).receive(1, firstPage);
			core.takeOutput();
			expect(core.tick(2).takeOutput().messages).toContainEqual({to: 1, message: prepare(3, 2)});
		});

		test('leaves it out of the reported number of promises until it is complete', () => {
			const core = new CoreHarness(0).campaign(3).receive(1, firstPage);
			core.takeOutput();
			const {events} = core.receive(2, promise(3, 1)).takeOutput();
			expect(events).toContainEqual({type: 'promiseReceived', view: 3, promises: 2, needed: 2});
		});
	});

	describe('with a skipped slot', () => {
		/** Returns a leader that has skipped slot 1, has proposed slot 2, and is to skip slots 3 and 4. */
		function skipping(): CoreHarness {
			const core = new CoreHarness(0, {skipSlots: [1, 3, 4]}).lead().submit(request(1));
			expect(proposals(core)).toEqual([[2, 1]]);
			return core;
		}

		test('does not offer a slot that it will skip as the next free one', () => {
			expect(skipping().replica.proposer.nextFreeSlot).toBe(5);
		});

		test('cancels the pending skips on heal, and retransmits the no-op like any proposal', () => {
			const core = skipping().step({type: 'heal'}).submit(request(2));
			expect(proposals(core)).toEqual([
				[1, 0],
				[3, 1],
			]);
			expect(proposals(core.tick(4))).toContainEqual([1, 0]);
		});

		test('has nothing to heal once it has lost its view or the slot is decided', () => {
			for (const core of [skipping().receive(1, heartbeat(1)), skipping().compact(1)]) {
				expect(core.replica.proposer.skippedSlot).toBe(0);
				expect(proposals(core.step({type: 'heal'}))).toEqual([]);
			}
		});
	});
});
