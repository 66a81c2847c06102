/** A known bug that seeds of the node still run into. */
export type ExpectedFailure = {
	readonly name: string;
	/** Matches the failure of a run, including its description in parentheses. */
	readonly pattern: RegExp;
	/** A run of the mix `nodeMoves` that shows it. The test fails once this run passes, so that a fixed bug leaves the list. */
	readonly example: {readonly seed: number; readonly replicas: number};
};

export const expectedFailures: readonly ExpectedFailure[] = [
	{
		// The old member counts its successor as caught up, hands over and stops, before the successor has the
		// slot that ends the epoch. Nobody is left who could send it.
		name: 'a hand-over is not confirmed',
		pattern: /^liveness: .*\(nodeMoves, /,
		example: {seed: 4, replicas: 1},
	},
];
