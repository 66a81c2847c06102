/**
 * Identifies one of the IRC lines into which a chat message is split. The msgids of a three-line message at
 * position 12 are `12-1`, `12-2` and `12`, so "after msgid 12" always means after the whole message.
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

export const formatMsgid = ({position, line}: LineId): string =>
	line === lastLine ? `${position}` : `${position}-${line}`;

/** The inverse of `formatMsgid`; undefined if the text is malformed. */
export function parseMsgid(text: string): LineId | undefined {
	const [, position, line = lastLine] = /^(\d{1,20})(?:-(\d{1,9}))?$/.exec(text) ?? [];
	return position === undefined ? undefined : {position: Number(position), line: Number(line)};
}
