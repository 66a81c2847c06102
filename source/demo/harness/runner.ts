import {mkdtemp, rm} from 'node:fs/promises';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import {ClusterFiles} from './cluster-files.ts';
import {NoVerdictError, type ScenarioOutcome} from './expectations.ts';
import type {RunPhase, Scenario} from './scenario.ts';
import {type PhaseFacts, TestCluster, type TestClusterContext} from './test-cluster.ts';

export type ScenarioResult = {
	readonly scenario: string;
	readonly outcome: ScenarioOutcome;
	/** A one-sentence summary of the run, or the reason why the scenario did not pass. */
	readonly seen: string;
	/** The phases that ran to completion. */
	readonly phases: ReadonlyArray<{readonly title: string; readonly facts: PhaseFacts}>;
	readonly durationSeconds: number;
	/** The directory kept for debugging a scenario that did not pass. Null if it passed or was aborted. */
	readonly directory: string | null;
};

export type RunnerOptions = TestClusterContext & {
	/** Aborts the scenario and kills its processes. */
	readonly signal?: AbortSignal;
};

/** Runs a scenario in a temporary directory. */
export async function runScenario(
	scenario: Scenario,
	repetitions: number,
	options: RunnerOptions,
): Promise<ScenarioResult> {
	const {log, signal} = options;
	const startedAt = performance.now();
	const directory = await mkdtemp(join(tmpdir(), `paxos-chat-${scenario.name}-`));
	const phases: Array<ScenarioResult['phases'][number]> = [];
	const runPhase: RunPhase = async (phaseOptions, run) => {
		signal?.throwIfAborted();
		const {title} = phaseOptions;
		const prefix = title === undefined ? scenario.name : `${scenario.name}, ${title}`;
		const context = {...options, log: (line: string) => log(`${prefix}: ${line}`)};
		const phaseDirectory = join(directory, `phase-${phases.length + 1}`);
		const files = await ClusterFiles.create(phaseOptions, phaseDirectory);
		const cluster = new TestCluster(phaseOptions, files, context);
		const onAbort = () => cluster.abort(new Error('the scenario was aborted'));
		signal?.addEventListener('abort', onAbort, {once: true});
		try {
			await cluster.start();
			const seen = await run(cluster);
			phases.push({title: cluster.title, facts: await cluster.finish()});
			return seen;
		} catch (error) {
			if (title !== undefined && error instanceof Error) error.message = `${title}: ${error.message}`;
			throw error;
		} finally {
			signal?.removeEventListener('abort', onAbort);
			await cluster.close();
		}
	};
	let outcome: ScenarioOutcome = 'PASS';
	const seen = await scenario.run(runPhase, repetitions).catch((error: Error) => {
		outcome = error instanceof NoVerdictError ? 'NOT SHOWN' : 'FAIL';
		return error.message;
	});
	const keepsDirectory = outcome !== ('PASS' as ScenarioOutcome) && !signal?.aborted;
	if (!keepsDirectory) await rm(directory, {recursive: true});
	return {
		scenario: scenario.name,
		outcome,
		seen,
		phases,
		durationSeconds: Math.round((performance.now() - startedAt) / 100) / 10,
		directory: keepsDirectory ? directory : null,
	};
}
