import {isUtf8} from 'node:buffer';
import {fstatSync} from 'node:fs';
import {UsageError} from '../../source/common/errors.ts';
import {toUtf8} from '../../source/common/files/decode-text.ts';
import {sanitizeInput} from '../../source/screen/line-editor.ts';
import {log} from '../output.ts';
import {shownText} from './terminal-text.ts';

/** About 64 messages, which is well within the burst that the default write rate allows. */
const maxTextKibibytes = 256;
/** The limit of standard input before its progress meters and escape sequences are removed. */
const maxInputMebibytes = 8;
const adviceOnLength = 'shorten it, as with tail -n 200';

/**
 * Returns the text for `send`: the words or, without any, standard input. It is what a terminal would show,
 * without surrounding blank lines. Throws a UserError if there is no such text.
 */
export async function readText(words: readonly string[]): Promise<string> {
	const given = words.length > 0 ? joinWords(words) : await readInput();
	const text = sanitizeInput(shownText(given))
		.trimEnd()
		.replace(/^\s*\n/, '');
	if (text === '') throw new UsageError('the text is empty');
	if (Buffer.byteLength(text) > maxTextKibibytes * 1024)
		throw new UsageError(`the text is longer than ${maxTextKibibytes} KiB: ${adviceOnLength}`);
	return text;
}

/** Standard input stays unread, because it may belong to a `while read` loop, or never end. */
function joinWords(words: readonly string[]): string {
	const text = words.join(' ');
	// Node has replaced the bytes that are not UTF-8.
	if (text.includes('\ufffd'))
		throw new UsageError(
			'TEXT is not UTF-8, or has the character U+FFFD: convert it, as with iconv, or pipe it in',
		);
	if (!fstatSync(0).isCharacterDevice())
		log(
			'standard input is not read beside TEXT: write - as the only word to post it, or else add < /dev/null',
		);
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
		if (bytes > maxInputMebibytes * 1024 * 1024)
			throw new UsageError(`the input is longer than ${maxInputMebibytes} MiB: ${adviceOnLength}`);
	}

	const input = Buffer.concat(chunks);
	if (isUtf8(input) && !input.includes(0)) return input.toString();
	throw new UsageError(
		'the input is not text in UTF-8, or in UTF-16 with a byte order mark: convert it, as with iconv',
	);
}
