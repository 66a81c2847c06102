/** Finds an invitation or a ticket in whatever a person has pasted. Their checksums make that safe. */
import {UsageError} from '../../../common/errors.ts';

export type TokenKind = 'invitation' | 'ticket';

/** Thrown if a text holds several valid tokens, of which only the person can choose one. Exit code 2. */
export class AmbiguousTokenError extends UsageError {
	constructor(kind: TokenKind) {
		super(`the text holds several different ${kind}s: give only one`);
	}
}

const anyPrefix = /^paxos-chat-(SECRET-)?\d+-/;
const separator = /[^\w-]/g;
/** Every message is searched for tokens, and this spares nearly all of them a copy. */
const brokenPrefix = new RegExp([...'paxos-chat-'].join(`${separator.source}*`));

/**
 * Returns the parts of a text that start like a token of this kind, in any version. Quotes, line breaks and
 * whatever else is not base64url are dropped, so the words that follow a token remain attached to it.
 */
export const candidatesIn = (text: string, kind: TokenKind): readonly string[] =>
	(brokenPrefix.test(text) ? text : '')
		.replaceAll(separator, '')
		.split(/(?=paxos-chat-)/)
		.filter(part => anyPrefix.test(part) && part.startsWith('paxos-chat-SECRET-') === (kind === 'ticket'));

/**
 * Returns the content of the one token in a text that starts with `prefix`. `unpack` gets what follows the
 * prefix, finds the token's end by itself, and returns undefined unless the checksum matches. Throws a
 * UserError, which never quotes the text.
 */
export function findToken(
	text: string,
	kind: TokenKind,
	prefix: string,
	unpack: (data: string) => string | undefined,
): string {
	const candidates = candidatesIn(text, kind);
	const readable = candidates.filter(part => part.startsWith(prefix));
	if (candidates.length > 0 && readable.length === 0)
		throw new UsageError(`this ${kind} is from another version of paxos-chat: install that version`);
	let found: string | undefined;
	for (const part of readable) {
		const content = unpack(part.slice(prefix.length)) ?? found;
		if (content !== (found ?? content)) throw new AmbiguousTokenError(kind);
		found = content;
	}

	if (found === undefined) throw incompleteToken(kind);
	return found;
}

export const incompleteToken = (kind: TokenKind): UsageError =>
	new UsageError(`this ${kind} is incomplete or mistyped: copy the whole line`);

/**
 * Whether a text has a token that `findToken` could accept, however it is wrapped or quoted. It does not
 * decompress, because browsers run it too.
 */
export const holdsToken = (text: string, kind: TokenKind): boolean =>
	wrappedWord.test(text) &&
	candidatesIn(text, kind).some(part => startsLike[kind](part.replace(anyPrefix, '')));

/** The first word of every prefix. Most messages lack it, and are passed without being copied. */
export const wrappedWord = /p[^\w-]*a[^\w-]*x[^\w-]*o[^\w-]*s/;

/** Tells a token's data from the words that follow a mere mention of its prefix. */
const startsLike: Readonly<Record<TokenKind, (data: string) => boolean>> = {
	invitation: hasChecksum,
	// This is the header of zlib's best compression.
	ticket: data => /^eN.{20}/.test(data),
};

/**
 * Whether base64url data starts with some bytes and their CRC-32. Unlike zlib's function, it tries each
 * length at once.
 */
function hasChecksum(data: string): boolean {
	const base64 = data.replaceAll('-', '+').replaceAll('_', '/');
	const bytes = Uint8Array.from(atob(base64.padEnd(Math.ceil(data.length / 4) * 4, 'A')), byte =>
		byte.charCodeAt(0),
	);
	const view = new DataView(bytes.buffer);
	let crc = -1;
	for (let length = 1; length + 4 <= bytes.length; length++) {
		crc ^= bytes[length - 1]!;
		for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
		if (~crc === view.getInt32(length)) return true;
	}

	return false;
}
