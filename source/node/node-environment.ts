import type {Environment, Settings} from '../replication/index.ts';
import type {JoinChannel} from './join.ts';

/**
 * The replication library's `Environment`, extended with settings, a join channel and a key. `startNode` passes the
 * real one.
 */
export type NodeEnvironment = Environment & {
	readonly settings: Settings;
	readonly joinChannel: JoinChannel;
	/** See `NodeCredentials.key`. */
	readonly key: Buffer;
	/** See `ReplicaSetup.sleptMs`. */
	readonly sleptMs?: () => number;
	/** Called once the node is done with the application's state: before `stop` settles, and before `onStop`. */
	readonly onClosed?: () => void;
};
