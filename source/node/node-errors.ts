import {messageOf, StorageError, type StorageErrorKind, toError, UserError} from '../common/errors.ts';
import {notEncrypted, otherCertificate} from '../common/sockets/address.ts';
import type {Slot} from '../consensus/index.ts';
import {type Divergence, type HandshakeError, verdictPath} from '../replication/index.ts';
import {type CommandOutcome, NodeError, type NodeErrorCode} from './types.ts';

const storageAdvice: Readonly<Record<StorageErrorKind, string>> = {
	lost: 'this node must not vote; if a majority of the others is running, start it with an empty directory and `join`, and otherwise call `recoverCluster` with the most recent directory',
	released: 'it may be switched off; to add it again, start it with an empty directory and `join`',
	notWritable: 'choose a `directory` that this user can write to',
	notPrivate: 'chmod 700 it, or choose another `directory`',
	noPermissions: 'choose a `directory` on another disk',
	noLocks: 'choose a `directory` on another disk',
	otherVersion: 'start this node with that version, or with an empty directory and `join`',
	otherCluster: 'choose another `directory`',
	otherReplica: 'choose another `directory`',
};

const storageCodes: Partial<Record<StorageErrorKind, NodeErrorCode>> = {
	lost: 'STORAGE_LOST',
	otherVersion: 'INCOMPATIBLE_CODE',
	otherCluster: 'OTHER_CLUSTER',
};

/** Creates the error with which a node refuses to start or to continue. */
export const refusal = (code: NodeErrorCode, message: string, options?: ErrorOptions): NodeError =>
	new NodeError(code, 'not applied', message, options);

/**
 * Converts any thrown value to an error. Storage problems get a code, and advice that refers to
 * `NodeOptions`.
 */
export function toNodeError(error: unknown): Error {
	if (!(error instanceof UserError)) return toError(error);
	if (!(error instanceof StorageError)) return refusal('DIRECTORY_UNUSABLE', error.message, {cause: error});
	const {kind, message} = error;
	const advice = storageAdvice[kind];
	if (kind === 'released') return refusal('REMOVED', `this node was removed from its cluster: ${advice}`);
	return refusal(storageCodes[kind] ?? 'DIRECTORY_UNUSABLE', `${message}: ${advice}`, {cause: error});
}

/** Like `toNodeError`, for a failure to lock the `from` directory in `recoverCluster`. */
export function toSourceError(error: unknown): Error {
	if (!(error instanceof StorageError)) return toError(error);
	const copy = 'copy it to a private directory on a local disk, and pass that as `from`';
	const advice = error.kind === 'notPrivate' ? `chmod 700 it, or ${copy}` : copy;
	return refusal('DIRECTORY_UNUSABLE', `${error.message}: ${advice}`, {cause: error});
}

export const abortedError = ({reason}: AbortSignal, outcome: CommandOutcome): NodeError =>
	new NodeError('ABORTED', outcome, `the call was aborted: ${messageOf(reason)}`, {cause: reason});

/** Creates the error for a start whose signal was aborted. `outcome` says whether it has added a member. */
export function abortedStartError(
	{reason}: AbortSignal,
	outcome: CommandOutcome,
	address: string,
): NodeError {
	const advice = 'start it again, or call `remove` on another node';
	const consequence = {
		'not applied': '',
		unknown: `; ${address} may have become a member: ${advice}`,
		applied: `; ${address} has become a member: ${advice}`,
	}[outcome];
	const message = `the start was aborted: ${messageOf(reason)}${consequence}`;
	return new NodeError('ABORTED', outcome, message, {cause: reason});
}

/** Creates the error for a backup that was not written. `problem` includes the advice. */
export const backupFailed = (path: string, problem: string, options?: ErrorOptions): NodeError =>
	refusal('BACKUP_FAILED', `cannot write the backup ${path}: ${problem}`, options);

export function stoppedError(reason: Error, outcome: CommandOutcome): NodeError {
	const code = reason instanceof NodeError && reason.code === 'REMOVED' ? 'REMOVED' : 'STOPPED';
	return new NodeError(code, outcome, reason.message, {cause: reason});
}

/** Creates the error for the storage at `path`, whose results a majority of the voters has contradicted. */
export const diverged = (path: string, {slot, against}: Divergence): Error =>
	refusal(
		'DIVERGED',
		`this node has computed different results from ${against.length === 1 ? 'the only voter' : `${against.length} voters`} up to slot ${slot}, and stays stopped: it ran different code, \`apply\` is not deterministic, or the directory is damaged; start it with the others' code, an empty directory and \`join\`; if no majority is left, call \`recoverCluster\` with another node's directory, or with this one after deleting ${verdictPath(path, 'diverged')}`,
	);

export const replayDiffers = (slot: Slot): Error =>
	refusal(
		'INCOMPATIBLE_CODE',
		`replaying the log up to slot ${slot} gives different results than before: \`apply\` has changed without a new \`version\`, or is not deterministic; no file was changed: start this node with the code that it ran before, or with an empty directory and \`join\``,
	);

export const snapshotTooNew = (format: number, latest: number): Error =>
	refusal(
		'INCOMPATIBLE_CODE',
		`the snapshot has format ${format}, but this release reads only up to format ${latest}: the data is too new, not damaged; update this library, and try again`,
	);

/** Describes how far this node's clock is ahead of the cluster's; 0 means that they agree again. */
export function describeClockDifference(differenceMs: number): string {
	if (differenceMs === 0) return "this node's clock agrees with the cluster's again";
	const seconds = Math.round(Math.abs(differenceMs) / 1000);
	return `this node's clock is ${seconds} s ${differenceMs > 0 ? 'ahead of' : 'behind'} the median of the members' clocks, which is used instead: synchronize the clocks`;
}

const problems: Partial<Record<HandshakeError['kind'], string>> = {
	proof: 'has a different `secret`',
	rules: 'is a different kind of program',
	address: 'has started with an empty directory, and is rejoining',
	process: 'is not the one that answers at its address: two processes run with copies of one directory',
	storage:
		'runs with an older copy of its directory, and is refused: if this node has a quorum, start that one with an empty directory and `join`, and otherwise see `recoverCluster`',
};

/** Describes a problem with advice that refers to `NodeOptions`, phrased to follow the peer's name. */
export const describePeerProblem = ({kind, text}: HandshakeError): string =>
	kind === 'certificate' ? describeTlsProblem(text) : (problems[kind] ?? text);

/** Adds the cause and the advice to a result of `certificateProblem`. */
export function describeTlsProblem(problem: string): string {
	if (problem === notEncrypted)
		return 'does not use TLS, so it runs an earlier release of this library, or another program: update all nodes together';
	if (problem === otherCertificate)
		return 'has a different secret or certificate: give all nodes the same `secret`, and either no `tls` or the same authority';
	return problem;
}
