import type {ReplicaId} from '../../consensus/index.ts';

/** Sends to other replicas, never to this one. Messages may be lost, delayed, duplicated and reordered. */
export type Transport<Message> = {
	broadcast(messages: readonly Message[]): void;
	send(to: ReplicaId, messages: readonly Message[]): void;
};
