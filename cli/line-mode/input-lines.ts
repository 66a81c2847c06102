import {InvalidUtf16Error, toUtf8} from '../../source/common/files/decode-text.ts';
import {log} from '../output.ts';

/** A line of input: its text, or why it is invalid and how it starts. */
export type ReadLine = {readonly number: number} & (
	| {readonly text: string}
	| {readonly problem: string; readonly start: string}
);

const newline = 0x0a;
const carriageReturn = 0x0d;
const startBytes = 32;

/**
 * Splits a stream into lines, reading more only on demand. A line that exceeds `maxBytes` or is not valid
 * text yields a `problem` instead of a `text`, so memory use stays bounded. The final newline is optional.
 */
export async function* readLines(
	stream: AsyncIterable<string | Uint8Array>,
	maxBytes: number,
): AsyncGenerator<ReadLine> {
	let number = 0;
	let parts: Buffer[] = [];
	let bytes = 0;
	const append = (part: Buffer) => {
		bytes += part.length;
		// Keep one byte beyond the limit, for a trailing carriage return.
		const room = maxBytes + 1 - (bytes - part.length);
		if (room > 0) parts.push(part.subarray(0, room));
	};
	const finish = (): ReadLine => {
		const line = decodeLine(++number, parts, bytes, maxBytes);
		parts = [];
		bytes = 0;
		return line;
	};

	try {
		for await (let rest of toUtf8(stream)) {
			for (let end = rest.indexOf(newline); end >= 0; end = rest.indexOf(newline)) {
				append(rest.subarray(0, end));
				yield finish();
				rest = rest.subarray(end + 1);
			}

			append(rest);
		}
	} catch (error) {
		if (!(error instanceof InvalidUtf16Error)) throw error;
		const problem = 'starts a part that is not valid UTF-16, where reading stopped';
		yield {number: number + 1, start: '', problem};
		return;
	}

	if (bytes > 0) yield finish();
}

function decodeLine(number: number, parts: readonly Buffer[], bytes: number, maxBytes: number): ReadLine {
	const line = Buffer.concat(parts);
	const invalid = (problem: string) => ({number, start: line.toString('utf8', 0, startBytes), problem});
	const hasReturn = bytes === line.length && line.at(-1) === carriageReturn;
	const length = hasReturn ? bytes - 1 : bytes;
	if (length > maxBytes) return invalid(`is ${length} bytes long, but the limit is ${maxBytes}`);
	if (line.includes(0))
		return invalid('contains a NUL byte, as binary files and UTF-16 without a byte order mark do');
	try {
		return {number, text: utf8Decoder.decode(line.subarray(0, length))};
	} catch {
		return invalid('is not UTF-8');
	}
}

/** Strips a byte order mark from each line, since concatenated files can contain several. */
const utf8Decoder = new TextDecoder('utf-8', {fatal: true});

/** Reads the input of --read-only to its end, so that its writer does not block, and no shell runs it. */
export async function ignoreInput(stream: AsyncIterable<string | Uint8Array>): Promise<void> {
	let hasWarned = false;
	for await (const _ of stream) {
		if (!hasWarned) log('input is ignored: --read-only sends nothing');
		hasWarned = true;
	}
}
