/**
 * The parts of `node:crypto`, `node:zlib` and `node:perf_hooks` that shared code uses. They replace these
 * modules in the bundle.
 */

import {hmac} from '@noble/hashes/hmac.js';
import {sha256} from '@noble/hashes/sha2.js';
import {Buffer} from 'buffer';
import {buf as signedCrc32} from 'crc-32';
import {randomNumber} from '../playground/simulation/virtual-time.ts';

export {Buffer};

type Data = string | Uint8Array;
type Hasher = {update(data: Uint8Array): unknown; digest(): Uint8Array};
type HexHasher = {update(data: Data): HexHasher; digest(encoding: 'hex'): string};

function withHexDigest(hasher: Hasher): HexHasher {
	const wrapper: HexHasher = {
		update(data) {
			hasher.update(typeof data === 'string' ? Buffer.from(data) : data);
			return wrapper;
		},
		digest: encoding => Buffer.from(hasher.digest()).toString(encoding),
	};
	return wrapper;
}

export const createHash = (_algorithm: 'sha256'): HexHasher => withHexDigest(sha256.create());

export const createHmac = (_algorithm: 'sha256', key: Uint8Array): HexHasher =>
	withHexDigest(hmac.create(sha256, key));

export const hash = (algorithm: 'sha256', data: Data): string =>
	createHash(algorithm).update(data).digest('hex');

/** This comparison is not constant-time, which is fine because a simulated cluster has no secrets. */
export const timingSafeEqual = (one: Buffer, other: Buffer): boolean => one.equals(other);

export const crc32 = (data: Uint8Array, seed = 0): number => signedCrc32(data, seed) >>> 0;

/** Returns bytes derived from the simulation's seed. They are not cryptographically secure. */
export const randomBytes = (length: number): Buffer =>
	Buffer.from(Array.from({length}, () => Math.floor(randomNumber() * 256)));

/** Returns a histogram that stores every value, which is affordable because simulated loads are small. */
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
