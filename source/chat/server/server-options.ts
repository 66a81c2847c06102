import type {Logger} from '../../common/logger.ts';
import type {ReplicaId, Slot} from '../../consensus/index.ts';
import type {Disk} from '../../replication/index.ts';
import type {ClusterConfig} from '../cluster.ts';
import type {InputRecorder} from './monitoring/input-recording.ts';

/** How to run one replica. */
export type ServerOptions = {
	readonly cluster: ClusterConfig;
	readonly id: ReplicaId;
	/** The directory DATA. */
	readonly dataDirectory: string;
	/** See `SecretLocation`. */
	readonly secretFile?: string | undefined;
	/** Slots that this replica skips if it is the leader when their turn comes. */
	readonly skipSlots: readonly Slot[];
	/** Share of the messages of other replicas that is dropped, from 0 to 1. */
	readonly loss: number;
	/** Accept fault commands from administrators. */
	readonly hasFaultInjection: boolean;
	/** Writes a line for the operator. */
	readonly log: Logger;
	/** The replica has stopped for good, because its disk failed or an invariant broke. Called once. */
	readonly onFatal: (error: Error) => void;
	/** Records all inputs of the consensus core. The caller closes it when the server has stopped. */
	readonly recorder?: InputRecorder | undefined;
	/** Carries the journal and the chat log. Default: the real disk. */
	readonly disk?: Disk;
};
