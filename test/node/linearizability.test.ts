import {type ChildProcess, fork} from 'node:child_process';
import {once} from 'node:events';
import {join} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {fileURLToPath} from 'node:url';
import {expect, test} from '@jest/globals';
import {monotonicMs} from '../../source/common/monotonic.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {checkHistories, type Read} from '../../source/load/history-checker.ts';
import type {Operation} from '../../source/load/operation-log.ts';
import type {NodeStatus} from '../../source/node/index.ts';
import {onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';

const program = fileURLToPath(new URL('log-node.ts', import.meta.url));
const directory = temporaryDirectory();
const nodes: LogNode[] = [];
onCleanup(() => Promise.all(nodes.map(node => node.kill())));

type Lines = {readonly length: number; readonly lines: string; readonly status: NodeStatus};

/** A process that can be killed and started again. */
class LogNode {
	readonly address: string;
	readonly #options: object;
	#child: ChildProcess | undefined;
	#lastId = 0;
	readonly #waiting = new Map<number, {resolve(answer: unknown): void; reject(error: Error): void}>();

	constructor(port: number, first: string | undefined) {
		this.address = `127.0.0.1:${port}`;
		const entry = first === undefined ? {found: true} : {join: [first]};
		this.#options = {directory: join(directory, `${port}`), address: this.address, ...entry};
	}

	async start(): Promise<void> {
		const child = fork(program, [JSON.stringify(this.#options)], {execArgv: []});
		this.#child = child;
		const started = Promise.withResolvers<void>();
		child.on('message', ({line, id, answer}: {line?: string; id: number; answer: unknown}) => {
			if (line === 'started') started.resolve();
			this.#waiting.get(id)?.resolve(answer);
			this.#waiting.delete(id);
		});
		child.on('exit', () => {
			started.reject(new Error('the node has ended'));
			for (const {reject} of this.#waiting.values()) reject(new Error('killed'));
			this.#waiting.clear();
		});
		await started.promise;
	}

	/** Rejects if the process ends before it answers. */
	ask<Answer>(request: object): Promise<Answer> {
		return new Promise<unknown>((resolve, reject) => {
			const id = ++this.#lastId;
			if (!this.#child?.connected) return reject(new Error('not running'));
			this.#waiting.set(id, {resolve, reject});
			this.#child.send({id, ...request}, () => {});
		}) as Promise<Answer>;
	}

	signal(signal: NodeJS.Signals): void {
		this.#child?.kill(signal);
	}

	async kill(): Promise<void> {
		if (!this.#child || this.#child.exitCode !== null || this.#child.signalCode !== null) return;
		const exit = once(this.#child, 'exit');
		this.#child.kill('SIGKILL');
		await exit;
	}
}

test('reads and writes are linearizable while leaders are killed and frozen', async () => {
	const ports = await freePorts(3);
	nodes.push(
		...ports.map((port, index) => new LogNode(port, index === 0 ? undefined : `127.0.0.1:${ports[0]}`)),
	);
	await Promise.all(nodes.map(node => node.start()));
	const statusOf = async (node: LogNode) => (await node.ask<Lines>({read: 'lines'})).status;
	const haveVotes = async () =>
		(await statusOf(nodes[0]!)).members.filter(({isVoting}) => isVoting).length === 3;
	while (!(await haveVotes())) await sleep(20);

	let isOver = false;
	const histories: Operation[][] = [];
	const reads: Read[] = [];
	const write = async (name: string) => {
		for (let life = 0; !isOver; life++) {
			const client = `${name}-${life}`;
			const history: Operation[] = [];
			histories.push(history);
			// A writer whose answer was lost continues under a new client id.
			for (let sequence = 1; !isOver && history.at(-1)?.status !== 'unknown'; sequence++) {
				const command = {client, sequence, text: `${client}/${sequence}`};
				const start = monotonicMs();
				const node = nodes[(sequence + life) % 3]!;
				const answer = await node
					.ask<{position: number; slot: number}>({append: command})
					.catch(() => undefined);
				history.push(
					answer
						? {...command, ...answer, start, end: monotonicMs(), status: 'ok'}
						: {...command, start, end: null, position: null, slot: null, status: 'unknown'},
				);
				if (!answer) await sleep(20);
			}
		}
	};
	const read = async (reader: string, node: LogNode) => {
		while (!isOver) {
			const start = monotonicMs();
			const length = await node.ask<number>({read: 'fresh'}).catch(() => undefined);
			if (length === undefined) await sleep(20);
			else reads.push({reader, start, end: monotonicMs(), length, isFresh: true});
		}
	};
	const work = [
		...['a', 'b', 'c', 'd'].map(write),
		...nodes.map((node, index) => read(`reader ${index}`, node)),
	];

	const leader = async () => {
		for (;;) {
			const statuses = await Promise.all(nodes.map(statusOf));
			const found = nodes.find(({address}) => statuses.every(status => status.leader === address));
			if (found) return found;
			await sleep(20);
		}
	};
	const grow = async (lengthOf: () => number) => {
		const before = lengthOf();
		while (lengthOf() < before + 50) await sleep(10);
	};
	const growReads = () => grow(() => reads.length);
	// Not while a node is frozen, as in the end all writers wait for it.
	const growWrites = () => grow(() => histories.flat().filter(({status}) => status === 'ok').length);
	for (const fault of ['kill', 'freeze', 'kill'] as const) {
		await Promise.all([growReads(), growWrites()]);
		const victim = await leader();
		if (fault === 'kill') await victim.kill();
		else victim.signal('SIGSTOP');
		await growReads();
		if (fault === 'kill') await victim.start();
		else victim.signal('SIGCONT');
	}

	await Promise.all([growReads(), growWrites()]);
	isOver = true;
	await Promise.all(work);
	const length = await nodes[0]!.ask<number>({read: 'fresh'});
	const logs = await Promise.all(
		nodes.map(async (node, replica) => {
			await node.ask({read: 'fresh'});
			const {lines} = await node.ask<Lines>({read: 'lines'});
			return {replica, bytes: Buffer.from(lines)};
		}),
	);
	const report = checkHistories(histories, logs, reads);
	expect(report.violations).toEqual([]);
	expect(report.acknowledged).toBeGreaterThanOrEqual(200);
	expect(report.logLength).toBeGreaterThanOrEqual(length);
}, 300_000);
