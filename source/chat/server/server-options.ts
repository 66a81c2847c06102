import type {Logger} from '../../common/logger.ts';
import type {ReplicaId, Slot} from '../../consensus/index.ts';
import type {Disk} from '../../replication/index.ts';
import type {ClusterConfig} from '../model/configuration/cluster.ts';

export type ServerOptions = {
	readonly cluster: ClusterConfig;
	readonly id: ReplicaId;
	/** The data directory (DATA), which contains the replica's storage directory. */
	readonly dataDirectory: string;
	/** See `SecretLocation`. */
	readonly secretFile?: string | undefined;
	/** Fault injection: slots that this replica skips if it is the leader when they are reached. */
	readonly skipSlots: readonly Slot[];
	/** Fault injection: the fraction of messages from peers to drop, from 0 to 1. */
	readonly loss: number;
	/** Whether to accept fault commands from administrators. */
	readonly hasFaultInjection: boolean;
	readonly log: Logger;
	/** Called once if the replica stops permanently because of a disk failure or a violated invariant. */
	readonly onFatal: (error: Error) => void;
	/** The disk for the journal and the chat log. Default: the real file system. */
	readonly disk?: Disk;
};
