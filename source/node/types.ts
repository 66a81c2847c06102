/** The public types of the node. They name no internal type, so a change elsewhere cannot alter them. */

/**
 * The reason why a call failed, or why a node refuses to run.
 *
 * These calls have the outcome `not applied`:
 * - `NOT_SERIALIZABLE`: the command holds a value that cannot be serialized faithfully; see `Node.submit`.
 * - `TOO_LARGE`: the serialized command exceeds 1,048,576 characters, or about 786 kB of binary data.
 * - `QUEUE_FULL`: the pending commands exceed `queueBytes`, or the cluster remembers too many recent ids.
 * - `ID_CONFLICT`: the `id` was recently used for a different command.
 * - `UNKNOWN_COMMAND`: with `byType`, the version in effect has no such `type`.
 * - `READ_TIMEOUT`: a read timed out. The message says why, such as `no quorum`.
 * - `BACKUP_FAILED`: see `Node.backup`. The error's `cause` is the original one, if any.
 *
 * These are `not applied` if the command never left the node, and otherwise `unknown`:
 * - `ABORTED`: the signal aborted. Its reason is the error's `cause`.
 * - `STOPPED`: the node was stopped, or has failed.
 * - `REMOVED`: the node was removed from the cluster. It then also stops, and refuses to start, with this
 *   code.
 *
 * These are `applied`:
 * - `COMMAND_FAILED`: `apply` threw, or the cluster refused to remove a member; see `CommandError`.
 * - `RESULT_LOST`: the result cannot be serialized, or was not retained. About 4 MiB of results are retained
 *   for a node that catches up by snapshot; for retries, see `SubmitOptions.id`.
 *
 * The others come from `startNode`, `recoverCluster` and `onStop`. System errors keep their own codes, such
 * as `EADDRINUSE`.
 * - `DIRECTORY_IN_USE`: another node or recovery holds the directory.
 * - `DIRECTORY_UNUSABLE`: the directory's disk or permissions are unsuitable.
 * - `STORAGE_LOST`: the storage is damaged or outdated.
 * - `DIVERGED`: the node has other results than the majority.
 * - `OTHER_CLUSTER`: the addresses lead to another cluster.
 * - `MISCONFIGURED`: an option such as `secret`, `tls` or `address` does not fit, or the state is in use.
 * - `INCOMPATIBLE_CODE`: the code does not fit the log; see `NodeOptions.version`. A node also stops with
 *   this code if a snapshot holds a value that its version of Node lacks, such as a `Float16Array` on
 *   Node 22.
 * - `UPGRADE_FAILED`: `upgrade` threw the error's `cause`.
 */
export type NodeErrorCode =
	| 'NOT_SERIALIZABLE'
	| 'TOO_LARGE'
	| 'QUEUE_FULL'
	| 'ABORTED'
	| 'STOPPED'
	| 'REMOVED'
	| 'ID_CONFLICT'
	| 'UNKNOWN_COMMAND'
	| 'COMMAND_FAILED'
	| 'RESULT_LOST'
	| 'READ_TIMEOUT'
	| 'BACKUP_FAILED'
	| 'DIRECTORY_IN_USE'
	| 'DIRECTORY_UNUSABLE'
	| 'STORAGE_LOST'
	| 'DIVERGED'
	| 'OTHER_CLUSTER'
	| 'MISCONFIGURED'
	| 'INCOMPATIBLE_CODE'
	| 'UPGRADE_FAILED';

/** Whether `apply` ran for a command. `unknown` means that it runs at most once, possibly after the error. */
export type CommandOutcome = 'not applied' | 'unknown' | 'applied';

/** The error of a call to a node. `outcome` describes this call only, not earlier ones with the same `id`. */
export class NodeError extends Error {
	override readonly name: string = 'NodeError';
	readonly code: NodeErrorCode;
	readonly outcome: CommandOutcome;

	constructor(code: NodeErrorCode, outcome: CommandOutcome, message: string, options?: ErrorOptions) {
		super(message, options);
		this.code = code;
		this.outcome = outcome;
	}
}

/** The error of a command for which `apply` threw. It carries the original message and code. */
export class CommandError extends NodeError {
	override readonly name = 'CommandError';
	/** The `code` of the error that `apply` threw, if that was a string or a finite number. */
	readonly applyCode: string | number | undefined;

	constructor(message: string, applyCode?: string | number) {
		super('COMMAND_FAILED', 'applied', message);
		this.applyCode = applyCode;
	}
}

/** A distribution of durations since the node started, with cumulative buckets as in Prometheus. */
type Latencies = {
	readonly count: number;
	readonly sumMs: number;
	/** For each bound, in ascending order, the number of durations that did not exceed it. */
	readonly buckets: ReadonlyArray<{readonly upToMs: number; readonly count: number}>;
};

/** A node's current view of its cluster. */
export type NodeStatus = {
	readonly address: string;
	/** The address of the leader; undefined unless the leader is healthy and this node reaches a majority. */
	readonly leader: string | undefined;
	/** True if a majority of the voters has been heard from within the last second. */
	readonly hasQuorum: boolean;
	/** The members. `isVoting`: counts toward the majority. `isLeaving`: was removed, but is still needed. */
	readonly members: ReadonlyArray<{
		readonly address: string;
		readonly isVoting: boolean;
		readonly isLeaving: boolean;
		/**
		 * The latest version that the member's code implements; undefined while this node does not hear from it.
		 */
		readonly version: number | undefined;
	}>;
	/** The version of the state machine that is in effect; 0 until a joining node has received the state. */
	readonly version: number;
	/**
	 * The addresses of the members that hold an upgrade back, because they run older code or are down. Empty
	 * unless another member implements a later version than the one in effect.
	 */
	readonly upgradeWaitsFor: readonly string[];
	/** The last slot that this node has applied. */
	readonly slot: number;
	/** The latencies that this node has measured since it started. */
	readonly latency: {
		/** The time to write and sync each journal record. */
		readonly syncs: Latencies;
		/** The latest sync if it took half a second or more, or the running one if it has; otherwise null. */
		readonly slowSync: {readonly ms: number; readonly isRunning: boolean} | null;
		/** The time from proposing each request of this node to its decision. */
		readonly decisions: Latencies;
		/** The latest round-trip time to each connected member in milliseconds, by its address. */
		readonly roundTripsMs: Readonly<Record<string, number>>;
	};
};

/** The result of `recoverCluster`, which describes how much of the log was recovered. */
export type Recovery = {
	/**
	 * The last slot that the survivor knew to be decided. Commands that were acknowledged after it may be lost.
	 */
	readonly slot: number;
	/** When `slot` was proposed, in Unix milliseconds; 0 if that is unknown. */
	readonly time: number;
	/**
	 * The number of slots after `slot` that were recovered from the survivor's votes. The old cluster may have
	 * decided and acknowledged other commands in them.
	 */
	readonly unconfirmedSlots: number;
	/** The addresses of the other members. One of them may have had later commands. */
	readonly otherMembers: readonly string[];
	/** The `generation` that `apply` gets in the new cluster. */
	readonly generation: number;
};

export type CallOptions = {
	/** Aborts the call with the code `ABORTED`. A command that has already been sent may still be applied. */
	readonly signal?: AbortSignal | undefined;
};

export type SubmitOptions = CallOptions & {
	/**
	 * An idempotency key of up to 200 characters. A retry with the same id, on any node and across restarts,
	 * gets the first result instead of being applied again. It must build the same command, with the same key
	 * order and, if it is cyclic, the same shared objects.
	 *
	 * A result of up to about 1 MiB is retained until it is displaced by 100,000 later ids, or by 16 MiB of ids
	 * and results. Without it, a retry gets `RESULT_LOST`, and you can `read` the command's effect.
	 *
	 * The id itself is remembered for at least two minutes of the cluster's `time`, so a clock that jumps
	 * forward shortens that period. Once it is both displaced and two minutes old, a retry is applied again.
	 * The cluster remembers 2,000,000 ids, or about 16,000 a second, and rejects further ones with
	 * `QUEUE_FULL`. Each takes up to 48 bytes of memory, and 24 in a snapshot.
	 */
	readonly id?: string | undefined;
};

/** The key under which the type of a command records the type of its result. No value ever has it. */
declare const resultKey: unique symbol;

/** Marks a command with the type of its result; see `byType`. */
export type Returning<Result> = {readonly [resultKey]?: [Result]};

/** The result of `Given`, one of the commands in `Command`: that of its handler, or else `Result`. */
export type ResultOf<Given, Command, Result> = typeof resultKey extends keyof Command
	? HandlerResult<Given, Command>
	: Result;

type HandlerResult<Given, Command> = Command extends {
	readonly type: infer Type;
	readonly [resultKey]?: [infer Result];
}
	? Type extends Given[keyof Given & 'type']
		? Result
		: never
	: never;

/** A running node. Its methods reject with a `NodeError`, or with a TypeError for invalid arguments. */
export type Node<Command, Result> = {
	/**
	 * Submits a command, and resolves with the result of `apply` once this node has applied it. The commands of
	 * one node are applied in the order of the calls, each exactly once, despite failures of other nodes.
	 * Without a quorum it waits until `signal` aborts.
	 *
	 * A command holds the values that `NodeOptions` lists, and only those that Node 22.13 decodes alike. That
	 * excludes a `Float16Array`, `Temporal` values, a `URL` with a rare script in its host or with `^` or a
	 * final space in its path, and a `RegExp` with modifiers, repeated or non-ASCII group names, or a rare
	 * Unicode property; common ones such as `\p{Lu}`, `\p{Emoji}` and `\p{Script=Greek}` are accepted. Send the
	 * others as strings or bytes.
	 *
	 * While a lagging node's pending commands exceed 1 kB in all, it resends them once promptly, and then only
	 * every 30 seconds for as long as the oldest one stays pending. Each new view forwards them all again,
	 * which delays results on a slow link.
	 */
	submit<Type extends string | number>(
		// Only the type is inferred, because TypeScript does not check an inferred object for misspelled fields.
		command: Command & {readonly type: Type},
		options?: SubmitOptions,
	): Promise<ResultOf<{readonly type: Type}, Command, Result>>;
	/** Submits a command that has no `type`, with the same guarantees. */
	submit(command: Command, options?: SubmitOptions): Promise<Result>;
	/**
	 * Linearizable read: calls `query` once the state includes every command that any node acknowledged before
	 * this call, and resolves with its result. Waits until `signal` aborts. Without a signal it rejects after
	 * five seconds with the reason, such as `no quorum` or `slot 7 is a hole`.
	 */
	read<Value>(query: () => Value, options?: CallOptions): Promise<Value>;
	/**
	 * Writes this node's state after a linearizable read to a new file, from which `recoverCluster` can create
	 * a cluster, and resolves with the last slot in it. The file is durable, has mode 0600, appears only when
	 * it is complete, and never replaces another. `snapshot` blocks the process meanwhile, so prefer a
	 * follower.
	 *
	 * Rejects like `read`, or with `BACKUP_FAILED` if `snapshot` or the disk fails, the path is taken, or its
	 * directory is missing or within the node's storage. No file is left then, and the node keeps running.
	 * Calls write one at a time. Neither `signal` nor `stop` interrupts the disk: an aborted write is discarded
	 * when it has ended, and `stop` leaves it to complete.
	 *
	 * Prefer another disk, because filling the node's own stops the node. The file is not encrypted, includes
	 * recent results, and does not name its cluster. It holds what `snapshot` returns, so a diverged node's
	 * backup is wrong too. After a crash, delete any `.unfinished-…` beside it. Disks such as FAT ignore the
	 * mode, and without hard links, a file that another program creates at the same instant may be replaced.
	 */
	backup(path: string, options?: CallOptions): Promise<number>;
	/**
	 * Marks the member with this address as leaving. It stops by itself once the others have taken over,
	 * which in a cluster of three waits until a fourth node has joined. Until then it rejects new commands, but
	 * is still needed, so restart it if it crashes.
	 *
	 * Rejects with a CommandError if there is no such member, or if it is the last one.
	 */
	remove(address: string, options?: CallOptions): Promise<void>;
	status(): NodeStatus;
	/** Stops the node, and resolves once its files and connections are closed. The node remains a member. */
	stop(): Promise<void>;
};
