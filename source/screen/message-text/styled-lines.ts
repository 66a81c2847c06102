import {findLinks, type Hyperlink} from '../../chat/model/text/links.ts';
import {type MarkdownLine, parseInline, parseLines} from '../../chat/model/text/markdown.ts';
import {searchable} from '../../chat/model/text/searchable.ts';
import {graphemesOf} from '../text/text-pieces.ts';
import type {Row, Span} from '../text/text-rows.ts';
import type {Tone} from '../text/theme.ts';

/** A styled part of a line, in UTF-16 code units. `end` is exclusive. */
type StyleRange = {
	readonly start: number;
	readonly end: number;
	readonly tone: Tone;
	readonly link?: Hyperlink;
};

/** A line as it is displayed. Where ranges overlap, the later one sets the tone. */
export type StyledLine = {
	readonly text: string;
	readonly isCode: boolean;
	readonly ranges: readonly StyleRange[];
};

export const plainLines = (text: string): readonly StyledLine[] =>
	text.split('\n').map(line => ({text: line, isCode: false, ranges: []}));

/**
 * Styles the Markdown and the links in a sanitized text. Delimiters are dimmed but stay visible, because they
 * may be part of a command or a formula. Only a line that consists of a code fence gives way to the block's
 * gutter.
 */
export function formattedLines(text: string): readonly StyledLine[] {
	const lines = parseLines(text)
		.filter(line => line.kind === 'prose' || line.kind === 'code' || /[^`\s]/.test(line.text))
		.map(line => ({text: line.text, isCode: line.kind === 'code', ranges: rangesOf(line)}));
	return lines.every(line => line.text.trim() === '') ? plainLines(text) : lines;
}

function rangesOf({text, kind}: MarkdownLine): readonly StyleRange[] {
	if (kind === 'opening') return [{start: 0, end: text.length, tone: 'dim'}];
	const ranges: StyleRange[] = [];
	let start = 0;
	for (const {text: part, style} of kind === 'prose' ? parseInline(text) : []) {
		const end = start + part.length;
		if (style !== 'plain') ranges.push({start, end, tone: style === 'markup' ? 'dim' : style});
		start = end;
	}

	return [...ranges, ...findLinks(text).map((range): StyleRange => ({...range, tone: 'link'}))];
}

/**
 * Highlights the words of a query normalized by `searchable`. A match may differ from its word in length:
 * `ß` matches `SS`.
 */
export function withMatches(line: StyledLine, query: string): StyledLine {
	if (query === '') return line;
	const whole = searchable(line.text);
	const words = query.split(' ').filter(word => whole.includes(word));
	if (words.length === 0) return line;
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
	for (const word of words)
		for (let at = normalized.indexOf(word); at !== -1; at = normalized.indexOf(word, at + word.length))
			ranges.push({start: origins[at]!.start, end: origins[at + word.length - 1]!.end, tone: 'inverse'});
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
