import * as v from 'valibot';
import {maxAwayLength} from '../../source/chat/protocol/events.ts';
import {decodeRangeRequest} from '../../source/chat/protocol/reading-codec.ts';
import {mainRoom, toRoomName} from '../../source/chat/state/rooms.ts';
import {type ChatMessage, emojiNames, type Reference} from '../../source/chat/state/types.ts';
import {isCount} from '../../source/common/checks.ts';
import type {LineResult} from '../../source/screen/slash-commands/command.ts';
import {printLine} from '../output.ts';

/**
 * A message with its conversation: `#ops` for a room, or `@bob` for private messages (see `conversationOf`).
 */
export type ShownMessage = ChatMessage & {readonly room: string};

/** The default number of messages returned for a `read` request. */
const defaultReadLimit = 50;

/** Prints an event as one line of JSON. */
export const printJson = (event: object): void => printLine(JSON.stringify(event));

/** Converts a message to its JSON form, with its current text and reactions. */
export const toJsonMessage = ({
	target,
	lastEdit,
	isDeleted,
	reactions,
	...message
}: ShownMessage): object => ({
	...message,
	...(target?.readers && {private: true}),
	...(target?.isTopic && {topic: true}),
	...(target?.isNotice && {notice: true}),
	...(target?.reference?.kind === 'reply' && {replyTo: target.reference.position}),
	...(lastEdit && {edited: true}),
	...(isDeleted && {deleted: true}),
	...(reactions && {reactions: reactions.map(({emoji, nick}) => ({emoji, nick}))}),
});

/** Converts a new message to an event. For an amendment, `message` is the position of the original. */
export function toJsonEvent(message: ShownMessage): object {
	const {at, nick, position, room, target, text} = message;
	const reference = target?.reference;
	if (!reference || reference.kind === 'reply') return {type: 'message', ...toJsonMessage(message)};
	const amendment = {position, message: reference.position, nick, at, room};
	if (reference.kind === 'react')
		return {type: reference.undoes ? 'unreacted' : 'reacted', ...amendment, emoji: reference.emoji};
	return reference.kind === 'edit' ? {type: 'edited', ...amendment, text} : {type: 'deleted', ...amendment};
}

const position = v.custom<number>(isCount);
const referenceKeys = ['replyTo', 'edit', 'delete', 'react'];
const referenceInput = v.union([
	v.strictObject({
		replyTo: position,
		text: v.string(),
		room: v.exactOptional(v.string()),
		notice: v.exactOptional(v.boolean()),
	}),
	v.strictObject({edit: position, text: v.string()}),
	v.strictObject({delete: position}),
	v.strictObject({react: position, emoji: v.picklist(emojiNames)}),
]);

/** Parses an input line such as `{"edit": 12, "text": "hello"}`. Throws if it is invalid. */
function parseReference(data: unknown): LineResult {
	const input = v.parse(referenceInput, data);
	const send = (reference: Reference, text = '') => ({message: {text, kind: {reference}}});
	if ('edit' in input) return send({kind: 'edit', position: input.edit}, input.text);
	if ('delete' in input) return send({kind: 'delete', position: input.delete});
	if ('react' in input) return send({kind: 'react', position: input.react, emoji: input.emoji});
	const {notice, replyTo, ...message} = input;
	const reference = {kind: 'reply', position: replyTo} as const;
	return {message: {...message, kind: {reference, ...(notice && {isNotice: true})}}};
}

/**
 * Parses an input line such as `{"text": "hello", "room": "#ops"}`, `{"away": "lunch"}` or `{"read": {"room":
 * "#ops"}}`. Returns an empty result if the line is invalid.
 */
export function parseJsonInput(line: string): LineResult {
	try {
		const input = JSON.parse(line) as Readonly<Record<string, unknown>>;
		if (referenceKeys.some(key => key in input)) return parseReference(input);
		const {text, room = mainRoom, topic = false, notice = false, away, read} = input;
		if (away === null || (typeof away === 'string' && away.length <= maxAwayLength)) return {state: {away}};
		if (typeof read === 'object') {
			const wanted = decodeRangeRequest({after: 0, by: -1, limit: defaultReadLimit, ...read});
			return wanted?.room === undefined ? {wanted} : {wanted: {...wanted, room: toRoomName(wanted.room)}};
		}

		if (typeof text !== 'string' || typeof room !== 'string') return {};
		if (typeof topic !== 'boolean' || typeof notice !== 'boolean') return {};
		return {message: {text, room, kind: topic ? {isTopic: true} : notice ? {isNotice: true} : undefined}};
	} catch {
		return {};
	}
}
