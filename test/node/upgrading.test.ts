import {execFileSync} from 'node:child_process';
import {hash} from 'node:crypto';
import {existsSync, readdirSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {type Node, type NodeOptions, recoverCluster, startNode} from '../../source/node/index.ts';
import {waitUntil} from '../cli/test-process.ts';
import {onCleanup} from '../support/cleanup.ts';
import {untilNextSecond} from '../support/wait.ts';
import {addressOf, directory, untilJournaled, untilVoting} from './fixtures.ts';
import {refusedWith} from './refusal.ts';

type Options = NodeOptions<number, unknown, unknown>;
type Program = Pick<Options, 'apply' | 'snapshot' | 'restore'> & Partial<Options>;
type Account = Node<number, unknown>;

/** Version 1 of the account in examples/node. Other arguments change it without raising its version. */
function versionOne(limit = 1000, resultOf = (paid: number): unknown => paid): Program {
	let paid = 0;
	return {
		apply(amount) {
			if (amount > limit) throw new RangeError('over the limit');
			paid += amount;
			return resultOf(paid);
		},
		snapshot: () => paid,
		restore(state) {
			paid = state as number;
		},
	};
}

/** Version 2 of the account, as examples/node has it. */
let versionTwo: () => Program;
let ports: readonly number[];
let lines: string[];
beforeEach(async () => {
	versionTwo = (await import(join(import.meta.dirname, '../../examples/node/account.mjs'))).createAccount;
	ports = await freePorts(4);
	lines = [];
});

const directoryOf = (index: number) => join(directory, `${index}`);
const storageOf = (index: number) => join(directoryOf(index), 'node');
const snapshotsOf = (index: number) =>
	readdirSync(storageOf(index)).filter(name => /^snapshot-\d+$/.test(name));

const optionsOf = (index: number, program: Program): Options => ({
	directory: directoryOf(index),
	address: addressOf(ports[index]!),
	...(index === 0 ? {found: true} : {join: [addressOf(ports[0]!)]}),
	log: line => lines.push(line),
	...program,
});

async function start(index: number, program: Program): Promise<Account> {
	const node = await startNode(optionsOf(index, program));
	onCleanup(() => node.stop());
	return node;
}

async function startThree(create: () => Program): Promise<Account[]> {
	const nodes: Account[] = [];
	for (const index of [0, 1, 2]) nodes.push(await start(index, create()));
	for (const node of nodes) await untilVoting({node}, ports.slice(0, 3));
	return nodes;
}

/** A read with a signal waits for as long as it takes. */
const catchUp = (node: Account) => node.read(() => {}, {signal: new AbortController().signal});

async function restart(nodes: Account[], index: number, program: Program): Promise<void> {
	await nodes[index]!.stop();
	nodes[index] = await start(index, program);
	await catchUp(nodes[index]);
}

const untilVersion = (node: Account, version: number) =>
	waitUntil(() => node.status().version === version, `version ${version}`);

/** Creates a single-node cluster that has acknowledged a payment of 500 in version 1, and stops it. */
async function payAndStop(): Promise<void> {
	const node = await start(0, versionOne());
	expect(await node.submit(500)).toBe(500);
	await node.stop();
}

/** Returns the names of a node's files, each with a hash of its content. */
const filesOf = (index: number) =>
	readdirSync(storageOf(index), {recursive: true, withFileTypes: true})
		.filter(entry => entry.isFile())
		.map(({parentPath, name}) => `${name} ${hash('sha256', readFileSync(join(parentPath, name)))}`)
		.sort();

/** Expects both a start and a recovery of the first node to fail, without changing or creating files. */
async function expectRefusal(create: () => Program, message: RegExp): Promise<void> {
	const before = filesOf(0);
	const refusal = refusedWith('INCOMPATIBLE_CODE', message);
	await expect(start(0, create())).rejects.toMatchObject(refusal);
	await expect(recoverCluster({...optionsOf(1, create()), from: directoryOf(0)})).rejects.toMatchObject(
		refusal,
	);
	expect([filesOf(0), existsSync(directoryOf(1))]).toEqual([before, false]);
}

describe('an `apply` that has changed without a new version', () => {
	const refusal = /`apply` has changed.* the code that it ran before, or with an empty directory and `join`/;

	test.each([
		['undoes an acknowledged payment', () => versionOne(100)],
		['adds a field to a result', () => versionOne(1000, paid => ({paid}))],
	])('is refused if it %s, and the old code starts again', async (_, changed) => {
		await payAndStop();
		await expectRefusal(changed, refusal);
		expect(await (await start(0, versionOne())).submit(0)).toBe(500);
	});

	test('is refused even without a clean stop, because a running node records its results too', async () => {
		const node = await start(0, versionOne());
		await node.submit(500);
		const path = join(storageOf(0), 'results');
		await untilJournaled(directoryOf(0), node.status().slot);
		const record = readFileSync(path);
		await node.stop();
		expect(readFileSync(path)).toEqual(record);
		await expectRefusal(() => versionOne(100), refusal);
	});

	test('is accepted if the past stays the same', async () => {
		await payAndStop();
		expect(await (await start(0, versionOne(500))).submit(0)).toBe(500);
	});

	test('is accepted once the record is deleted', async () => {
		await payAndStop();
		rmSync(join(storageOf(0), 'results'));
		expect(await (await start(0, versionOne(100))).submit(0)).toBe(0);
	});

	test('cannot be detected with a damaged record, which is logged', async () => {
		await payAndStop();
		writeFileSync(join(storageOf(0), 'results'), '{"slot":');
		expect(await (await start(0, versionOne())).submit(0)).toBe(500);
		expect(lines).toEqual([expect.stringContaining('results is damaged')]);
	});
});

describe('upgrading as docs/node.md describes it', () => {
	test('keeps the payments, allows a rollback until the last node, and names who holds it back', async () => {
		const nodes = await startThree(versionOne);
		await nodes[0]!.submit(500);
		await restart(nodes, 0, versionTwo());
		await restart(nodes, 1, versionTwo());
		expect(await nodes[1]!.submit(200)).toBe(700);
		const expectVersions = async (
			expected: ReadonlyArray<number | undefined>,
			waitsFor: readonly number[],
		) => {
			let status = nodes[0]!.status();
			await waitUntil(() => {
				status = nodes[0]!.status();
				return status.members.every(({version}, index) => version === expected[index]);
			}, `the versions ${expected}`);
			expect(status).toMatchObject({
				version: 1,
				upgradeWaitsFor: waitsFor.map(index => addressOf(ports[index]!)),
			});
		};
		await expectVersions([2, 2, 1], [2]);
		await restart(nodes, 1, versionOne());
		await expectVersions([2, 1, 1], [1, 2]);
		expect(await nodes[1]!.submit(200)).toBe(900);
		await restart(nodes, 1, versionTwo());
		await nodes[2]!.stop();
		await expectVersions([2, 2, undefined], [2]);

		await restart(nodes, 2, versionTwo());
		for (const node of nodes) await untilVersion(node, 2);
		expect(nodes[0]!.status().upgradeWaitsFor).toEqual([]);
		await expect(nodes[1]!.submit(200)).rejects.toThrow('over the limit');
		expect(await nodes[2]!.submit(50)).toEqual({paid: 950, count: 1});
	}, 120_000);

	test('waits for a dead member without a vote until it is removed', async () => {
		const nodes = [await start(0, versionOne())];
		await (await start(1, versionOne())).stop();
		await restart(nodes, 0, versionTwo());
		expect(nodes[0]!.status()).toMatchObject({version: 1, upgradeWaitsFor: [addressOf(ports[1]!)]});
		await nodes[0]!.remove(addressOf(ports[1]!));
		await untilVersion(nodes[0]!, 2);
	});

	test('code that lacks the version of the snapshot is refused, whether it is too new or too old', async () => {
		const withoutVersionOne = () => ({...versionTwo(), oldestVersion: 2});
		await payAndStop();
		await expectRefusal(
			withoutVersionOne,
			/has version 1, but this code implements only version 2: .*`oldestVersion`/,
		);
		const node = await start(0, versionTwo());
		await waitUntil(() => !snapshotsOf(0).includes('snapshot-1'), 'a snapshot of version 2');
		await node.stop();
		await expectRefusal(
			versionOne,
			/has version 2, but this code implements only version 1: .*cannot be lowered/,
		);
		expect(await (await start(0, withoutVersionOne())).submit(1)).toEqual({paid: 501, count: 1});
	});

	test('a faulty `upgrade` is undone from the file that it has left, unless that is damaged', async () => {
		await payAndStop();
		const program = versionTwo();
		const node = await start(0, {
			...program,
			upgrade: () => program.restore({paid: 0, count: 0}, {version: 2}),
		});
		await waitUntil(() => !snapshotsOf(0).includes('snapshot-1'), 'a snapshot of version 2');
		await node.stop();
		const from = join(storageOf(0), 'before-version-2');
		await recoverCluster({...optionsOf(1, versionTwo()), from});
		const recovered = await start(1, versionTwo());
		await untilVersion(recovered, 2);
		expect(await recovered.submit(1)).toEqual({paid: 501, count: 1});
		await recovered.stop();

		writeFileSync(from, readFileSync(from, 'utf8').replaceAll('[500]', '[501]'));
		await expect(recoverCluster({...optionsOf(2, versionTwo()), from})).rejects.toMatchObject(
			refusedWith('STORAGE_LOST', `${from} is damaged`),
		);
	});

	test('code that is too old for the log is refused', async () => {
		await payAndStop();
		const program = versionTwo();
		// Snapshots of version 2 fail, so the one of version 1 remains.
		const upgrade = () => program.restore({paid: 0, count: 0, notSerializable: Symbol()}, {version: 2});
		const node = await start(0, {...program, upgrade});
		await untilVersion(node, 2);
		await expect(node.submit(101)).rejects.toThrow('over the limit');
		await node.stop();
		await expectRefusal(
			versionOne,
			/^the log from slot \d+ on has version 2, but this code implements only version 1/,
		);
	});

	test('a node that lacks the version of the cluster does not become a member', async () => {
		const node = await start(0, versionTwo());
		const problem = `the cluster at ${addressOf(ports[0]!)} has version 2, but this code implements`;
		await expect(start(1, versionOne())).rejects.toMatchObject(
			refusedWith('INCOMPATIBLE_CODE', `${problem} only version 1`),
		);
		await expect(start(1, {...versionTwo(), version: 4, oldestVersion: 3})).rejects.toMatchObject(
			refusedWith('INCOMPATIBLE_CODE', `${problem} versions 3 to 4`),
		);
		expect(await node.submit(1)).toEqual({paid: 1, count: 1});
		expect(node.status().members).toHaveLength(1);
	});

	test('an `upgrade` that throws stops every node without a snapshot, until it is corrected', async () => {
		const nodes = await startThree(versionOne);
		await nodes[0]!.submit(500);
		for (const node of nodes) await catchUp(node);
		const errors: Error[] = [];
		const broken = (): Program => {
			const program = versionTwo();
			const upgrade: Options['upgrade'] = (...args) => {
				program.upgrade!(...args);
				throw new Error('a typo');
			};
			return {...program, upgrade, onStop: error => errors.push(error)};
		};
		await Promise.all(nodes.map(node => node.stop()));
		const snapshots = [0, 1, 2].map(snapshotsOf);
		for (const index of [0, 1, 2])
			await start(index, broken()).then(
				node => (nodes[index] = node),
				error => errors.push(error),
			);
		// The last node may never learn of the decision, because it is left without a majority.
		await waitUntil(() => errors.length >= 2, 'a majority to stop');
		await Promise.all(nodes.map(node => node.stop()));
		for (const error of errors)
			expect(error).toMatchObject(
				refusedWith(
					'UPGRADE_FAILED',
					/^`upgrade` from version 1 to 2 failed at slot \d+: a typo; nothing is lost/,
				),
			);
		expect([0, 1, 2].map(snapshotsOf)).toEqual(snapshots);

		for (const index of [0, 1, 2]) nodes[index] = await start(index, versionTwo());
		for (const node of nodes) await untilVersion(node, 2);
		expect(await nodes[0]!.submit(1)).toEqual({paid: 501, count: 1});
	}, 120_000);

	test.each([
		[{version: 0}, '`version` must be a positive integer'],
		[{version: '2'}, '`version` must be a positive integer'],
		[{oldestVersion: 2}, '`oldestVersion` must be an integer from 1 to `version`, which is 1'],
		[{upgrade: 2}, '`upgrade` must be a function'],
		[{async upgrade() {}}, '`upgrade` cannot be async'],
	])('the options %p are refused', async (options, message) => {
		await expect(start(0, {...versionOne(), ...(options as object)})).rejects.toThrow(message);
	});
});

describe('the backups of docs/node.md', () => {
	const section = readFileSync('docs/node.md', 'utf8').split('\n## Backing up\n')[1]!;

	/** Restores the cluster with later code, and expects it to have the payments of 200 and 300. */
	async function expectRestored(from: string): Promise<void> {
		for (const index of [0, 1, 2]) rmSync(directoryOf(index), {recursive: true, force: true});
		await recoverCluster({...optionsOf(0, versionTwo()), from});
		const restored = await startThree(versionTwo);
		await untilVersion(restored[2]!, 2);
		expect(await restored[2]!.submit(1)).toEqual({paid: 501, count: 1});
	}

	test('a call can be repeated on a running node, and the last file restores the cluster', async () => {
		const nodes = await startThree(versionOne);
		const [, code] = /```js\n(.*?)```/s.exec(section)!;
		const program = join(directory, 'back-up.mjs');
		writeFileSync(program, `export async function backUp(node) {${code}}`);
		const {backUp} = await import(program);
		let from = '';
		for (const amount of [200, 300]) {
			await nodes[0]!.submit(amount);
			await backUp({
				backup(name: string) {
					from = join(directory, name);
					return nodes[1]!.backup(from);
				},
			});
		}

		expect(await nodes[1]!.submit(30)).toBe(530);
		await Promise.all(nodes.map(node => node.stop()));
		await expectRestored(from);
	}, 120_000);

	test('a stopped node can be copied twice, and the last copy restores the cluster', async () => {
		const [, copy] = /`([^`]*cp -a [^`]*)`/.exec(section)!;
		for (const amount of [200, 300]) {
			const node = await start(0, versionOne());
			await node.submit(amount);
			await node.stop();
			await untilNextSecond();
			execFileSync('sh', ['-c', copy!.replace('data/7002', '0')], {cwd: directory});
		}

		await expectRestored(join(directory, 'backups', readdirSync(join(directory, 'backups')).sort().at(-1)!));
	}, 120_000);
});
