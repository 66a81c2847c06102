/** Characters of one, two, three and four bytes. The last one is a surrogate pair. */
const sample = 'naïve 王🦜';
const sampleBytes = Buffer.byteLength(sample);

/** Returns a text that takes exactly `bytes` in UTF-8, and whose `length` is about two thirds of that. */
export const textOfBytes = (bytes: number): string =>
	sample.repeat(Math.floor(bytes / sampleBytes)) + '.'.repeat(bytes % sampleBytes);

/**
 * A character for each length in UTF-8. A text of only one of them is the worst case for some estimate of its
 * size.
 */
export const characterOfEachWidth = ['a', 'ï', '王', '🦜'];
