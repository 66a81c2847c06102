import {spawnSync} from 'node:child_process';
import {existsSync, mkdtempSync, rmSync, statSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {join, resolve} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {parseArgs} from 'node:util';
import {readStoredIdentity} from '../source/chat/device/identity-file.ts';
import {exitWithUsageError} from '../test/tools/command-line.ts';
import {measureBaselines} from './breadth/baselines.ts';
import {type Row, rows} from './breadth/rows.ts';
import {joinRooms} from './breadth/screens.ts';
import {type Cost, Stage} from './breadth/stage.ts';
import {createSentences, sizeOf, writeTeamChat} from './breadth/team-chat.ts';
import {showProgress} from './progress.ts';

/**
 * Benchmark of each feature through each interface, at a usual size and at ten times that. README.md in this
 * folder explains the flags and the columns.
 */
const {values: flags} = parseArgs({
	options: {
		against: {type: 'string'},
		row: {type: 'string', multiple: true, default: ['']},
		rounds: {type: 'string', default: '1'},
		scale: {type: 'string', default: '1'},
	},
});
const rounds = Number(flags.rounds);
const scale = Number(flags.scale);
const selected = rows.filter(([name]) => flags.row.some(part => name.includes(part)));
const checkouts = flags.against === undefined ? ['.'] : ['.', flags.against];
const rowTimeoutMs = 300_000;
const baselineLines: string[] = [];

const refuse = (reason: string) => exitWithUsageError('bench', reason);
if (!Number.isInteger(rounds) || rounds < 1) refuse('--rounds must be a positive integer');
if (!(scale >= 0.1 && scale <= 10)) refuse('--scale must be a number from 0.1 to 10');
if (selected.length === 0) refuse(`--row must be part of one of: ${rows.map(([name]) => name).join(', ')}`);
for (const checkout of checkouts)
	if (!existsSync(resolve(checkout, 'dist'))) refuse(`${checkout} is not built: run \`npm ci\` there`);
if (spawnSync('time', ['--version']).status !== 0) refuse('needs GNU time; on Debian: apt install time');

/**
 * A row at one size. `costs` has the cheapest run of each checkout, or undefined if the row has failed there.
 */
type Result = {readonly baselineMs: number; readonly costs: ReadonlyArray<Cost | undefined>};

const cpuMsOf = (cost?: Cost): number => (cost ? cost.program.cpuMs + cost.replicas.cpuMs : Number.NaN);
const ratioOf = ({costs, baselineMs}: Result): number => cpuMsOf(costs[0]) / baselineMs;

/** Runs a row once. A failure is reported, and does not stop the other rows. */
async function runOnce([name, , measure]: Row, stage: Stage): Promise<Cost | undefined> {
	const timeout = sleep(rowTimeoutMs, undefined, {ref: false}).then(() =>
		Promise.reject(new Error('timed out')),
	);
	try {
		return await Promise.race([measure(stage), timeout]);
	} catch (error) {
		process.stderr.write(`${name} has failed in ${stage.checkout}: ${error}\n`);
		process.exitCode = 1;
		return undefined;
	} finally {
		await stage.endPrograms();
	}
}

/**
 * Measures the selected rows at one size. The checkouts take turns, so that other load affects them equally.
 */
async function measureSize(factor: number, discardedRuns: number): Promise<readonly Result[]> {
	const size = sizeOf(factor);
	const log = join(home, `chat-${factor}.jsonl`);
	const texts = Array.from({length: size.sent}, createSentences());
	showProgress(`${size.history} messages: starting`);
	const account = await readStoredIdentity(join(home, '.local/share/paxos-chat'));
	writeTeamChat(log, size, account);
	const baselineMs = await measureBaselines(log, texts);
	baselineLines.push(
		`${size.history} messages in ${(statSync(log).size / 1e6).toFixed(1)} MB, CPU ms: ${Object.entries(
			baselineMs,
		)
			.map(([name, ms]) => `${name} ${ms.toFixed(1)}`)
			.join(', ')}\n`,
	);
	const stages: Stage[] = [];
	const results: Result[] = [];
	try {
		for (const checkout of checkouts) stages.push(await Stage.launch(checkout, {size, log, texts, account}));
		for (const stage of stages) await joinRooms(stage);
		for (const row of selected) {
			const [name, baselines] = row;
			showProgress(`${size.history} messages: ${name}`);
			const runs = stages.map((): Cost[] => []);
			for (let round = -discardedRuns; round < rounds; round++)
				for (const [index, stage] of stages.entries()) {
					const cost = await runOnce(row, stage);
					if (cost && round >= 0) runs[index]!.push(cost);
				}

			results.push({
				baselineMs: baselines.reduce((sum, baseline) => sum + baselineMs[baseline], 0),
				costs: runs.map(costs => costs.toSorted((one, other) => cpuMsOf(one) - cpuMsOf(other))[0]),
			});
		}
	} finally {
		for (const {cluster} of stages) await cluster.cleanUp();
	}

	return results;
}

function cellsOf(result: Result): readonly string[] {
	const [own, other] = result.costs;
	const format = (value = Number.NaN, digits = 0) => (Number.isNaN(value) ? '-' : value.toFixed(digits));
	return [
		format(own?.program.cpuMs),
		format(own?.replicas.cpuMs),
		format(own?.program.peakMb),
		format(own?.replicas.peakMb),
		format(own?.readMb, 1),
		format(ratioOf(result), 1),
		...(checkouts.length > 1 ? [format(cpuMsOf(own) / cpuMsOf(other), 2), format(other?.readMb, 1)] : []),
	];
}

function printTable(usual: readonly Result[], large: readonly Result[]): void {
	const print = (name: string, left: readonly string[], right: readonly string[], baseline = '') => {
		const sides = [left, right].map(cells => cells.map(cell => cell.padStart(8)).join(''));
		process.stdout.write(`${`${name.padEnd(30)}${sides.join(' |')}  ${baseline}`.trimEnd()}\n`);
	};
	const columns = checkouts.length > 1 ? 8 : 6;
	const titles = ['program', 'servers', 'program', 'servers', 'servers', '÷ base', '÷ other', 'other'].slice(
		0,
		columns,
	);
	const units = ['CPU ms', 'CPU ms', 'MB', 'MB', 'read MB', 'CPU', 'CPU', 'read MB'].slice(0, columns);
	print('usual size | ten times', titles, titles, 'base');
	print('', units, units);
	const worstFirst = [...selected.entries()].sort(
		([one], [other]) => (ratioOf(large[other]!) || 0) - (ratioOf(large[one]!) || 0),
	);
	for (const [index, [name, baselines]] of worstFirst)
		print(name, cellsOf(usual[index]!), cellsOf(large[index]!), describeSum(baselines));
}

// The programs get their own home and compile cache, so that they neither use nor change the developer's.
const home = mkdtempSync(join(tmpdir(), 'paxos-chat-breadth-'));
for (const name of Object.keys(process.env)) if (/^(?:XDG|PAXOS_CHAT)_/.test(name)) delete process.env[name];
Object.assign(process.env, {HOME: home, NODE_COMPILE_CACHE: join(home, 'compile-cache')});
try {
	// The first run of each row fills the compile cache.
	const usual = await measureSize(scale, 1);
	const large = await measureSize(10 * scale, 0);
	showProgress('');
	printTable(usual, large);
	process.stdout.write(baselineLines.join(''));
} finally {
	rmSync(home, {recursive: true, force: true});
}

function describeSum(baselines: readonly string[]): string {
	const terms = Object.entries(Object.groupBy(baselines, each => each));
	return terms.map(([name, all]) => (all!.length > 1 ? `${all!.length} × ${name}` : name)).join(' + ');
}
