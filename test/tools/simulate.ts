import {integer} from '../../source/chat/model/argument-types.ts';
import {countOf} from '../../source/common/text/count-of.ts';
import {type CampaignReport, campaign, type ProfileReport} from '../simulation/campaign.ts';
import {isReconfigurationProfile, type RunReport, simulate} from '../simulation/run.ts';
import {parseCommandLine} from './command-line.ts';

const tool = {
	name: 'simulate',
	description:
		'Runs seeded simulations of a whole cluster with faults. The same seed gives the same run. Exits with\ncode 1 if an invariant is violated.',
	flags: {
		seed: {
			valueName: 'S',
			type: integer(0, 4_294_967_295),
			description: 'the first seed (default: from the clock)',
		},
		runs: {
			valueName: 'N',
			type: integer(1, 1_000_000_000),
			description: 'number of runs, each with the next seed (1 with --seed, otherwise 200)',
		},
		minutes: {
			valueName: 'N',
			type: integer(1, 100_000),
			description: 'run for this long instead of a fixed number of runs',
		},
		verbose: {description: 'print everything that happens in a single run'},
		json: {description: 'print JSON'},
	},
} as const;
const flags = parseCommandLine(tool);
const seed = flags.seed ?? Date.now() % 1_000_000_000;
const runs = flags.runs ?? (flags.minutes ? Number.POSITIVE_INFINITY : flags.seed === undefined ? 200 : 1);
const isOk = runs === 1 ? await simulateOne() : await simulateMany();
process.exitCode = isOk ? 0 : 1;

async function simulateMany(): Promise<boolean> {
	const onProgress = (report: CampaignReport) =>
		log(`${countOf(report.runs, 'run')} starting at seed ${seed}, in ${Math.round(report.seconds)} s`);
	const report = await campaign({seed, runs, minutes: flags.minutes, onProgress});
	onProgress(report);
	if (flags.json) {
		print(JSON.stringify(report));
	} else {
		for (const line of report.profiles.flatMap(formatProfile)) print(line);
		for (const [name, times] of Object.entries(report.coverage))
			if (name.startsWith('expected failure')) print(`${name}, in ${times} runs`);
		// A failed run may have ended the campaign before it could cover everything.
		if (!report.ok && report.failedSeed === null)
			for (const name of report.missing) print(`FAIL never covered: ${name}`);
	}

	return report.ok;
}

async function simulateOne(): Promise<boolean> {
	const reader = flags.verbose && !flags.json ? (_kind: string, line: string) => print(line) : undefined;
	const report = await simulate({seed, isHashed: true, ...(reader && {reader})});
	if (flags.json) print(JSON.stringify({ok: report.ok, seed, runs: 1, profiles: [report]}));
	else for (const line of formatRun(report)) print(line);
	return report.ok;
}

function formatProfile(report: ProfileReport): string[] {
	const {profile, runs, failed, slots, events, viewsToHeal, viewsLater, slowestTicks, failures} = report;
	const verdict = failed === 0 ? 'ok  ' : 'FAIL';
	const chatFigures = [
		`${Math.round(slots / runs)} slots per run`,
		`at most ${countOf(viewsToHeal, 'view')} to recover and ${viewsLater} later`,
	];
	const figures = [
		countOf(runs, 'run'),
		`${failed} failed`,
		`${Math.round(events / runs)} events per run`,
		...(isReconfigurationProfile(profile) || profile === 'people' ? [] : chatFigures),
		`slowest result ${slowestTicks.toFixed(1)} ticks`,
	];
	return [
		`${verdict} ${profile.padEnd(9)} ${figures.join(', ')}`,
		...failures.map(failure => `     ${failure}`),
	];
}

function formatRun(report: RunReport): string[] {
	const {profile, variant, replicas, events, slots, lines, hash, failure} = report;
	const progress = isReconfigurationProfile(profile)
		? `${lines} commands`
		: `${slots} slots, ${lines} messages`;
	const healthy = report.healthyReplicas.map(id => `r${id}`).join(' ');
	const faults = report.permanentFaults.join(', ') || 'none';
	return [
		`seed ${seed}: ${profile}, ${variant}, n=${replicas}; ${events} events, ${progress}`,
		...(healthy ? [`healthy: ${healthy}; permanent faults: ${faults}`] : []),
		`hash ${hash}`,
		failure === null ? 'ok' : `${report.ok ? 'expected failure:' : 'FAIL'} ${failure}`,
	];
}

function print(line: string) {
	process.stdout.write(`${line}\n`);
}

function log(line: string) {
	process.stderr.write(`${line}\n`);
}
