import type {ReplicaId} from '../../consensus/index.ts';
import type {SlowSync} from '../latency/sync-timer.ts';

/**
 * The events on a connection between two replicas. The server speaks first, and after the handshake it is the
 * only one that sends, to the rooms `replicas` and `replica:ID`:
 *
 *   challenge    server -> dialer   the server's identity, and a nonce
 *   hello        dialer -> server   the dialer's identity and storage, and proof that it knows the secret
 *   welcome      server -> dialer   the server's storage and proof
 *   refused      server -> dialer   the reason, in one line; the connection is closed
 *   storageLost  server -> dialer   proof that the dialer's journal was once longer than it is now
 *   released     server -> dialer   proof that the log has released the dialer from the cluster
 *   message      server -> dialer   a packet of messages; see packet-codec.ts
 *   peerReport server -> dialer after the welcome, at intervals, and on news of the disk or the `founding`
 *
 * See authentication.ts for the proofs, and versions.ts for peers of another version.
 */
export const peersPath = '/peers/';

/** The settings that all replicas of a cluster share. For `rules`, see `Protocol.rules`. */
export type ClusterIdentity = {readonly cluster: string; readonly rules: string};

/** A replica's `StateMachine.founding`; null while it has none, and may therefore join any cluster. */
export type Founding = string | null;

export type PeerChallenge = ClusterIdentity & {
	/** The protocol version that both ends use from here on. */
	readonly version: number;
	readonly id: ReplicaId;
	readonly nonce: string;
};

export type PeerHello = PeerChallenge &
	StorageClaim & {
		readonly role: 'replica';
		/** The dialer's own address, for a server that was down when the dialer joined the cluster. */
		readonly host: string;
		readonly port: number;
		readonly founding: Founding;
		readonly proof: string;
	};

/** The data of `welcome`, `storageLost` and `released`. */
export type PeerWelcome = StorageClaim & {readonly id: ReplicaId; readonly proof: string};

/** A replica's description of its storage, sent in the handshake. */
export type StorageClaim = {
	readonly storageId: string;
	/** The length of the replica's journal in records, by which peers detect an older copy. */
	readonly durableRecords: number;
	/** A random id that identifies the replica's current process. */
	readonly run: string;
};

/** The status report that a replica sends its peers periodically. */
export type PeerReport = {
	/** The length of the sender's journal, in records. */
	readonly durableRecords: number;
	/** Free disk space, in units that the application chooses. See `PeerTransport.setFreeReserves`. */
	readonly freeReserves: number;
	/** The sender's wall clock, in Unix milliseconds. */
	readonly time: number;
	/** See `Versioning.supportedVersion`. */
	readonly supportedVersion: number;
	/** Repeated here, because a replica may get its first slot while it is connected. */
	readonly founding: Founding;
	readonly timings: ReportedTimings;
};

/** See `PeerTimings`. Times are in milliseconds. */
export type ReportedTimings = {
	/** The sender's monotonic clock. */
	readonly stamp: number;
	/** For each peer, the `stamp` of its last report, and how long ago that report arrived. */
	readonly echoes: ReadonlyArray<readonly [peer: ReplicaId, stamp: number, waitedMs: number]>;
	readonly slowSync: SlowSync | null;
};
