import {deserialize} from './serialization.ts';
import {CommandError, NodeError} from './types.ts';

/** The outcome of a request, identical on all nodes: its serialized result, or why there is none. */
export type Outcome =
	| {readonly result: string}
	| {readonly code: 'COMMAND_FAILED' | 'RESULT_LOST' | 'ID_CONFLICT'; readonly message: string};

/** Longer error messages are truncated, because outcomes are part of the replicated state. */
export const maxMessageLength = 1000;

/** Returns the result of an outcome, or throws its error. */
export function resultOf(outcome: Outcome): unknown {
	if ('result' in outcome) return deserialize(outcome.result);
	const {code, message} = outcome;
	if (code === 'COMMAND_FAILED') throw new CommandError(message);
	throw new NodeError(code, code === 'RESULT_LOST' ? 'applied' : 'not applied', message);
}
