import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {startNode} from '../../source/node/index.ts';
import {onCleanup} from '../support/cleanup.ts';
import {addressOf, directory} from './fixtures.ts';

class Counter {
	readonly stopped = Promise.withResolvers<Error>();
	#count = 0;

	get version() {
		return 2;
	}
	apply(amount: number) {
		this.#count += amount;
		return this.#count;
	}
	snapshot() {
		return this.#count;
	}
	restore(count: number) {
		this.#count = count;
	}
	log() {}
	onStop(error: Error) {
		this.stopped.resolve(error);
	}
}

async function start(counter: Counter, port: number, entry: object) {
	const node = await startNode(
		Object.assign(counter, {directory: join(directory, `${port}`), address: addressOf(port)}, entry),
	);
	onCleanup(() => node.stop());
	return node;
}

test('an instance of a class keeps its getters and methods as it joins and leaves a cluster', async () => {
	const [one, two] = (await freePorts(2)) as [number, number];
	const founder = await start(new Counter(), one, {found: true});
	const counter = new Counter();
	const joiner = await start(counter, two, {join: [addressOf(one)]});
	expect(await joiner.submit(5)).toBe(5);
	await founder.remove(addressOf(two));
	expect(await counter.stopped.promise).toMatchObject({code: 'REMOVED'});
});
