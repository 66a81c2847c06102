import type {ReplicaId} from '../../consensus/index.ts';

/**
 * Sends messages to other replicas, never to this one. Messages may be lost, delayed, duplicated and
 * reordered.
 */
export type Transport<Message> = {
	/** Sends messages to all other replicas. */
	broadcast(messages: readonly Message[]): void;
	send(to: ReplicaId, messages: readonly Message[]): void;
};
