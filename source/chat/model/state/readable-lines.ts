/** The part of some lines of chat.jsonl that a reader may see. */
export type ReadableLines = {
	readonly bytes: Buffer;
	/** The positions of the messages that were left out. */
	readonly hidden: ReadonlySet<number>;
};

const lineStart = '{"position":';
/** No text can imitate this, because quotes are escaped. */
const readersKey = Buffer.from('"readers":[');
const [newline, quote, openingBracket, closingBracket] = [0x0a, 0x22, 0x5b, 0x5d];

/**
 * Leaves out the private messages for whose readers `mayRead` is false. Their texts are skipped
 * without being decoded, so the time that a search of the result takes cannot depend on them. Overwrites
 * `bytes`, whose memory the result shares.
 */
export function readableLines(
	bytes: Buffer,
	mayRead: (readers: readonly string[]) => boolean,
): ReadableLines {
	const hidden = new Set<number>();
	let [keptBytes, keptFrom] = [0, 0];
	const keepUntil = (end: number) => {
		if (keptBytes < keptFrom) bytes.copyWithin(keptBytes, keptFrom, end);
		keptBytes += end - keptFrom;
	};

	for (let list = findReaders(bytes, 0); list !== -1; ) {
		const start = bytes.lastIndexOf(newline, list) + 1;
		const end = bytes.indexOf(newline, list) + 1 || bytes.length;
		const head = bytes.toString('latin1', start, bytes.indexOf(closingBracket, list));
		if (!mayRead(head.slice(list - start + 1, -1).split('","'))) {
			hidden.add(Number(head.slice(lineStart.length, head.indexOf(','))));
			keepUntil(start);
			keptFrom = end;
		}

		list = findReaders(bytes, end);
	}

	keepUntil(bytes.length);
	return {bytes: bytes.subarray(0, keptBytes), hidden};
}

/** Returns the offset after the opening bracket of the next list of readers, or -1 if there is none. */
function findReaders(bytes: Buffer, from: number): number {
	// Brackets are rare, and finding a single byte is many times faster than finding the key.
	for (let at = bytes.indexOf(openingBracket, from); at !== -1; at = bytes.indexOf(openingBracket, at + 1)) {
		const start = at + 1 - readersKey.length;
		let matched = 0;
		while (matched < readersKey.length && bytes[start + matched] === readersKey[matched]) matched++;
		if (matched === readersKey.length) return at + 1;
		// The key starts with a quote, so skip any brackets before the next one.
		at = bytes.indexOf(quote, at);
		if (at === -1) break;
	}

	return -1;
}
