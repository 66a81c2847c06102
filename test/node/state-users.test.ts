import {cpSync, existsSync, symlinkSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {type NodeOptions, recoverCluster, startNode} from '../../source/node/index.ts';
import {onCleanup} from '../support/cleanup.ts';
import {addressOf, directory} from './fixtures.ts';
import {refusedWith} from './refusal.ts';

type Options = NodeOptions<number, number, number>;

let ports: readonly number[];
/** The one state of the program, and the number of calls that the library has made to its functions. */
let sum: number;
let calls: number;
beforeEach(async () => {
	ports = await freePorts(2);
	sum = 0;
	calls = 0;
});

const placeOf = (index: number) => ({
	directory: join(directory, `${index}`),
	address: addressOf(ports[index]!),
});

/** Counts a call, and sets the state. */
function setSum(value: number): number {
	calls++;
	sum = value;
	return sum;
}

/** Returns options with new functions over the same variable. */
const optionsOf = (index: number): Options => ({
	...placeOf(index),
	found: true,
	apply: amount => setSum(sum + amount),
	snapshot: () => setSum(sum),
	restore: state => setSum(state),
	log() {},
});

class Account {
	sum = 0;
	directory = '';
	address = '';

	apply(amount: number): number {
		this.sum += amount;
		return this.sum;
	}

	snapshot(): number {
		return this.sum;
	}

	restore(state: number): void {
		this.sum = state;
	}
}

async function start(options: Options) {
	const node = await startNode(options);
	onCleanup(() => node.stop());
	return node;
}

/** Leaves a stopped node with the sum 20, and returns the path of a copy from when the sum was 10. */
async function createOlderCopy(): Promise<string> {
	const copy = join(directory, 'copy');
	for (const isFirst of [true, false]) {
		const node = await start(optionsOf(0));
		await node.submit(10);
		await node.stop();
		if (isFirst) cpSync(placeOf(0).directory, copy, {recursive: true});
	}

	return copy;
}

/** Expects that a call is refused, without calling the program's functions or creating a second directory. */
async function expectRefusal(call: () => Promise<unknown>, refusal: Record<string, unknown>): Promise<void> {
	const before = calls;
	const result = call();
	expect(calls).toBe(before);
	await expect(result).rejects.toMatchObject(refusal);
	expect(existsSync(placeOf(1).directory)).toBe(false);
}

describe('recoverCluster', () => {
	test('is refused while a node is starting, running or stopping, and works once it has stopped', async () => {
		const from = await createOlderCopy();
		const recover = () => recoverCluster({...optionsOf(1), from});
		const refusal = refusedWith('MISCONFIGURED', 'test a backup in a process of its own');
		const starting = start(optionsOf(0));
		await expectRefusal(recover, refusal);
		const node = await starting;
		await expectRefusal(recover, refusal);
		expect(await node.read(() => sum)).toBe(20);
		const stopping = node.stop();
		await expectRefusal(recover, refusal);
		await stopping;
		await recover();
		expect(await (await start(optionsOf(1))).submit(0)).toBe(10);
	});

	test('excludes another recovery and a start until it has ended, even with an error', async () => {
		const from = await createOlderCopy();
		const options = {...optionsOf(1), directory: join(directory, 'scratch'), from};
		const recovery = recoverCluster(options);
		const refusal = refusedWith('MISCONFIGURED', 'is still replacing the state of this process');
		await expectRefusal(() => recoverCluster({...optionsOf(1), from: placeOf(0).directory}), refusal);
		await expectRefusal(() => start(optionsOf(1)), refusal);
		await expectRefusal(() => start(options), refusedWith('DIRECTORY_IN_USE', 'in use by a recovery'));
		await recovery;
		await expect(recoverCluster(options)).rejects.toThrow('already holds a log');
		expect(await (await start(optionsOf(0))).submit(0)).toBe(20);
	});
});

describe('startNode', () => {
	const sharedState = refusedWith('MISCONFIGURED', 'give this node a state and functions of its own');

	test('refuses the `restore` of a starting or running node, even for a copy of its directory', async () => {
		const copy = await createOlderCopy();
		const options = optionsOf(0);
		const starting = start(options);
		await expectRefusal(() => start({...options, ...placeOf(1)}), sharedState);
		const node = await starting;
		await expectRefusal(() => start({...options, ...placeOf(1), directory: copy}), sharedState);
		expect(await node.read(() => sum)).toBe(20);
	});

	test('reports the directory of a running node as in use, under any name', async () => {
		const options = optionsOf(0);
		await start(options);
		const alias = join(directory, 'alias');
		symlinkSync(options.directory, alias);
		for (const again of [options, {...options, directory: alias}, optionsOf(0)])
			await expectRefusal(() => start(again), refusedWith('DIRECTORY_IN_USE', 'in use by a node'));
	});

	test('accepts two instances of one class, but not one instance twice', async () => {
		const first = Object.assign(new Account(), placeOf(0), {found: true});
		await (await start(first)).submit(10);
		await expectRefusal(() => start(Object.assign(first, placeOf(1))), sharedState);
		Object.assign(first, placeOf(0));
		const second = Object.assign(new Account(), placeOf(1), {join: [first.address]});
		expect(await (await start(second)).submit(1)).toBe(11);
	});

	test('accepts the same functions after a failed start, an aborted one and a stop', async () => {
		const options = optionsOf(0);
		await expect(start({...options, found: false})).rejects.toThrow('holds no log yet');
		await expect(start({...options, snapshot: () => Symbol() as never})).rejects.toThrow('serialized');
		await expect(start({...options, signal: AbortSignal.abort()})).rejects.toThrow('aborted');
		const first = await start(options);
		await first.stop();
		expect(await (await start(options)).submit(1)).toBe(1);

		// A second `stop` of the first node must not release the state for its successor.
		await first.stop();
		await expectRefusal(() => start({...options, ...placeOf(1)}), sharedState);
	});

	test('accepts the same functions from `onStop`', async () => {
		const options = optionsOf(0);
		await (await start(options)).stop();
		const restarted = Promise.withResolvers<Awaited<ReturnType<typeof start>>>();
		await start({
			...options,
			version: 2,
			upgrade() {
				throw new Error('a faulty upgrade');
			},
			onStop: () => restarted.resolve(start({...options, version: 2})),
		});
		expect(await (await restarted.promise).submit(1)).toBe(1);
	});
});
