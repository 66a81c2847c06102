import {describe, expect, test} from '@jest/globals';
import {serialize} from '../../../source/node/encoding/serialization.ts';
import type {Change, NodeRequest} from '../../../source/node/requests.ts';
import {NodeState} from '../../../source/node/state/node-state.ts';
import {resultOf} from '../../../source/node/state/outcome.ts';
import type {NodeError} from '../../../source/node/types.ts';

const storageIds = ['0a', '0b', '0c'].map(text => text.repeat(16));
const commandOf = (data: unknown) => serialize(data, 'the command');
const add = commandOf('add');
const fail = commandOf('fail');

/**
 * A state machine that counts what it applies. A command that is a number returns a string of that length.
 */
function createCounter(error = 'as asked') {
	let count = 0;
	return new NodeState({
		apply(command) {
			if (command === 'fail') throw new Error(error);
			count++;
			return typeof command === 'number' ? 'x'.repeat(command) : count;
		},
		snapshot: () => count,
		restore(state) {
			count = state as number;
		},
	});
}

function request(
	sequence: number,
	change: Change = add,
	{run = 1, answered = 0, node = 0} = {},
): NodeRequest {
	return {node, run, sequence, answered, change};
}

const join = (address: string, storage: number, nextId: number, version = 1): Change => ({
	join: {address, storageId: storageIds[storage]!, nextId, version},
});

/** Applies the requests in the next slot. Returns the result or the error code of each that took effect. */
function applyTo(state: NodeState, ...requests: readonly NodeRequest[]): readonly unknown[] {
	const results: unknown[] = [];
	state.apply(state.appliedSlot + 1, {at: 0, requests}, (_, outcome) => {
		try {
			results.push(resultOf(outcome));
		} catch (error) {
			results.push((error as NodeError).code);
		}
	});
	return results;
}

function changeVoters(state: NodeState, id: number, requests: readonly NodeRequest[] = []): void {
	const next = {epoch: state.configuration.epoch + 1, voters: [{id, storageId: storageIds[id]!}]};
	state.apply(state.appliedSlot + 1, {at: 0, requests, next});
}

function found(state = createCounter()): NodeState {
	changeVoters(state, 0, [request(1, join('a:1', 0, 0), {run: 0})]);
	return state;
}

/** Returns the state of a newly created cluster whose application is stateless. */
const foundWith = (apply: (command: unknown) => unknown) =>
	found(new NodeState({apply, snapshot: () => 0, restore() {}}));

function copyOf(state: NodeState): NodeState {
	const copy = createCounter();
	copy.restore(state.encode());
	return copy;
}

describe('NodeState', () => {
	test('applies each request once, even after a snapshot', () => {
		const state = found();
		expect(applyTo(state, request(1), request(1))).toEqual([1]);
		const copy = copyOf(state);
		expect(copy.isObsolete(request(1))).toBe(true);
		expect(applyTo(copy, request(1), request(2))).toEqual([2]);
		expect([...copy.outcomesFor(0, 1).values()].map(resultOf)).toEqual([1, 2]);
	});

	test("applies a node's requests in sequence order, regardless of their order in the log", () => {
		const state = found();
		expect(applyTo(state, request(3, commandOf(3)), request(2, commandOf(2)))).toEqual([]);
		const copy = copyOf(state);
		expect(copy.isObsolete(request(3))).toBe(true);
		expect(applyTo(copy, request(1, commandOf(1)))).toEqual(['x', 'xx', 'xxx']);
	});

	test('refuses a `restore` that returns a promise', () => {
		const state = new NodeState({apply() {}, snapshot: () => 0, restore: () => Promise.resolve()});
		expect(() => state.restore(found().encode())).toThrow('`restore` cannot be async');
	});

	test('forgets outcomes that their node has received, but never applies their requests again', () => {
		const state = found();
		applyTo(state, request(1), request(2), request(3, add, {answered: 2}));
		expect([...state.outcomesFor(0, 1).keys()]).toEqual([3]);
		expect(applyTo(state, request(1), request(2))).toEqual([]);
	});

	test('keeps at most 4 MiB of results for a node, and still reports each one in full', () => {
		const state = found();
		const large = commandOf(1_000_000);
		for (let sequence = 1; sequence <= 6; sequence++)
			expect(applyTo(state, request(sequence, large))[0]).toHaveLength(1_000_000);
		expect(state.encode().length).toBeLessThan(4_200_000);
		for (const each of [copyOf(state), state]) {
			applyTo(each, request(7, large, {answered: 1}), request(8, large));
			const lost = [...each.outcomesFor(0, 1)].filter(([, outcome]) => 'code' in outcome);
			expect(lost.map(([sequence]) => sequence)).toEqual([5, 6, 8]);
			expect(lost[0]![1]).toMatchObject({code: 'RESULT_LOST'});
		}
	});

	test('throws if it cannot decode a command, because other nodes may have applied it', () => {
		expect(() => applyTo(found(), request(1, '[["Unknown"]]'))).toThrow('Unknown type');
	});

	test.each([
		['an object without a string form', {toString: 1}],
		['an error whose message is a number', Object.assign(new Error(), {message: 1})],
		['an error whose message is an array', Object.assign(new Error(), {message: [1n]})],
	])('fails only the command if `apply` throws %s', (_name, thrown) => {
		const state = foundWith(() => {
			throw thrown;
		});
		expect(applyTo(state, request(1))).toEqual(['COMMAND_FAILED']);
		expect(copyOf(state).outcomesFor(0, 1).get(1)).toMatchObject({message: expect.any(String)});
	});

	test('restarts sequence numbers with a new run, and ignores the previous run', () => {
		const state = found();
		applyTo(state, request(1));
		expect(applyTo(state, request(1, add, {run: 2}))).toEqual([2]);
		expect(applyTo(state, request(2))).toEqual([]);
	});

	test('never applies a request of a previous run again, or gives its outcome to the next', () => {
		const state = found();
		applyTo(state, request(1));
		expect([state.outcomesFor(0, 2).size, state.outcomesFor(1, 1).size]).toEqual([0, 0]);
		applyTo(state, request(2, add, {run: 2}));
		expect(applyTo(state, request(1))).toEqual([]);
	});

	test('refuses a slot out of order', () => {
		expect(() => found().apply(3, {at: 0, requests: [request(1)]})).toThrow('after slot 1');
	});

	test('forgets the members and their sessions in a recovery', () => {
		const state = found();
		applyTo(state, request(1, join('b:1', 1, 1)));
		const storageId = storageIds[2]!;
		state.refound({id: 0, address: 'c:1', storageId}, 7);
		expect(state).toMatchObject({configuration: {voters: [{id: 0, storageId}]}, nextId: 1});
		expect(applyTo(state, request(1))).toEqual([1]);
	});

	test('hashes whether a command has failed, but not the message', () => {
		const hashAfter = (state: NodeState, command: string) => {
			applyTo(state, request(1, command));
			return state.hashAt(2);
		};
		const failed = hashAfter(found(), fail);
		expect(hashAfter(found(createCounter('in other words')), fail)).toBe(failed);
		expect(hashAfter(found(), add)).not.toBe(failed);
	});
});

describe('the hash of a result', () => {
	function hashOf(result: unknown) {
		const state = foundWith(() => result);
		expect(applyTo(state, request(1))).not.toContain('RESULT_LOST');
		return state.hashAt(2);
	}

	test('ignores which objects are shared, even in a cycle', () => {
		const guest = {role: 'guest'};
		expect(hashOf([guest, guest])).toBe(hashOf([guest, {...guest}]));
		const ring: unknown[] = [];
		ring.push(ring);
		expect(hashOf([ring, ring])).toBe(hashOf([ring, [ring]]));
	});

	test('visits a shared object once', () => {
		const double = (depth: number, leaf: number): unknown =>
			depth === 0 ? leaf : new Array(2).fill(double(depth - 1, leaf));
		expect(hashOf(double(200, 1))).not.toBe(hashOf(double(200, 2)));
	});

	test('differs for different values', () => {
		const primitives = [0, -0, 0n, '0', null, undefined, 'a', 'a'.repeat(100), 'a'.repeat(101)];
		const arrays = [[], [undefined], new Array(1), new Array(2), ['a', 1], [['a'], 1], [['a', 1]]];
		const collections = [{}, Object.create(null), {a: 1}, {b: 1}, new Map([['a', 1]]), new Set(['a', 1])];
		const others = [new Date(0), new Date(1), Buffer.of(1), Uint8Array.of(1), Uint8Array.of(2), /a/];
		const values = [...primitives, ...arrays, ...collections, ...others];
		expect(new Set(values.map(value => hashOf([value]))).size).toBe(values.length);
	});
});

describe('members', () => {
	const idsOf = ({members}: NodeState) =>
		members.map(({id, isLeaving}) => (isLeaving ? `${id} leaving` : id));

	test('a leaving member stays until its successors have ended an epoch', () => {
		const state = found();
		expect(applyTo(state, request(1, join('b:1', 1, 1)), request(2, {remove: 'a:1'}))).toEqual([
			1,
			undefined,
		]);
		changeVoters(state, 1);
		expect(idsOf(state)).toEqual(['0 leaving', 1]);
		changeVoters(state, 1);
		expect(idsOf(state)).toEqual([1]);
		expect(applyTo(state, request(1), request(3))).toEqual([]);
	});

	test.each([
		['removed', {remove: 'b:1'}],
		['replaced', join('b:1', 2, 2)],
	])("a leaving member's requests are applied once, after it has been %s", (_how, change) => {
		const state = found();
		const [first, second] = [request(1, add, {node: 1}), request(2, add, {node: 1})];
		applyTo(state, request(1, join('b:1', 1, 1)));
		expect(applyTo(state, first)).toEqual([1]);
		applyTo(state, request(2, change));
		expect(state.members[1]).toMatchObject({id: 1, isLeaving: true});
		for (const each of [copyOf(state), state]) {
			expect(applyTo(each, first)).toEqual([]);
			expect(applyTo(each, second)).toEqual([2]);
		}
	});

	test('a member that is removed while the leader gives it a vote stays', () => {
		const state = found();
		applyTo(state, request(1, join('b:1', 1, 1)), request(2, {remove: 'b:1'}));
		changeVoters(state, 1);
		expect(idsOf(state)).toEqual([0, '1 leaving']);
	});

	test('a retried join request gets the same id, and a stale one has no effect', () => {
		const state = found();
		expect(applyTo(state, request(1, join('b:1', 1, 1)), request(2, join('b:1', 1, 1)))).toEqual([1, 1]);
		expect(applyTo(state, request(3, join('b:1', 2, 1)))).toEqual([undefined]);
		expect(idsOf(state)).toEqual([0, 1]);
		// Retried with the current `nextId`, the join succeeds, and the previous member at b:1 is marked as
		// leaving.
		applyTo(state, request(4, join('b:1', 2, 2)));
		expect(idsOf(state)).toEqual([0, '1 leaving', 2]);
	});

	test('neither an unknown member nor the last one can be removed', () => {
		expect(applyTo(found(), request(1, {remove: 'c:1'}), request(2, {remove: 'a:1'}))).toEqual([
			'COMMAND_FAILED',
			'COMMAND_FAILED',
		]);
	});
});

describe('commands with an id', () => {
	/** Returns a function that applies one command with an id, as a new request. */
	function submitterOf(state: NodeState, run = 1) {
		let sequence = 0;
		return (id: string, command = add) =>
			applyTo(state, request(++sequence, {command, id}, {run, answered: sequence - 1}))[0];
	}

	test('a retry gets the first outcome, even after a snapshot, and a different command gets a conflict', () => {
		const state = found();
		const submit = submitterOf(state);
		expect([submit('a'), submit('b', fail), submit('c')]).toEqual([1, 'COMMAND_FAILED', 2]);
		const retry = submitterOf(copyOf(state), 2);
		expect([retry('a'), retry('b', fail), retry('a', fail), retry('d')]).toEqual([
			1,
			'COMMAND_FAILED',
			'ID_CONFLICT',
			3,
		]);
	});

	test('a retry may share its objects differently', () => {
		const submit = submitterOf(found());
		const tag = {name: 'a'};
		expect(submit('a', commandOf([tag, tag]))).toBe(1);
		expect(submit('a', commandOf([tag, {...tag}]))).toBe(1);
		expect(submit('a', commandOf([tag, {name: 'b'}]))).toBe('ID_CONFLICT');
	});

	test('distinguishes between cyclic commands', () => {
		const submit = submitterOf(found());
		const ringOf = (name: string) => {
			const ring: unknown[] = [name];
			ring.push(ring);
			return commandOf(ring);
		};
		expect(['a', 'a', 'b'].map(name => submit('id', ringOf(name)))).toEqual([1, 1, 'ID_CONFLICT']);
	});

	test('whether a result is kept does not depend on which of its objects are shared', () => {
		const bytes = Buffer.alloc(500_000);
		for (const second of [bytes, Buffer.from(bytes)]) {
			const submit = submitterOf(foundWith(() => [bytes, second]));
			submit('a');
			expect(submit('a') === 'RESULT_LOST').toBe(true);
		}
	});

	test('an older log remembers only the last 100,000 ids', () => {
		const state = found();
		const requests = Array.from({length: 100_001}, (_, id) => request(id + 1, {command: add, id: `${id}`}));
		state.apply(2, {at: 0, requests});
		const retry = submitterOf(state, 2);
		expect([retry('1'), retry('0')]).toEqual([2, 100_002]);
	});

	test('an older log remembers at most 16 MiB, and no result above 1 MiB', () => {
		const state = found();
		const submit = submitterOf(state);
		expect(submit('huge', commandOf(2_000_000))).toHaveLength(2_000_000);
		expect(submit('huge', commandOf(2_000_000))).toBe('RESULT_LOST');
		for (let id = 0; id < 40; id++) submit(`${id}`, commandOf(1_000_000));
		expect(state.encode().length).toBeLessThan(18_000_000);
		expect([submit('0'), submit('39')]).toEqual([42, 'ID_CONFLICT']);
	});
});

describe('versions', () => {
	/** Returns the state of a cluster that was founded at version 1, as code for version 3 has restored it. */
	function upgraded(upgrade?: (from: number, to: number) => void) {
		const restored: number[] = [];
		const state = new NodeState({
			version: 3,
			apply: (_, {version}) => version,
			snapshot: () => 0,
			restore: (_, {version}) => void restored.push(version),
			...(upgrade && {upgrade}),
		});
		state.restore(found().encode());
		return {state, restored};
	}

	test('a version applies from the start of the slot that raises it, and is raised only once', () => {
		const upgrades: number[][] = [];
		const {state, restored} = upgraded((from, to) => void upgrades.push([from, to]));
		expect(applyTo(state, request(1))).toEqual([1]);
		expect(applyTo(state, request(2), {version: 3, nextId: 1}, request(3))).toEqual([3, 3]);
		expect(applyTo(state, {version: 3, nextId: 1}, {version: 2, nextId: 1}, request(4))).toEqual([3]);
		state.restore(state.encode());
		expect([upgrades, restored, state.logVersion]).toEqual([[[1, 3]], [1, 3], {version: 3, slot: 3}]);
	});

	test('a request to raise the version has no effect if a node has joined since it was made', () => {
		const {state} = upgraded();
		applyTo(state, request(1, join('b:1', 1, 1)));
		expect(applyTo(state, {version: 3, nextId: 1}, request(2))).toEqual([1]);
	});

	test('a request to join has no effect if the version has been raised beyond that of its sender', () => {
		const {state} = upgraded();
		applyTo(state, {version: 3, nextId: 1});
		expect(applyTo(state, request(1, join('b:1', 1, 1, 2)))).toEqual([undefined]);
		expect(applyTo(state, request(2, join('b:1', 1, 1, 3)))).toEqual([1]);
	});

	test('code that is too old applies nothing of the slot that raises the version', () => {
		const state = found();
		expect(() => applyTo(state, request(1), {version: 2, nextId: 1})).toThrow(
			'the log from slot 2 on has version 2, but this code implements only version 1: ',
		);
		expect(applyTo(state, request(1))).toEqual([1]);
	});

	test('an `upgrade` that returns a promise fails', () => {
		const {state} = upgraded(() => Promise.resolve());
		expect(() => applyTo(state, {version: 2, nextId: 1})).toThrow('`upgrade` cannot be async');
	});
});

describe('the code of an error that `apply` throws', () => {
	const throwingGetter = {
		get code() {
			throw new Error('no code');
		},
	};

	test.each([
		['a string', Object.assign(new Error('full'), {code: 'FULL'}), 'FULL'],
		['a number', {code: 404}, 404],
		['a long string', {code: 'x'.repeat(200)}, 'x'.repeat(100)],
		['a bigint', {code: 1n}, undefined],
		['a getter that throws', throwingGetter, undefined],
		['null instead of an error', null, undefined],
	])('reaches the caller, and a retry after a snapshot: %s', (_name, thrown, applyCode) => {
		const apply = () => {
			throw thrown;
		};
		const state = new NodeState({apply, snapshot: () => 0, restore() {}});
		const restored = createCounter();
		const errorOf = (target: NodeState, sequence: number) => {
			let error: unknown;
			const requests = [request(sequence, {command: add, id: 'once'})];
			target.apply(sequence, {at: 0, requests}, (_, outcome) => {
				try {
					resultOf(outcome);
				} catch (caught) {
					error = caught;
				}
			});
			return error;
		};
		expect(errorOf(state, 1)).toMatchObject({code: 'COMMAND_FAILED', applyCode});
		restored.restore(state.encode());
		expect(errorOf(restored, 2)).toMatchObject({code: 'COMMAND_FAILED', applyCode});
	});
});
