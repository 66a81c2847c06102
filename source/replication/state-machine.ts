import type {Configuration, Decision, ReplicaId, Slot} from '../consensus/index.ts';
import type {Disk} from './disk/disk.ts';
import type {LogPoint} from './journal/log-point.ts';
import type {PeerAddress} from './wire/network.ts';
import type {LogVersion} from './wire/versions.ts';

/**
 * The interface that an application implements in order to be replicated. `Command` is what it puts into the
 * log, and `Transfer` the type of the messages with which a lagging replica fetches its state from a peer.
 *
 * The state must depend only on the decisions applied so far. All methods are synchronous except `close`, and
 * an exception in any of them stops the replica.
 */
export type StateMachine<Command, Transfer> = {
	/** The last slot that the state reflects. After a state transfer it is ahead of the consensus core. */
	readonly appliedSlot: Slot;
	/** The voters of the slot after `appliedSlot`, from the last value with `next` (rule R12). */
	readonly configuration: Configuration;
	/** The replicas as of `appliedSlot`. Return the same object until they change. */
	readonly replicaSet: ReplicaSet;
	/** The version of the state machine that is in effect. The leader raises it; see `Versioning`. */
	readonly logVersion: LogVersion;
	/**
	 * Tells apart clusters that were founded with the same id and secret; their replicas refuse each other.
	 * Undefined while the log is empty, and constant from its first slot on. At most 128 characters. An
	 * application that gives every new cluster a random id can omit it.
	 */
	readonly founding?: string | undefined;

	/** Applies the decisions that follow `appliedSlot`, in order, including no-ops and changes of voters. */
	apply(decisions: readonly Decision<Command>[]): void;
	/** Deduplication: returns true if the command has been applied, or can no longer have an effect. */
	isObsolete(command: Command): boolean;
	/** Returns the hash by which replicas compare a slot; undefined if it is not applied yet, or too old. */
	hashAt(slot: Slot): string | undefined;

	/** Polled while the replica is active. `journalBytes` have been written since the last checkpoint. */
	isCheckpointDue(journalBytes: number): boolean;
	/**
	 * Captures the state at `appliedSlot`. Only one checkpoint is in progress at a time. Returns undefined if
	 * that is impossible for now; the journal is then kept.
	 */
	checkpoint(): Checkpoint | undefined;

	/**
	 * Starts or resumes a state transfer, because the peer has truncated slots that this replica needs. Called
	 * again at each heartbeat of such a peer.
	 */
	fetchState(from: ReplicaId): void;
	/** Handles a message that a peer's state machine has sent through its `TransferChannel`. */
	onTransfer(from: ReplicaId, message: Transfer): void;

	/** Closes the files of the state machine. Called once, after the last checkpoint has ended. */
	close(): Promise<void>;
};

/**
 * A captured state. The library calls `persist`, truncates the journal, and then calls `release` (rule R8).
 */
export type Checkpoint = {
	/**
	 * Bytes of log to keep in memory on top of `Settings.retainBytes`, for a peer that downloads an older
	 * state.
	 */
	readonly extraRetainBytes?: number;
	/** Makes the state durable. Resolves with the point at which the next journal starts. */
	persist(): Promise<LogPoint>;
	/** Called once the journal starts at `start`, so data that only the older one needed may be deleted. */
	release(start: LogPoint): Promise<void>;
};

/** The replicas of the cluster. The library connects to them, and moves the voters toward `wantedVoters`. */
export type ReplicaSet = {
	/** All replicas, including this one, and leaving ones until they are released; see `releases`. */
	readonly peers: readonly PeerAddress[];
	/** The lowest id that the log has never used. A lower id that is not in `peers` has been released. */
	readonly nextId: ReplicaId;
	/** The replicas that should be voters. Any other voter is demoted as soon as that is safe. */
	readonly wantedVoters: readonly ReplicaId[];
	/**
	 * Returns whether the next epoch may have this many voters. `isRemoving` is true if the change demotes any.
	 */
	allowsVoters(count: number, isRemoving: boolean): boolean;
};

/** The context that the library passes to a state machine when opening it. */
export type MachineContext<Transfer> = {
	/** The checkpoint to recover, as `persist` last returned it; `logStart` if there was none. */
	readonly start: LogPoint;
	/** A number that grows with every start of this replica. */
	readonly run: number;
	/** The disk through which checkpoint files must be changed; see `ReplicaSetup.isCheckpointFile`. */
	readonly disk: Disk;
	/** The channel for state transfers. Usable from the first call of `fetchState` or `onTransfer`. */
	readonly transfers: TransferChannel<Transfer>;
	/**
	 * Wraps a callback so that it does nothing once the replica has stopped, and stops the replica if it
	 * throws.
	 */
	readonly guard: Guard;
	/** Stops the replica permanently, for example after a disk error. */
	fail(error: unknown): void;
};

export type Guard = <Arguments extends unknown[]>(
	run: (...args: Arguments) => void,
) => (...args: Arguments) => void;

/** Carries a state transfer, with flow control. Messages may be lost, duplicated and reordered. */
export type TransferChannel<Transfer> = {
	/** Sends a small message, such as the request for a page. */
	send(to: ReplicaId, message: Transfer): void;
	/** Returns the size of the page for a peer that requested `offset`; 0 while that page is in flight. */
	pageBytes(to: ReplicaId, offset: number): number;
	/** Sends a page of the state. The time until the next request measures the bandwidth. */
	sendPage(to: ReplicaId, message: Transfer, page: Page): void;
	/** Returns the current leader, if known. It is the busiest replica, so prefer another source. */
	leader(): ReplicaId | null;
	/** Reports that a page has arrived, so that the leader is not suspected while the transfer is running. */
	onProgress(): void;
	/**
	 * Reports that the fetched state is applied. The library takes a checkpoint, and the core resumes there.
	 */
	onComplete(): void;
	/** Reports that a peer's state does not extend this one. If too many voters differ, the replica stops. */
	onMismatch(peer: ReplicaId): void;
};

/** The position of a page within the state. `hasMore`: the receiver will request the next one at once. */
export type Page = {readonly offset: number; readonly bytes: number; readonly hasMore: boolean};
