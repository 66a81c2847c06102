import {setImmediate as nextTurn} from 'node:timers/promises';
import {describe, expect, test} from '@jest/globals';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import type {Node} from '../../source/node/index.ts';
import {waitUntil} from '../cli/test-process.ts';
import {addressOf, start, startThree, untilVoting} from './fixtures.ts';

/** Starts a single-node cluster with the given options, such as a custom `apply`. */
async function startOne(options: object): Promise<Node<unknown, unknown>> {
	const [port] = await freePorts(1);
	return (await start(port!, {found: true, ...options})).node as Node<unknown, unknown>;
}

const failure = (code: string, outcome: string) => expect.objectContaining({code, outcome});

describe('values', () => {
	const shared = {name: 'twice'};
	const values = {
		numbers: [Number.POSITIVE_INFINITY, Number.NaN, -0, 2n ** 70n],
		missing: [undefined, null],
		date: new Date(0),
		buffers: [Buffer.from('hi'), Buffer.alloc(0)],
		view: new Uint16Array([1, 2, 3]).subarray(1),
		collections: new Map([[1, new Set(['a'])]]),
		text: '\ud800\n</script>',
		references: [shared, shared],
	};

	test('commands, results and snapshots arrive unchanged', async () => {
		const [one, two] = (await freePorts(2)) as [number, number];
		const createCell = () => {
			const cell = {
				state: undefined as unknown,
				apply: (command: unknown) => (cell.state = command),
				snapshot: () => cell.state,
				restore: (state: unknown) => (cell.state = state),
			};
			return cell;
		};
		const first = await start(one, {...createCell(), found: true, snapshotBytes: 1} as object);
		expect(await first.node.submit(values as never)).toStrictEqual(values);
		await first.node.stop();
		// The restart drops the log from memory, so both nodes restore the snapshot.
		const cells = [createCell(), createCell()] as const;
		await start(one, cells[0] as object);
		const second = await start(two, {...cells[1], join: [addressOf(one)]} as object);
		await second.node.read(() => {});
		for (const {state} of cells) expect(state).toStrictEqual(values);
	});

	test.each([
		['a function', {run() {}}],
		['an instance of a class', [new (class Account {})()]],
		['a subclass of Map', new (class Registry extends Map {})()],
		['a promise', Promise.resolve()],
		['an error', new Error('thrown')],
		['a symbol', Symbol('name')],
		['a list of 501 links', Array.from({length: 501}).reduce(next => ({next}), null)],
		['an object that cannot be decoded', {[Symbol.toStringTag]: 'URL'}],
	])('%s is refused as a command, and reported as a result', async (_name, value) => {
		let applied = 0;
		const node = await startOne({apply: () => [++applied, value]});
		await expect(node.submit(value)).rejects.toEqual(failure('NOT_SERIALIZABLE', 'not applied'));
		expect(applied).toBe(0);
		await expect(node.submit(1)).rejects.toEqual(failure('RESULT_LOST', 'applied'));
	});

	test('a command above the limit is refused', async () => {
		const node = await startOne({apply: () => 1});
		await expect(node.submit('a'.repeat(1_048_576))).rejects.toEqual(failure('TOO_LARGE', 'not applied'));
		expect(await node.submit(Buffer.alloc(786_000))).toBe(1);
	});
});

describe('backpressure', () => {
	test('150,000 commands at once are applied in order', async () => {
		let count = 0;
		const node = await startOne({apply: (index: number) => index === count++, snapshotBytes: 1e8});
		const results = await Promise.all(Array.from({length: 150_000}, (_, index) => node.submit(index)));
		expect(results.indexOf(false)).toBe(-1);
	});

	test('a full queue rejects immediately, and accepts commands again once it has drained', async () => {
		const node = await startOne({apply: () => 1, queueBytes: 25_000});
		const submit = () => node.submit('a'.repeat(10_000));
		const queued = [submit(), submit()];
		await expect(submit()).rejects.toEqual(failure('QUEUE_FULL', 'not applied'));
		await Promise.all(queued);
		expect(await submit()).toBe(1);
	});
});

describe('signals', () => {
	test('without a quorum, calls wait for their signal, and an aborted command is never applied', async () => {
		const {ports, nodes} = await startThree();
		const [{node, values}, ...others] = nodes;
		await untilVoting(nodes[1], ports);
		const controller = new AbortController();
		const {signal} = controller;
		await Promise.all(others.map(other => other.node.stop()));
		await waitUntil(() => !node.status().hasQuorum, 'the loss of the quorum');
		expect(node.status().leader).toBeUndefined();
		const settled = Promise.allSettled([
			node.submit({key: 'held', value: 1}, {signal}),
			node.read(() => 1, {signal}),
		]);
		await nextTurn();
		controller.abort(new Error('too slow'));
		expect(await settled).toMatchObject([
			{reason: {code: 'ABORTED', outcome: 'not applied', cause: signal.reason}},
			{reason: {code: 'ABORTED'}},
		]);
		await expect(node.submit({key: 'late', value: 1}, {signal})).rejects.toEqual(
			failure('ABORTED', 'not applied'),
		);

		await start(ports[1]!, {});
		await node.submit({key: 'next', value: 1});
		expect([...values().keys()]).toEqual(['next']);
	});

	test('a command that is aborted after it was proposed has an unknown outcome', async () => {
		let count = 0;
		const node = await startOne({apply: () => ++count});
		await node.submit('first');
		const controller = new AbortController();
		const aborted = node.submit('second', {signal: controller.signal});
		// After one turn of the event loop, the node has proposed the command and is waiting for its disk.
		await nextTurn();
		controller.abort();
		await expect(aborted).rejects.toEqual(failure('ABORTED', 'unknown'));
		expect(await node.submit('third')).toBe(3);
	});

	test('a start that waits to join can be aborted, and frees its directory and its port', async () => {
		const [one, two] = (await freePorts(2)) as [number, number];
		const controller = new AbortController();
		const options = {join: [addressOf(two)], signal: controller.signal, log: () => controller.abort()};
		await expect(start(one, options)).rejects.toEqual(failure('ABORTED', 'not applied'));
		await start(one, {found: true});
	});

	test('`stop` rejects a queued command as not applied', async () => {
		const node = await startOne({apply: () => 1});
		const queued = expect(node.submit(1)).rejects.toEqual(failure('STOPPED', 'not applied'));
		await Promise.all([node.stop(), queued]);
	});
});

describe('ids', () => {
	test('a command is applied once, whichever nodes it is submitted to', async () => {
		const {nodes} = await startThree();
		const submitEverywhere = (value: number) =>
			nodes.map(({node}) => node.submit({key: 'a', value}, {id: 'one'}));
		// Applying the command twice would return 1, the previous value.
		expect(await Promise.all(submitEverywhere(1))).toEqual([null, null, null]);
		await expect(Promise.all(submitEverywhere(2))).rejects.toEqual(failure('ID_CONFLICT', 'not applied'));
		expect(nodes[0].values().get('a')).toBe(1);
		await expect(nodes[0].node.submit({key: 'a', value: 1}, {id: 7 as never})).rejects.toThrow(TypeError);
	});
});
