import {execFileSync} from 'node:child_process';
import {existsSync, mkdirSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import type {JournalEntry} from '../../source/consensus/index.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {type Node, type NodeOptions, recoverCluster, startNode} from '../../source/node/index.ts';
import {storagePath} from '../../source/node/node-directory.ts';
import {recoverDirectory} from '../../source/node/recovery.ts';
import {type NodeRequest, nodeCodecs} from '../../source/node/requests.ts';
import {createStorage, type Disk, logStart, systemHost} from '../../source/replication/index.ts';
import {waitUntil} from '../cli/test-process.ts';
import {onCleanup} from '../support/cleanup.ts';
import {addressOf, directory, start, startThree, untilJournaled, untilVoting} from './fixtures.ts';
import {refusedWith} from './refusal.ts';

const removed = expect.objectContaining({code: 'REMOVED'});

describe('removing a node', () => {
	test('the only node hands over to a new one, and stops only when that one has everything', async () => {
		const [one, two] = (await freePorts(2)) as [number, number];
		const stopped = Promise.withResolvers<Error>();
		const old = await start(one, {found: true, onStop: stopped.resolve});
		await old.node.submit({key: 'a', value: 7});
		const successor = await start(two, {join: [addressOf(one)]});
		await old.node.remove(addressOf(one));
		expect(await stopped.promise).toEqual(removed);
		await successor.node.stop();

		// The old node must learn of its removal from its own disk, because no peer is running to tell it.
		await expect(start(one, {})).rejects.toEqual(removed);
		const {node} = await start(two, {});
		expect(await node.submit({key: 'a', value: 8})).toBe(7);
		expect(node.status().members).toEqual([
			{address: addressOf(two), isVoting: true, isLeaving: false, version: 1},
		]);
	});

	test('a node that was removed while it was down learns that when it returns', async () => {
		const {ports, nodes} = await startThree();
		const [port] = await freePorts(1);
		const fourth = await start(port!, {join: [addressOf(ports[0]!)]});
		await nodes[2].node.stop();
		await fourth.node.remove(addressOf(ports[2]!));
		await waitUntil(() => fourth.node.status().members.length === 3, 'the release of the dead node');
		const submitted = start(ports[2]!, {onStop() {}}).then(({node}) => node.submit({key: 'a', value: 1}));
		await expect(submitted).rejects.toEqual(removed);
	});

	test('three machines are replaced one by one, each released before the next is removed', async () => {
		const {ports} = await startThree({onStop() {}});
		const newPorts = await freePorts(3);
		const successors = [];
		for (const port of newPorts) successors.push(await start(port, {join: ports.map(addressOf)}));
		const {node} = successors[0]!;
		const countVoters = () => node.status().members.filter(({isVoting}) => isVoting).length;
		await waitUntil(() => countVoters() === 5, 'five voters');
		for (const [value, port] of ports.entries()) {
			await node.remove(addressOf(port));
			await waitUntil(() => node.status().members.length === 5 - value, `the release of node ${value}`);
			expect(countVoters()).toBeGreaterThanOrEqual(3);
			for (const successor of successors) await successor.node.submit({key: 'a', value});
		}

		await untilVoting({node}, newPorts);
	});

	test('one of three voters keeps its vote, and each node logs the reason once', async () => {
		const lines: string[] = [];
		const {ports, nodes} = await startThree({log: (line: string) => lines.push(line)});
		await nodes[0].node.remove(addressOf(ports[2]!));
		for (const {node} of nodes.slice(0, 2)) await node.submit({key: 'a', value: 1});
		await nodes[2].node.read(() => {});
		const reason = `${addressOf(ports[2]!)} was removed, but keeps its vote`;
		expect(lines.filter(line => line.startsWith(reason))).toHaveLength(3);
		await untilVoting(nodes[0], ports);
	});

	test('a node that is leaving can still admit its successor', async () => {
		const {ports, nodes} = await startThree({onStop() {}});
		await untilVoting(nodes[1], ports);
		await nodes[0].node.remove(addressOf(ports[0]!));
		const [port] = await freePorts(1);
		const fourth = await start(port!, {join: [addressOf(ports[0]!)]});
		await untilVoting(fourth, [ports[1]!, ports[2]!, port!]);
	});
});

describe('an older copy of a directory', () => {
	test('is refused, and wiping it is advised only if a majority remains', async () => {
		const {ports, nodes} = await startThree();
		const path = join(directory, `${ports[2]}`);
		await untilVoting(nodes[2], ports);
		await nodes[2].node.stop();
		execFileSync('cp', ['-a', path, `${path}.copy`]);
		const newer = await start(ports[2]!, {});
		for (let value = 0; value < 10; value++) await newer.node.submit({key: 'a', value});
		await newer.node.stop();
		// A peer learns the length of the journal in the handshake.
		const latest = await start(ports[2]!, {});
		await latest.node.submit({key: 'a', value: 10});
		await latest.node.stop();

		const stopped = Promise.withResolvers<Error>();
		const lines: string[] = [];
		const options = {
			directory: `${path}.copy`,
			onStop: stopped.resolve,
			log: (line: string) => lines.push(line),
		};
		start(ports[2]!, options).catch(stopped.resolve);
		expect((await stopped.promise).message).toMatch(
			/is an older copy.*if a majority of the others is running, start it .* otherwise call `recoverCluster`/,
		);
		expect(lines.filter(line => line.includes('empty'))).toEqual([]);

		// The copy stays stopped even if no peer is left to refuse it.
		await Promise.all(nodes.map(({node}) => node.stop()));
		await expect(start(ports[2]!, options)).rejects.toMatchObject(
			refusedWith('STORAGE_LOST', 'is an older copy'),
		);
	});
});

/** Returns an application whose state is a sum, which outlives the nodes that it is passed to. */
function createSum(sum = 0) {
	return {
		apply: ({value}: {value: number}) => (sum += value),
		snapshot: () => sum,
		restore(state: unknown) {
			sum = state as number;
		},
	};
}

describe('pre-existing application state', () => {
	test('is replaced by a restart, a recovery and a join', async () => {
		const [one, two] = (await freePorts(2)) as [number, number];
		const sum = createSum();
		const first = await start(one, {...sum, found: true});
		await first.node.submit({key: 'a', value: 10});
		const joined = await start(two, {...createSum(99), join: [addressOf(one)]});
		expect(await joined.node.submit({key: 'a', value: 0})).toBe(10);
		await Promise.all([first.node.stop(), joined.node.stop()]);

		const again = await start(one, sum);
		expect(await again.node.submit({key: 'a', value: 0})).toBe(10);
		await again.node.stop();

		const options = {...sum, directory: join(directory, 'new'), address: addressOf(one), log() {}};
		await recoverCluster({...options, from: join(directory, `${one}`)});
		const recovered = await start(one, options);
		expect(await recovered.node.submit({key: 'a', value: 0})).toBe(10);
	});
});

describe('recoverCluster', () => {
	type Locks = Pick<NodeOptions<unknown, bigint | null, unknown>, 'apply' | 'snapshot' | 'restore'>;

	async function importLocks(): Promise<() => Locks> {
		return (await import(join(import.meta.dirname, '../../examples/node/locks.mjs'))).createLocks;
	}

	test("keeps the survivor's data, never lowers a fencing token, and locks out the old majority", async () => {
		const createLocks = await importLocks();
		const ports = await freePorts(3);
		const lines: string[] = [];
		const optionsOf = (index: number, name = `${index}`) => ({
			...createLocks(),
			directory: join(directory, name),
			address: addressOf(ports[index]!),
			log: (line: string) => lines.push(line),
		});
		const run = async (options: NodeOptions<unknown, bigint | null, unknown>) => {
			const node = await startNode(options);
			onCleanup(() => node.stop());
			return node;
		};
		const lock = (node: Node<unknown, bigint | null>, name: string, owner: string, id?: string) =>
			node.submit({name, owner, ms: Number.POSITIVE_INFINITY}, {id});
		const first = await run({...optionsOf(0), found: true});
		const second = await run({...optionsOf(1), join: [addressOf(ports[0]!)]});
		const survivor = await run({...optionsOf(2), join: [addressOf(ports[0]!)]});
		await untilVoting({node: survivor}, ports);
		const kept = await lock(survivor, 'kept', 'alice', 'request 1');
		expect(await lock(survivor, 'kept', 'bob')).toBeNull();
		const from = join(directory, '2');
		await expect(recoverCluster({...optionsOf(2, 'new'), from})).rejects.toMatchObject(
			refusedWith('DIRECTORY_IN_USE', 'is in use'),
		);
		const {slot} = survivor.status();
		await untilJournaled(from, slot);
		await survivor.stop();
		await lock(first, 'lost', 'alice');
		const lastOldToken = await lock(first, 'lost', 'alice');
		await Promise.all([first.stop(), second.stop()]);

		const recovery = await recoverCluster({...optionsOf(2, 'new'), from});
		expect(recovery).toMatchObject({slot, otherMembers: ports.slice(0, 2).map(addressOf)});
		expect(lines.at(-1)).toMatch(/^recovered the log up to slot \d+, proposed at .* may be missing/);
		await expect(recoverCluster({...optionsOf(2, 'new'), from})).rejects.toMatchObject(
			refusedWith('MISCONFIGURED', 'already holds a log'),
		);
		const recovered = await run(optionsOf(2, 'new'));
		expect(await lock(recovered, 'kept', 'bob')).toBeNull();
		expect(await lock(recovered, 'kept', 'alice', 'request 1')).toBe(kept);
		expect(await lock(recovered, 'lost', 'bob')).toBeGreaterThan(lastOldToken!);

		await Promise.all([run(optionsOf(0)), run(optionsOf(1))]);
		await waitUntil(() => lines.some(line => line.includes('belongs to another cluster')), 'the refusal');
		const [port] = await freePorts(1);
		const newcomer = await run({
			...optionsOf(0, 'newcomer'),
			address: addressOf(port!),
			join: [addressOf(ports[2]!)],
		});
		expect(await lock(newcomer, 'lost', 'alice')).toBeNull();
	});

	const voters = ['0a', '0b', '0d'].map((text, id) => ({id, storageId: text.repeat(16)}));
	const epochStart = (epoch: number): JournalEntry<NodeRequest> => ({
		type: 'decided',
		slot: epoch + 1,
		value: {at: 1000, requests: [], next: {epoch, voters}},
	});
	const firstEpochVote = (slot: number): JournalEntry<NodeRequest> => ({
		type: 'accepted',
		view: 0,
		slot,
		value: {at: 2000, requests: []},
	});

	/** Creates a survivor with this journal, and returns the options for its recovery. */
	async function createSurvivor(...entries: readonly JournalEntry<NodeRequest>[]) {
		const identity = {cluster: '0c'.repeat(16), ...voters[0]!};
		const from = join(directory, 'survivor');
		await systemHost.disk.ensurePrivateDirectory(from);
		await createStorage(systemHost.disk, nodeCodecs.values, storagePath(from), identity, {
			start: logStart,
			entries,
		});
		return {...createSum(), directory: join(directory, 'new'), address: addressOf(1), from, log() {}};
	}

	test('reports the last decided slot, because an undecided vote may have lost to another command', async () => {
		const lines: string[] = [];
		const options = await createSurvivor(epochStart(0), firstEpochVote(2));
		const recovery = await recoverCluster({...options, log: line => lines.push(line)});
		expect(recovery).toMatchObject({slot: 1, time: 1000, unconfirmedSlots: 1});
		expect(lines.at(-1)).toContain('may have replaced acknowledged commands');
	});

	test('reads a survivor whose lock it may not write', async () => {
		const options = await createSurvivor(epochStart(0));
		const lock: Disk['lock'] = (path, mode) =>
			path === options.from && !mode?.isReader
				? Promise.reject(new Error('EROFS'))
				: systemHost.disk.lock(path, mode);
		const host = {...systemHost, disk: {...systemHost.disk, lock}};
		expect(await recoverDirectory(options, host, options.log)).toMatchObject({slot: 1});
	});

	test('does not apply a vote beyond the end of its epoch', async () => {
		const options = await createSurvivor(epochStart(0), firstEpochVote(3), epochStart(1));
		expect(await recoverCluster(options)).toMatchObject({slot: 2, unconfirmedSlots: 0});
	});

	test('refuses a survivor that has none of the log', async () => {
		await expect(recoverCluster(await createSurvivor())).rejects.toMatchObject(
			refusedWith('STORAGE_LOST', 'has not received any of the log'),
		);
	});

	test('takes the generation from the clock, but raises it even if the clock is behind', async () => {
		const options = await createSurvivor(epochStart(0));
		const at = (time: number) => ({...systemHost, clock: {...systemHost.clock, time: () => time}});
		const again = {...options, from: options.directory, directory: join(directory, 'newer')};
		expect(await recoverDirectory(options, at(500), options.log)).toMatchObject({generation: 500});
		expect(await recoverDirectory(again, at(100), options.log)).toMatchObject({generation: 501});
	});

	test('names `from` if that is a shared directory without the files of a node', async () => {
		const [port] = await freePorts(1);
		const from = join(directory, 'projects');
		mkdirSync(join(from, 'node'), {recursive: true, mode: 0o755});
		const options = {...createSum(), directory: join(directory, 'new'), address: addressOf(port!)};
		await expect(recoverCluster({...options, from})).rejects.toMatchObject(
			refusedWith('DIRECTORY_UNUSABLE', /chmod 700 it.*`from`/),
		);
	});

	test('refuses a directory that does not belong to a node, and creates nothing', async () => {
		const options = {...(await importLocks())(), directory: join(directory, 'new'), address: addressOf(1)};
		await expect(recoverCluster({...options, from: join(directory, 'typo')})).rejects.toMatchObject(
			refusedWith('MISCONFIGURED', 'check `from`'),
		);
		expect([existsSync(join(directory, 'typo')), existsSync(options.directory)]).toEqual([false, false]);
	});
});
