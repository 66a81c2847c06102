import {isUtf8} from 'node:buffer';
import {stripVTControlCharacters} from 'node:util';
import {toUtf8} from '../../../source/common/decode-text.ts';
import {UsageError} from '../../../source/common/errors.ts';
import {sanitizeInput} from '../../../source/screen/line-editor.ts';

/** About 64 messages, which is well within the burst that the default write rate allows. */
const maxInputBytes = 256 * 1024;

/**
 * Returns the text for `send`: the words or, without any, standard input. It has no colour codes, control characters or
 * surrounding blank lines. Throws a UserError if there is no such text.
 */
export async function readText(words: readonly string[]): Promise<string> {
	const given = words.length > 0 ? words.join(' ') : await readInput();
	// An unfinished escape sequence must not swallow the lines after it.
	const text = sanitizeInput(given.replaceAll(/.+/g, line => stripVTControlCharacters(line)))
		.trimEnd()
		.replace(/^\s*\n/, '');
	if (text === '') throw new UsageError('the text is empty');
	return text;
}

async function readInput(): Promise<string> {
	if (process.stdin.isTTY)
		throw new UsageError(
			'TEXT is missing: write it after ROOM, or pipe it in; quote a text that starts with #',
		);
	const chunks: Buffer[] = [];
	let bytes = 0;
	for await (const chunk of toUtf8(process.stdin)) {
		chunks.push(chunk);
		bytes += chunk.length;
		if (bytes > maxInputBytes)
			throw new UsageError(
				`the input is longer than ${maxInputBytes / 1024} KiB: shorten it, as with tail -n 200`,
			);
	}

	const input = Buffer.concat(chunks);
	if (isUtf8(input) && !input.includes(0)) return input.toString();
	throw new UsageError(
		'the input is not text in UTF-8, or in UTF-16 with a byte order mark: convert it, as with iconv',
	);
}
