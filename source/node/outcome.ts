import {messageOf} from '../common/errors.ts';
import {type Fingerprint, fingerprintOf} from './fingerprint.ts';
import {deserialize, serialize} from './serialization.ts';
import {CommandError, NodeError} from './types.ts';

/**
 * The outcome of a request: its serialized result, or why there is none. The fingerprint and the code are
 * identical on all nodes. The texts may differ, so nothing in the replicated state may depend on them.
 */
export type Outcome =
	| ({readonly result: string} & Fingerprint)
	| {readonly code: 'COMMAND_FAILED' | 'RESULT_LOST' | 'ID_CONFLICT'; readonly message: string};

/** Longer error messages are truncated, because outcomes are part of the replicated state. */
export const maxMessageLength = 1000;

/** The shared fingerprint of all results that contain a cycle. Such results are neither compared nor kept. */
const cyclic: Fingerprint = {digest: 'cyclic', size: Number.MAX_SAFE_INTEGER};

/** Runs a step of the state machine, and captures its result or its exception. */
export function outcomeOf(run: () => unknown): Outcome {
	let hasReturned = false;
	try {
		const value = run();
		hasReturned = true;
		const result = serialize(value, 'the result of `apply`');
		const {digest, size} = fingerprintOf(result) ?? cyclic;
		return {result, digest, size};
	} catch (error) {
		return {code: hasReturned ? 'RESULT_LOST' : 'COMMAND_FAILED', message: describeThrown(error)};
	}
}

/**
 * Returns the message of a thrown value. Must never throw itself, or replaying the log would crash every node
 * on each start.
 */
function describeThrown(error: unknown): string {
	try {
		return String(messageOf(error)).slice(0, maxMessageLength);
	} catch {
		return '`apply` threw a value that cannot be converted to a string';
	}
}

/** Returns the result of an outcome, or throws its error. */
export function resultOf(outcome: Outcome): unknown {
	if ('result' in outcome) return deserialize(outcome.result);
	const {code, message} = outcome;
	if (code === 'COMMAND_FAILED') throw new CommandError(message);
	throw new NodeError(code, code === 'RESULT_LOST' ? 'applied' : 'not applied', message);
}
