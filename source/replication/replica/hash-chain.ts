import {createHash, hash} from 'node:crypto';

/**
 * The start of the hash chain over a log: h(0) is 64 zeros, and h(s) is the SHA-256, in hex, of h(s-1)
 * followed by the state machine's record of slot s. Every slot extends the chain, so replicas can be compared
 * at any slot.
 */
export const chainStart = '0'.repeat(64);

/** Returns the hash after a slot, given the previous hash and the state machine's record of the slot. */
export function nextHash(previous: string, lines: string | Buffer): string {
	// The one-shot `hash` is five times as fast as creating a Hash object.
	if (typeof lines === 'string') return hash('sha256', previous + lines);
	const length = chainStart.length + lines.length;
	if (length > scratch.length) return createHash('sha256').update(previous).update(lines).digest('hex');
	// Concatenate in a reused buffer, because the garbage collector is slow to free off-heap memory.
	scratch.write(previous, 'latin1');
	scratch.set(lines, chainStart.length);
	return hash('sha256', scratch.subarray(0, length));
}

const scratch = Buffer.allocUnsafeSlow(65_536);
