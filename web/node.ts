import {sha256} from '@noble/hashes/sha2.js';
import {Buffer} from 'buffer';
import {randomNumber} from './simulation/virtual-time.ts';

export {Buffer};

/** What the shared code needs of `node:crypto` and `node:perf_hooks`. The bundle has this file in their place. */
export const hash = (_algorithm: 'sha256', data: string | Uint8Array): string =>
	Buffer.from(sha256(typeof data === 'string' ? Buffer.from(data) : data)).toString('hex');

/** From the seed of the simulation: nothing here is a secret. */
export const randomBytes = (length: number): Buffer =>
	Buffer.from(Array.from({length}, () => Math.floor(randomNumber() * 256)));

/** Keeps all values, as a simulated load is small. */
export function createHistogram() {
	const values: number[] = [];
	return {
		record: (value: number) => void values.push(value),
		get count() {
			return values.length;
		},
		percentile: (percent: number) =>
			values.toSorted((one, other) => one - other)[Math.ceil((percent / 100) * values.length - 1e-9) - 1] ??
			0,
	};
}
