/**
 * Keeps the nodes and recoveries of one process from overwriting each other's state. The library reaches that
 * state only through the application's functions, and cannot tell which of them share it. A recovery
 * therefore needs the process to itself, and two nodes conflict only if they evidently have the same state.
 */

import {realpathSync} from 'node:fs';
import {attempt} from '../common/system-errors.ts';
import {refusal} from './node-errors.ts';
import type {NodeOptions} from './options.ts';

/** A node or a recovery that may still call the application's functions. */
type StateUser = {
	readonly kind: 'node' | 'recovery';
	/** The options, and their `restore` unless it is inherited: instances of one class have separate states. */
	readonly handles: readonly unknown[];
	/** The absolute paths of the directories that it locks. */
	readonly directories: readonly string[];
};

const users = new Set<StateUser>();

/** The explanation of a refusal, by the kinds of the refused user and of the current one. */
const conflicts = {
	node: {
		node: 'another node of this process has the same options or the same `restore`, so the two would overwrite one state: wait for its `stop`, or give this node a state and functions of its own',
		recovery:
			'`recoverCluster` is still replacing the state of this process: wait for it, and then start the node',
	},
	recovery: {
		node: '`recoverCluster` would replace the state of a node that is starting or running in this process: test a backup in a process of its own; to restore one, first wait for the `stop` of every node',
		recovery:
			'another `recoverCluster` is still replacing the state of this process: wait for it, or use another process',
	},
} as const;

/**
 * Claims the application's state, and returns a function that releases it. Throws a NodeError if the claim
 * conflicts with an earlier one. Calls none of the application's functions.
 */
export function claimState(
	kind: StateUser['kind'],
	options: Pick<NodeOptions<never, unknown, never>, 'restore'>,
	directories: readonly string[],
): () => void {
	const handles = Object.hasOwn(options, 'restore') ? [options, options.restore] : [options];
	const user: StateUser = {kind, handles, directories};
	for (const other of users) refuseSharedDirectory(user, other);
	const rival = [...users].find(other => mayShareState(user, other));
	if (rival) throw refusal('MISCONFIGURED', conflicts[kind][rival.kind]);
	users.add(user);
	return () => void users.delete(user);
}

const mayShareState = (one: StateUser, other: StateUser): boolean =>
	one.kind === 'recovery' ||
	other.kind === 'recovery' ||
	one.handles.some(handle => other.handles.includes(handle));

/** Throws the error that a directory's lock would cause, because a refused user never gets that far. */
function refuseSharedDirectory({directories}: StateUser, other: StateUser): void {
	const taken = other.directories.map(realPathOf);
	const shared = directories.find(directory => taken.includes(realPathOf(directory)));
	if (shared === undefined) return;
	const end = other.kind === 'node' ? 'stopped' : 'finished';
	throw refusal(
		'DIRECTORY_IN_USE',
		`${shared} is in use by a ${other.kind} of this process: wait until that has ${end}`,
	);
}

const realPathOf = (path: string): string => attempt(() => realpathSync(path)) ?? path;
