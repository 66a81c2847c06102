/**
 * The short form of a list of messages, which takes half as long to parse as a list of rows.
 *
 * A message that follows a plain one in the same room needs no row of its own, but only the five cells
 * `client`, `sequence`, `author`, `nick` and `text`. Its `slot` and `at` precede them if they are new. A list
 * without such cells is a list of rows, so one decoder serves both forms.
 */
import {encodeMessageRow} from '../state/message-codec.ts';
import type {ChatMessage} from '../state/types.ts';
import {maxTextBytes, sessionIdPattern} from './limits.ts';
import {isBoundedCount, isPositiveInteger} from './schema-parts.ts';

/** Whether a message has no revisions, and no target other than a public room. */
const isPlain = ({isDeleted, lastEdit, reactions, target}: ChatMessage): boolean =>
	!(isDeleted || lastEdit || reactions) &&
	(target === undefined || (target.room !== undefined && Object.keys(target).length === 1));

export function encodeRuns(messages: readonly ChatMessage[]): unknown[] {
	const cells: unknown[] = [];
	let previous: ChatMessage | undefined;
	for (const message of messages) {
		const {position, slot, client, sequence, author, nick, text, at, target} = message;
		const mayContinue = isPlain(message);
		if (mayContinue && previous?.position === position - 1 && previous.target?.room === target?.room) {
			if (slot !== previous.slot || at !== previous.at) cells.push(slot, at);
			cells.push(client, sequence, author, nick, text);
		} else cells.push(encodeMessageRow(message));
		previous = mayContinue ? message : undefined;
	}

	return cells;
}

type Sender = Pick<ChatMessage, 'client' | 'author'>;

/**
 * The recent senders by session id. Their messages share these strings, which would be a third of their
 * memory.
 */
const senders = new Map<unknown, Sender>();
const maxSenders = 4096;

function decodeSender(client: unknown, author: unknown): Sender | undefined {
	const known = senders.get(client);
	if (known && known.author === author) return known;
	if (typeof client !== 'string' || !sessionIdPattern.test(client) || typeof author !== 'string')
		return undefined;
	const sender = {client, author};
	if (senders.size >= maxSenders) senders.clear();
	// A real author is as long as a session id, or empty.
	if (author.length <= client.length) senders.set(client, sender);
	return sender;
}

/**
 * Decodes an untrusted list in either form. Returns undefined if it is invalid. `decodeRow` returns null to
 * skip a row, and undefined to reject the list.
 */
export function decodeRuns(
	cells: unknown,
	decodeRow: (row: readonly unknown[]) => ChatMessage | null | undefined,
): ChatMessage[] | undefined {
	if (!Array.isArray(cells)) return undefined;
	const messages: ChatMessage[] = [];
	for (let index = 0; index < cells.length; ) {
		const row: unknown = cells[index++];
		const first = Array.isArray(row) ? decodeRow(row) : undefined;
		if (first === undefined) return undefined;
		if (first === null) continue;
		messages.push(first);
		if (index === cells.length || Array.isArray(cells[index]) || !isPlain(first)) continue;

		const {target} = first;
		let {position, slot, at} = first;
		while (index < cells.length && !Array.isArray(cells[index])) {
			if (typeof cells[index] === 'number') {
				slot = cells[index++];
				at = cells[index++];
				if (!isPositiveInteger(slot) || !isBoundedCount(at)) return undefined;
			}

			const sender = decodeSender(cells[index], cells[index + 2]);
			const sequence: unknown = cells[index + 1];
			const nick: unknown = cells[index + 3];
			const text: unknown = cells[index + 4];
			index += 5;
			if (!sender || typeof nick !== 'string') return undefined;
			if (!isPositiveInteger(sequence) || !isPositiveInteger(++position)) return undefined;
			if (typeof text !== 'string' || text.length > maxTextBytes) return undefined;
			const {client, author} = sender;
			messages.push(
				target
					? {position, slot, client, sequence, author, nick, text, at, target}
					: {position, slot, client, sequence, author, nick, text, at},
			);
		}
	}

	return messages;
}
