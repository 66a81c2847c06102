import {loadLinkify} from './packages.cjs';

/** An http(s) URL as displayed, and its target in printable ASCII. All spans of a link share this object. */
export type Hyperlink = {readonly text: string; readonly href: string};

/** A link and its range within a line, in UTF-16 code units. `end` is exclusive. */
type LinkRange = {readonly start: number; readonly end: number; readonly link: Hyperlink};

let linkify: InstanceType<ReturnType<typeof loadLinkify>> | undefined;

/** The maximum length of a link target. Terminals ignore longer ones: VTE and iTerm2 accept 2,083 bytes. */
const maxHrefLength = 2000;

/** Finds the http and https URLs in a line. Potentially deceptive URLs are skipped and remain plain text. */
export function findLinks(line: string): readonly LinkRange[] {
	if (!line.includes('://')) return [];
	linkify ??= new (loadLinkify())({fuzzyLink: false, fuzzyEmail: false});
	return (linkify.match(maskForLinkify(line)) ?? []).flatMap(({index: start, lastIndex}) => {
		// Strip closing Markdown delimiters, which are not part of the URL.
		const text = line.slice(start, lastIndex).replace(/`.*|(?<!\*)\*+$/, '');
		const end = start + text.length;
		const href = hrefOf(text, /^\S*/.exec(line.slice(end))![0]);
		return href === null ? [] : [{start, end, link: {text, href}}];
	});
}

/**
 * Works around linkify-it, preserving offsets. It finds no URL directly after a backtick. It also matches an
 * `xn--` label in two ways, and tries all combinations before it rejects a host name, which takes exponential
 * time.
 */
const maskForLinkify = (line: string): string => line.replace(/`(?=http)/gi, ' ').replace(/xn--/gi, 'xx--');

/**
 * Returns the link target for a URL, with non-ASCII letters percent-encoded as OSC 8 requires. Returns null
 * if a browser would open a different host than the one displayed, as with embedded user names, homoglyphs
 * and obfuscated IP addresses. `rest` is the text between the URL and the next whitespace; it must not look
 * like a continuation of the host name.
 */
function hrefOf(text: string, rest: string): string | null {
	const [, host, path] = /^https?:\/\/([a-z\d.-]+|\[[a-f\d:]+\])(?::\d+)?([/?#].*)?$/i.exec(text) ?? [];
	if (host === undefined || /[^!-~\p{L}\p{M}\p{N}]|\\/u.test(text)) return null;
	if (path === undefined && /[a-z\d]/i.test(rest)) return null;
	const href = text.replace(/[^!-~]+/g, encodeURIComponent);
	if (href.length > maxHrefLength || !URL.canParse(href)) return null;
	return new URL(href).hostname === host.toLowerCase() ? href : null;
}
