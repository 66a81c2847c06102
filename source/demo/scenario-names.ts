/**
 * The names of all `paxos-chat demo` scenarios, in order. The first six cover the assignment's cases and its
 * bonus. They are listed separately because the scenario modules are slow to load.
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
