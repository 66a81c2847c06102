import {existsSync} from 'node:fs';
import {cpus} from 'node:os';
import {resolve} from 'node:path';
import {parseArgs} from 'node:util';
import {exitWithUsageError} from '../test/tools/command-line.ts';
import {type ClusterShape, type Contender, findNats, launchCheckout, launchNats} from './contenders.ts';
import {peakMemoryOf} from './process-usage.ts';
import {showProgress} from './progress.ts';
import type {Room, RoomResult} from './room/timed-room.ts';
import {formatRatios, quantile} from './statistics.ts';

/**
 * Benchmark of a room in which all members write and read, beside NATS, in alternating runs. README.md in
 * this folder explains the flags and the columns.
 */
const plainRows = ['16', '64', '256', '1000', '16x2', '64x4', '256x2', '1000x0.2'];
const {values: flags} = parseArgs({
	options: {
		against: {type: 'string', multiple: true, default: []},
		row: {type: 'string', multiple: true, default: [...plainRows, ...plainRows.map(row => `${row}-tls`)]},
		rounds: {type: 'string', default: '7'},
		seconds: {type: 'string', default: '3'},
	},
});
const rounds = positiveInteger('rounds');
const seconds = positiveInteger('seconds');
const natsVersion = findNats();

type Row = {readonly name: string; readonly room: Room; readonly shape: ClusterShape};
type RoomContender = Contender<Room, RoomResult>;

function parseRow(name: string): Row {
	const [, people, lines = 0, tls] =
		/^([1-9]\d{0,3})(?:x(\d+(?:\.\d+)?))?(-tls)?$/.exec(name) ??
		exitWithUsageError('bench', `--row ${name} is not a number of people, as in 64, 256x2 or 256x2-tls`);
	const room = {people: Number(people), linesPerSecond: Number(lines)};
	// The write budget would stop members who write flat out, and the arrivals from one address after the
	// 512th.
	return {name, room, shape: {f: 1, open: false, writeBytesPerSecond: 0, ...(tls && {tls: true})}};
}

/** Measures one row on new clusters, which take turns. The first round is a warm-up. */
async function measureRow({name, room, shape}: Row): Promise<void> {
	const launchMembers = (checkout: string) =>
		launchCheckout<Room, RoomResult>(checkout, shape, 'room/members-process.ts');
	const contenders: RoomContender[] = [];
	try {
		contenders.push(await launchMembers('.'));
		if (natsVersion) contenders.push(await launchNats(natsVersion, shape, 'room/nats-process.ts'));
		for (const checkout of flags.against) contenders.push(await launchMembers(checkout));
		const runs = contenders.map((): RoomResult[] => []);
		for (let round = 0; round <= rounds; round++) {
			showProgress(`row ${name}: ${round === 0 ? 'warm-up' : `round ${round} of ${rounds}`}`);
			for (const [index, {run}] of contenders.entries()) {
				const result = await run(room, seconds);
				if (round > 0) runs[index]!.push(result);
			}
		}

		showProgress('');
		for (const [index, contender] of contenders.entries()) printLine(name, contender, runs[index]!, runs[0]!);
	} finally {
		for (const {stop} of contenders) await stop();
	}
}

function printLine(
	row: string,
	{name, pids, loadPid}: RoomContender,
	runs: readonly RoomResult[],
	ownRuns: readonly RoomResult[],
): void {
	const median = (figureOf: (run: RoomResult) => number) => Math.round(quantile(runs.map(figureOf), 0.5));
	const ratesOf = (results: readonly RoomResult[]) => results.map(({delivered}) => delivered);
	printRow(
		`${row.padEnd(14)}${name}`,
		median(run => run.written),
		median(run => run.delivered),
		median(run => run.delayMs.p50),
		median(run => run.delayMs.p99),
		median(run => run.cpuMicroseconds.servers),
		median(run => run.cpuMicroseconds.clients),
		Math.max(...pids.map(peakMemoryOf)),
		peakMemoryOf(loadPid),
		runs === ownRuns ? '' : `  ${formatRatios(ratesOf(ownRuns), ratesOf(runs))}`,
	);
}

function printRow(name: string, ...cells: Array<string | number>): void {
	const line = `${name.padEnd(26)}${cells.map(cell => String(cell).padStart(10)).join('')}`;
	process.stdout.write(`${line.trimEnd()}\n`);
}

function positiveInteger(flag: 'rounds' | 'seconds'): number {
	const value = Number(flags[flag]);
	if (!Number.isInteger(value) || value < 1)
		exitWithUsageError('bench', `--${flag} must be a positive integer`);
	return value;
}

const rows = flags.row.map(parseRow);
for (const checkout of flags.against)
	if (!existsSync(resolve(checkout, 'dist')))
		exitWithUsageError('bench', `${checkout} is not built: run \`npm ci\` there`);
printRow(`${cpus().length} cores, Node ${process.versions.node}, ${cpus()[0]?.model ?? ''}`);
if (!natsVersion) printRow('To compare with NATS JetStream, put nats-server 2.10 or later on the PATH.');
printRow('', 'written', 'delivered', 'p50', 'p99', 'servers', 'clients', 'server', 'clients', '  paxos-chat');
printRow('room', 'per s', 'per s', 'ms', 'ms', 'CPU µs', 'CPU µs', 'MB', 'MB', '  ÷ this line');
for (const row of rows) await measureRow(row);
