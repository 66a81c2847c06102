import {existsSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach} from '@jest/globals';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {type Node, type NodeOptions, startNode} from '../../source/node/index.ts';
import {waitUntil} from '../cli/test-process.ts';
import {onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';

type Command = {readonly key: string; readonly value: number};
type Started = {
	readonly node: Node<Command, number | null>;
	readonly values: () => ReadonlyMap<string, number>;
};

/** A fresh directory for each test. */
export let directory: string;
beforeEach(() => {
	directory = temporaryDirectory();
});

export const addressOf = (port: number) => `127.0.0.1:${port}`;

/** Starts a node whose state is a map. A command sets a key, and returns its previous value. */
export async function start(
	port: number,
	options: Partial<NodeOptions<Command, number | null, unknown>>,
): Promise<Started> {
	let values = new Map<string, number>();
	const node = await startNode<Command, number | null, Array<[string, number]>>({
		directory: join(directory, `${port}`),
		address: addressOf(port),
		apply({key, value}) {
			if (value < 0) throw new RangeError(`${value} is negative`);
			const before = values.get(key) ?? null;
			values.set(key, value);
			return before;
		},
		snapshot: () => [...values],
		restore(state) {
			values = new Map(state);
		},
		log: () => {},
		snapshotBytes: 20_000,
		...(options as object),
	});
	onCleanup(() => node.stop());
	return {node, values: () => values};
}

export async function startThree(options: object = {}) {
	const ports = await freePorts(3);
	const first = await start(ports[0]!, {found: true, ...options});
	const others = await Promise.all(
		ports.slice(1).map(port => start(port, {join: [addressOf(ports[0]!)], ...options})),
	);
	await untilVoting(first, ports);
	return {ports, nodes: [first, ...others] as unknown as readonly [Started, Started, Started]};
}

/**
 * Waits until a node has recorded its results up to `slot`, which it does once that decision is in its
 * journal. A node applies a decision first, so a stop during a write can leave its directory behind its
 * `status().slot`.
 */
export function untilJournaled(nodeDirectory: string, slot: number): Promise<void> {
	const path = join(nodeDirectory, 'node', 'results');
	const isRecorded = () => existsSync(path) && JSON.parse(readFileSync(path, 'utf8')).slot >= slot;
	return waitUntil(isRecorded, `the record of slot ${slot}`);
}

export async function untilVoting(
	{node}: {readonly node: Pick<Node<never, unknown>, 'status'>},
	ports: readonly number[],
) {
	const expected = ports.map(addressOf).sort().join();
	const voters = () => node.status().members.flatMap(({address, isVoting}) => (isVoting ? [address] : []));
	await waitUntil(() => voters().sort().join() === expected, `votes for ${expected}`);
}
