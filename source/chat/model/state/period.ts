import type {ChatMessage} from './types.ts';

/**
 * The times from `since` up to, but not including, `until`, in Unix milliseconds. Timestamps can go backwards, so a period
 * is not a range of positions, and each message must be tested.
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
