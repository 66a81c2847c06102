import type {StorageErrorKind} from '../common/errors.ts';
import {StorageError, toError} from '../common/errors.ts';
import type {Slot} from '../consensus/index.ts';
import type {HandshakeError} from '../replication/index.ts';

const storageAdvice: Readonly<Record<StorageErrorKind, string>> = {
	lost: 'this node does not vote, and the others go on without it; restore its files, or start it with an empty directory and `join`',
	notWritable: 'choose a `directory` that this user can write to',
	notPrivate: 'chmod 700 it, or choose another `directory`',
	noPermissions: 'choose a `directory` on another disk',
	noLocks: 'choose a `directory` on another disk',
	otherVersion: 'start this node with that version, or with an empty directory and `join`',
	otherCluster: 'choose another `directory`',
	otherReplica: 'choose another `directory`',
};

/** Converts any thrown value to an error, and adds advice in terms of `NodeOptions` to a `StorageError`. */
export function toNodeError(error: unknown): Error {
	if (!(error instanceof StorageError)) return toError(error);
	return new Error(`${error.message}: ${storageAdvice[error.kind]}`, {cause: error});
}

/** Creates the error with which a node stops when a majority has computed different results. */
export const diverged = (slot: Slot, others: number): Error =>
	new Error(
		`this node has computed different results from ${others} other nodes up to slot ${slot}: \`apply\` depends on something besides the commands and the state, or the directory is damaged; this node stops, and the others go on without it`,
	);

const problems: Partial<Record<HandshakeError['kind'], string>> = {
	proof: 'has a different `secret`',
	certificate: 'presents no valid certificate: check `tls` on both nodes, and their clocks',
	rules: 'is a different kind of program',
	address: 'has started with an empty directory, and joins again',
	id: 'has started with an empty directory, and joins again',
	process: 'is not the one that answers at its address: two processes run with copies of one directory',
	storage: 'runs with an older copy of its directory, and is refused: start it with an empty one and `join`',
};

/**
 * Says why a peer cannot be connected, in terms of `NodeOptions`. The result follows the name of the peer.
 */
export const describePeerProblem = ({kind, text}: HandshakeError): string => problems[kind] ?? text;
