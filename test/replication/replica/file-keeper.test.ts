import {mkdtemp, readFile, rename, rm, writeFile} from 'node:fs/promises';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {writeReplicaIdentity} from '../../../source/replication/disk/replica-identity.ts';
import {type Disk, systemDisk, writeAt} from '../../../source/replication/index.ts';
import {FileKeeper} from '../../../source/replication/replica/file-keeper.ts';
import {Lifecycle} from '../../../source/replication/replica/lifecycle.ts';
import {Random} from '../../../source/simulation/random.ts';
import {SimulatedDisk} from '../../../source/simulation/simulated-disk.ts';
import {SimulatedNodes} from '../../node/simulated-nodes.ts';
import {noFaults} from '../../simulation/faults/fault-kinds.ts';
import {SimulatedClient} from '../../simulation/simulated-client.ts';
import {Simulation} from '../../simulation/simulation.ts';
import {msPerUnit} from '../../simulation/time-units.ts';

const second = 1000 / msPerUnit;

/** Starts a single replica with one message, and one that has been erased. */
async function startChat() {
	const simulation = new Simulation(1, 1, noFaults).start();
	const lines: string[] = [];
	simulation.onLogLine = (_id, line) => lines.push(line);
	const client = new SimulatedClient(simulation, 'ada', [0]);
	const post = async (text: string) => {
		client.submit(text, {room: '#ops'});
		await simulation.advance(second / 2);
	};
	await simulation.advance(second);
	await post('old words');
	await post('a secret');
	client.deleteLastMessage();
	await simulation.advance(15 * second);
	const machine = simulation.machines[0]!;
	const logAfterPowerCut = async () => {
		machine.crash({isPowerCut: true});
		machine.start();
		await simulation.advance(second);
		return machine.currentRun!.log;
	};
	return {simulation, machine, lines, post, logAfterPowerCut};
}

async function keepLog(disk: Disk, directory: string) {
	const path = join(directory, 'log');
	const lifecycle = new Lifecycle();
	const keeper = new FileKeeper({
		disk,
		directory,
		storageId: 'a'.repeat(32),
		isCheckpointFile: each => each === path,
		lifecycle,
		log() {},
	});
	const file = await keeper.disk.openLog(path);
	writeAt(file, Buffer.from('old'), 0);
	return {keeper, lifecycle, file, path};
}

const pathsOn = (disk: SimulatedDisk) => [...disk.contents().keys()];

describe.each(['deleted', 'replaced'] as const)('FileKeeper, when a file is %s,', how => {
	test.each(['chat.jsonl', 'redactions', 'meta', '.segment'])('writes %s back and warns', async name => {
		const {simulation, machine, lines, post, logAfterPowerCut} = await startChat();
		for (const path of pathsOn(machine.disk)) if (path.endsWith(name)) machine.disk.displace(path, how);
		await post('new words');
		await simulation.advance(6 * second);
		await post('last words');
		expect(await logAfterPowerCut()).toMatch(/old words.*new words.*last words/s);
		expect(lines).toContainEqual(expect.stringContaining(`${name} was deleted or replaced`));
	});

	test('keeps the journal until there is space to write it back', async () => {
		const {simulation, machine, lines, post, logAfterPowerCut} = await startChat();
		const {disk, paths} = machine;
		const {freeBytes} = disk;
		const segments = await disk.list(paths.journal);
		await post('new words');
		disk.freeBytes = async () => 0;
		machine.currentRun!.handle(replica => replica.requestCheckpoint());
		disk.displace(paths.chatLog, how);
		await simulation.advance(12 * second);
		expect(await disk.list(paths.journal)).toEqual(segments);
		expect(lines.filter(line => line.includes('cannot be written back'))).toHaveLength(1);
		disk.freeBytes = freeBytes;
		await simulation.advance(6 * second);
		expect(await disk.list(paths.journal)).not.toContain(segments[0]);
		expect(await logAfterPowerCut()).toContain('new words');
	});

	test("writes a node's journal and snapshot back when it stops", async () => {
		const nodes = new SimulatedNodes(1);
		const [node] = await nodes.startCluster(1);
		const {disk} = nodes.machines[0]!;
		for (const path of pathsOn(disk)) disk.displace(path, how);
		expect(await nodes.result(node!.submit('count'))).toBe(1);
		await nodes.result(node!.stop());
		nodes.machines[0]!.crash({isPowerCut: true});
		const restarted = await nodes.start(0);
		expect(await nodes.result(restarted.submit('count'))).toBe(2);
	});

	test('loses no write that is made while it is copied on a real disk', async () => {
		const directory = await mkdtemp(join(tmpdir(), 'file-keeper-'));
		try {
			const {keeper, file, path} = await keepLog(systemDisk, directory);
			await writeFile(`${path}.other`, 'old');
			await (how === 'deleted' ? rm(path) : rename(`${path}.other`, path));
			let isCopied = false;
			const copying = keeper.check().finally(() => (isCopied = true));
			let count = 0;
			while (!isCopied) {
				writeAt(file, Buffer.from('+'), 3 + count++);
				await new Promise(setImmediate);
			}

			await copying;
			await keeper.close();
			expect(await readFile(path, 'utf8')).toBe(`old${'+'.repeat(count)}`);
		} finally {
			await rm(directory, {recursive: true});
		}
	});
});

describe('FileKeeper', () => {
	test('writes every segment back if the journal directory is deleted just before a stop', async () => {
		const disk = new SimulatedDisk(new Random(1), new Map());
		const {keeper, lifecycle} = await keepLog(disk, '/data');
		const segments = ['/data/journal/00000001.segment', '/data/journal/00000002.segment'];
		for (const path of segments) writeAt(await keeper.disk.openLog(path), Buffer.from(path), 0);
		await disk.removeAll('/data/journal');
		lifecycle.isStopped = true;
		await keeper.close();
		expect(segments.map(path => disk.durableContentOf(path)?.toString())).toEqual(segments);
	});

	test('writes nothing into a new directory that has taken the place of its lost one', async () => {
		const disk = new SimulatedDisk(new Random(1), new Map());
		const {keeper, path} = await keepLog(disk, '/data');
		await disk.removeAll('/data');
		await keeper.check();
		await disk.makeDirectory('/data');
		await disk.create('/data/other');
		await keeper.close();
		expect(await disk.exists(path)).toBe(false);
	});

	test.each<[string, (disk: Disk) => Promise<unknown>]>([
		['was removed', disk => disk.removeAll('/data')],
		[
			'holds other storage',
			disk => writeReplicaIdentity('/data', {cluster: 'other', id: 0, storageId: 'b'.repeat(32)}, disk),
		],
		['was opened by another process', disk => disk.create('/data/journal/00000009.segment')],
	])('stops the replica and writes nothing if the directory %s', async (_name, change) => {
		const disk = new SimulatedDisk(new Random(1), new Map());
		const {keeper, lifecycle, path} = await keepLog(disk, '/data');
		disk.displace(path, 'deleted');
		await change(disk);
		await keeper.check();
		expect(lifecycle.hasFailed).toBe(true);
		await keeper.close();
		expect(await disk.exists(path)).toBe(false);
	});
});
