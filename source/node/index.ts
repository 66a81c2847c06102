/** The public API for running a replicated state machine; see docs/node.md. */

export {byType, type CommandOf} from './by-type.ts';
export {recoverCluster, startNode} from './node.ts';
export type {AppliedEvent, ApplyContext, NodeOptions, RecoveryOptions} from './options.ts';
export {
	type CallOptions,
	CommandError,
	type CommandOutcome,
	type Node,
	NodeError,
	type NodeErrorCode,
	type NodeStatus,
	type Recovery,
	type ResultOf,
	type SubmitOptions,
} from './types.ts';
