import {checkReplicaOptions} from './check-options.ts';
import {Replica} from './replica.ts';
import type {
	CommandFunctions,
	Configuration,
	Input,
	JournalEntry,
	Output,
	ReplicaOptions,
	ReplicaStatus,
} from './types.ts';
import type {Slot} from './views.ts';

/**
 * One replica of a replicated log. It performs no I/O, reads no clock and uses no randomness, and its state
 * changes only through `step`. Inputs and outputs are not copied, so the caller must not modify them.
 */
export class PublicReplica<Command> {
	readonly #replica: Replica<Command>;

	/**
	 * Restores a replica from `entries`, the whole journal in order. `snapshot` gives the slot of the last
	 * snapshot, which may cover some of the entries, and the voters in effect after it. A new cluster is
	 * bootstrapped with journals whose first slot names the voters. Throws a `TypeError` that names an invalid
	 * option.
	 */
	constructor(
		options: ReplicaOptions,
		commands: CommandFunctions<Command>,
		entries: Iterable<JournalEntry<Command>>,
		snapshot?: {readonly slot: Slot; readonly configuration: Configuration},
	) {
		checkReplicaOptions(options);
		this.#replica = new Replica(options, commands, entries, snapshot);
	}

	/**
	 * Handles one input and returns the effects that the caller must carry out. Throws an `InvariantError` if
	 * an invariant is violated, after which the replica must not be used.
	 */
	step(input: Input<Command>): Output<Command> {
		return this.#replica.step(input);
	}

	/**
	 * The number of ticks until the replica next has work to do; 1 means the next tick. The caller may sleep
	 * through the earlier ticks, provided that it delivers them before any other input.
	 */
	get nextDueTick(): number {
		return this.#replica.nextDueTick;
	}

	/** Returns a summary of the replica's state, for monitoring. */
	status(): ReplicaStatus {
		return this.#replica.status();
	}

	/** Returns the entries with which a new journal must start after a snapshot. */
	toEntries(): readonly JournalEntry<Command>[] {
		return this.#replica.toEntries();
	}
}
