import type {Token} from 'marked';
import {findLinks} from './links.ts';
import {loadLexer} from './packages.cjs';

/** A part of a line. `markup` is a delimiter, such as `**`. */
export type InlineSegment = {
	readonly text: string;
	readonly style: 'plain' | 'bold' | 'italic' | 'boldItalic' | 'code' | 'markup';
};

/** A line of a message. `fence` is the line that opened the enclosing code block, if there is one. */
export type MarkdownLine = {
	readonly text: string;
	readonly kind: 'prose' | 'code' | 'opening' | 'closing';
	readonly fence: string | null;
};

/**
 * Matches a code fence: three or more backticks and an optional language. A line with any other text is not
 * treated as a fence, because that text would be hidden.
 */
const fencePattern = /^ {0,3}(`{3,10})([\w+#.-]{0,20})\s*$/;

/**
 * Splits a message into lines and finds its code blocks. An unclosed one runs to the end, as in CommonMark.
 */
export function parseLines(message: string): readonly MarkdownLine[] {
	let open: {readonly fence: string; readonly ticks: string} | null = null;
	return message.split('\n').map(text => {
		const [, ticks = '', language = ''] = fencePattern.exec(text) ?? [];
		if (open === null) {
			if (ticks !== '') open = {fence: ticks + language, ticks};
			return {text, kind: ticks === '' ? 'prose' : 'opening', fence: null};
		}

		const {fence} = open;
		if (language === '' && ticks.length >= open.ticks.length) open = null;
		return {text, kind: open === null ? 'closing' : 'code', fence};
	});
}

/** Returns the lines of a message, except the fences of its code blocks. */
export const linesWithoutFences = (message: string): readonly string[] =>
	parseLines(message).flatMap(({kind, text}) => (kind === 'prose' || kind === 'code' ? text : []));

/**
 * Lines with more delimiters than this are left unformatted, because parsing nested ones takes superlinear
 * time.
 */
const maxDelimiters = 120;

/**
 * Splits a line into plain, inline code, bold and italic segments, which concatenate to the original line.
 * Other Markdown is left as typed, in particular `[label](url)`, where the label could disguise the URL.
 */
export function parseInline(line: string): readonly InlineSegment[] {
	const plain = [{text: line, style: 'plain'}] as const;
	if (!/[*_`]/.test(line)) return plain;
	const masked = maskLiterals(line);
	if (masked.replace(/[^*_`]/g, '').length > maxDelimiters) return plain;
	const segments: InlineSegment[] = [];
	let offset = 0;
	const take = (length: number, style: InlineSegment['style']) => {
		segments.push({text: line.slice(offset, offset + length), style});
		offset += length;
	};
	const visit = (tokens: readonly Token[], style: InlineSegment['style']) => {
		for (const token of tokens) {
			const isEmphasis = token.type === 'em' || token.type === 'strong';
			if (token.type !== 'codespan' && !isEmphasis) {
				take(token.raw.length, style);
				continue;
			}

			const delimiterLength = (token.raw.length - token.text.length) / 2;
			const own = token.type === 'em' ? 'italic' : 'bold';
			take(delimiterLength, 'markup');
			if (isEmphasis) visit(token.tokens ?? [], style === 'plain' || style === own ? own : 'boldItalic');
			else take(token.text.length, 'code');
			take(delimiterLength, 'markup');
		}
	};
	visit(loadLexer().lexInline(masked, {gfm: false}), 'plain');
	return offset === line.length ? segments : plain;
}

/** Stands for removed text. It is neither a letter nor a space, so it separates words and starts none. */
const placeholder = '\ufffc';

/** Returns a message with placeholders for its code and its links. */
export function proseOf(message: string): string {
	if (!message.includes('`') && !message.includes('://')) return message;
	const withoutCode = (line: string) =>
		/`.*`/.test(line)
			? parseInline(line)
					.map(({text, style}) => (style === 'code' ? placeholder : text))
					.join('')
			: line;
	const withoutLinks = (line: string) =>
		findLinks(line).reduceRight(
			(rest, {start, end}) => rest.slice(0, start) + placeholder + rest.slice(end),
			line,
		);
	return parseLines(message)
		.map(({kind, text}) => (kind === 'prose' ? withoutLinks(withoutCode(text)) : placeholder))
		.join('\n');
}

/** Masks text that must not be parsed as Markdown (links and HTML), preserving offsets. */
function maskLiterals(line: string): string {
	let masked = line;
	for (const {start, end} of findLinks(line))
		masked = masked.slice(0, start) + 'x'.repeat(end - start) + masked.slice(end);
	return masked.replace(/[[<]/g, '(');
}
