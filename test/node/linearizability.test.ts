import {type ChildProcess, spawn} from 'node:child_process';
import {once} from 'node:events';
import {existsSync} from 'node:fs';
import {join} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {fileURLToPath} from 'node:url';
import {expect, test} from '@jest/globals';
import {monotonicMs} from '../../source/common/monotonic.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {checkHistories, type Read} from '../../source/load/history-checker.ts';
import type {Operation} from '../../source/load/operation-log.ts';
import {type NodeStatus, recoverCluster} from '../../source/node/index.ts';
import {onCleanup} from '../support/cleanup.ts';
import {createNamespaces} from '../support/namespaces.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {testWithTools} from '../support/tools.ts';

const program = fileURLToPath(new URL('log-node.ts', import.meta.url));
const directory = temporaryDirectory();
/** The delay before a failed call is retried. */
const retryMs = 20;
const writesPerBackup = 100;

type Reply = {id: number; answer?: unknown; error?: string; isStarted?: true; stopped?: string};

/** A call of `backup`. It has no `slot` if it failed, or if its process was killed first. */
type Backup = {
	readonly path: string;
	readonly start: number;
	readonly end: number;
	readonly slot?: number | undefined;
};

/** A node in a child process, which can be killed and restarted. */
class LogNode {
	readonly address: string;
	/** The code or message of the error with which the node stopped itself. */
	stopped: string | undefined;
	/** The version of the code that the next start runs. */
	version = 1;
	readonly #options: object;
	readonly #prefix: readonly string[];
	#child: ChildProcess | undefined;
	#isStarted = false;
	#lastId = 0;
	readonly #waiting = new Map<number, PromiseWithResolvers<unknown>>();

	/** `prefix` is a command that runs the process in another network namespace. */
	constructor(address: string, options: object, prefix: readonly string[] = []) {
		this.address = address;
		this.#options = {directory: join(directory, address), address, secret: 's'.repeat(32), ...options};
		this.#prefix = prefix;
		onCleanup(() => this.kill());
	}

	/** Resolves when the node has started, or its process has ended. */
	start(): Promise<void> {
		const options = JSON.stringify({...this.#options, version: this.version});
		const [file, ...args] = [...this.#prefix, process.execPath, program, options];
		const child = spawn(file!, args, {stdio: ['ignore', 'inherit', 'inherit', 'ipc']});
		this.#child = child;
		return new Promise(resolve => {
			child.on('message', ({id, answer, error, isStarted, stopped}: Reply) => {
				this.stopped ??= stopped;
				this.#isStarted ||= isStarted === true;
				if (isStarted) resolve();
				if (error === undefined) this.#waiting.get(id)?.resolve(answer);
				else this.#waiting.get(id)?.reject(new Error(error));
				this.#waiting.delete(id);
			});
			child.on('close', () => {
				this.#child = undefined;
				this.#isStarted = false;
				for (const {reject} of this.#waiting.values()) reject(new Error('the process has ended'));
				this.#waiting.clear();
				resolve();
			});
		});
	}

	/** Sends a request to the node. Resolves with undefined if the call fails or the process exits first. */
	async ask<Answer>(request: object): Promise<Answer | undefined> {
		if (!this.#isStarted) return undefined;
		const id = ++this.#lastId;
		const call = Promise.withResolvers<unknown>();
		this.#waiting.set(id, call);
		this.#child!.send({id, ...request}, () => {});
		return (await call.promise.catch(() => undefined)) as Answer | undefined;
	}

	status(): Promise<NodeStatus | undefined> {
		return this.ask({read: 'status'});
	}

	signal(signal: NodeJS.Signals): void {
		this.#child?.kill(signal);
	}

	async kill(): Promise<void> {
		if (!this.#child) return;
		const closed = once(this.#child, 'close');
		this.#child.kill('SIGKILL');
		await closed;
	}
}

/** Polls until `find` returns a truthy value. Only the test's timeout ends the wait otherwise. */
async function until<Value>(find: () => Value | Promise<Value>): Promise<NonNullable<Value>> {
	for (;;) {
		const value = await find();
		if (value) return value;
		await sleep(retryMs);
	}
}

/**
 * A workload of four writers, plus one reader per node, and backups on all nodes in turn. An unanswered write
 * is retried on the next node with the same id.
 */
class Load {
	readonly #nodes: readonly LogNode[];
	readonly #histories: Operation[][] = [];
	readonly #reads: Read[] = [];
	readonly #backups: Backup[] = [];
	readonly #work: readonly Promise<void>[];
	#isOver = false;

	constructor(nodes: readonly LogNode[], textLength: number) {
		this.#nodes = nodes;
		this.#work = [
			...['a', 'b', 'c', 'd'].map(name => this.#write(name, textLength)),
			...nodes.map(node => this.#read(node)),
			this.#backUpInTurn(),
		];
		onCleanup(() => {
			this.#isOver = true;
		});
	}

	get writes(): number {
		return this.#histories.reduce((sum, {length}) => sum + length, 0);
	}

	async untilMoreReads(): Promise<void> {
		const before = this.#reads.length;
		await until(() => this.#reads.length >= before + 50);
	}

	async untilMoreWrites(count = 50): Promise<void> {
		const before = this.writes;
		await until(() => this.writes >= before + count);
	}

	async backUp(node: LogNode): Promise<void> {
		const path = join(temporaryDirectory(), 'backup');
		const start = monotonicMs();
		const slot = await node.ask<number>({backup: path});
		this.#backups.push({path, start, end: monotonicMs(), slot});
	}

	/** Ends the load, and checks its history against the logs of these nodes. */
	async check(nodes: readonly LogNode[]): Promise<void> {
		this.#isOver = true;
		await Promise.all(this.#work);
		const logs = await Promise.all(
			nodes.map(async (node, replica) => {
				await until(() => node.ask({read: 'fresh'}));
				return {replica, bytes: Buffer.from((await node.ask<string>({read: 'lines'}))!)};
			}),
		);
		const backups = await this.#recoverBackups(logs[0]!.bytes.toString());
		expect(backups.length).toBeGreaterThan(0);
		const report = checkHistories(this.#histories, logs, [...this.#reads, ...backups]);
		expect(report.violations).toEqual([]);
		expect(report.acknowledged).toBeGreaterThanOrEqual(200);
		expect(report.logLength).toBe(this.writes);
	}

	async #write(client: string, textLength: number): Promise<void> {
		const history: Operation[] = [];
		this.#histories.push(history);
		let turn = this.#histories.length;
		for (let sequence = 1; !this.#isOver; sequence++) {
			const append = {client, sequence, text: `${client}/${sequence}`.padEnd(textLength, '.')};
			const start = monotonicMs();
			const answer = await until(() =>
				this.#nodes[turn++ % this.#nodes.length]!.ask<{position: number; slot: number}>({append}),
			);
			history.push({...append, ...answer, start, end: monotonicMs(), status: 'ok'});
		}
	}

	async #read(node: LogNode): Promise<void> {
		while (!this.#isOver) {
			const start = monotonicMs();
			const length = await node.ask<number>({read: 'fresh'});
			if (length === undefined) await sleep(retryMs);
			else this.#reads.push({reader: node.address, start, end: monotonicMs(), length, isFresh: true});
		}
	}

	async #backUpInTurn(): Promise<void> {
		for (let turn = 0; !this.#isOver; turn++) {
			await this.backUp(this.#nodes[turn % this.#nodes.length]!);
			const next = this.writes + writesPerBackup;
			await until(() => this.#isOver || this.writes >= next);
		}
	}

	/** Expects every backup to hold a prefix of the log, and returns each as a read of that prefix. */
	async #recoverBackups(log: string): Promise<readonly Read[]> {
		const reads: Read[] = [];
		for (const {path, start, end, slot} of this.#backups) {
			if (slot === undefined && !existsSync(path)) continue;
			let state = {length: 0, lines: ''};
			const recovery = await recoverCluster({
				from: path,
				directory: `${path}.recovered`,
				address: '127.0.0.1:1',
				version: 2,
				apply() {},
				snapshot: () => state,
				restore: snapshot => (state = snapshot),
				log() {},
			});
			if (slot !== undefined) expect(recovery.slot).toBe(slot);
			expect(log.startsWith(state.lines)).toBe(true);
			reads.push({reader: path, start, end, length: state.length, isFresh: true});
		}

		return reads;
	}
}

/** Waits until each of these nodes reports exactly this set as members, all of them voting. */
async function untilMembers(nodes: readonly LogNode[]): Promise<void> {
	const isExpected = ({address, isVoting}: NodeStatus['members'][number]) =>
		isVoting && nodes.some(node => node.address === address);
	for (const node of nodes)
		await until(async () => {
			const members = (await node.status())?.members;
			return members?.length === nodes.length && members.every(isExpected);
		});
}

/** Waits until one of these nodes reports itself as the leader, and returns it. */
const leaderOf = (nodes: readonly LogNode[]): Promise<LogNode> =>
	until(async () => {
		const statuses = await Promise.all(nodes.map(node => node.status()));
		return nodes.find(({address}, index) => statuses[index]?.leader === address);
	});

test('reads, writes and backups are linearizable while leaders are killed and frozen', async () => {
	const addresses = (await freePorts(3)).map(port => `127.0.0.1:${port}`);
	const nodes = addresses.map(
		(address, index) => new LogNode(address, index === 0 ? {found: true} : {join: addresses}),
	);
	await Promise.all(nodes.map(node => node.start()));
	await untilMembers(nodes);
	const load = new Load(nodes, 0);
	for (const fault of ['kill', 'freeze', 'kill'] as const) {
		await Promise.all([load.untilMoreReads(), load.untilMoreWrites()]);
		const victim = await leaderOf(nodes);
		if (fault === 'kill') await victim.kill();
		else victim.signal('SIGSTOP');
		// Only reads are sure to continue, because every writer eventually blocks on the frozen node.
		await load.untilMoreReads();
		if (fault === 'kill') await victim.start();
		else victim.signal('SIGCONT');
		// A node that has just returned is behind, so a stale backup would show here.
		await load.backUp(victim);
	}

	await Promise.all([load.untilMoreReads(), load.untilMoreWrites()]);
	await load.check(nodes);
}, 300_000);

test('an upgrade under load, with a kill and a rollback on the way, is linearizable and keeps a payment', async () => {
	const addresses = (await freePorts(3)).map(port => `127.0.0.1:${port}`);
	// No snapshot is due, so every start before the upgrade replays the payment.
	const nodes = addresses.map(
		(address, index) =>
			new LogNode(address, {snapshotBytes: 1e9, ...(index === 0 ? {found: true} : {join: addresses})}),
	);
	const [first, second, third] = nodes as [LogNode, LogNode, LogNode];
	await Promise.all(nodes.map(node => node.start()));
	await untilMembers(nodes);
	expect(await first.ask({pay: 500})).toEqual({paid: 500});
	const load = new Load(nodes, 0);
	const deploy = async (node: LogNode, version: number) => {
		await node.kill();
		node.version = version;
		await node.start();
		expect(node.stopped).toBeUndefined();
		await load.backUp(node);
		await until(() => node.ask({read: 'fresh'}));
		await load.untilMoreWrites();
	};
	await deploy(first, 2);
	await deploy(second, 2);
	const leader = await leaderOf(nodes);
	await deploy(leader, leader.version);
	await deploy(first, 1);
	expect(await second.ask({pay: 200})).toEqual({paid: 700});
	await deploy(third, 2);
	await until(async () => (await third.status())?.upgradeWaitsFor.join() === first.address);
	expect((await third.status())?.version).toBe(1);

	await deploy(first, 2);
	for (const node of nodes) await until(async () => (await node.status())?.version === 2);
	await deploy(await leaderOf(nodes), 2);
	await second.kill();
	second.version = 1;
	await second.start();
	expect(await until(() => second.stopped)).toBe('INCOMPATIBLE_CODE');
	second.stopped = undefined;
	await deploy(second, 2);
	await load.check(nodes);
	expect(await first.ask({pay: 500})).toEqual({isRefused: true});
	for (const node of nodes) expect(await node.ask({pay: 0})).toEqual({cents: 70_000});
}, 300_000);

const machines = createNamespaces(['n0', 'n1', 'n2', 'n3', 'n4', 'n5']);

testWithTools(['ip'], machines ? undefined : 'this user must not create network namespaces')(
	'three nodes move to three others over links of 20 Mbit/s, under load and with kills, and stay linearizable',
	async () => {
		const addresses = machines!.addresses.map(host => `${host}:7000`);
		const nodes = addresses.map((address, machine) => {
			const entry = machine === 0 ? {found: true} : {join: addresses};
			machines!.limitRate(machine, '20mbit');
			return new LogNode(address, {...entry, snapshotBytes: 1_000_000}, machines!.commandPrefix(machine));
		});
		const [old, next] = [nodes.slice(0, 3), nodes.slice(3)];
		const restart = async (victims: readonly LogNode[]) => {
			await Promise.all(victims.map(node => node.kill()));
			await Promise.all(victims.map(node => node.start()));
		};
		await Promise.all(old.map(node => node.start()));
		await untilMembers(old);
		const load = new Load(nodes, 3000);
		// About 3 MB, so that the new nodes need a second or more to catch up.
		await load.untilMoreWrites(1000);

		await Promise.all(next.map(node => node.start()));
		for (const {address} of old) {
			const isRemoved = async (node: LogNode) =>
				(await node.status())?.members.every(member => member.address !== address || member.isLeaving);
			await until(async () => (await old[2]!.ask({remove: address})) || (await isRemoved(old[2]!)));
		}

		await restart([...new Set([await leaderOf(nodes), next[0]!])]);
		await load.untilMoreWrites();
		await restart(nodes);
		await untilMembers(next);
		await until(() => old.every(({stopped}) => stopped !== undefined));
		await restart([await leaderOf(next)]);
		await load.untilMoreWrites();
		await load.check(next);
		expect(nodes.map(({stopped}) => stopped)).toEqual([
			...old.map(() => 'REMOVED'),
			...next.map(() => undefined),
		]);
	},
	300_000,
);
