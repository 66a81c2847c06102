import {maxTextBytes} from '../../chat/protocol/limits.ts';
import {parseLines} from '../../chat/text/markdown.ts';
import {graphemesOf} from '../text-pieces.ts';

const bytesOf = (text: string): number => Buffer.byteLength(text);

/** Returns why a text is too long for an edit, which cannot be split, or null if it fits. */
export const refusalOfEdit = (text: string): string | null =>
	bytesOf(text) > maxTextBytes
		? `this edit has ${bytesOf(text)} bytes, but a message holds ${maxTextBytes}: shorten it`
		: null;

/**
 * Splits a text into messages of at most `maxTextBytes`: between lines if possible, otherwise between words
 * or graphemes. A part that starts inside a code block repeats the opening fence. Blank parts are dropped.
 */
export function splitMessage(message: string): readonly string[] {
	if (bytesOf(message) <= maxTextBytes) return [message];
	const parts: string[] = [];
	let part = '';
	let bytes = 0;
	for (const {text, kind, fence} of parseLines(message)) {
		const reopening = fence === null ? '' : `${fence}\n`;
		for (const piece of piecesOf(`${text}\n`, maxTextBytes - bytesOf(reopening))) {
			if (bytes + bytesOf(piece) > maxTextBytes) {
				parts.push(part);
				// The end of a message implicitly closes its code block.
				part = kind === 'closing' ? '' : reopening;
				bytes = bytesOf(part);
				if (kind === 'closing') break;
			}

			part += piece;
			bytes += bytesOf(piece);
		}
	}

	return [...parts, part].map(each => each.replace(/\n$/, '')).filter(each => each.trim() !== '');
}

/**
 * Ways to split text, from coarse to fine: into words, graphemes, or code points if a single grapheme is too
 * long.
 */
const splitters: ReadonlyArray<(text: string) => readonly string[]> = [
	text => text.split(/(?<=\s)(?=\S)/),
	graphemesOf,
	text => Array.from(text),
];

const piecesOf = (text: string, maxBytes: number, level = 0): readonly string[] =>
	bytesOf(text) <= maxBytes
		? [text]
		: splitters[level]!(text).flatMap(each => piecesOf(each, maxBytes, level + 1));
