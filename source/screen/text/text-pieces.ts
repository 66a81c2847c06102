/**
 * Segmenting and measuring text by Unicode's rules is slow, but most characters never join their neighbours.
 * Text is therefore cut into short pieces that can be handled independently, and whose results are cached.
 */
import {loadStringWidth} from '../../chat/model/text/packages.cjs';
import {rememberTexts} from './remember-texts.ts';

/** Matches a colour or style (SGR), or the start or end of a hyperlink (OSC 8). */
export const styleOrLink = /\u001b\[[\d;]*m|\u001b\]8;[!-~]*\u0007/g;

/** A superset of the characters that can share a grapheme cluster with any neighbour (UAX #29). */
const joining =
	/[\p{M}\p{Cf}\r\u0d4e\u0e33\u0eb3\u1100-\u11ff\ua960-\ua97f\ud7b0-\udfff\uff9e\uff9f\u{10000}-\u{10ffff}]/u;
const unit = `(?:${styleOrLink.source}|.)`;
const piece = new RegExp(`${unit}(?:(?:(?<=${joining.source})|(?=${joining.source}))${unit})*`, 'gsu');

/**
 * Cuts a text into pieces without splitting a grapheme cluster, a style or a link. Most pieces are one
 * character.
 */
export const piecesOf = (text: string): readonly string[] => text.match(piece) ?? [];

/** Caches a function of a piece. In V8, a longer substring would keep the whole of its text in memory. */
export const rememberPieces = <Result>(compute: (piece: string) => Result): ((piece: string) => Result) =>
	rememberTexts(compute, {maxCount: 10_000, maxLength: 12});

/**
 * Whether a text has only characters of one column: ASCII, Latin, Greek, Cyrillic, box drawing and common
 * symbols.
 */
export const isNarrow = (text: string): boolean =>
	/^[ -~\u00c0-\u02af\u0370-\u0482\u048a-\u052f\u2500-\u25fc·∅⌂✗✓↑↻…]*$/.test(text);

let stringWidth: ((text: string) => number) | undefined;

const widthOfPiece = rememberPieces(text => {
	stringWidth ??= loadStringWidth();
	return stringWidth(text);
});

/** Returns the width that `string-width` gives a text without escape sequences. */
export const measure = (text: string): number =>
	isNarrow(text) ? text.length : piecesOf(text).reduce((sum, each) => sum + widthOfPiece(each), 0);

/** Created on first use, because it loads Unicode's rules. */
let segmenter: Intl.Segmenter | undefined;

export function segmentsOf(text: string): Intl.Segments {
	segmenter ??= new Intl.Segmenter(undefined, {granularity: 'grapheme'});
	return segmenter.segment(text);
}

const graphemesOfPiece = rememberPieces(text => Array.from(segmentsOf(text), ({segment}) => segment));

export const graphemesOf = (text: string): readonly string[] =>
	joining.test(text)
		? piecesOf(text).flatMap(each => (each.length === 1 ? each : graphemesOfPiece(each)))
		: text.split('');
