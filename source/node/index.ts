/** The public API for running a replicated state machine; see docs/node.md. */

export {recoverCluster, startNode} from './node.ts';
export type {ApplyContext, NodeOptions} from './options.ts';
export type {Recovery, RecoveryOptions} from './recovery.ts';
export {
	type CallOptions,
	CommandError,
	type CommandOutcome,
	type Node,
	NodeError,
	type NodeErrorCode,
	type NodeStatus,
	type SubmitOptions,
} from './types.ts';
