/**
 * Accepts a whole number from 0, small enough that adding 1 is exact. For data from files and from the
 * network. Refuses -0, which JSON can express and this program never writes.
 */
export const isCount = (value: unknown): value is number =>
	typeof value === 'number' &&
	Number.isSafeInteger(value) &&
	value >= 0 &&
	value < Number.MAX_SAFE_INTEGER &&
	!Object.is(value, -0);

/** Whether a value is 128 bits in hex, like a nonce or the id of a storage directory. */
export const isRandomId = (value: unknown): value is string =>
	typeof value === 'string' && /^[0-9a-f]{32}$/.test(value);
