import type {ScenarioSummary} from '../scenario-names.ts';
import type {ScenarioCluster} from './scenario-cluster.ts';
import type {TestCluster, TestClusterOptions} from './test-cluster.ts';

/** An end-to-end test written as a sequence of actions and checks. It runs on real processes by default. */
export type Scenario<Cluster extends ScenarioCluster = TestCluster> = ScenarioSummary & {
	/** Resolves with a one-sentence summary, or rejects with the reason why the scenario did not pass. */
	run(runPhase: RunPhase<Cluster>, repetitions: number): Promise<string>;
};

/**
 * Runs one phase of a scenario on a fresh cluster. Afterwards, stops the clients and checks their
 * acknowledged messages against the logs of all replicas.
 */
export type RunPhase<Cluster extends ScenarioCluster = TestCluster> = (
	options: TestClusterOptions,
	run: (cluster: Cluster) => Promise<string>,
) => Promise<string>;

type SingleClusterDefinition<Cluster extends ScenarioCluster> = Omit<Scenario, 'run'> & {
	/** Cluster options. The default is a cluster of three replicas. */
	readonly options?: Partial<TestClusterOptions>;
	/** Runs the steps of the scenario once the cluster has started. */
	run(cluster: Cluster, repetitions: number): Promise<string>;
};

/** Defines a scenario with a single phase. */
export const singleClusterScenario = <Cluster extends ScenarioCluster = TestCluster>({
	run,
	options,
	...scenario
}: SingleClusterDefinition<Cluster>): Scenario<Cluster> => ({
	...scenario,
	run: (runPhase, repetitions) => runPhase({f: 1, ...options}, cluster => run(cluster, repetitions)),
});
