/** The error of a command for which `apply` threw. It carries the original message. */
export class CommandError extends Error {
	override readonly name = 'CommandError';
}

/** A node's current view of its cluster. */
export type NodeStatus = {
	readonly address: string;
	/** The address of the leader; undefined while there is none. */
	readonly leader: string | undefined;
	/** True if a majority of the voters has been heard from within the last second. */
	readonly hasQuorum: boolean;
	/**
	 * `isVoting`: the member counts toward the majority. `isLeaving`: it was removed, but its vote is still
	 * needed.
	 */
	readonly members: ReadonlyArray<{
		readonly address: string;
		readonly isVoting: boolean;
		readonly isLeaving: boolean;
	}>;
	/** The last slot that this node has applied. */
	readonly slot: number;
};

/** A running node. */
export type Node<Command, Result> = {
	/**
	 * Submits a command, and resolves with the result of `apply` once this node has applied it. The command is
	 * applied exactly once, despite retries and failures of other nodes. Waits for as long as there is no
	 * quorum.
	 *
	 * Rejects with a CommandError if `apply` throws, and with a TypeError or RangeError if the command is not
	 * JSON-serializable or too large. Any other error means that the node has stopped or was removed, in which
	 * case the command is applied at most once.
	 */
	submit(command: Command): Promise<Result>;
	/**
	 * Linearizable read: calls `query` once the state includes every command that any node acknowledged before
	 * this call, and resolves with its result. Rejects after five seconds with the reason, such as `no quorum`
	 * or `slot 7 is a hole`.
	 */
	read<Value>(query: () => Value): Promise<Value>;
	/**
	 * Removes the member with this address, which loses its vote as soon as that is safe. Rejects with a
	 * CommandError if there is no such member, or if it is the last one.
	 */
	remove(address: string): Promise<void>;
	status(): NodeStatus;
	/** Stops the node, and resolves once its files and connections are closed. The node remains a member. */
	stop(): Promise<void>;
};
