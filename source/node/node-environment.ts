import type {Environment, Settings} from '../replication/index.ts';
import type {JoinChannel} from './join.ts';

/** The library's environment, and what a node needs besides. `startNode` passes the real one. */
export type NodeEnvironment = Environment & {
	readonly settings: Settings;
	readonly joinChannel: JoinChannel;
};
