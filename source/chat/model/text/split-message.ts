import {maxTextBytes} from '../protocol/limits.ts';
import {type MarkdownLine, parseLines} from './markdown.ts';

const bytesOf = (text: string): number => Buffer.byteLength(text);

/**
 * Splits a text into messages of at most 4,096 bytes: between lines if possible, otherwise between words or
 * graphemes. A part that starts inside a code block repeats the opening fence, and the blank parts of a long
 * text are dropped. With `isCode`, each part is a code block of its own, whose fences no line of the text can
 * close.
 *
 * Submit the parts one by one, and stop at the first that is not `ok`.
 */
export function splitMessage(
	text: string,
	{isCode = false}: {readonly isCode?: boolean | undefined} = {},
): readonly string[] {
	if (isCode) return splitCode(text);
	return bytesOf(text) <= maxTextBytes ? [text] : joinIntoParts(parseLines(text), maxTextBytes);
}

function splitCode(code: string): readonly string[] {
	// A fence has at most ten backticks, so only indentation keeps a line of ten from closing the block.
	const lines = code.split('\n').map(line => line.replace(/^ {0,3}`{10}\s*$/, '    $&'));
	let fence = '```';
	while (fence.length < 10 && code.includes(fence)) fence += '`';
	return joinIntoParts(
		lines.map(text => ({text, kind: 'code', fence: null})),
		maxTextBytes - 2 * bytesOf(`${fence}\n`),
	).map(part => `${fence}\n${part}\n${fence}`);
}

function joinIntoParts(lines: readonly MarkdownLine[], maxBytes: number): readonly string[] {
	const parts: string[] = [];
	let part = '';
	let bytes = 0;
	for (const {text, kind, fence} of lines) {
		const reopening = fence === null ? '' : `${fence}\n`;
		for (const piece of piecesOf(`${text}\n`, maxBytes - bytesOf(reopening))) {
			if (bytes + bytesOf(piece) > maxBytes) {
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
 * Segments a text in short windows, because the time that `Intl.Segmenter` takes grows faster than its input.
 */
function splitGraphemes(text: string): readonly string[] {
	const segmenter = new Intl.Segmenter();
	const graphemes: string[] = [];
	for (const [window] of text.matchAll(/.{1,256}/gsu))
		for (const {segment} of segmenter.segment((graphemes.pop() ?? '') + window)) graphemes.push(segment);
	return graphemes;
}

/**
 * Ways to split text, from coarse to fine: into words, graphemes, or code points if a grapheme is too long.
 */
const splitters: ReadonlyArray<(text: string) => readonly string[]> = [
	text => text.split(/(?<=\s)(?=\S)/),
	splitGraphemes,
	text => Array.from(text),
];

const piecesOf = (text: string, maxBytes: number, level = 0): readonly string[] =>
	bytesOf(text) <= maxBytes
		? [text]
		: splitters[level]!(text).flatMap(each => piecesOf(each, maxBytes, level + 1));
