import {safeText} from '../../../source/common/safe-text.ts';
import {searchable} from '../../../source/common/searchable.ts';
import {glyphs} from '../glyphs.ts';
import {graphemesOf, type Row, span, wrapText} from '../text-rows.ts';
import type {Tone} from '../theme.ts';

/**
 * `plain` is for the program's own lines. The others are for text that a person wrote, which folds if it is
 * long.
 */
export type TextFormat = 'plain' | 'folded' | 'expanded';

type TextOptions = {
	/** Available columns. */
	readonly width: number;
	readonly tone: Tone;
	readonly format: TextFormat;
	/** The query to highlight, normalized by `searchable`; empty for none. */
	readonly searchText: string;
};

/**
 * Sanitizes and lays out the untrusted text of one message. Every line after the first starts with a gutter,
 * so that the text cannot imitate another message.
 */
export function renderText(text: string, {width, tone, searchText}: TextOptions): readonly Row[] {
	return safeText(text.replace(/^\n+|\n+$/g, ''))
		.split('\n')
		.flatMap((line, index) => {
			const gutter = index === 0 ? '' : `${glyphs.gutter} `;
			return wrapText(line, Math.max(8, width - gutter.length)).map(
				(piece): Row => [
					...(gutter === '' ? [] : [span(gutter, 'dim')]),
					...highlightMatches(piece, searchText, tone),
				],
			);
		});
}

/** Marks what was found. Its length can differ from that of the query: `ß` and `SS` are the same. */
function highlightMatches(text: string, searchText: string, tone: Tone): Row {
	if (searchText === '' || !searchable(text).includes(searchText)) return [span(text, tone)];
	const graphemes = graphemesOf(text);
	const ends: number[] = [];
	let folded = '';
	for (const grapheme of graphemes) {
		folded += searchable(grapheme);
		ends.push(folded.length);
	}

	const row: Row[number][] = [];
	let from = 0;
	for (
		let at = folded.indexOf(searchText);
		at !== -1;
		at = folded.indexOf(searchText, at + searchText.length)
	) {
		const start = ends.findIndex(end => end > at);
		const end = ends.findIndex(end => end >= at + searchText.length) + 1;
		if (start > from) row.push(span(graphemes.slice(from, start).join(''), tone));
		row.push(span(graphemes.slice(Math.max(from, start), end).join(''), 'inverse'));
		from = end;
	}

	if (from < graphemes.length || row.length === 0) row.push(span(graphemes.slice(from).join(''), tone));
	return row;
}
