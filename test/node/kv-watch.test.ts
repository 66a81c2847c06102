import type {RequestListener} from 'node:http';
import {join} from 'node:path';
import {PassThrough} from 'node:stream';
import {expect, jest, test} from '@jest/globals';
import type {NodeOptions} from '../../source/node/options.ts';
import {addressOf, SimulatedNodes} from './simulated-nodes.ts';

/**
 * Runs examples/kv on a simulated machine. Returns a function that watches a key, and collects the values.
 */
async function startExample(world: SimulatedNodes, machine: number) {
	let listener: RequestListener | undefined;
	const startNode = (own: NodeOptions<unknown, unknown, unknown>) =>
		world.start(machine, {...own, directory: '/node', address: addressOf(machine)});
	const createServer = (given: RequestListener) => {
		listener = given;
		return {listen() {}};
	};
	jest.unstable_mockModule('paxos-chat/node', () => ({startNode}), {virtual: true});
	jest.unstable_mockModule('node:http', () => ({createServer}));
	jest.replaceProperty(process, 'argv', ['node', 'kv.js', '8000']);
	await import(join(import.meta.dirname, '../../examples/kv/kv.js'));
	return (key: string) => {
		const values: unknown[] = [];
		const response = Object.assign(new PassThrough(), {
			write: (line: string) => values.push(JSON.parse(line)),
		});
		listener!({method: 'GET', url: `/${key}?watch`} as never, response as never);
		return values;
	};
}

test('a watch of examples/kv gets the current value after a snapshot has skipped its changes', async () => {
	const world = new SimulatedNodes(3);
	const [writer] = await world.startCluster(2, () => {
		let entries = new Map<string, string>();
		return {
			snapshotBytes: 2000,
			apply(command) {
				const {key, value} = command as {key: string; value: string};
				return entries.set(key, value).has(key);
			},
			snapshot: () => entries,
			restore(state) {
				entries = state as typeof entries;
			},
		};
	});
	const put = (key: string, value: string) => world.result(writer!.submit({key, value}));
	const watch = await startExample(world, 2);
	await put('colour', 'red');
	const values = watch('colour');
	await world.until(() => values.length > 0 && writer!.status().members.every(({isVoting}) => isVoting));

	world.links.isolate(2);
	await put('colour', 'skipped');
	await put('colour', 'blue');
	for (let count = 0; count < 3; count++) await put('filler', 'x'.repeat(3000));
	await world.runFor(20_000);
	world.links.heal();
	await world.until(() => values.length > 1);
	await put('colour', 'green');
	await world.until(() => values.includes('green'));
	expect(values).toEqual(['red', 'blue', 'green']);
});
