import {availableParallelism} from 'node:os';
import {coveragePoints} from './checkers/coverage.ts';
import {faultKinds} from './faults/fault-kinds.ts';
import {type ProfileName, profileNames, type RunConfig, type RunReport} from './run.ts';
import {simulateAll} from './worker-pool.ts';

/** Totals of all runs with the same fault profile. */
export type ProfileReport = ReturnType<typeof emptyReport>;

const emptyReport = (profile: ProfileName) => ({
	profile,
	ok: true,
	runs: 0,
	/** The first `maxFailuresShown` failures, each with its seed. */
	failures: [] as string[],
	failed: 0,
	/** The smallest number of events in a run. */
	leastEvents: Number.POSITIVE_INFINITY,
	events: 0,
	messages: 0,
	slots: 0,
	lines: 0,
	/** Maxima over all runs: view changes during and after recovery, and the longest client wait in ticks. */
	viewsToHeal: 0,
	viewsLater: 0,
	slowestTicks: 0,
});

export type CampaignReport = {
	readonly ok: boolean;
	readonly seed: number;
	readonly runs: number;
	readonly seconds: number;
	readonly profiles: readonly ProfileReport[];
	/** How often each kind of fault occurred. */
	readonly faults: Readonly<Record<string, number>>;
	/** For each coverage point and fault, the number of runs in which it occurred. */
	readonly coverage: Readonly<Record<string, number>>;
	/**
	 * The coverage points and faults that occurred in no run. Any entry fails a campaign of `fullCoverageRuns`
	 * or more.
	 */
	readonly missing: readonly string[];
	readonly failedSeed: number | null;
};

export type CampaignOptions = {
	/** The first seed. Later runs use consecutive seeds. */
	readonly seed: number;
	/** The number of runs. With Infinity, the campaign stops at the first failure. */
	readonly runs: number;
	readonly minutes?: number | undefined;
	/** Called with an interim report after the first run, and then every ten seconds. */
	readonly onProgress?: (report: CampaignReport) => void;
};

/** A campaign of this size must reach every coverage point. */
const fullCoverageRuns = 2000;
const progressIntervalMs = 10_000;
const maxFailuresShown = 10;
const faultPrefix = 'fault: ';

/** Simulates a range of seeds. */
export async function campaign(options: CampaignOptions): Promise<CampaignReport> {
	const {seed, runs, minutes = Number.POSITIVE_INFINITY, onProgress} = options;
	const startedAt = performance.now();
	const summary = new CampaignSummary(seed);
	let progressAt = startedAt;
	for await (const run of simulateAll(configs(seed, runs), availableParallelism())) {
		summary.add(run);
		const now = performance.now();
		if ((!run.ok && runs === Number.POSITIVE_INFINITY) || now > startedAt + minutes * 60_000) break;
		if (now < progressAt) continue;
		progressAt = now + progressIntervalMs;
		onProgress?.(summary.report((now - startedAt) / 1000));
	}

	return summary.report((performance.now() - startedAt) / 1000);
}

function* configs(seed: number, runs: number): Generator<RunConfig> {
	for (let index = 0; index < runs; index++) yield {seed: seed + index};
}

/** Accumulates the reports of a campaign, which may have a million runs. */
class CampaignSummary {
	readonly #seed: number;
	readonly #profiles = new Map<ProfileName, ProfileReport>();
	readonly #faults: Record<string, number> = {};
	readonly #coverage: Record<string, number> = {};
	#runs = 0;
	#failedSeed: number | null = null;

	constructor(seed: number) {
		this.#seed = seed;
	}

	add(run: RunReport): void {
		const {seed, profile, ok, failure, events, messages, slots, lines, views, slowest, coverage} = run;
		this.#runs++;
		const total = this.#profiles.get(profile) ?? emptyReport(profile);
		this.#profiles.set(profile, total);
		total.runs++;
		total.leastEvents = Math.min(total.leastEvents, events);
		total.events += events;
		total.messages += messages;
		total.slots += slots;
		total.lines += lines;
		for (const [name, times] of Object.entries(coverage)) {
			this.#coverage[name] = (this.#coverage[name] ?? 0) + 1;
			if (!name.startsWith(faultPrefix)) continue;
			const kind = name.slice(faultPrefix.length);
			this.#faults[kind] = (this.#faults[kind] ?? 0) + times;
		}

		if (ok) {
			total.viewsToHeal = Math.max(total.viewsToHeal, views.healing);
			total.viewsLater = Math.max(total.viewsLater, views.later);
			total.slowestTicks = Math.max(total.slowestTicks, slowest);
			return;
		}

		this.#failedSeed ??= seed;
		total.ok = false;
		total.failed++;
		if (total.failures.length < maxFailuresShown) total.failures.push(failure!);
	}

	report(seconds: number): CampaignReport {
		const expected = [...coveragePoints, ...Object.keys(faultKinds).map(kind => faultPrefix + kind)];
		const missing = expected.filter(name => !this.#coverage[name]);
		return {
			ok: this.#failedSeed === null && (this.#runs < fullCoverageRuns || missing.length === 0),
			seed: this.#seed,
			runs: this.#runs,
			seconds,
			profiles: profileNames.flatMap(profile => this.#profiles.get(profile) ?? []),
			faults: this.#faults,
			coverage: this.#coverage,
			missing,
			failedSeed: this.#failedSeed,
		};
	}
}
