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
function createReads() {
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
		storageIdOf,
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
