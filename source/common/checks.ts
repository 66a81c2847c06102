/**
 * Returns whether an untrusted value is a non-negative integer that can safely be incremented. Rejects -0,
 * which JSON can express but this program never writes.
 */
export const isCount = (value: unknown): value is number =>
	typeof value === 'number' &&
	Number.isSafeInteger(value) &&
	value >= 0 &&
	value < Number.MAX_SAFE_INTEGER &&
	!Object.is(value, -0);

/** Returns whether a value is 128 bits in hex, such as a nonce or a storage id. */
export const isRandomId = (value: unknown): value is string =>
	typeof value === 'string' && /^[0-9a-f]{32}$/.test(value);
