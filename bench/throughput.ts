import {existsSync} from 'node:fs';
import {cpus} from 'node:os';
import {resolve} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {parseArgs} from 'node:util';
import {runScenario} from '../source/demo/harness/runner.ts';
import type {Scenario} from '../source/demo/harness/scenario.ts';
import {failover} from '../source/demo/scenarios/failover.ts';
import {farBehind} from '../test/soak/scenarios/far-behind.ts';
import {TestTerminal} from '../test/support/terminal.ts';
import {BenchCluster} from './cluster.ts';
import {
	type ClusterShape,
	type Contender,
	findEtcd,
	findNats,
	launchCheckout,
	launchEtcd,
	launchFloor,
	launchNats,
} from './contenders.ts';
import {peakMemoryOf} from './process-usage.ts';
import {showProgress} from './progress.ts';
import {formatRatios, mean, quantile} from './statistics.ts';
import type {Load, RunResult} from './timed-run.ts';

/**
 * Throughput benchmark of this checkout, the floor, etcd and NATS, in alternating runs. README.md in this
 * folder explains the flags and the columns.
 */
const {values: flags} = parseArgs({
	options: {
		against: {type: 'string', multiple: true, default: []},
		full: {type: 'boolean', default: false},
		launches: {type: 'string'},
		load: {type: 'string', multiple: true},
		rounds: {type: 'string'},
		seconds: {type: 'string'},
		'warm-up': {type: 'string'},
	},
});
const defaults = flags.full
	? {launches: 1, rounds: 10, seconds: 2, 'warm-up': 14}
	: {launches: 1, rounds: 5, seconds: 1, 'warm-up': 3};
const launches = positiveInteger('launches');
const rounds = positiveInteger('rounds');
const runSeconds = positiveInteger('seconds');
const warmUpRounds = positiveInteger('warm-up');
const etcdVersion = findEtcd();
const natsVersion = findNats();
const idleMinutes = 6;

const plain: ClusterShape = {f: 1};
const five: ClusterShape = {f: 2};
const tls: ClusterShape = {f: 1, tls: true};

const loadOf = (clients: number, sockets = clients): Load => ({
	clients,
	sessionsPerConnection: clients / sockets,
});

/**
 * The result rows, each named after its number of clients, its number of sockets if they are shared, and its
 * cluster.
 */
const loads = new Map([
	['1', {load: loadOf(1), shape: plain}],
	['16', {load: loadOf(16), shape: plain}],
	['64', {load: loadOf(64), shape: plain}],
	['256', {load: loadOf(256), shape: plain}],
	['1024', {load: loadOf(1024), shape: plain}],
	['256/4', {load: loadOf(256, 4), shape: plain}],
	['1024/4', {load: loadOf(1024, 4), shape: plain}],
	['1-five', {load: loadOf(1), shape: five}],
	['64-five', {load: loadOf(64), shape: five}],
	['1-tls', {load: loadOf(1), shape: tls}],
	['64-tls', {load: loadOf(64), shape: tls}],
]);

/** The measured runs of one contender in one row and one launch. */
type Series = {readonly name: string; readonly runs: readonly RunResult[]; readonly peakMb: number};

/** Divides the throughput in the second half of the measured time by that in the first. */
function driftOf(runs: readonly RunResult[]): number {
	const halves = runs.flatMap(run => run.halves);
	return mean(halves.slice(runs.length)) / mean(halves.slice(0, runs.length));
}

/**
 * Warms up and measures one row. The contenders take short turns in a fixed order, even during the warm-up,
 * because V8 discards optimized code in an idle process: whichever had waited longest would seem slowest.
 */
async function measureRow(row: string, contenders: readonly Contender[], launch: number): Promise<Series[]> {
	const runs = contenders.map((): RunResult[] => []);
	for (let round = 1; round <= warmUpRounds + rounds; round++) {
		showProgress(`launch ${launch} of ${launches}, load ${row}: round ${round} of ${warmUpRounds + rounds}`);
		for (const [index, {run}] of contenders.entries()) {
			const result = await run(loads.get(row)!.load, runSeconds);
			if (round > warmUpRounds) runs[index]!.push(result);
		}
	}

	showProgress('');
	return contenders.map(({name, pids}, index) => ({
		name,
		runs: runs[index]!,
		peakMb: Math.max(...pids.map(peakMemoryOf)),
	}));
}

/** Prints one line for each contender. `byLaunch` has the series of all contenders for each launch. */
function printLines(row: string, byLaunch: readonly Series[][]): void {
	const seriesOf = (index: number) => byLaunch.map(series => series[index]!);
	const runsOf = (index: number) => seriesOf(index).flatMap(({runs}) => runs);
	const throughputsOf = (index: number) => runsOf(index).map(({throughput}) => throughput);
	for (const [index, {name}] of byLaunch[0]!.entries()) {
		const runs = runsOf(index);
		const median = (figureOf: (run: RunResult) => number) => quantile(runs.map(figureOf), 0.5);
		printRow(
			`${row.padEnd(8)}${name}`,
			Math.round(median(run => run.throughput)),
			format(median(run => run.latencyMs.p50)),
			format(median(run => run.latencyMs.p99)),
			median(run => run.cpuMicroseconds.client).toFixed(1),
			median(run => run.cpuMicroseconds.leader).toFixed(1),
			median(run => run.cpuMicroseconds.follower).toFixed(1),
			format(mean(seriesOf(index).map(series => driftOf(series.runs)))),
			Math.max(...seriesOf(index).map(({peakMb}) => peakMb)),
			index === 0 ? '' : `  ${formatRatios(throughputsOf(0), throughputsOf(index))}`,
		);
		if (runs.some(run => run.viewChanges > 0)) printRow('The leader changed during these runs: repeat them.');
	}
}

/**
 * Measures these rows. Each launch starts a new cluster for each contender, and uses it for all rows. Every
 * other launch reverses their order, so that no contender profits from its place.
 */
async function measureCluster(shape: ClusterShape, rows: readonly string[]): Promise<void> {
	const launchers = [() => launchCheckout('.', shape), () => launchFloor(shape)];
	if (etcdVersion && shape === plain) launchers.push(() => launchEtcd(etcdVersion));
	if (natsVersion && shape === plain) launchers.push(() => launchNats(natsVersion));
	for (const checkout of flags.against) launchers.push(() => launchCheckout(checkout, shape));
	const results = rows.map(row => ({row, byLaunch: [] as Series[][]}));
	for (let launch = 1; launch <= launches; launch++) {
		const inTurn = <Item>(items: Item[]) => (launch % 2 === 0 ? items.toReversed() : items);
		const contenders: Contender[] = [];
		try {
			for (const start of inTurn(launchers)) contenders.push(await start());
			for (const {row, byLaunch} of results) {
				byLaunch.push(inTurn(await measureRow(row, contenders, launch)));
				if (launch === launches) printLines(row, byLaunch);
			}
		} finally {
			for (const {stop} of contenders) await stop();
		}
	}
}

async function measureThroughput(): Promise<void> {
	printRow('', 'messages', 'p50', 'p99', 'client', 'leader', 'follower', '2nd half', 'peak', '  paxos-chat');
	printRow('load', 'per s', 'ms', 'ms', 'CPU µs', 'CPU µs', 'CPU µs', '÷ 1st', 'MB', '  ÷ this line');
	const wanted = flags.load ?? (flags.full ? loads.keys() : ['1', '64', '256']);
	const rowsByShape = Map.groupBy(wanted, row => loads.get(row)!.shape);
	for (const [shape, rows] of rowsByShape) await measureCluster(shape, rows);
}

/**
 * Measures the CPU use of three idle replicas and an idle TUI per minute, because JIT compilation inflates
 * the first few.
 */
async function measureIdle(): Promise<void> {
	const cluster = await BenchCluster.launch();
	const screen = new TestTerminal(['--nick', 'bench'], {cwd: cluster.path});
	try {
		await screen.waitUntil(/up 3\/3/);
		printRow();
		printRow('idle, % of a core', 'r0', 'r1', 'r2', 'screen');
		const cpuMs = async () => [...(await cluster.cpuMs()), screen.cpuMs];
		for (let minute = 1; minute <= idleMinutes; minute++) {
			const before = await cpuMs();
			await sleep(60_000);
			printRow(`minute ${minute}`, ...(await cpuMs()).map((ms, at) => format((ms - before[at]!) / 600)));
		}
	} finally {
		await screen.dispose();
		await cluster.cleanUp();
	}
}

/** Runs a scenario and prints its summary. */
async function measureScenario(scenario: Scenario, repetitions: number) {
	const {seen} = await runScenario(scenario, repetitions, {log: () => {}});
	process.stdout.write(`\n${scenario.name}:${repetitions}: ${seen}\n`);
}

const format = (value: number) => value.toFixed(2);
function printRow(name = '', ...cells: Array<string | number>) {
	process.stdout.write(`${name.padEnd(20)}${cells.map(cell => String(cell).padStart(10)).join('')}\n`);
}

function refuse(reason: string): never {
	process.stderr.write(`${reason}\n`);
	process.exit(2);
}

function positiveInteger(flag: keyof typeof defaults): number {
	const value = Number(flags[flag] ?? defaults[flag]);
	return Number.isInteger(value) && value > 0 ? value : refuse(`--${flag} must be a positive integer`);
}

if (flags.load?.some(name => !loads.has(name)))
	refuse(`--load must be one of ${[...loads.keys()].join(', ')}`);
for (const checkout of flags.against)
	if (!existsSync(resolve(checkout, 'dist'))) refuse(`${checkout} is not built: run \`npm ci\` there`);
printRow(`${cpus().length} cores, Node ${process.versions.node}, ${cpus()[0]?.model ?? ''}`);
if (!etcdVersion) printRow('To compare with etcd, put it on the PATH; on Debian: apt install etcd-server');
if (!natsVersion) printRow('To compare with NATS JetStream, put nats-server 2.10 or later on the PATH.');
if (process.argv.length === 2)
	printRow('This takes about three minutes. Its short warm-ups read low: npm run bench -- --full takes 50.');
await measureThroughput();
if (flags.full && flags.against.length === 0 && !flags.load) {
	await measureScenario(failover, 30);
	await measureScenario(farBehind, 50);
	await measureIdle();
}
