import {expect, test} from '@jest/globals';
import type {Replica, Slot} from '../../../source/consensus/index.ts';
import {type FreshnessMessage, FreshReads} from '../../../source/replication/replica/linearizable-reads.ts';

const storageIdOf = (id: number) => `storage ${id}`;
const voters = {
	epoch: 1,
	majority: 2,
	configuration: {epoch: 1, voters: [0, 1, 2].map(id => ({id, storageId: storageIdOf(id)}))},
};

/** Replica 0, which has accepted and applied slot 3. */
function createReads() {
	const state = {applied: 3 as Slot, voters};
	const sent: FreshnessMessage[] = [];
	const replica = {
		options: {id: 0, storageId: storageIdOf(0)},
		acceptor: {highestAcceptedSlot: 3},
		get voters() {
			return state.voters;
		},
	};
	const reads = new FreshReads({
		replica: replica as unknown as Replica<string>,
		appliedSlot: () => state.applied,
		storageIdOf,
		broadcast: message => sent.push(message),
		send: (_, message) => sent.push(message),
	});
	let answered = 0;
	const begin = () => reads.begin([() => answered++]);
	const answer = (from: number, slot: Slot, epoch = state.voters.epoch) =>
		reads.onMessage(from, {type: 'acceptedSlot', round: sent.length, epoch, slot});
	return {reads, state, sent, begin, answer, answered: () => answered};
}

test('a read waits for a majority, and for the highest slot that one of it has accepted', () => {
	const {answer, answered, begin, reads, sent, state} = createReads();
	begin();
	expect(sent).toEqual([{type: 'acceptedRequest', round: 1}]);
	// Only this replica has answered, and others may have decided more.
	expect(answered()).toBe(0);
	// It has no vote.
	answer(7, 3);
	expect(answered()).toBe(0);
	answer(2, 5);
	expect(answered()).toBe(0);
	state.applied = 5;
	reads.check();
	expect(answered()).toBe(1);
});

test('a read asks the next voters if the epoch ends meanwhile', () => {
	const {answer, answered, begin, reads, sent, state} = createReads();
	begin();
	state.voters = {...voters, epoch: 2};
	reads.check();
	expect(sent).toHaveLength(2);
	answer(1, 3, 1);
	expect(answered()).toBe(0);
	answer(1, 3);
	expect(answered()).toBe(1);
});

test('nobody is asked again for reads that have given up', () => {
	const {reads, sent} = createReads();
	const [one, two] = [() => {}, () => {}];
	reads.begin([one, two]);
	reads.cancel(one);
	reads.repeat();
	reads.cancel(two);
	reads.repeat();
	expect(sent).toHaveLength(2);
	expect(reads.isWaiting).toBe(false);
});
