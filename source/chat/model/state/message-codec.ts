import * as v from 'valibot';
import {isCount} from '../../../common/checks.ts';
import {rememberLast} from '../../../common/remember-last.ts';
import type {Slot} from '../../../consensus/index.ts';
import {decodeTarget} from './request-codec.ts';
import {type ChatMessage, emojiNames, type Reference, type Revisions, type Target} from './types.ts';

/**
 * Encodes a message as a line of chat.jsonl, including its newline. The bytes are hashed, so they must be
 * identical on every replica and Node version; escaping therefore uses a fixed table instead of Unicode
 * properties. This is also faster than JSON.stringify.
 */
export const encodeChatMessage = (message: ChatMessage): string => {
	const {position, slot, client, sequence, author, nick, text, at, target} = message;
	return `{"position":${position}${slotPart(slot)}${escapeText(client)}","sequence":${sequence}${authorPart(author)}${nickPart(nick)}${targetPart(target)}${escapeText(text)}${timePart(at)}`;
};

// Consecutive messages share these parts, so cache them. `join` returns a flat string, whereas V8 would have
// to flatten the result of `+` again for each line.
const slotPart = rememberLast((slot: Slot) => [',"slot":', slot, ',"client":"'].join(''));
const authorPart = rememberLast((author: string) => [',"author":"', escapeText(author), '"'].join(''));
const nickPart = rememberLast((nick: string) => [',"nick":"', escapeText(nick), '"'].join(''));
const targetPart = rememberLast((target?: Target) => [target && encodeTarget(target), ',"text":"'].join(''));
const timePart = rememberLast((at: number) => ['","at":', at, '}\n'].join(''));

function encodeTarget({room, readers, salt, isTopic, isNotice, reference}: Target): string {
	let text = room === undefined ? '' : `,"room":"${escapeText(room)}"`;
	if (readers) text += `,"readers":["${readers.map(escapeText).join('","')}"]`;
	if (salt !== undefined) text += `,"salt":"${escapeText(salt)}"`;
	if (isTopic) text += ',"isTopic":true';
	if (isNotice) text += ',"isNotice":true';
	if (reference) text += `,"reference":${encodeReference(reference)}`;
	return text;
}

/** Writes the keys in a fixed order, because the bytes are hashed. */
const encodeReference = (reference: Reference): string =>
	JSON.stringify(reference, ['kind', 'position', 'nick', 'emoji', 'undoes']);

const messageKeys = new Set(['position', 'slot', 'client', 'sequence', 'author', 'nick', 'text', 'at']);

/** Validates a parsed message line of chat.jsonl. Returns undefined if it is invalid. */
export function decodeChatMessage(line: Readonly<Record<string, unknown>>): ChatMessage | undefined {
	const {position, slot, client, sequence, author, nick, text, at} = line;
	const row = [position, slot, client, sequence, author, nick, text, at];
	const keys = Object.keys(line);
	if (keys.length === row.length) return decodeMessageRow(row);
	const {room} = line;
	// Fast path for a target with only a room: the generic path below costs more than the rest of decoding.
	if (keys.length === row.length + 1 && room !== undefined) return decodeMessageRow([...row, {room}]);
	const target = Object.fromEntries(Object.entries(line).filter(([key]) => !messageKeys.has(key)));
	return decodeMessageRow([...row, target]);
}

/** The wire form of a message sent from a replica to a client. */
export type MessageRow = readonly [
	position: number,
	slot: Slot,
	client: string,
	sequence: number,
	author: string,
	nick: string,
	text: string,
	at: number,
	target?: Target | null,
	revisions?: Revisions,
];

export function encodeMessageRow(message: ChatMessage): MessageRow {
	const {position, slot, client, sequence, author, nick, text, at, target} = message;
	const {lastEdit, editCount, reactions, isDeleted} = message;
	if (lastEdit || reactions || isDeleted) {
		const revisions = {
			...(lastEdit && {lastEdit}),
			...(editCount && {editCount}),
			...(reactions && {reactions}),
			...(isDeleted && {isDeleted}),
		};
		return [position, slot, client, sequence, author, nick, text, at, target ?? null, revisions];
	}

	return target
		? [position, slot, client, sequence, author, nick, text, at, target]
		: [position, slot, client, sequence, author, nick, text, at];
}

/** Validates an untrusted `MessageRow` without revisions. Returns undefined if it is invalid. */
export function decodeMessageRow(row: readonly unknown[]): ChatMessage | undefined {
	const [position, slot, client, sequence, author, nick, text, at] = row;
	if (
		(row.length !== 8 && row.length !== 9) ||
		!isCount(position) ||
		!isCount(slot) ||
		!isCount(sequence) ||
		!isCount(at)
	)
		return undefined;
	if (typeof client !== 'string' || typeof author !== 'string') return undefined;
	if (typeof nick !== 'string' || typeof text !== 'string') return undefined;
	if (row.length === 8) return {position, slot, client, sequence, author, nick, text, at};
	const target = decodeTarget(row[8]);
	// Avoid object spread, which is slower on this hot path.
	return target && {position, slot, client, sequence, author, nick, text, at, target};
}

const count = v.custom<number>(isCount);
export const reactionSchema = v.object({
	position: count,
	nick: v.pipe(v.string(), v.maxLength(64)),
	emoji: v.picklist(emojiNames),
});

/** Matches texts that need no escaping: printable ASCII without quotes or backslashes. */
const plainText = /^[ !#-[\]-~]*$/;

/**
 * Characters that are invisible or change how others are shown: control characters, soft hyphen, joiners,
 * fillers, direction marks, separators, variation selectors, private use, lone surrogates, interlinear
 * annotation and tags.
 */
const invisible = [
	'\\u0000-\\u001f\\u007f-\\u009f\\u00ad\\u034f\\u061c\\u115f\\u1160\\u17b4\\u17b5\\u180b-\\u180f',
	'\\u200b-\\u200f\\u2028-\\u202f\\u205f-\\u206f\\u3164\\ud800-\\udfff\\ue000-\\uf8ff\\ufe00-\\ufe0f',
	'\\ufeff\\uffa0\\ufff0-\\ufffb\\ufffe\\uffff\\u{1bca0}-\\u{1bca3}\\u{1d173}-\\u{1d17a}',
	'\\u{e0000}-\\u{e0fff}\\u{f0000}-\\u{10ffff}',
].join('');
const escapedInText = new RegExp(`["\\\\${invisible}]`, 'gu');
const escapedInJson = new RegExp(`[${invisible}]`, 'gu');

/** Like JSON.stringify, but escapes invisible characters in the same way as message texts. */
export const encodeVisibly = (data: object): string =>
	JSON.stringify(data).replace(escapedInJson, escapeCharacter);

function escapeText(text: string): string {
	return plainText.test(text) ? text : text.replace(escapedInText, escapeCharacter);
}

/** Escapes each UTF-16 code unit as `\u` and four hex digits. Quotes and backslashes get a backslash. */
function escapeCharacter(character: string): string {
	if (character === '"' || character === '\\') return `\\${character}`;
	let units = '';
	for (let index = 0; index < character.length; index++)
		units += `\\u${character.charCodeAt(index).toString(16).padStart(4, '0')}`;
	return units;
}
