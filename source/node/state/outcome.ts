import {messageOf} from '../../common/errors.ts';
import {attempt} from '../../common/system-errors.ts';
import {type Fingerprint, fingerprintOf} from '../encoding/fingerprint.ts';
import {deserialize, serialize} from '../encoding/serialization.ts';
import {CommandError, NodeError} from '../types.ts';

/**
 * The outcome of a request: its serialized result, or why there is none. The fingerprint and the code are
 * identical on all nodes. The texts and `applyCode` may differ, so nothing in the replicated state may depend
 * on them.
 */
export type Outcome =
	| ({readonly result: string} & Fingerprint)
	| {
			readonly code: 'COMMAND_FAILED' | 'RESULT_LOST' | 'ID_CONFLICT' | 'UNKNOWN_COMMAND' | 'QUEUE_FULL';
			readonly message: string;
			readonly applyCode?: string | number;
	  };

/** Longer error messages are truncated, because outcomes are part of the replicated state. */
export const maxMessageLength = 1000;
const maxCodeLength = 100;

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
		const message = messageOf(error).slice(0, maxMessageLength);
		if (hasReturned) return {code: 'RESULT_LOST', message};
		const applyCode = codeOfThrown(error);
		return {code: 'COMMAND_FAILED', message, ...(applyCode !== undefined && {applyCode})};
	}
}

/**
 * Returns the `code` of a thrown value, if a snapshot can hold it. Must never throw itself, or replaying the
 * log would crash every node on each start.
 */
function codeOfThrown(error: unknown): string | number | undefined {
	const code = attempt(() => (error as {readonly code?: unknown}).code);
	if (typeof code === 'string') return code.slice(0, maxCodeLength);
	// Adding zero turns -0 into 0, as the JSON in a snapshot does.
	return Number.isFinite(code) ? (code as number) + 0 : undefined;
}

/** Returns the result of an outcome, or throws its error. */
export function resultOf(outcome: Outcome): unknown {
	if ('result' in outcome) return deserialize(outcome.result);
	const {applyCode, code, message} = outcome;
	if (code === 'COMMAND_FAILED') throw new CommandError(message, applyCode);
	throw new NodeError(code, code === 'RESULT_LOST' ? 'applied' : 'not applied', message);
}
