/**
 * Turns the bytes of files and of standard input into text. Windows programs often save UTF-16, with a byte
 * order mark.
 */
import {getBOMEncoding, legacyHookDecode} from '@exodus/bytes/encoding-lite.js';
import {UsageError} from '../errors.ts';

/** Decodes UTF-8, or what a byte order mark announces, and drops the mark. Invalid bytes become U+FFFD. */
export const decodeText = (bytes: Uint8Array): string => legacyHookDecode(bytes);

/** Thrown for input that has the byte order mark of UTF-16, but other content. Exit code 2. */
export class InvalidUtf16Error extends UsageError {
	constructor() {
		super('the input is not valid UTF-16', {advice: 'save it as UTF-8'});
	}
}

const markBytes = 2;

/**
 * Converts a stream to UTF-8 if it starts with the byte order mark of UTF-16, and passes on any other
 * unchanged. Replaces nothing, but throws an InvalidUtf16Error.
 */
export async function* toUtf8(stream: AsyncIterable<string | Uint8Array>): AsyncGenerator<Buffer> {
	let pending = Buffer.alloc(0);
	let convert: ReturnType<typeof converterFor> | undefined;
	for await (const chunk of stream) {
		const bytes =
			typeof chunk === 'string'
				? Buffer.from(chunk)
				: Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
		if (convert) yield convert(bytes);
		else {
			pending = Buffer.concat([pending, bytes]);
			if (pending.length < markBytes) continue;
			convert = converterFor(pending);
			yield convert(pending);
		}
	}

	yield convert?.(Buffer.alloc(0), true) ?? pending;
}

function converterFor(start: Buffer): (bytes: Buffer, isLast?: boolean) => Buffer {
	const encoding = getBOMEncoding(start) ?? 'utf-8';
	if (encoding === 'utf-8') return bytes => bytes;
	const decoder = new TextDecoder(encoding, {fatal: true});
	return (bytes, isLast = false) => {
		try {
			return Buffer.from(decoder.decode(bytes, {stream: !isLast}));
		} catch {
			throw new InvalidUtf16Error();
		}
	};
}
