/**
 * A lock with fencing tokens. Pass `...createLocks()` to `startNode`, and call `await node.submit({name:
 * 'cron', owner: 'alice', ms: 30_000})`.
 *
 * A client may stall and resume after its lock has expired. Each grant therefore carries an increasing token,
 * and the protected resource rejects any token lower than the highest it has seen. A plain counter could go
 * backwards after a recovery, so the token starts with the generation. Generations are derived from timestamps,
 * so this assumes that the clock has advanced since the last recovery.
 */
export function createLocks() {
	let state = {locks: new Map(), grants: 0n};
	return {
		/** Returns the token, or null if another owner holds the lock. `ms: 0` releases it. */
		apply({name, owner, ms}, {time, generation}) {
			const lock = state.locks.get(name);
			if (lock && lock.owner !== owner && lock.until > time) return null;
			if (ms === 0) state.locks.delete(name);
			else state.locks.set(name, {owner, until: time + ms});
			return (BigInt(generation) << 64n) + ++state.grants;
		},
		snapshot: () => state,
		restore: snapshot => (state = snapshot),
	};
}
