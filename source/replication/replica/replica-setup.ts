import type {Logger} from '../../common/logger.ts';
import type {
	CommandFunctions,
	Configuration,
	JournalEntry,
	ReplicaOptions,
	Slot,
} from '../../consensus/index.ts';
import type {ReplicaIdentity} from '../disk/replica-identity.ts';
import type {Environment} from '../environment.ts';
import type {HandshakeError} from '../peers/handshake.ts';
import type {Settings} from '../settings.ts';
import type {PeerAddress} from '../wire/network.ts';
import type {TransferCodec} from '../wire/packet-codec.ts';
import type {ValueCodec} from '../wire/value-codec.ts';
import type {Divergence} from './divergence-detector.ts';
import type {StepObserver} from './driver.ts';
import type {Versioning} from './version-policy.ts';

/** The arguments of `startReplica`, apart from the state machine. */
export type ReplicaSetup<Command, Transfer> = {
	readonly environment: Environment;
	readonly settings: Settings;
	/**
	 * The storage directory, made by `createStorage` and locked by the caller. The replica unlocks it on
	 * stopping.
	 */
	readonly directory: LockedDirectory;
	readonly identity: ReplicaIdentity;
	/**
	 * Selects the files in the directory that the state machine needs for recovery. Like the journal, they are
	 * held open, and written back if another program deletes or replaces them. Default: none.
	 */
	readonly isCheckpointFile?: (path: string) => boolean;
	/** This replica's address, and the peers to try first. The state machine's replica set supersedes them. */
	readonly peers: readonly PeerAddress[];
	/** The key with which the replicas of the cluster authenticate each other. */
	readonly secret: Buffer;
	readonly protocol: Protocol<Command, Transfer>;
	readonly versioning: Versioning<Command>;
	/** Fault injection: slots to skip if this replica leads when they come up. */
	readonly skipSlots?: readonly Slot[] | undefined;
	/**
	 * Returns a number of milliseconds that grows while the machine is suspended, so that a suspension is not
	 * mistaken for a jump of the wall clock. Default: 0.
	 */
	readonly sleptMs?: (() => number) | undefined;
	/** Called with the arguments of the consensus core. The observer that it returns sees every step. */
	readonly traceCore?: CoreTracer<Command> | undefined;
	readonly log: Logger;
	/** Called when the connection to a peer fails: once for each kind of problem, until the peer reconnects. */
	onPeerProblem(peer: string, problem: HandshakeError): void;
	/** Called when an incoming connection is refused. */
	onRefused?(address: string, problem: HandshakeError): void;
	/**
	 * Creates the error with which this replica stops when no majority of the voters can agree with its state.
	 * Unless the voters were tied, every later start with this storage fails with it too.
	 */
	diverged(divergence: Divergence): Error;
	/**
	 * Creates the error for a start whose replay up to `slot` gives another hash than the replica had recorded.
	 * Hashes are recorded only if this is set. The state machine is then opened and replayed before the journal
	 * is written to, so if it writes nothing itself, a start that it refuses leaves the storage untouched.
	 */
	readonly replayDiffers?: (slot: Slot) => Error;
};

/** The wire protocol of an application: its version, and the codecs for its commands and transfers. */
export type Protocol<Command, Transfer> = {
	/** The protocol version that this program speaks. It also interoperates with the previous version. */
	readonly version: number;
	/** If set, peers that speak an earlier version are refused, even if it is the previous one. */
	readonly oldestVersion?: number;
	/** A fingerprint of the settings that affect the state. Peers with a different fingerprint are refused. */
	readonly rules: string;
	readonly commands: CommandFunctions<Command>;
	readonly values: ValueCodec<Command>;
	readonly transfers: TransferCodec<Transfer>;
};

/** A storage directory that only this process uses. */
export type LockedDirectory = {
	readonly path: string;
	/** Rejects if another machine starts to use the directory. */
	readonly lost: Promise<never>;
	unlock(): Promise<void>;
};

export type CoreTracer<Command> = (
	options: ReplicaOptions,
	entries: readonly JournalEntry<Command>[],
	start: {readonly slot: Slot; readonly configuration: Configuration},
) => StepObserver<Command>;
