import {safeText} from '../../../source/common/safe-text.ts';
import {searchable} from '../../../source/common/searchable.ts';
import {graphemesOf, type Hyperlink, type Row, type Span} from '../text-rows.ts';
import type {Tone} from '../theme.ts';
import {findLinks} from './links.ts';
import {parseInline, parseLines} from './markdown.ts';

/** A styled part of a line, in UTF-16 code units. `end` is exclusive. */
type StyleRange = {
	readonly start: number;
	readonly end: number;
	readonly tone: Tone;
	readonly link?: Hyperlink;
};

/** A line as it is displayed, without markup. Where ranges overlap, the later one sets the tone. */
export type StyledLine = {
	readonly text: string;
	readonly isCode: boolean;
	readonly ranges: readonly StyleRange[];
};

export const plainLines = (text: string): readonly StyledLine[] =>
	text.split('\n').map(line => ({text: line, isCode: false, ranges: []}));

/** Interprets the Markdown and the links in a sanitized text. */
export function formattedLines(text: string): readonly StyledLine[] {
	const lines = parseLines(text)
		.filter(({kind}) => kind === 'prose' || kind === 'code')
		.map(line => (line.kind === 'code' ? {text: line.text, isCode: true, ranges: []} : proseLine(line.text)));
	if (lines.every(line => line.text.trim() === '')) return plainLines(text);
	// Detect links after removing the markup, so that markup cannot make a URL appear to extend beyond its
	// target.
	return lines.map(line => ({
		...line,
		ranges: [...line.ranges, ...findLinks(line.text).map((range): StyleRange => ({...range, tone: 'link'}))],
	}));
}

function proseLine(source: string): StyledLine {
	const ranges: StyleRange[] = [];
	let text = '';
	for (const {text: part, style} of parseInline(source)) {
		if (style === 'markup') continue;
		if (style !== 'plain') ranges.push({start: text.length, end: text.length + part.length, tone: style});
		text += part;
	}

	// Removing markup can create sequences that the sanitizer never saw, such as long runs of combining marks.
	const isSafe = text === source || text.split(/ +/).every(word => safeText(word) === word);
	return isSafe ? {text, isCode: false, ranges} : {text: source, isCode: false, ranges: []};
}

/**
 * Highlights the matches of a query normalized by `searchable`. A match may differ from the query in length:
 * `ß` matches `SS`.
 */
export function withMatches(line: StyledLine, query: string): StyledLine {
	if (query === '' || !searchable(line.text).includes(query)) return line;
	/** For each code unit of the normalized text, the grapheme that it came from. */
	const origins: Array<{readonly start: number; readonly end: number}> = [];
	let normalized = '';
	let start = 0;
	for (const grapheme of graphemesOf(line.text)) {
		const part = searchable(grapheme);
		// A run of spaces is normalized to one.
		if (part !== ' ' || !normalized.endsWith(' ')) normalized += part;
		while (origins.length < normalized.length) origins.push({start, end: start + grapheme.length});
		start += grapheme.length;
	}

	const ranges = [...line.ranges];
	for (let at = normalized.indexOf(query); at !== -1; at = normalized.indexOf(query, at + query.length))
		ranges.push({start: origins[at]!.start, end: origins[at + query.length - 1]!.end, tone: 'inverse'});
	return {...line, ranges};
}

/** Returns the spans of a part of a line. No span ends inside a grapheme. */
export function sliceLine(line: StyledLine, from: number, to: number, baseTone: Tone): Row {
	const text = line.text.slice(from, to);
	const base = line.isCode ? 'code' : baseTone;
	const ranges = line.ranges.filter(({start, end}) => start < to && end > from);
	if (ranges.length === 0) return [{text, tone: base}];
	const spans: Span[] = [];
	let offset = from;
	for (const grapheme of graphemesOf(text)) {
		const here = ranges.filter(({start, end}) => start <= offset && offset < end);
		const tone = here.at(-1)?.tone ?? base;
		const link = here.find(range => range.link)?.link;
		const last = spans.at(-1);
		if (last?.tone === tone && last.link === link)
			spans[spans.length - 1] = {...last, text: last.text + grapheme};
		else spans.push({text: grapheme, tone, ...(link && {link})});
		offset += grapheme.length;
	}

	return spans;
}
