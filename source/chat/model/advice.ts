/**
 * Advice for each kind of storage error. The replication library only reports what is wrong; this file adds
 * what to do about it, in terms of the chat's commands, flags and files.
 */

import {messageOf, StorageError, type StorageErrorKind} from '../../common/errors.ts';
import {notEncrypted, otherCertificate} from '../../common/sockets/address.ts';
import {adviceFor, describeSystemError, isSystemError} from '../../common/system-errors.ts';
import {programName} from '../../program/program-name.ts';
import type {HandshakeError} from '../../replication/index.ts';

const storageAdvice = (id: number | 'ID'): Readonly<Record<StorageErrorKind, string>> => ({
	lost: `this replica does not vote, and the others continue without it; restore its files, or replace its storage: with your usual --data and --config, run ${programName} replace ${id}`,
	notWritable: 'run this in a directory that you own, or specify one with --data',
	notPrivate: 'chmod 700 it, or choose another --data',
	noPermissions: 'choose a directory on another disk, such as --data ~/paxos-chat',
	noLocks: 'choose a directory on another disk with --data',
	released: 'it may be switched off, and its directory deleted',
	otherVersion:
		'use that version, or move the data aside to start a new chat; to convert log version 18, build commit 1c264ca5 and run its `restore`',
	otherCluster: `restore the matching secret next to it, or choose another --data; if the chat was restored elsewhere, run \`${programName} enroll\` with its ticket`,
	otherReplica: 'choose another --data',
});

/**
 * Returns the message of an error, followed by advice if it is the system's, or a `StorageError` of the
 * replica `id`.
 */
export function explainError(error: unknown, id?: number): string {
	if (error instanceof StorageError) return `${error.message}: ${storageAdvice(id ?? 'ID')[error.kind]}`;
	if (isSystemError(error)) return `${describeSystemError(error)}; ${adviceFor(error)}, then try again`;
	return messageOf(error);
}

/** Adds advice to a result of `describeDialError`. */
export function explainDialProblem(problem: string): string {
	const advice = 'use the same cluster.json everywhere';
	if (problem === otherCertificate) return `${problem} than the one in cluster.json: ${advice}`;
	return problem === notEncrypted ? `${problem}: ${advice}` : problem;
}

const wrongSecretAdvice =
	'where it is wrong, stop the replica, and run `paxos-chat enroll` with a ticket from the right cluster';

/** Explains why a peer connection failed and how to fix it. The text is meant to follow the peer's name. */
export function explainPeerProblem({kind, text, replica}: HandshakeError): string {
	switch (kind) {
		// The cluster id is derived from the secret, so a different id means a different secret.
		case 'cluster':
			return `has a different secret: ${wrongSecretAdvice}`;
		case 'proof':
			return `${text}: ${wrongSecretAdvice}`;
		case 'rules':
			return 'is configured for a different number of sessions: use the same cluster.json everywhere';
		case 'address':
			return `${text}: check the address of replica ${replica} in every cluster.json`;
		case 'storage':
			return `${text}: restore its latest DATA/replica-${replica}, or replace it: with its usual --data and --config, run ${programName} replace ${replica}; the others continue without it`;
		case 'certificate':
			return explainDialProblem(text);
		default:
			return text;
	}
}

/** The ways on after a stored chat has refused a cluster.json. */
export const wrongConfigAdvice = `restore the chat's own cluster.json, or select it with --config; to resize the chat, run \`${programName} add\` or \`remove\` with that file; a new chat needs another --data`;
