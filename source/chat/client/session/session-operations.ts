import {assert} from '../../../consensus/index.ts';
import type {AdminChange, Destination, DeviceChange} from '../../model/state/types.ts';
import {type OpenFailure, type SubmitResult, unsent} from './session-results.ts';

/** An operation that a user has asked of a session. It takes as many requests as it needs, possibly none. */
export type SessionOperation = MessageOperation | ControlOperation;

export type MessageOperation = {
	readonly type: 'message';
	readonly text: string;
	/** The target as the caller has given it, and with the recipient that the session remembers for it. */
	readonly requestedTarget: Destination | undefined;
	target: Destination | undefined;
	/** The message's key in the store, if it is tracked there. */
	readonly key: number | undefined;
	readonly onResult: (result: SubmitResult) => void;
};

type ControlOperation = {readonly onDone: (failure: OpenFailure | undefined) => void} & (
	| {readonly type: 'open'; readonly nick: string | undefined}
	| {readonly type: 'rename'; readonly nick: string}
	| {readonly type: 'change'; readonly change: AdminChange | DeviceChange}
);

/** Returns the nick that an operation asks for, if it does not simply use the session's. */
export const requestedNick = (operation: SessionOperation): string | undefined =>
	operation.type === 'open' || operation.type === 'rename' ? operation.nick : undefined;

export const keyOf = (operation: SessionOperation | null): number | undefined =>
	operation?.type === 'message' ? operation.key : undefined;

export function notify(operation: SessionOperation, result: SubmitResult): void {
	if (operation.type === 'message') operation.onResult(result);
	else {
		assert(result.status !== 'ok', 'only a message has a position');
		operation.onDone(result);
	}
}

/**
 * Returns the result of an operation that ends before it is sent. A message does not get the reason for
 * closing, which may describe the one in flight.
 */
export const unsentResult = ({type}: SessionOperation, failure: OpenFailure): SubmitResult => ({
	...unsent,
	...failure,
	...(type === 'message' &&
		failure.code === 'closed' && {reason: 'the message was not sent, because its session was closed'}),
});
