/**
 * Names of all scenarios of `paxos-chat demo`, in its order. The first six show the cases of the
 * assignment and its bonus. Apart from the scenarios, which take long to load.
 */
export const scenarioNames = [
	'normal-operation',
	'leader-crash',
	'successive-leader-crashes',
	'skip-slot',
	'message-loss',
	'kill-loop',
	'abandoned-hole',
	'failover',
	'full-cluster-crash',
	'paused-leader',
	'isolated-rejoin',
	'wiped-disk',
	'replace-machine',
	'leader-leaves',
	'grow-under-load',
] as const;
