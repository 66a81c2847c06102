import type {ReplicaId} from '../../consensus/index.ts';

/** Sends to other replicas, never to this one. Messages may get lost, delayed, duplicated and reordered. */
export type Transport<Message> = {
	/** To every other replica. */
	broadcast(messages: readonly Message[]): void;
	send(to: ReplicaId, messages: readonly Message[]): void;
};
