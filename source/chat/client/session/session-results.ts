import type {Slot} from '../../../consensus/index.ts';
import {describeDenial, isDenial} from '../../model/protocol/event-text.ts';
import type {Denial} from '../../model/state/types.ts';
import type {ClientErrorCode} from '../client-error.ts';

/** The result of submitting a message. Every message gets exactly one. */
export type SubmitResult = {
	/** The sequence number, or null if the message was never sent. */
	readonly sequence: number | null;
	readonly retries: number;
} & (
	| {readonly status: 'ok'; readonly position: number; readonly slot: Slot}
	/** `failed`: the message is not in the log. `unknown`: it may be in the log, at most once. */
	| ({readonly status: 'failed' | 'unknown'} & OpenFailure)
);

/** Why a call of a session has failed. Programs decide by `code`, and `reason` is for people. */
export type OpenFailure = {
	readonly code: ClientErrorCode;
	readonly reason: string;
	/** The rule by which the user, the name or the reference was `refused`, if the replica named one. */
	readonly denial?: Denial;
	/** The name that the `denial` concerns, if the message was for several people. */
	readonly name?: string;
};

/** The part of a result that all operations share if they fail before they are sent. */
export const unsent = {sequence: null, retries: 0, status: 'failed'} as const;

/** Converts a replica's refusal, which is a `Denial` or a sentence. */
export const failureOfRefusal = (text: string, name?: string): OpenFailure =>
	isDenial(text)
		? {code: 'refused', reason: describeDenial(text, name), denial: text, ...(name !== undefined && {name})}
		: {code: 'refused', reason: text};
