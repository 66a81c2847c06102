import {maxAwayLength} from '../../source/chat/protocol/events.ts';
import {decodeRangeRequest} from '../../source/chat/protocol/reading-codec.ts';
import {mainRoom, toRoomName} from '../../source/chat/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/state/types.ts';
import {print} from '../output.ts';
import type {LineResult} from '../tui/slash-commands/command.ts';

/**
 * A message with its conversation: `#ops` for a room, or `@bob` for private messages (see `conversationOf`).
 */
export type ShownMessage = ChatMessage & {readonly room: string};

/** The default number of messages returned for a `read` request. */
const defaultReadLimit = 50;

/** Prints an event as one line of JSON. */
export const printJson = (event: object): void => print(`${JSON.stringify(event)}\n`);

export const toJsonMessage = ({target, ...message}: ShownMessage): object => ({
	...message,
	...(target?.readers && {private: true}),
	...(target?.isTopic && {topic: true}),
	...(target?.isNotice && {notice: true}),
});

/**
 * Parses an input line such as `{"text": "hello", "room": "#ops"}`, `{"away": "lunch"}` or `{"read": {"room":
 * "#ops"}}`. Returns an empty result if the line is invalid.
 */
export function parseJsonInput(line: string): LineResult {
	try {
		const {
			text,
			room = mainRoom,
			topic = false,
			notice = false,
			away,
			read,
		} = JSON.parse(line) as Readonly<Record<string, unknown>>;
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
