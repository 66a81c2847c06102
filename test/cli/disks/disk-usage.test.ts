import {once} from 'node:events';
import {readdirSync, statSync} from 'node:fs';
import {createServer} from 'node:net';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {startNode} from '../../../source/node/index.ts';
import {SimulatedNodes} from '../../node/simulated-nodes.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {runCommand, TestDirectory} from '../test-process.ts';

const runsPerEnding = 4;

/** Counts the files below a directory, and their bytes. */
function measure(directory: string) {
	const sizes = readdirSync(directory, {recursive: true, withFileTypes: true})
		.filter(entry => entry.isFile())
		.map(({parentPath, name}) => statSync(join(parentPath, name)).size);
	const sum = (list: readonly number[]) => list.reduce((total, size) => total + size, 0);
	// A kill can interrupt the preallocation of a segment, so only the small files grow steadily.
	return {files: sizes.length, bytes: sum(sizes), smallBytes: sum(sizes.filter(size => size < 65_536))};
}

/** Repeats `run`, and expects each repetition to leave at most one more small file in the directory. */
async function expectSmallGrowth(directory: string, run: () => Promise<void>): Promise<void> {
	await run();
	const before = measure(directory);
	for (let count = 0; count < runsPerEnding; count++) {
		await run();
		expect(measure(directory).bytes).toBeLessThan(50e6);
	}

	const after = measure(directory);
	// A kill can also leave a file that was about to be renamed, and the first version of `peers`.
	expect(after.files - before.files).toBeLessThanOrEqual(runsPerEnding + 2);
	expect(after.smallBytes - before.smallBytes).toBeLessThan(runsPerEnding * 4096);
}

/** Starts a cluster of one node, which counts its commands. */
function startCounter(directory: string, port: number) {
	let count = 0;
	return startNode<string, number, number>({
		directory,
		address: `127.0.0.1:${port}`,
		found: true,
		apply: () => ++count,
		snapshot: () => count,
		restore(state) {
			count = state;
		},
	});
}

describe('disk usage with the default settings', () => {
	test('stays small in a quiet chat that is stopped, is killed and fails to start, over and over', async () => {
		const directory = await TestDirectory.create(0);
		const {path, ports} = directory;
		// The user's own files are measured too.
		const options = {cwd: path, environment: {HOME: join(path, 'home')}};
		const texts: string[] = [];
		const say = async () => {
			texts.push(`message ${texts.length}`);
			expect(await runCommand([], {...options, input: `${texts.at(-1)}\n`})).toMatchObject({code: 0});
		};

		// Without a running replica, the chat starts and stops its own.
		await expectSmallGrowth(path, say);
		await expectSmallGrowth(path, async () => {
			const replica = await directory.start(['replica', '0']).untilListening();
			await say();
			await replica.stop('SIGKILL');
		});
		await expectSmallGrowth(path, async () => {
			const occupant = createServer(socket => socket.destroy()).listen(ports[0], '127.0.0.1');
			await once(occupant, 'listening');
			const {stderr} = await runCommand(['replica', '0'], options);
			await once(occupant.close(), 'close');
			expect(stderr).toMatch(/cannot listen/);
		});

		await directory.start(['replica', '0']).waitForLog(/leads from slot/);
		const {stdout} = await runCommand(['export'], options);
		expect(stdout.match(/message \d+/g)).toEqual(texts);
	});

	test('stays small in a node that is stopped and fails to start, over and over', async () => {
		const directory = temporaryDirectory();
		const [port, otherPort] = await freePorts(2);
		let runs = 0;
		const write = async () => {
			const node = await startCounter(directory, port!);
			onCleanup(() => node.stop());
			expect(await node.submit('count')).toBe(++runs);
			await node.stop();
		};

		await expectSmallGrowth(directory, write);
		await expectSmallGrowth(directory, () =>
			expect(startCounter(directory, otherPort!)).rejects.toMatchObject({code: 'MISCONFIGURED'}),
		);
		await write();
	});
});

test('a node that is killed over a hundred times replaces its segments with a snapshot', async () => {
	const nodes = new SimulatedNodes(1);
	for (let run = 1; run <= 110; run++) {
		const node = await nodes.start(0, {found: true});
		expect(await nodes.result(node.submit('count'))).toBe(run);
		await nodes.runFor(100);
	}

	expect(nodes.machines[0]!.disk.contents().size).toBeLessThan(20);
});
