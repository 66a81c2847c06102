import type {LinkifyIt} from 'linkify-it';
import type {Hyperlink, Row} from '../text-rows.ts';
import {loadLinkify} from './packages.ts';

/** A link and its place in a line, in UTF-16 code units. `end` is exclusive. */
type LinkRange = {readonly start: number; readonly end: number; readonly link: Hyperlink};

let linkify: LinkifyIt | undefined;

/** Terminals ignore longer targets: VTE and iTerm2 accept 2,083 bytes. */
const maxHrefLength = 2000;

/**
 * Finds the http and https addresses in a line. Addresses that could mislead are left out, and so stay plain
 * text.
 */
export function findLinks(line: string): readonly LinkRange[] {
	if (!line.includes('://')) return [];
	linkify ??= new (loadLinkify())({fuzzyLink: false, fuzzyEmail: false});
	return (linkify.match(line) ?? []).flatMap(({index: start, raw}) => {
		// These characters close Markdown around the address.
		const text = raw.replace(/`.*|(?<!\*)\*+$/, '');
		const end = start + text.length;
		const href = hrefOf(text, /^\S*/.exec(line.slice(end))![0]);
		return href === null ? [] : [{start, end, link: {text, href}}];
	});
}

/**
 * Returns the target of an address: the same text, with letters outside ASCII percent-encoded as OSC 8
 * requires. Returns null unless a browser would go to the host that a reader sees, which rules out user
 * names, look-alike letters and disguised IP addresses. `rest` is the remainder of the word, which must not
 * read as more of the host.
 */
function hrefOf(text: string, rest: string): string | null {
	const [, host, path] = /^https?:\/\/([a-z\d.-]+|\[[a-f\d:]+\])(?::\d+)?([/?#].*)?$/i.exec(text) ?? [];
	if (host === undefined || /[^!-~\p{L}\p{M}\p{N}]|\\/u.test(text)) return null;
	if (path === undefined && /[a-z\d]/i.test(rest)) return null;
	const href = text.replace(/[^!-~]+/g, encodeURIComponent);
	if (href.length > maxHrefLength || !URL.canParse(href)) return null;
	return new URL(href).hostname === host.toLowerCase() ? href : null;
}

/**
 * Keeps a link clickable only if these rows show its whole address, because the hidden part could change
 * where it leads. `isCovered` means that something is drawn over the rows, so that no link is known to be
 * whole.
 */
export function withoutHiddenLinks(rows: readonly Row[], isCovered: boolean): readonly Row[] {
	const shown = new Map<Hyperlink, string>();
	for (const {text, link} of rows.flat()) if (link) shown.set(link, (shown.get(link) ?? '') + text);
	if (shown.size === 0) return rows;
	return rows.map(row =>
		row.map(({link, ...rest}) =>
			link && !isCovered && shown.get(link) === link.text ? {...rest, link} : rest,
		),
	);
}
