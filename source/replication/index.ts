/**
 * The replication library: runs any `StateMachine` on the consensus core, with a journal, peers and
 * checkpoints. Applications import only this file and `runtime.ts`. See README.md beside it.
 */

export {checksummedChunks, decodeChecksummed, encodeChecksummed} from './disk/checksummed-json.ts';
export {
	type Disk,
	type FileOperations,
	type FileReader,
	type LogFile,
	type LogFileSystem,
	type ReadableFile,
	readKey,
	withReusedBuffer,
	writeAll,
	writeAtomically,
	writeDurably,
} from './disk/disk.ts';
export {isLeased} from './disk/lease.ts';
export {createPrivateDirectory, ensureDataDirectory, lostAndFound} from './disk/private-files.ts';
export {readAt} from './disk/read-at.ts';
export {isReleasedError, releasedError, releaseMarkerPath} from './disk/release-marker.ts';
export {checkReplicaIdentity, type ReplicaIdentity, readReplicaIdentity} from './disk/replica-identity.ts';
export {readMountedFile, systemDisk} from './disk/system-disk.ts';
export {writeAt} from './disk/write-at.ts';
export {type Cancel, type Clock, type Environment, type Host, randomId} from './environment.ts';
export {createStorage} from './journal/create-storage.ts';
export {decodeEntry} from './journal/entry-codec.ts';
export {JournalLengths, olderCopyError} from './journal/journal-lengths.ts';
export {type LogPoint, logStart} from './journal/log-point.ts';
export {journalPaths} from './journal/open-journal.ts';
export {
	type RecoveredJournal,
	readJournal,
	readJournalStart,
	readRunningJournal,
	recoverJournal,
} from './journal/recovery.ts';

export type {Durations} from './latency/histogram.ts';
export type {SlowSync} from './latency/sync-timer.ts';
export type {HandshakeError} from './peers/handshake.ts';
export type {Divergence} from './replica/divergence-detector.ts';
export {releases} from './replica/hand-over.ts';
export {chainStart, nextHash} from './replica/hash-chain.ts';
export {RecentHashes} from './replica/recent-hashes.ts';
export type {LockedDirectory, Protocol, ReplicaSetup} from './replica/replica-setup.ts';
export type {ReplicaLatency, RunningReplica} from './replica/running-replica.ts';
export {readVerdict, verdictPath} from './replica/verdicts.ts';
export type {Versioning} from './replica/version-policy.ts';
export {defaultSettings, type Settings} from './settings.ts';
export type {
	Checkpoint,
	MachineContext,
	ReplicaSet,
	StateMachine,
	TransferChannel,
} from './state-machine.ts';
export {createSystemEnvironment, systemHost, systemSleptMs} from './system-environment.ts';
export {type Handshake, isSameDigest, isValidProof, proofOf} from './wire/authentication.ts';
export {decodeConfiguration} from './wire/configuration-codec.ts';
export type {PeerMessage} from './wire/messages.ts';
export type {
	ConnectionListener,
	DialListener,
	IncomingConnection,
	Network,
	OutgoingConnection,
	PeerAddress,
} from './wire/network.ts';
export {createPacketCodec, decodeList, isHash, type TransferCodec} from './wire/packet-codec.ts';
export {type ClusterIdentity, type PeerHello, peersPath} from './wire/peer-events.ts';
export {type CommandCodec, createValueCodec} from './wire/value-codec.ts';
export {type LogVersion, negotiateVersions} from './wire/versions.ts';
