export type ScenarioSummary = {
	readonly name: string;
	/** A one-sentence description, shown in the help and when the scenario starts. */
	readonly description: string;
	/** The unit and default of the count that may follow the name, as in `kill-loop:20`. */
	readonly repetitions: {readonly unit: string; readonly defaultCount: number};
};

/**
 * All `paxos-chat demo` scenarios, in order. The first six cover the assignment's cases and its bonus. They
 * are described here because the scenario modules are slow to load.
 */
const summaries = {
	'normal-operation': {
		description: '16 client processes send at once; every replica holds the same log, byte for byte',
		repetitions: {unit: 'messages per client, on average', defaultCount: 200},
	},
	'leader-crash': {
		description:
			'kill -9 of the leader under load; replica 1 takes over, retries are answered from the session table',
		repetitions: {
			unit: 'maximum extra kills until a retry is answered from the session table',
			defaultCount: 4,
		},
	},
	'successive-leader-crashes': {
		description: 'each new leader is killed too, f times; the service keeps running',
		repetitions: {unit: 'f', defaultCount: 2},
	},
	'skip-slot': {
		description: 'the leader skips a slot and dies; the next one fills the hole with a no-op',
		repetitions: {unit: 'skipped slots', defaultCount: 1},
	},
	'message-loss': {
		description: 'every replica drops a fraction of the messages from its peers, under load',
		repetitions: {unit: 'percent of lost packets', defaultCount: 20},
	},
	'kill-loop': {
		description: 'random kill -9 and restarts under load, with f + 1 replicas up at all times',
		repetitions: {unit: 'kills', defaultCount: 100},
	},
	'abandoned-hole': {
		description: 'the leader skips a slot, and nobody kills it: the other replicas replace it after a while',
		repetitions: {unit: 'skipped slots per phase', defaultCount: 1},
	},
	failover: {
		description:
			'the leader is killed repeatedly under load; the service is back within a second after 99 of 100 kills',
		repetitions: {unit: 'killed leaders', defaultCount: 10},
	},
	'full-cluster-crash': {
		description: 'all replicas are killed at once under load and restarted',
		repetitions: {unit: 'crashes', defaultCount: 3},
	},
	'paused-leader': {
		description:
			'the leader is paused with SIGSTOP for one, three and ten election timeouts, and resumes as a stale leader',
		repetitions: {unit: 'pauses of each length', defaultCount: 1},
	},
	'isolated-rejoin': {
		description:
			'a follower is isolated for three election timeouts under load and rejoins; the view does not change',
		repetitions: {unit: 'isolations', defaultCount: 2},
	},
	'wiped-disk': {
		description:
			'rm -rf of a replica: it refuses to start or has no vote, so it cannot help overturn an earlier decision',
		repetitions: {unit: 'starts with a wiped directory in the first phase', defaultCount: 1},
	},
	'replace-machine': {
		description:
			'the machine of the leader is lost for good and replaced at a new address; then the next leader dies',
		repetitions: {unit: 'replaced machines', defaultCount: 1},
	},
	'leader-leaves': {
		description: 'the leader is replaced by another machine under load, and then switched off',
		repetitions: {unit: 'replaced leaders', defaultCount: 1},
	},
	'grow-under-load': {
		description: 'two replicas are added, the five survive two failures, and then two others are removed',
		repetitions: {unit: 'times', defaultCount: 1},
	},
} satisfies Record<string, Omit<ScenarioSummary, 'name'>>;

type ScenarioName = keyof typeof summaries;

export const scenarioNames = Object.keys(summaries) as readonly ScenarioName[];

export const summaryOf = (name: ScenarioName): ScenarioSummary => ({name, ...summaries[name]});
