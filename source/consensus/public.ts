/**
 * The entry point `paxos-chat/consensus`, whose `Replica` hides the Paxos roles; see README.md in this
 * folder.
 */

export {InvariantError} from './assert.ts';
export {defaultOptions} from './default-options.ts';
export type {ProtocolEvent} from './events.ts';
export {PublicReplica as Replica} from './public-replica.ts';
export type {
	CommandFunctions,
	Configuration,
	Decision,
	Input,
	JournalEntry,
	Message,
	OutgoingMessage,
	Output,
	ReplicaOptions,
	ReplicaStatus,
	Value,
	Voter,
} from './types.ts';
export type {Epoch, ReplicaId, Slot, View} from './views.ts';
