/** The error of a violated invariant. */
export class InvariantError extends Error {}

/**
 * Throws if an invariant is violated. Assertions stay enabled in production, because a replica that violates
 * one must stop.
 */
export default function assert(condition: boolean, invariant: string): asserts condition {
	if (!condition) throw new InvariantError(`invariant violated: ${invariant}`);
}
