/** A line of input: its text, or why it is invalid. */
export type ReadLine = {readonly number: number} & ({readonly text: string} | {readonly problem: string});

const newline = 0x0a;
const carriageReturn = 0x0d;

/**
 * Splits a stream into lines, reading more only on demand. A line that exceeds `maxBytes` or is not valid
 * text yields a `problem` instead of a `text`, so memory use stays bounded. The final newline is optional.
 * A line with a NUL byte counts as text only with `allowsNul`.
 */
export async function* readLines(
	stream: AsyncIterable<string | Uint8Array>,
	maxBytes: number,
	{allowsNul = false} = {},
): AsyncGenerator<ReadLine> {
	let number = 0;
	let parts: Buffer[] = [];
	let bytes = 0;
	const append = (part: Buffer) => {
		bytes += part.length;
		// Keep one byte beyond the limit, for a trailing carriage return.
		if (bytes <= maxBytes + 1) parts.push(part);
	};
	const finish = (): ReadLine => {
		const line = decodeLine(++number, parts, bytes, maxBytes, allowsNul);
		parts = [];
		bytes = 0;
		return line;
	};

	for await (const chunk of stream) {
		let rest =
			typeof chunk === 'string'
				? Buffer.from(chunk)
				: Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
		for (let end = rest.indexOf(newline); end >= 0; end = rest.indexOf(newline)) {
			append(rest.subarray(0, end));
			yield finish();
			rest = rest.subarray(end + 1);
		}

		append(rest);
	}

	if (bytes > 0) yield finish();
}

function decodeLine(
	number: number,
	parts: readonly Buffer[],
	bytes: number,
	maxBytes: number,
	allowsNul: boolean,
): ReadLine {
	const line = Buffer.concat(parts);
	const hasReturn = bytes === line.length && line.at(-1) === carriageReturn;
	const length = hasReturn ? bytes - 1 : bytes;
	if (length > maxBytes) return {number, problem: `is ${length} bytes long, but the limit is ${maxBytes}`};
	if (!allowsNul && line.includes(0))
		return {number, problem: 'contains a NUL byte, as UTF-16 and binary files do'};
	try {
		return {number, text: utf8Decoder.decode(line.subarray(0, length))};
	} catch {
		return {number, problem: 'is not UTF-8'};
	}
}

/** Strips a byte order mark from each line, since concatenated files can contain several. */
const utf8Decoder = new TextDecoder('utf-8', {fatal: true});
