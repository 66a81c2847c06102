import {execFileSync} from 'node:child_process';
import {
	existsSync,
	mkdirSync,
	readdirSync,
	readFileSync,
	statSync,
	symlinkSync,
	writeFileSync,
} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {recoverCluster} from '../../../source/node/index.ts';
import {encodeBackup} from '../../../source/node/snapshots/backup-file.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {MountedDisk, testOnMountedDisk} from '../../support/mounted-disk.ts';
import {addressOf, directory, start} from '../fixtures.ts';
import {refusedWith} from '../refusal.ts';
import {SimulatedNodes} from '../simulated-nodes.ts';

describe('backup, on a real disk', () => {
	let port: number;
	let backups: string;
	let storage: string;
	beforeEach(async () => {
		[port] = (await freePorts(1)) as [number];
		backups = join(directory, 'backups');
		storage = join(directory, `${port}`, 'node');
		mkdirSync(backups);
	});

	const recover = (from: string) => {
		let state: unknown;
		return recoverCluster({
			from,
			directory: join(directory, 'recovered'),
			address: addressOf(port),
			apply() {},
			snapshot: () => state,
			restore: snapshot => (state = snapshot),
			log() {},
		});
	};

	test('writes one private file, from which a new cluster gets the state and the retry window', async () => {
		const {node} = await start(port, {found: true});
		await node.submit({key: 'a', value: 1}, {id: 'first'});
		const path = join(backups, 'monday');
		const slot = await node.backup(path);
		expect(slot).toBe(node.status().slot);
		expect([readdirSync(backups), statSync(path).mode & 0o777]).toEqual([['monday'], 0o600]);
		await node.submit({key: 'a', value: 2});
		await node.stop();
		await expect(node.backup(join(backups, 'late'))).rejects.toMatchObject({code: 'STOPPED'});

		symlinkSync('monday', join(backups, 'latest'));
		expect(await recover(join(backups, 'latest'))).toMatchObject({slot, unconfirmedSlots: 0});
		const recovered = await start(port, {directory: join(directory, 'recovered')});
		expect(await recovered.node.submit({key: 'a', value: 1}, {id: 'first'})).toBeNull();
		expect(await recovered.node.submit({key: 'a', value: 3})).toBe(1);
	});

	test('replaces no file, and lets one of two calls for a path win', async () => {
		const {node} = await start(port, {found: true});
		const path = join(backups, 'monday');
		const taken = refusedWith('BACKUP_FAILED', 'it already exists: choose a new name');
		writeFileSync(`${path}.new`, 'notes');
		const results = await Promise.allSettled([node.backup(path), node.backup(path)]);
		expect(results.filter(({status}) => status === 'rejected')).toMatchObject([{reason: taken}]);
		await expect(node.backup(`${path}.new`)).rejects.toMatchObject(taken);
		expect(readFileSync(`${path}.new`, 'utf8')).toBe('notes');
		expect(readdirSync(backups).sort()).toEqual(['monday', 'monday.new']);
	});

	test("refuses a missing directory and the node's storage, but not the directory around that", async () => {
		const {node} = await start(port, {found: true});
		const missing = join(directory, 'missing');
		await expect(node.backup(join(missing, 'monday'))).rejects.toMatchObject(
			refusedWith('BACKUP_FAILED', `there is no directory ${missing}: create it`),
		);
		for (const path of ['', `${missing}/`, undefined as never])
			await expect(node.backup(path)).rejects.toThrow('`path` must');
		symlinkSync(storage, join(directory, 'alias'));
		for (const parent of [storage, join(storage, 'journal'), join(directory, 'alias')])
			await expect(node.backup(join(parent, 'snapshot-monday'))).rejects.toMatchObject(
				refusedWith('BACKUP_FAILED', "is reserved for the node's own files"),
			);
		mkdirSync(`${storage}-backups`);
		await node.backup(join(`${storage}-backups`, 'monday'));
		expect(existsSync(missing)).toBe(false);
	});

	testOnMountedDisk('leaves nothing on a full disk, and works once there is room', async () => {
		const disk = await MountedDisk.mount(backups, 64);
		onCleanup(() => disk.unmount());
		const {node} = await start(port, {found: true});
		await node.submit({key: 'a'.repeat(200_000), value: 1});
		await expect(node.backup(join(backups, 'monday'))).rejects.toMatchObject({
			...refusedWith('BACKUP_FAILED', 'free some space'),
			cause: {code: 'ENOSPC'},
		});
		expect(readdirSync(backups)).toEqual([]);
		await disk.resize(1024);
		await node.backup(join(backups, 'monday'));
	});

	test('is refused as too new if it has a later format', async () => {
		const path = join(backups, 'monday');
		writeFileSync(path, Buffer.concat(encodeBackup(Buffer.from('{"format":3}\nanything'))));
		await expect(recover(path)).rejects.toMatchObject(refusedWith('INCOMPATIBLE_CODE', 'too new'));
		expect(existsSync(join(directory, 'recovered'))).toBe(false);
	});

	test('cannot be recovered if it is damaged, and neither can another file or directory', async () => {
		const {node} = await start(port, {found: true});
		await node.submit({key: 'key', value: 1});
		const path = join(backups, 'monday');
		await node.backup(path);
		await node.stop();
		const text = readFileSync(path, 'utf8');
		for (const damaged of [text.slice(0, -1), `${text}\n`, text.replace('"key"', '"kex"')]) {
			writeFileSync(path, damaged);
			await expect(recover(path)).rejects.toMatchObject(refusedWith('STORAGE_LOST', `${path} is damaged`));
		}

		writeFileSync(path, '');
		const pipe = join(backups, 'pipe');
		execFileSync('mkfifo', [pipe]);
		for (const from of [path, join(path, 'below'), pipe, backups, storage, join(storage, 'snapshot-1')])
			await expect(recover(from)).rejects.toMatchObject(
				refusedWith('MISCONFIGURED', 'nor an intact backup: check `from`'),
			);
		expect(existsSync(join(directory, 'recovered'))).toBe(false);
	});
});

describe('backup, in the simulator', () => {
	const path = '/backup';
	const filesOf = (world: SimulatedNodes, id: number) =>
		[...world.machines[id]!.disk.contents().keys()].filter(name => !name.startsWith('/node/'));

	/** Resolves with the number of commands in a machine's backup. */
	async function countIn(world: SimulatedNodes, id: number): Promise<unknown> {
		let count: unknown;
		await world.recover(id, path, {restore: state => (count = state)});
		return count;
	}

	test.each([0, 2])('of node %d has what was acknowledged while that node was cut off', async id => {
		const world = new SimulatedNodes(3);
		const nodes = await world.startCluster(3);
		world.links.isolate(id);
		for (let count = 0; count < 3; count++) await world.result(nodes[1]!.submit('command'));
		const backup = nodes[id]!.backup(path);
		await world.runFor(1000);
		world.links.heal();
		await world.result(backup);
		expect(await countIn(world, id)).toBe(3);
	});

	test('of a node that has just joined has the whole state', async () => {
		const world = new SimulatedNodes(2);
		const [first] = await world.startCluster(1);
		await world.result(first!.submit('command'));
		const joined = await world.start(1);
		expect(joined.status().slot).toBe(0);
		await world.result(joined.backup(path));
		expect(await countIn(world, 1)).toBe(1);
	});

	test('fails without a quorum, and leaves no file', async () => {
		const world = new SimulatedNodes(3);
		const [first] = await world.startCluster(3);
		world.links.isolate(0);
		await expect(world.result(first!.backup(path))).rejects.toMatchObject(
			refusedWith('READ_TIMEOUT', 'no quorum'),
		);
		expect(filesOf(world, 0)).toEqual([]);
	});

	test('leaves no file, and the node running, if `snapshot` or a sync fails or the signal aborts', async () => {
		const world = new SimulatedNodes(1);
		let onSnapshot = () => {};
		const [node] = await world.startCluster(1, () => ({snapshot: () => onSnapshot(), restore() {}}));
		await world.runFor(5000);
		const {disk} = world.machines[0]!;
		const expectFailure = async (error: Record<string, unknown>, signal?: AbortSignal) => {
			await expect(world.result(node!.backup(path, {signal}))).rejects.toMatchObject(error);
			expect(filesOf(world, 0)).toEqual([]);
		};
		onSnapshot = () => {
			throw new Error('too busy');
		};
		await expectFailure(refusedWith('BACKUP_FAILED', 'cannot take a snapshot: too busy'));
		const controller = new AbortController();
		onSnapshot = () => controller.abort();
		await expectFailure({code: 'ABORTED'}, controller.signal);
		disk.planFaults({syncsUntilError: 0});
		await expectFailure(refusedWith('BACKUP_FAILED', 'EIO'));
		const {syncDirectory} = disk;
		disk.syncDirectory = () =>
			Promise.reject(Object.assign(new Error('cannot sync the directory'), {code: 'EINVAL'}));
		await expectFailure(refusedWith('BACKUP_FAILED', 'cannot sync the directory'));
		disk.syncDirectory = syncDirectory;
		expect(await world.result(node!.submit('command'))).toBe(1);
		await world.result(node!.backup(path));
	});

	test('waits for an earlier one on a hanging disk until its signal aborts, while the node continues', async () => {
		const world = new SimulatedNodes(1);
		const [node] = await world.startCluster(1);
		const machine = world.machines[0]!;
		machine.slowDownSyncs();
		machine.stallDisk('.unfinished-');
		const controller = new AbortController();
		const first = node!.backup('/first');
		const aborted = node!.backup('/aborted', {signal: controller.signal});
		const last = node!.backup('/last');
		await world.runFor(1000);
		controller.abort();
		await expect(world.result(aborted)).rejects.toMatchObject({code: 'ABORTED'});
		expect(await world.result(node!.submit('command'))).toBe(1);
		expect(filesOf(world, 0)).toHaveLength(1);
		machine.resumeDisk();
		await world.result(Promise.all([first, last]));
		expect(filesOf(world, 0)).toEqual(['/first', '/last']);
	});

	test('is missing or complete after a power cut at any step, and durable once it has resolved', async () => {
		const world = new SimulatedNodes(1);
		const [node] = await world.startCluster(1, () => ({snapshot: () => 'x'.repeat(5000)}));
		const {disk} = world.machines[0]!;
		const survivors: Array<Buffer | undefined> = [];
		disk.onStep = () => survivors.push(...Array.from({length: 20}, () => disk.crashImage().get(path)));
		await world.result(node!.backup(path));
		const content = disk.contentOf(path);
		expect(disk.durableContentOf(path)?.equals(content)).toBe(true);
		expect(new Set(survivors.map(file => file?.equals(content)))).toEqual(new Set([undefined, true]));
	});
});
