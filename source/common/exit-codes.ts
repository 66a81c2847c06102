/** The exit codes of the program, each with the line that explains it in the help. */
export const exitCodeTable = {
	success: [0, 'success'],
	failure: [1, 'failure'],
	usage: [2, 'invalid usage or cluster.json'],
	unreachable: [3, 'no replica could be reached'],
	unavailable: [4, 'replicas were reached, but there was no quorum'],
	diverged: [5, 'the logs have diverged'],
	storageLost: [6, 'storage is lost, damaged or out of date'],
	interrupted: [130, 'terminated by SIGINT'],
	terminated: [143, 'terminated by SIGTERM'],
} as const;

type Table = typeof exitCodeTable;

export const exitCodes = Object.fromEntries(
	Object.entries(exitCodeTable).map(([name, [code]]) => [name, code]),
) as {readonly [Name in keyof Table]: Table[Name][0]};

/** The exit code of an error. */
export type ExitCode = Table[Exclude<keyof Table, 'success' | 'interrupted' | 'terminated'>][0];
