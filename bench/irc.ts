import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {readFileSync} from 'node:fs';
import {connect, type Socket} from 'node:net';
import {dirname, join} from 'node:path';
import {createInterface} from 'node:readline';
import {setTimeout as sleep} from 'node:timers/promises';
import {fileURLToPath} from 'node:url';
import {parseArgs} from 'node:util';
import {Client} from '../source/chat/client/client.ts';
import {newWord} from '../source/chat/model/protocol/identity.ts';
import {BenchCluster} from './cluster.ts';

/**
 * Benchmark of `paxos-chat irc`: many IRC clients talk in one room while the leader is killed repeatedly.
 * Fails if any client misses a message, receives a duplicate, or sees a different order than the others.
 */
const {clients, kills, rate} = parseArgs({
	options: {
		clients: {type: 'string', default: '1000'},
		kills: {type: 'string', default: '10'},
		/** Total messages per second, over all clients. */
		rate: {type: 'string', default: '200'},
	},
}).values;
const clientCount = Number(clients);
const killCount = Number(kills);
const perSecond = Number(rate);
const warmupMs = 5000;
const killIntervalMs = 6000;
/** How long a killed leader stays down. */
const downMs = 2000;
const settleMs = 30_000;

/** A minimal IRC client that records the number of each message it receives. */
class BenchClient {
	readonly received: number[] = [];
	readonly #socket: Socket;
	#rest = '';
	#hasJoined = false;

	constructor(port: number, nick: string, onMessage: (message: number) => void) {
		this.#socket = connect(port, '127.0.0.1');
		this.#socket.setEncoding('latin1').on('data', (data: string) => {
			const end = data.lastIndexOf('\n') + 1;
			const text = this.#rest + data.slice(0, end);
			this.#rest = end === 0 ? this.#rest + data : data.slice(end);
			if (end === 0) return;
			if (!this.#hasJoined) this.#hasJoined = / 366 /.test(text);
			for (const [, message] of text.matchAll(/ PRIVMSG #main :message (\d+)\r/g)) {
				this.received.push(Number(message));
				onMessage(Number(message));
			}

			for (const [, token] of text.matchAll(/^PING :(\S+)/gm)) this.send(`PONG :${token}`);
		});
		this.send(`PASS ${newWord()}`, `NICK ${nick}`, 'USER bench 0 * :bench', 'JOIN #main');
	}

	send(...lines: readonly string[]): void {
		this.#socket.write(lines.map(line => `${line}\r\n`).join(''));
	}

	async join(): Promise<this> {
		while (!this.#hasJoined) await sleep(20);
		return this;
	}
}

// The clients are not invited, and would share one write budget.
const bench = await BenchCluster.launch({open: true, writeBytesPerSecond: 0});
const gateway = spawn(
	process.execPath,
	[
		fileURLToPath(new URL('../cli/bin.js', import.meta.url)),
		'irc',
		'--listen',
		'127.0.0.1:0',
		'--config',
		bench.configPath,
		'--data',
		join(dirname(bench.configPath), 'data'),
	],
	{stdio: ['ignore', 'ignore', 'pipe']},
);
const results: Array<readonly [name: string, measured: string, budget: string]> = [];
let isComplete = true;

try {
	const [line] = (await once(createInterface(gateway.stderr), 'line')) as [string];
	const port = Number(/port (\d+)/.exec(line)![1]);
	const sentAt: number[] = [];
	const delays: number[] = [];
	const measure = (message: number) => void delays.push(performance.now() - sentAt[message]!);
	// This client sends nothing. It measures the latency and provides the reference order.
	const listener = await new BenchClient(port, 'listener', measure).join();
	const speakers: BenchClient[] = [];
	for (let index = 0; index < clientCount - 1; index += 50)
		speakers.push(
			...(await Promise.all(
				Array.from({length: Math.min(50, clientCount - 1 - index)}, (_, offset) =>
					new BenchClient(port, `u${index + offset}`, () => {}).join(),
				),
			)),
		);

	const killing = killLeaders();
	let isDone = false;
	const end = killing.finally(() => {
		isDone = true;
	});
	const startedAt = performance.now();
	while (!isDone) {
		const due = Math.floor(((performance.now() - startedAt) / 1000) * perSecond);
		for (let message = sentAt.length; message < due; message++) {
			sentAt.push(performance.now());
			speakers[message % speakers.length]!.send(`PRIVMSG #main :message ${message}`);
		}

		await sleep(5);
	}

	const viewsEntered = await end;
	const order = listener.received;
	const isMissing = () =>
		order.length < sentAt.length ||
		speakers.some((each, index) => each.received.length < expectedBy(index).length);
	const expectedBy = (index: number) => order.filter(message => message % speakers.length !== index);
	const deadline = performance.now() + settleMs;
	while (isMissing() && performance.now() < deadline) await sleep(500);

	const isWhole = order.length === sentAt.length && new Set(order).size === order.length;
	const wrong = speakers.filter((each, index) => each.received.join() !== expectedBy(index).join()).length;
	isComplete = isWhole && wrong === 0;
	const lines = speakers.reduce((sum, {received}) => sum + received.length, order.length);
	const memory =
		Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${gateway.pid}/status`, 'utf8'))![1]) / 1024;
	const sorted = delays.toSorted((one, other) => one - other);
	const delay = (share: number) => `${sorted[Math.floor(share * (sorted.length - 1))]!.toFixed(0)} ms`;
	results.push(
		['clients', String(clientCount), ''],
		['leaders killed', `${killCount}, ${viewsEntered} views`, ''],
		['messages', `${order.length} of ${sentAt.length}`, 'all, once'],
		['lines received', String(lines), ''],
		['clients that differ', String(wrong), '0'],
		['delay, p50', delay(0.5), ''],
		['delay, p99', delay(0.99), ''],
		['peak memory', `${memory.toFixed(0)} MB`, '< 200 MB'],
	);
} finally {
	gateway.kill();
	await bench.cleanUp();
}

for (const [name, measured, budget] of results)
	process.stdout.write(`${name.padEnd(24)}${measured.padEnd(24)}${budget}\n`);
process.exit(isComplete ? 0 : 1);

/** Repeatedly kills and restarts the leader, and resolves with the number of view changes. */
async function killLeaders(): Promise<number> {
	const client = new Client({cluster: bench.cluster});
	const state = () => client.store.getSnapshot().serviceState;
	await sleep(warmupMs);
	const firstView = state()!.view;
	for (let count = 0; count < killCount; count++) {
		let leader = state()?.leader;
		while (leader === null || leader === undefined || !(await bench.kill(leader))) {
			await sleep(20);
			leader = state()?.leader;
		}

		await sleep(downMs);
		await bench.run(['restart', `${leader}`]);
		await sleep(killIntervalMs - downMs);
	}

	const {view} = state()!;
	client.close();
	return view - firstView;
}
