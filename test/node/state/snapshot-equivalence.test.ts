import {inspect} from 'node:util';
import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import type {Value} from '../../../source/consensus/index.ts';
import {serialize} from '../../../source/node/encoding/serialization.ts';
import {type ApplyContext, byType} from '../../../source/node/index.ts';
import type {Change, NodeRequest} from '../../../source/node/requests.ts';
import {NodeState} from '../../../source/node/state/node-state.ts';

const latestVersion = 4;
const storageIdOf = (id: number) => `${id}`.padStart(32, '0');
const commandOf = (type: string, value?: unknown) => serialize({type, value}, 'the command');

/** Describes the values that the application of each state holds. */
const valuesOf = new WeakMap<NodeState, () => string>();

/** Returns a state whose application keeps the values and contexts that it is given. */
function createState(version: number): NodeState {
	let values: unknown[] = [];
	const apply = byType({
		put: ({value}: {value: unknown}, context) => values.push(value, context),
		get: () => values,
		echo: ({value}: {value: unknown}) => value,
		pad: ({value}: {value: number}) => 'x'.repeat(value),
		fail({value}: {value: unknown}) {
			throw Object.assign(new Error(typeof value === 'string' ? value : 'failed'), {code: value});
		},
		...(version > 1 && {later: () => values.length}),
	});
	const state = new NodeState({
		version,
		apply: apply as (command: unknown, context: ApplyContext) => unknown,
		upgrade: (...args) => void values.push(args),
		snapshot: () => values,
		restore: snapshot => (values = snapshot as unknown[]),
	});
	valuesOf.set(state, () => inspect(values, {depth: null, maxArrayLength: null}));
	return state;
}

function restoredFrom(state: NodeState, target = createState(latestVersion)): NodeState {
	target.restore(state.encode());
	return target;
}

/** Returns the state of a recovered cluster at version 1, as the latest code has started it. */
function founded(): NodeState {
	const founder = createState(1);
	founder.apply(1, {at: 0, requests: []});
	const state = restoredFrom(founder);
	state.refound({id: 0, address: 'host:1', storageId: storageIdOf(0)}, 7);
	return state;
}

/** Applies a value, and returns everything that the rest of the node can observe. */
function observe(state: NodeState, value: Value<NodeRequest>) {
	const obsolete = value.requests.map(request => state.isObsolete(request));
	const outcomes: unknown[] = [];
	state.apply(state.appliedSlot + 1, value, (...reported) => outcomes.push(reported));
	const kept = value.requests.map(
		request => 'node' in request && [...state.outcomesFor(request.node, request.run)],
	);
	return {
		...state,
		obsolete,
		outcomes,
		kept,
		hash: state.hashAt(state.appliedSlot),
	};
}

// Halves of surrogate pairs arise whenever a program truncates a text.
const texts = fc.string({
	unit: fc.constantFrom('a', 'é', '\n', '"', '\\', '\0', '\u2028', '\ud83d', '\ude00'),
});
const data = fc.oneof(
	texts,
	fc.constantFrom(-0, Number.NaN, Number.POSITIVE_INFINITY, Buffer.from('bytes'), /a/gu),
	fc.anything({
		key: texts,
		maxDepth: 2,
		withBigInt: true,
		withDate: true,
		withMap: true,
		withSet: true,
		withNullPrototype: true,
		withSparseArray: true,
		withTypedArray: true,
	}),
);
const commands = fc
	.tuple(fc.constantFrom('put', 'get', 'echo', 'fail', 'later'), data)
	.map(([type, value]) => commandOf(type, value));
const addresses = fc.integer({min: 1, max: 3}).map(port => `host:${port}`);
const versions = fc.integer({min: 1, max: latestVersion});
const changes: fc.Arbitrary<Change> = fc.oneof(
	{weight: 4, arbitrary: commands},
	{
		weight: 3,
		arbitrary: fc.record(
			{
				id: fc.constantFrom('a', 'b', '\ud83d'),
				command: fc.oneof(commands, fc.constant(commandOf('get'))),
				isTimed: fc.constant(true as const),
			},
			{requiredKeys: ['id', 'command']},
		),
	},
	fc.constant(null),
	fc.record({remove: addresses}),
	fc.record({
		join: fc.record({
			address: addresses,
			storageId: fc.nat(3).map(storageIdOf),
			nextId: fc.integer({min: 1, max: 2}),
			version: versions,
		}),
	}),
);

const rarely = <Item>(item: fc.Arbitrary<Item>) =>
	fc.oneof({weight: 7, arbitrary: fc.constant(undefined)}, item);
const steps = fc.record({
	node: fc.constantFrom(0, 0, 1, 2),
	at: fc.nat(3),
	change: changes,
	unanswered: fc.nat(5),
	fault: rarely(fc.constantFrom('delay', 'duplicate', 'newRun')),
	version: rarely(versions),
	voter: rarely(fc.nat(2)),
	restore: fc.constantFrom('never', 'afterRestart', 'whileRunning'),
});

describe('a NodeState that was restored from a snapshot behaves like one that never stopped', () => {
	test('for any log', () => {
		const property = fc.property(fc.array(steps, {maxLength: 30, size: 'max'}), script => {
			const steady = founded();
			let restored = founded();
			let lagging = founded();
			const senders = [0, 1, 2].map(node => ({node, run: 1, sequence: 0}));
			const late = new Map<number, NodeRequest[]>();
			for (const [
				index,
				{at, change, fault, node, restore, unanswered, version, voter},
			] of script.entries()) {
				if (restore === 'afterRestart') restored = restoredFrom(restored);
				if (restore === 'whileRunning') [restored, lagging] = [restoredFrom(restored, lagging), restored];
				if (fault === 'newRun') senders[node] = {node, run: senders[node]!.run + 1, sequence: 0};
				const sender = senders[node]!;
				const answered = Math.max(0, sender.sequence++ - unanswered);
				const request = {...sender, answered, change};
				if (fault) late.set(index + 3, [request]);
				const requests = late.get(index) ?? [];
				if (fault !== 'delay') requests.push(request);
				if (version)
					requests.push({version, nextId: steady.nextId, commandTypes: [...steady.commandTypes!, 'later']});
				const voters = steady.members.flatMap(({id, storageId}) => (id === voter ? [{id, storageId}] : []));
				const value = {
					at,
					requests,
					...(voters.length > 0 && {next: {epoch: steady.configuration.epoch + 1, voters}}),
				};
				expect(observe(restored, value)).toEqual(observe(steady, value));
			}

			expect(valuesOf.get(restored)!()).toBe(valuesOf.get(steady)!());
		});
		fc.assert(property);
	});

	test.each([
		{limit: 'the number of ids', ids: 100_000, resultLength: 0, isAnswered: true},
		{limit: 'the size of the retained results', ids: 16, resultLength: 1_000_000, isAnswered: false},
	])('at the limit on $limit', ({ids, resultLength, isAnswered}) => {
		const steady = founded();
		const command = commandOf('pad', resultLength);
		let sequence = 0;
		const requestOf = (id: number, text = command): NodeRequest => {
			const answered = isAnswered ? sequence : Math.max(0, sequence - ids);
			return {node: 0, run: 1, sequence: ++sequence, answered, change: {id: `${id}`, command: text}};
		};
		steady.apply(2, {at: 0, requests: Array.from({length: ids + 1}, (_, id) => requestOf(id))});
		const restored = restoredFrom(steady);
		// Another command under the same id conflicts for as long as the id is remembered.
		const other = commandOf('pad', resultLength + 1);
		const remembered = [1, ids, 0, 2, 1, 2, 4].map(id => {
			const value = {at: 0, requests: [requestOf(id, other)]};
			const expected = observe(steady, value);
			expect(observe(restored, value)).toEqual(expected);
			return JSON.stringify(expected.outcomes).includes('ID_CONFLICT');
		});
		expect(remembered).toEqual([true, true, false, true, false, false, true]);
		expect(restored.encode().equals(steady.encode())).toBe(true);
	});
});
