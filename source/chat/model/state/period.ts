import type {ChatMessage} from './types.ts';

/**
 * The times from `since` up to, but not including, `until`, in Unix milliseconds. Timestamps can go
 * backwards, so a period is not a range of positions, and each message must be tested.
 */
export type Period = {readonly since?: number; readonly until?: number};

export const toPeriod = (since: number | undefined, until?: number): Period => ({
	...(since !== undefined && {since}),
	...(until !== undefined && {until}),
});

export const isInPeriod = (
	{at}: Pick<ChatMessage, 'at'>,
	{since = Number.NEGATIVE_INFINITY, until = Number.POSITIVE_INFINITY}: Period,
): boolean => since <= at && at < until;

/** The earliest and the latest time in some lines of chat.jsonl. It is empty if they have none. */
export type TimeSpan = readonly [] | readonly [earliest: number, latest: number];

/**
 * Returns `span`, widened by the times in these lines. No text can imitate a time, because its quotes are
 * escaped.
 */
export function timeSpanOf(lines: string, span: TimeSpan = []): TimeSpan {
	let [earliest = Number.POSITIVE_INFINITY, latest = Number.NEGATIVE_INFINITY] = span;
	let previous = '';
	for (const field of lines.match(/"at":\d+/g) ?? []) {
		// The lines of a slot share their time, and parsing it for each would take longer than finding it.
		if (field === previous) continue;
		previous = field;
		const at = Number(field.slice('"at":'.length));
		earliest = Math.min(earliest, at);
		latest = Math.max(latest, at);
	}

	return earliest > latest ? [] : [earliest, latest];
}

export const reachesInto = (span: TimeSpan, {since = 0, until = Number.POSITIVE_INFINITY}: Period): boolean =>
	span.length > 0 && since <= span[1]! && span[0]! < until;

export const isUnbounded = ({since, until}: Period): boolean => since === undefined && until === undefined;
