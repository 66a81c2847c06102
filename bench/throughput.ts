import {spawn} from 'node:child_process';
import {existsSync} from 'node:fs';
import {cpus} from 'node:os';
import {resolve} from 'node:path';
import {text} from 'node:stream/consumers';
import {setTimeout as sleep} from 'node:timers/promises';
import {parseArgs} from 'node:util';
import {runScenario} from '../source/demo/harness/runner.ts';
import type {Scenario} from '../source/demo/harness/scenario.ts';
import {failover} from '../source/demo/scenarios/failover.ts';
import type {LoadReport} from '../source/load/running-load.ts';
import {farBehind} from '../test/soak/scenarios/far-behind.ts';
import {TestTerminal} from '../test/support/terminal.ts';
import {BenchCluster} from './cluster.ts';

/**
 * Throughput benchmark on this machine, with durable writes, 100-byte messages, one subscriber, and three
 * replicas without TLS unless the row says otherwise. Each row shows the run with the median throughput.
 * `peak MB` is the highest resident memory of any replica since its cluster started. Results are noisy, so
 * compare only ratios within one invocation.
 *
 * `--against FOLDER` also measures another built checkout, alternating with this one. Each uses its own
 * clients.
 * `--load NAME` measures only that row. Both flags may be repeated.
 * `--rounds N` sets the number of runs per row.
 */
const {values: flags} = parseArgs({
	options: {
		against: {type: 'string', multiple: true, default: []},
		load: {type: 'string', multiple: true},
		rounds: {type: 'string'},
	},
});
const rounds = Number(flags.rounds ?? (flags.against.length > 0 ? 7 : 3));
const idleMinutes = 6;

/** The settings in cluster.json of each cluster that is measured. */
const clusters = {plain: {}, five: {f: 2}, tls: {tls: true}};
type ClusterName = keyof typeof clusters;

type Load = {
	readonly messages: number;
	readonly clients: number;
	readonly sessionsPerConnection: number;
	/** The cluster on which this load runs. Default: `plain`. */
	readonly cluster?: ClusterName;
};

/**
 * The result rows, each named after its number of clients, its number of sockets if they are shared, and its
 * cluster.
 */
const loads = new Map<string, Load>([
	['1', {messages: 2000, clients: 1, sessionsPerConnection: 1}],
	['16', {messages: 20_000, clients: 16, sessionsPerConnection: 1}],
	['64', {messages: 40_000, clients: 64, sessionsPerConnection: 1}],
	['256', {messages: 60_000, clients: 256, sessionsPerConnection: 1}],
	['1024', {messages: 60_000, clients: 1024, sessionsPerConnection: 1}],
	['256/4', {messages: 200_000, clients: 256, sessionsPerConnection: 64}],
	['1024/4', {messages: 400_000, clients: 1024, sessionsPerConnection: 256}],
	['1-five', {messages: 2000, clients: 1, sessionsPerConnection: 1, cluster: 'five'}],
	['64-five', {messages: 40_000, clients: 64, sessionsPerConnection: 1, cluster: 'five'}],
	['1-tls', {messages: 2000, clients: 1, sessionsPerConnection: 1, cluster: 'tls'}],
	['64-tls', {messages: 40_000, clients: 64, sessionsPerConnection: 1, cluster: 'tls'}],
]);

/** The client scripts, relative to a checkout. */
const scripts = {load: 'bench/load-process.ts', subscriber: 'bench/subscriber-process.ts'};

/** Starts the cluster and the subscriber of a checkout. */
async function launch(checkout: string, clusterName: ClusterName) {
	const cluster = await BenchCluster.launch(clusters[clusterName], {checkout});
	const {configPath} = cluster;
	const start = (name: keyof typeof scripts, argument: string) =>
		spawn(process.execPath, [resolve(checkout, scripts[name]), argument], {
			stdio: ['ignore', 'pipe', 'inherit'],
			env: {...process.env, NODE_ENV: 'production'},
		});
	const subscriber = start('subscriber', configPath);
	return {
		checkout,
		measure: async ({cluster: _, ...load}: Load): Promise<LoadReport> =>
			JSON.parse(await text(start('load', JSON.stringify({configPath, ...load})).stdout)),
		peakMemory: async () => Math.max(...(await cluster.peakMemory())),
		async stop() {
			subscriber.kill();
			await cluster.cleanUp();
		},
	};
}
type Version = Awaited<ReturnType<typeof launch>>;

async function measureLoad(name: string, versions: readonly Version[]): Promise<void> {
	const series = versions.map(version => ({...version, reports: [] as LoadReport[]}));
	for (let round = 0; round < rounds; round++)
		for (const {measure, reports} of round % 2 === 0 ? series : series.toReversed())
			reports.push(await measure(loads.get(name)!));
	const own = series[0]!.reports;
	for (const {checkout, peakMemory, reports} of series) {
		const {throughput, latencyMs} = reports.toSorted((a, b) => a.throughput - b.throughput)[rounds >> 1]!;
		const changes = reports.reduce((sum, {viewChanges}) => sum + viewChanges, 0);
		const cells = [
			Math.round(throughput),
			format(latencyMs.p50),
			format(latencyMs.p99),
			changes,
			await peakMemory(),
		];
		const ratios = reports.map((other, at) => own[at]!.throughput / other.throughput).sort((a, b) => a - b);
		const ratio = `${format(ratios[rounds >> 1])} (${format(ratios[0])} to ${format(ratios.at(-1))})`;
		if (reports === own) printRow(name, ...cells);
		else printRow(`  ${checkout}`, ...cells, `   this checkout is ${ratio} times as fast`);
	}
}

/** Measures these rows on one cluster for each checkout. */
async function measureCluster(clusterName: ClusterName, rows: readonly string[]): Promise<void> {
	const versions: Version[] = [];
	try {
		for (const checkout of ['.', ...flags.against]) versions.push(await launch(checkout, clusterName));
		for (const {measure} of versions) await measure({...loads.get('64')!, messages: 10_000});
		for (const name of rows) await measureLoad(name, versions);
	} finally {
		for (const {stop} of versions) await stop();
	}
}

async function measureThroughput(): Promise<void> {
	printRow('clients/sockets', 'messages/s', 'p50 ms', 'p99 ms', 'view changes', 'peak MB');
	const rowsByCluster = Map.groupBy(flags.load ?? loads.keys(), name => loads.get(name)!.cluster ?? 'plain');
	for (const [clusterName, rows] of rowsByCluster) await measureCluster(clusterName, rows);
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

const format = (value?: number | null) => value?.toFixed(2) ?? '-';
function printRow(name = '', ...cells: Array<string | number>) {
	process.stdout.write(`${name.padEnd(20)}${cells.map(cell => String(cell).padStart(14)).join('')}\n`);
}

function refuse(reason: string): never {
	process.stderr.write(`${reason}\n`);
	process.exit(2);
}

if (!Number.isInteger(rounds) || rounds < 1) refuse('--rounds must be a positive integer');
if (flags.load?.some(name => !loads.has(name)))
	refuse(`--load must be one of ${[...loads.keys()].join(', ')}`);
for (const checkout of flags.against)
	if (!existsSync(resolve(checkout, 'dist'))) refuse(`${checkout} is not built: run \`npm ci\` there`);
printRow(`${cpus().length} cores, Node ${process.versions.node}, ${cpus()[0]?.model ?? ''}`);
await measureThroughput();
if (flags.against.length === 0 && !flags.load) {
	await measureScenario(failover, 30);
	await measureScenario(farBehind, 50);
	await measureIdle();
}
