/**
 * The application's state within a snapshot. `serialize` decides what may be stored, and its text can hold
 * all of that. A large state of common types is written in a binary encoding instead, which is many times
 * faster.
 */

import {messageOf} from '../../common/errors.ts';
import {attempt} from '../../common/system-errors.ts';
import {refusal} from '../node-errors.ts';
import {canEncodeBinary, decodeBinary, encodeBinary, isBinary} from './binary-encoding.ts';
import {deserialize, serialize} from './serialization.ts';
import {suitsBinary} from './suits-binary.ts';

/** As text, the state has to fit into one string when it is restored. V8 allows 536 million characters. */
export const maxStateBytes = 500_000_000;

/** Returns `prefix` followed by the encoded state. Throws if that cannot be serialized, or is too large. */
export function encodeSnapshotState(prefix: Buffer, state: unknown): Buffer {
	// V8 refuses some values that `serialize` accepts, such as proxies.
	const binary = attempt(() => canEncodeBinary && suitsBinary(state) && encodeBinary(prefix, state));
	if (binary && binary.length - prefix.length <= maxStateBytes) return binary;
	const text = Buffer.from(serialize(state, 'the result of `snapshot`'));
	if (text.length > maxStateBytes)
		throw new RangeError(`the result of \`snapshot\` is ${text.length} bytes: the limit is ${maxStateBytes}`);
	return Buffer.concat([prefix, text]);
}

/**
 * Decodes the result of `encodeSnapshotState`, without its prefix. Throws a NodeError if it holds a value
 * that this version of Node lacks. `holder` names the snapshot in the error message.
 */
export function decodeSnapshotState(bytes: Buffer, holder: string): unknown {
	try {
		return isBinary(bytes) ? decodeBinary(bytes) : deserialize(bytes.toString());
	} catch (error) {
		throw refusal(
			'INCOMPATIBLE_CODE',
			`Node ${process.versions.node} cannot decode ${holder}: ${messageOf(error)}; run the same version of Node as the node that wrote it`,
			{cause: error},
		);
	}
}
