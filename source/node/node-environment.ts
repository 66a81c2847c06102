import type {Environment, Settings} from '../replication/index.ts';
import type {JoinChannel} from './joining/join.ts';

/** The interfaces through which a node reaches the outside world. `startNode` passes the real ones. */
export type NodeEnvironment = Environment & {
	readonly settings: Settings;
	readonly joinChannel: JoinChannel;
	/** See `NodeCredentials.key`. */
	readonly key: Buffer;
	/** See `ReplicaSetup.sleptMs`. */
	readonly sleptMs?: () => number;
	/**
	 * Called once the node is done with the application's state: before `stop` settles, and before `onStop`.
	 */
	readonly onClosed?: () => void;
};
