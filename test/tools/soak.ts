import {appendFileSync, existsSync, mkdirSync, readFileSync} from 'node:fs';
import {dirname} from 'node:path';
import {formatTable} from '../../cli/table.ts';
import {integer, oneOf, path} from '../../source/chat/model/argument-types.ts';
import {countOf} from '../../source/common/text/count-of.ts';
import type {ScenarioOutcome} from '../../source/demo/harness/expectations.ts';
import {runScenario, type ScenarioResult} from '../../source/demo/harness/runner.ts';
import {LatencyHistogram} from '../../source/load/latency-histogram.ts';
import {allScenarios} from '../soak/index.ts';
import {parseCommandLine} from './command-line.ts';
import {currentCommit} from './current-commit.ts';

/**
 * The soak plan: how many times each scenario runs, and with how many repetitions. Each run appends a line to
 * a record file, and a later invocation resumes with the missing runs. A failed run keeps its directory, with
 * all logs, journals and histories.
 */
const plan: readonly (readonly [scenario: string, repetitions: number, runs: number])[] = [
	['kill-loop', 50, 20],
	['failover', 50, 4],
	['full-cluster-crash', 5, 10],
	['successive-leader-crashes', 3, 10],
	['skip-slot', 5, 10],
	['abandoned-hole', 5, 10],
	['paused-leader', 10, 10],
	['isolated-rejoin', 5, 10],
	['message-loss', 20, 10],
	['asymmetric-partition', 1, 30],
	['wiped-disk', 2, 10],
	['replace-machine', 5, 10],
	['leader-leaves', 5, 10],
	['grow-under-load', 3, 10],
	['slow-disk', 200, 10],
	['small-heap', 50, 4],
	['reconnect-storm', 300, 10],
	['overload', 17, 4],
	['far-behind', 50, 5],
	['removal-amid-crashes', 4, 10],
	['slow-link', 10, 5],
];

/** A line of the record file. */
type SoakRecord = {
	readonly scenario: string;
	readonly rounds: number;
	/** End of the run, ISO 8601. */
	readonly at: string;
	readonly commit: string;
	readonly outcome: ScenarioOutcome;
	/** A one-sentence summary of the run, or the reason why it did not pass. */
	readonly seen: string;
	/** The number of acknowledged messages, summed over all phases. */
	readonly acknowledged: number;
	/** The longest outage that `ScenarioCluster.outageAfter` measured; null if there was none. */
	readonly longestOutageMs: number | null;
	/** The outage after each killed leader. Empty for scenarios other than `failover`. */
	readonly failoversMs: readonly number[];
	readonly seconds: number;
	readonly directory: string | null;
};

const names = plan.map(([name]) => name);
const {
	runs = Number.POSITIVE_INFINITY,
	minutes = Number.POSITIVE_INFINITY,
	only,
	record = 'data/soak.jsonl',
} = parseCommandLine({
	name: 'soak',
	description: 'Runs all scenarios many times, and records the outcome of each run.',
	flags: {
		runs: {
			valueName: 'N',
			type: integer(0, 100_000),
			description: 'stop after N runs (default: finish the plan)',
		},
		minutes: {valueName: 'N', type: integer(0, 100_000), description: 'start no new run after N minutes'},
		only: {valueName: 'SCENARIO', type: oneOf(...names), description: 'run only this scenario'},
		record: {valueName: 'FILE', type: path, description: 'file that records each run (data/soak.jsonl)'},
	},
});
mkdirSync(dirname(record), {recursive: true, mode: 0o700});
const lines = existsSync(record) ? readFileSync(record, 'utf8').trim().split('\n') : [];
const records = lines.filter(line => line !== '').map(line => JSON.parse(line) as SoakRecord);
const commit = currentCommit();

const shutdown = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => shutdown.abort());
const log = (line: string) => void process.stderr.write(`${line}\n`);
const deadlineMs = performance.now() + minutes * 60_000;
for (let count = 0; count < runs && performance.now() < deadlineMs; count++) {
	const [name, repetitions] = nextScenario() ?? [];
	if (name === undefined || repetitions === undefined) break;
	const scenario = allScenarios.find(each => each.name === name)!;
	const runOptions = {log: () => {}, signal: shutdown.signal};
	const run = toRecord(await runScenario(scenario, repetitions, runOptions), repetitions);
	if (shutdown.signal.aborted) break;
	appendFileSync(record, `${JSON.stringify(run)}\n`);
	records.push(run);
	const {outcome, seconds, seen, directory} = run;
	log(`${outcome} ${name}:${repetitions} (${seconds.toFixed(1)} s): ${seen}`);
	if (directory !== null) log(`  logs and journals: ${directory}`);
}

process.stdout.write(formatOutcomes());
process.stdout.write(formatSummary());
const hasFailed = records.some(({outcome}) => outcome !== 'PASS');
process.exitCode = shutdown.signal.aborted ? 130 : Number(hasFailed);

/**
 * Returns the plan entry with the smallest fraction of its runs completed, or undefined if the plan is
 * finished.
 */
function nextScenario() {
	const shares = plan
		.filter(([name]) => only === undefined || name === only)
		.map(row => ({row, share: records.filter(({scenario}) => scenario === row[0]).length / row[2]}));
	const next = shares.reduce((least, each) => (each.share < least.share ? each : least));
	return next.share < 1 ? next.row : undefined;
}

function toRecord(
	{scenario, outcome, seen, phases, durationSeconds, directory}: ScenarioResult,
	repetitions: number,
): SoakRecord {
	const outagesMs = phases.flatMap(({facts}) => facts.outagesMs);
	return {
		scenario,
		rounds: repetitions,
		at: new Date().toISOString(),
		commit,
		outcome,
		seen,
		acknowledged: phases.reduce((sum, {facts}) => sum + facts.acknowledged, 0),
		longestOutageMs: outagesMs.length === 0 ? null : Math.max(...outagesMs),
		failoversMs: scenario === 'failover' ? outagesMs : [],
		seconds: durationSeconds,
		directory,
	};
}

function formatOutcomes(): string {
	const outcomes: readonly ScenarioOutcome[] = ['PASS', 'FAIL', 'NOT SHOWN'];
	const rows = names.flatMap(name => {
		const own = records.filter(each => each.scenario === name);
		if (own.length === 0) return [];
		const repetitions = own.reduce((sum, {outcome, rounds}) => sum + (outcome === 'PASS' ? rounds : 0), 0);
		const {unit} = allScenarios.find(each => each.name === name)!.repetitions;
		const outageMs = Math.max(...own.map(each => each.longestOutageMs ?? 0));
		const counts = outcomes.map(outcome => own.filter(each => each.outcome === outcome).length);
		const acknowledged = own.reduce((sum, each) => sum + each.acknowledged, 0);
		return [
			[name, own.length, ...counts, acknowledged, `${outageMs} ms`, `${repetitions} ${unit}`].map(String),
		];
	});
	const head = ['scenario', 'runs', ...outcomes, 'acknowledged', 'longest outage', 'passed repetitions'];
	return `${formatTable([head, ...rows]).join('\n')}\n`;
}

/** Formats the total duration, dates and commits of all runs, and the quantiles of the `failover` outages. */
function formatSummary(): string {
	if (records.length === 0) return '';
	const commits = [...new Set(records.map(each => each.commit.slice(0, 10)))].join(', ');
	const seconds = records.reduce((sum, each) => sum + each.seconds, 0);
	const failoversMs = new LatencyHistogram();
	for (const ms of records.flatMap(each => each.failoversMs)) failoversMs.record(ms);
	const [p50, p99, longest] = [0.5, 0.99, 1].map(share => failoversMs.quantile(share));
	const period = `${records[0]!.at} to ${records.at(-1)!.at}`;
	const total = `${countOf(records.length, 'run')} in ${Math.round(seconds / 60)} min, ${period}, on ${commits}\n`;
	return p50 === null ? total : `${total}failovers: p50 ${p50} ms, p99 ${p99} ms, longest ${longest} ms\n`;
}
