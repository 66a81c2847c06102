import {expect, test} from '@jest/globals';
import {NodeState, type Outcome} from '../../source/node/node-state.ts';
import type {Change, NodeRequest} from '../../source/node/requests.ts';

const storageIds = ['0a', '0b', '0c'].map(text => text.repeat(16));
const voters = [{id: 0, storageId: storageIds[0]!}];

/** A state machine that counts what it applies. */
function createCounter(error = 'as asked') {
	let count = 0;
	return new NodeState({
		apply(command) {
			if (command === 'fail') throw new Error(error);
			return ++count;
		},
		snapshot: () => count,
		restore(state) {
			count = state as number;
		},
	});
}

const request = (
	sequence: number,
	change: Change = '"add"',
	{run = 1, answered = 0, node = 0} = {},
): NodeRequest => ({
	...{node, run, sequence, answered, change},
});

/** Applies the requests in the next slot. Returns the outcomes of those that had an effect. */
function applyTo(state: NodeState, ...requests: readonly NodeRequest[]): readonly Outcome[] {
	const outcomes: Outcome[] = [];
	state.apply(state.appliedSlot + 1, {at: 0, requests}, (_, outcome) => outcomes.push(outcome));
	return outcomes;
}

function found(state = createCounter()): NodeState {
	const join = request(1, {join: {address: 'a:1', storageId: storageIds[0]!}}, {run: 0});
	state.apply(1, {at: 0, requests: [join], next: {epoch: 0, voters}}, () => {});
	return state;
}

test('applies each request once, also after its state was taken over from a snapshot', () => {
	const state = found();
	expect(applyTo(state, request(1), request(1))).toEqual([{result: '1'}]);
	const copy = createCounter();
	copy.restore(state.encode());
	expect(copy.isObsolete(request(1))).toBe(true);
	expect(applyTo(copy, request(1), request(2))).toEqual([{result: '2'}]);
	expect(copy.outcomesFor(0, 1)).toEqual(new Map([1, 2].map(each => [each, {result: `${each}`}])));
});

test('refuses a `restore` that returns a promise', () => {
	const state = new NodeState({apply() {}, snapshot: () => 0, restore: () => Promise.resolve()});
	expect(() => state.restore(found().encode())).toThrow('`restore` cannot be async');
});

test('forgets outcomes that their node has, but never applies their requests again', () => {
	const state = found();
	applyTo(state, request(1), request(2), request(3, '"add"', {answered: 2}));
	expect([...state.outcomesFor(0, 1).keys()]).toEqual([3]);
	expect(applyTo(state, request(1), request(2))).toEqual([]);
});

test('a new run begins with new numbers, and ends the one before', () => {
	const state = found();
	applyTo(state, request(1));
	expect(applyTo(state, request(1, '"add"', {run: 2}))).toEqual([{result: '2'}]);
	expect(applyTo(state, request(2))).toEqual([]);
});

test('a command that throws has the same outcome everywhere, and changes the hash', () => {
	const [one, other] = [found(), found()];
	expect(applyTo(one, request(1, '"fail"'))).toEqual([{error: 'as asked'}]);
	applyTo(other, request(1));
	expect(one.hashAt(2)).not.toBe(other.hashAt(2));
	expect(one.hashAt(1)).toBe(other.hashAt(1));
});

test('a member that leaves stays one for as long as it has a vote, and can submit nothing', () => {
	const state = found();
	const join = (address: string, index: number) => ({join: {address, storageId: storageIds[index]!}});
	expect(applyTo(state, request(1, join('b:1', 1)), request(2, join('b:1', 1)))).toEqual([
		{result: '1'},
		{result: '1'},
	]);
	// New storage at the address of the founder.
	applyTo(state, request(3, join('a:1', 2)));
	expect(state.members.map(({id, isLeaving = false}) => [id, isLeaving])).toEqual([
		[0, true],
		[1, false],
		[2, false],
	]);
	expect(applyTo(state, request(4))).toEqual([]);
	const next = {epoch: 1, voters: [{id: 1, storageId: storageIds[1]!}]};
	state.apply(state.appliedSlot + 1, {at: 0, requests: [], next}, () => {});
	expect(state.members.map(({id}) => id)).toEqual([1, 2]);
	expect(applyTo(state, request(1, {remove: 'c:1'}, {node: 1}))).toEqual([
		{error: 'no member has the address c:1'},
	]);
});

test('nodes agree if a command fails on both with other words, and not if it fails on one', () => {
	const hashAfter = (state: NodeState, command: string) => {
		applyTo(state, request(1, command));
		return state.hashAt(2);
	};
	const failed = hashAfter(found(), '"fail"');
	expect(hashAfter(found(createCounter('in other words')), '"fail"')).toBe(failed);
	expect(hashAfter(found(), '"add"')).not.toBe(failed);
});
