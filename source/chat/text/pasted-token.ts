/** Finds an invitation or a ticket in whatever a person has pasted. Their checksums make that safe. */
import {UsageError} from '../../common/errors.ts';

export type TokenKind = 'invitation' | 'ticket';

/** Thrown if a text holds several valid tokens, of which only the person can choose one. Exit code 2. */
export class AmbiguousTokenError extends UsageError {
	constructor(kind: TokenKind) {
		super(`the text holds several different ${kind}s: give only one`);
	}
}

const anyPrefix = /^paxos-chat-(SECRET-)?\d+-/;

/**
 * Returns the parts of a text that start like a token of this kind, in any version. Quotes, line breaks and whatever
 * else is not base64url are dropped, so the words that follow a token remain attached to it.
 */
export const candidatesIn = (text: string, kind: TokenKind): readonly string[] =>
	text
		.replaceAll(/[^\w-]/g, '')
		.split(/(?=paxos-chat-)/)
		.filter(part => anyPrefix.test(part) && part.startsWith('paxos-chat-SECRET-') === (kind === 'ticket'));

/**
 * Returns the content of the one token in a text that starts with `prefix`. `unpack` gets what follows the prefix,
 * finds the token's end by itself, and returns undefined unless the checksum matches. Throws a UserError, which never
 * quotes the text.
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
