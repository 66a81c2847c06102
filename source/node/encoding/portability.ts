/**
 * Every node has to decode every command, so a command may hold only what the oldest supported Node, 22.13,
 * decodes alike. The rules list what is allowed, so that they also cover what later versions add.
 */

import {domainToASCII, domainToUnicode} from 'node:url';
import {viewTypes} from './binary-encoding.ts';

const portableTypes = new Set([
	...['Object', 'Array', 'Map', 'Set', 'Date', 'RegExp', 'URL', 'URLSearchParams', 'ArrayBuffer'],
	...['Number', 'String', 'Boolean', 'BigInt'],
	...viewTypes.map(type => type.name),
]);

/**
 * Throws a TypeError if another supported version of Node may not decode this value. Ignores its children.
 */
export function assertPortable(value: unknown): void {
	if (typeof value !== 'object' || value === null) return;
	const type = Object.prototype.toString.call(value).slice('[object '.length, -1);
	const problem = portableTypes.has(type) ? problemOf(value, type) : `a ${type}`;
	if (problem)
		throw new TypeError(`it holds ${problem}, which not every supported version of Node decodes alike`);
}

function problemOf(value: object, type: string): string | undefined {
	if (type === 'RegExp' && !isPortableRegExp(value as RegExp)) return `the regular expression ${value}`;
	if (type === 'URL' && !isPortableUrl(value as URL))
		return 'a URL with a rare character in its host, or with ^ or a final space in its path';
	return undefined;
}

/** Only some versions of Node escape these characters in a path. */
const isPortableUrl = ({hostname, pathname}: URL): boolean =>
	isPortableHost(hostname) && !/\^| $/.test(pathname);

/**
 * Node refuses a host with a character that is newer than its tables. These ranges of Latin, Greek, Cyrillic,
 * Hebrew, Arabic, Devanagari, Thai, kana, Han and Hangul are older than those of any supported version.
 */
const portableHost =
	/^[!-\u024f\u03ac-\u03ce\u0400-\u052f\u05d0-\u05ea\u0620-\u06ff\u0900-\u097f\u0e01-\u0e3a\u0e40-\u0e59\u1e00-\u1eff\u3041-\u3096\u30a1-\u30ff\u4e00-\u9fff\uac00-\ud7a3]+$/;

function isPortableHost(hostname: string): boolean {
	if (!hostname.includes('xn--')) return true;
	const unicode = domainToUnicode(hostname);
	// A label that is still encoded is invalid, which only some versions mind.
	return portableHost.test(unicode) && !/(^|\.)xn--/.test(unicode) && domainToASCII(unicode) === hostname;
}

/** Matches an escape, a bracket, or the start of a special group with its name, if any. */
const tokenPattern = /\\[pP]\{[\w=]*\}|\\.|[[\]]|\(\?(?:<[=!]|<[\w$]+>|[:=!])?/gs;
const portableGroup = /^\(\?(?:[:=!]|<[=!]|<[\w$]+>)$/;
/**
 * The short general categories, and the common names. Each version of Unicode adds scripts and properties.
 */
const portableProperties = [
	'[A-Z][a-z]?|(?:(?:Upper|Lower)case_)?Letter|Mark|(?:Decimal_)?Number|Punctuation|(?:Currency_)?Symbol|Separator|Control',
	'ASCII|Alphabetic|Diacritic|Lowercase|Uppercase|White_Space|X?ID_(?:Start|Continue)',
	'Emoji|Emoji_Presentation|Extended_Pictographic|RGI_Emoji',
	'Arabic|Armenian|Bengali|Common|Cyrillic|Devanagari|Georgian|Greek|Han|Hangul|Hebrew|Hiragana|Katakana|Latin|Tamil|Thai',
].join('|');
const portableUnicodeEscape = new RegExp(
	String.raw`^\\(?:[^a-zA-Z]|[bBcdDfknqrsStuvwWx]|[pP]\{(?:(?:General_Category|gc|Script|sc|Script_Extensions|scx)=)?(?:${portableProperties})\})$`,
);

/** Refuses modifiers, repeated or non-ASCII group names, and unknown flags, escapes and properties. */
function isPortableRegExp({source, flags}: RegExp): boolean {
	const isUnicode = /[uv]/.test(flags);
	const names = new Set<string>();
	let classDepth = 0;
	for (const [token] of source.matchAll(tokenPattern)) {
		if (token.startsWith('\\')) {
			if (isUnicode && !portableUnicodeEscape.test(token)) return false;
		} else if (token === '[') classDepth = flags.includes('v') ? classDepth + 1 : 1;
		else if (token === ']') classDepth = Math.max(0, classDepth - 1);
		else if (classDepth === 0) {
			if (!portableGroup.test(token) || names.has(token)) return false;
			if (token.endsWith('>')) names.add(token);
		}
	}

	return /^[dgimsuvy]*$/.test(flags);
}
