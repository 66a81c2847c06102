import {hash} from 'node:crypto';

/**
 * Start of the hash chain over a log: h(0) is 64 zeros, and h(s) is the SHA-256, in hex, of h(s-1) followed by
 * the lines of slot s. Every slot has a line, so that replicas can be compared after any slot.
 */
export const chainStart = '0'.repeat(64);

/** Returns the hash after a slot. `lines`: the state machine's record of it. */
export function nextHash(previous: string, lines: string | Buffer): string {
	// In one call, because an object for each hash would take five times as long.
	if (typeof lines === 'string') return hash('sha256', previous + lines);
	const length = chainStart.length + lines.length;
	// Joined in the same memory each time, because memory outside the JavaScript heap is freed late.
	if (length > memory.length) memory = Buffer.allocUnsafeSlow(2 * length);
	memory.write(previous, 'latin1');
	memory.set(lines, chainStart.length);
	return hash('sha256', memory.subarray(0, length));
}

let memory = Buffer.allocUnsafeSlow(1024);
