import {type ExitCode, exitCodes} from './exit-codes.ts';

/**
 * An error that the user can fix, as opposed to a bug. The message is one line: what happened, why, and what
 * to do next. The CLI prints it without a stack trace, and exits with `exitCode`.
 */
export class UserError extends Error {
	override readonly name = 'UserError';
	readonly exitCode: ExitCode;
	/** The message without `options.advice`, for a caller in whose situation that advice would be wrong. */
	readonly problem: string;

	constructor(
		problem: string,
		exitCode: ExitCode = exitCodes.failure,
		options?: ErrorOptions & {readonly advice?: string},
	) {
		super(options?.advice === undefined ? problem : `${problem}; ${options.advice}`, options);
		this.problem = problem;
		this.exitCode = exitCode;
	}
}

/** An error in the command line, the configuration or the setup, which trying again does not mend. */
export class UsageError extends UserError {
	constructor(problem: string, options?: ErrorOptions & {readonly advice?: string}) {
		super(problem, exitCodes.usage, options);
	}
}

export type StorageErrorKind =
	/** The storage is missing, damaged or an older copy, so the replica must not vote. */
	| 'lost'
	/** The directory cannot be created. */
	| 'notWritable'
	/** Other users can access the directory, and it holds files of another program. */
	| 'notPrivate'
	/** The file system ignores permissions. */
	| 'noPermissions'
	/** The file system does not support locks. */
	| 'noLocks'
	/** The replica has left the cluster, and the remaining ones no longer need it. */
	| 'released'
	| 'otherVersion'
	| 'otherCluster'
	| 'otherReplica';

/**
 * A replica cannot use its storage. The message names the path and the problem, but gives no advice: the
 * remedy depends on the application, which chooses it by `kind`.
 */
export class StorageError extends UserError {
	readonly kind: StorageErrorKind;

	constructor(kind: StorageErrorKind, problem: string, options?: ErrorOptions) {
		super(problem, kind === 'lost' ? exitCodes.storageLost : exitCodes.usage, options);
		this.kind = kind;
	}
}

/**
 * Intact data that only a newer release can read. It must be left as it is, and never be taken for damage.
 */
export class TooNewError extends UsageError {
	constructor(problem: string) {
		super(problem, {advice: 'the data is too new, not damaged: update paxos-chat, and try again'});
	}
}

/** Creates the error for storage that is missing, damaged or an older copy. `problem` names the file. */
export const storageLostError = (problem: string): StorageError => new StorageError('lost', problem);

/** The value of `errno` for EDQUOT, on Linux and on macOS. */
const quotaErrnos: ReadonlySet<unknown> = new Set([-122, -69]);

/**
 * Returns a copy of the system's error for a used-up quota, with a code and a message: Node only calls it
 * unknown. Returns any other value unchanged.
 */
export function withQuotaNamed(error: unknown): unknown {
	const details: NodeJS.ErrnoException = Object(error);
	if (!quotaErrnos.has(details.errno) || details.syscall === undefined) return error;
	const named = new Error(String(details.message).replace(/^[^,]*/, 'EDQUOT: disk quota exceeded'));
	return Object.assign(named, error, {code: 'EDQUOT'});
}

/** Returns the message of any thrown value. Never throws, so that reporting an error cannot cause another. */
export function messageOf(error: unknown): string {
	try {
		const named = withQuotaNamed(error);
		return String(named instanceof Error ? named.message : named);
	} catch {
		return 'the thrown value cannot be converted to a string';
	}
}

/** Converts any thrown value to an error. Accepts errors from another realm. */
export const toError = (error: unknown): Error =>
	typeof error === 'object' && error !== null && 'message' in error
		? (withQuotaNamed(error) as Error)
		: new Error(messageOf(error));
