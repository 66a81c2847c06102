import {expect, test} from '@jest/globals';
import type {Replica, Slot} from '../../../source/consensus/index.ts';
import {LinearizableReads} from '../../../source/replication/replica/linearizable-reads.ts';
import type {ReadMessage} from '../../../source/replication/wire/messages.ts';
import {ManualClock} from '../manual-clock.ts';

const storageIdOf = (id: number) => `storage ${id}`;
const voters = {
	epoch: 1,
	majority: 2,
	configuration: {epoch: 1, voters: [0, 1, 2].map(id => ({id, storageId: storageIdOf(id)}))},
};

/** Creates the read tracker of replica 0, which has accepted and applied slot 3. */
function createReads(connectedStorageOf = storageIdOf) {
	const state = {appliedSlot: 3 as Slot, configuration: voters.configuration, voters};
	const sent: ReadMessage[] = [];
	const clock = new ManualClock();
	const core = {
		options: {id: 0, storageId: storageIdOf(0)},
		acceptor: {highestAcceptedSlot: 3},
		get voters() {
			return state.voters;
		},
	};
	const reads = new LinearizableReads({
		core: core as unknown as Replica<string>,
		clock,
		machine: state,
		storageIdOf: connectedStorageOf,
		transport: {broadcast: messages => sent.push(...messages), send: (_, messages) => sent.push(...messages)},
	});
	let answered = 0;
	const begin = () => {
		reads.add(() => answered++);
		clock.advance(0);
	};
	const answer = (from: number, slot: Slot, epoch = state.voters.epoch) =>
		reads.onMessage(from, {type: 'acceptedSlot', round: sent.length, epoch, slot});
	return {reads, clock, state, sent, begin, answer, answered: () => answered};
}

test('a read waits for a majority, and for the highest slot that any of them has accepted', () => {
	const {answer, answered, begin, reads, sent, state} = createReads();
	begin();
	expect(sent).toEqual([{type: 'acceptedRequest', round: 1}]);
	// The read must wait: only this replica has answered, and the others may have decided later slots.
	expect(answered()).toBe(0);
	// Replica 7 is not a voter, so its answer does not count.
	answer(7, 3);
	expect(answered()).toBe(0);
	answer(2, 5);
	expect(answered()).toBe(0);
	state.appliedSlot = 5;
	reads.check();
	expect(answered()).toBe(1);
});

test('an answer does not complete a read that began after the query was sent', () => {
	const {answer, answered, begin, reads, state} = createReads();
	begin();
	// Replica 1 answers, and then decides and acknowledges slot 4 with replica 2. Its answer is delayed.
	begin();
	reads.onMessage(1, {type: 'acceptedSlot', round: 1, epoch: 1, slot: 3});
	expect(answered()).toBe(1);
	answer(1, 4);
	expect(answered()).toBe(1);
	state.appliedSlot = 4;
	reads.check();
	expect(answered()).toBe(2);
});

test('a read asks the next voters if the epoch ends meanwhile', () => {
	const {answer, answered, begin, reads, sent, state} = createReads();
	begin();
	state.voters = {...voters, epoch: 2};
	state.configuration = {...voters.configuration, epoch: 2};
	reads.check();
	expect(sent).toHaveLength(2);
	answer(1, 3, 1);
	expect(answered()).toBe(0);
	answer(1, 3);
	expect(answered()).toBe(1);
});

test('a read ignores the answer of a voter that is already in the next epoch', () => {
	const {answer, answered, begin} = createReads();
	begin();
	answer(1, 3, 2);
	expect(answered()).toBe(0);
	answer(2, 3);
	expect(answered()).toBe(1);
});

test.each([1, 2])('an answer from epoch %i has no effect on a query whose epoch has just ended', epoch => {
	const {answer, answered, begin, reads, sent, state} = createReads();
	begin();
	state.voters = {...voters, epoch: 2};
	answer(1, 3, epoch);
	expect([answered(), sent.length]).toEqual([0, 1]);
	reads.check();
	expect([answered(), sent.length]).toEqual([0, 2]);
});

test('a read does not complete in an epoch that a state transfer has ended ahead of the core', () => {
	const {answer, answered, begin, reads, state} = createReads();
	begin();
	answer(1, 5);
	// The voters of epoch 2 may have acknowledged slots after this snapshot.
	state.appliedSlot = 9;
	state.configuration = {...voters.configuration, epoch: 2};
	reads.check();
	expect(answered()).toBe(0);
	state.voters = {...voters, epoch: 2};
	reads.check();
	answer(1, 9);
	expect(answered()).toBe(1);
});

test('queries are not retransmitted for cancelled reads', () => {
	const {clock, reads, sent} = createReads();
	const cancels = [reads.add(() => {}), reads.add(() => {})];
	clock.advance(0);
	for (const cancel of cancels) {
		cancel();
		clock.advance(100);
		reads.repeatIfDue();
	}

	expect(sent).toHaveLength(2);
	expect(reads.dueInMs).toBe(Number.POSITIVE_INFINITY);
});

test("a read counts an answer only from the voter's own storage", () => {
	for (const storageId of ['new storage', storageIdOf(2)]) {
		const {answer, answered, begin} = createReads(() => storageId);
		begin();
		answer(1, 3);
		expect(answered()).toBe(0);
	}
});

test('a read completes once, however often the state changes', () => {
	const {answer, answered, begin, reads, sent, state} = createReads();
	begin();
	state.voters = {...voters, epoch: 2};
	state.configuration = {...voters.configuration, epoch: 2};
	reads.check();
	answer(1, 3);
	reads.check();
	expect([answered(), sent.length]).toEqual([1, 2]);
	begin();
	answer(1, 3);
	expect(answered()).toBe(2);
});

test('a read that is cancelled before its query is sent sends none', () => {
	const {clock, reads, sent} = createReads();
	reads.add(() => {})();
	clock.advance(0);
	expect(sent).toEqual([]);
});

test('a query is answered with the highest accepted slot, even if it is not applied', () => {
	const {reads, sent, state} = createReads();
	state.appliedSlot = 1;
	reads.onMessage(2, {type: 'acceptedRequest', round: 8});
	expect(sent).toEqual([{type: 'acceptedSlot', round: 8, epoch: 1, slot: 3}]);
});

test('a query is retransmitted at intervals until a majority has answered, and new reads do not delay that', () => {
	const {answer, begin, clock, reads, sent} = createReads();
	const repeatAfter = (ms: number) => {
		const before = sent.length;
		clock.advance(ms);
		reads.repeatIfDue();
		return sent.slice(before);
	};
	begin();
	const intervalMs = reads.dueInMs;
	expect(repeatAfter(intervalMs - 1)).toEqual([]);
	begin();
	answer(1, 5);
	expect(repeatAfter(1)).toEqual([{type: 'acceptedRequest', round: 1}]);
	expect(repeatAfter(intervalMs - 1)).toEqual([]);
	expect(repeatAfter(1)).toHaveLength(1);
});
