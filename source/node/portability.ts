/**
 * Every node has to decode every command, so a command may hold only what the oldest supported Node, 22.13,
 * decodes alike. The rules list what is allowed, so that they also cover what later versions add.
 */

import {viewTypes} from './binary-encoding.ts';

const portableTypes = new Set([
	...['Object', 'Array', 'Map', 'Set', 'Date', 'RegExp', 'URL', 'URLSearchParams', 'ArrayBuffer'],
	...['Number', 'String', 'Boolean', 'BigInt'],
	...viewTypes.map(type => type.name),
]);

/** Throws a TypeError if another supported version of Node may not decode this value. Ignores its children. */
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
		return 'a URL with an international host, or a space or ^ in its path';
	return undefined;
}

/** Node's versions validate international hosts with different tables, and only some escape these characters. */
const isPortableUrl = ({hostname, pathname}: URL): boolean =>
	!/(^|\.)xn--/.test(hostname) && !/[ ^]/.test(pathname);

/** Matches an escape, a bracket, or the start of a special group with its name, if any. */
const tokenPattern = /\\[pP]\{\w*\}|\\.|[[\]]|\(\?(?:<[=!]|<[\w$]+>|[:=!])?/gs;
const portableGroup = /^\(\?(?:[:=!]|<[=!]|<[\w$]+>)$/;
/** Of the Unicode properties, this allows the general categories, because each version of Unicode adds scripts. */
const portableUnicodeEscape = /^\\(?:[^a-zA-Z]|[bBcdDfknqrsStuvwWx]|[pP]\{[A-Z][a-z]?\})$/;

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
