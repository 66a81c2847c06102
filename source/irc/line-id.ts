import type {LoggedFounding} from '../chat/model/state/foundings.ts';

/**
 * Identifies one of the IRC lines into which a chat message is split. The msgids of a three-line message at
 * position 12 are `12-1`, `12-2` and `12`, so "after msgid 12" always means after the whole message. Each
 * ends with the id of the `LoggedFounding` that the message was written under, if that has one, as in
 * `12.9f86d081884c7d65`.
 */
export type LineId = {
	readonly position: number;
	/** The line number, counted from 1, or `lastLine` for a message's final line. 0 sorts before all lines. */
	readonly line: number;
};

const lastLine = Number.MAX_SAFE_INTEGER;

/** Returns the id of the line at a zero-based `index` in a message of `count` lines. */
export const lineIdOf = (position: number, index: number, count: number): LineId => ({
	position,
	line: index === count - 1 ? lastLine : index + 1,
});

export const compareLineIds = (one: LineId, other: LineId): number =>
	one.position - other.position || one.line - other.line;

export function formatMsgid({position, line}: LineId, foundings: readonly LoggedFounding[]): string {
	const founding = foundings.findLast(({after}) => after < position);
	return `${position}${line === lastLine ? '' : `-${line}`}${founding ? `.${founding.id}` : ''}`;
}

/**
 * The inverse of `formatMsgid`; undefined if the text is malformed. A line that this chat has lost in a
 * restore counts as lying right after the last message that was kept. One of an unknown founding lies before
 * all messages.
 */
export function parseMsgid(text: string, foundings: readonly LoggedFounding[]): LineId | undefined {
	const [, digits, line = lastLine, id] = /^(\d{1,20})(?:-(\d{1,9}))?(?:\.([0-9a-f]{16}))?$/.exec(text) ?? [];
	if (digits === undefined) return undefined;
	const index = foundings.findIndex(founding => founding.id === id);
	const kept =
		id !== undefined && index === -1 ? 0 : (foundings[index + 1]?.after ?? Number.POSITIVE_INFINITY);
	const position = Number(digits);
	return position > kept ? {position: kept + 1, line: 0} : {position, line: Number(line)};
}
