import type {ReplicaId, Slot, View} from '../../../source/consensus/index.ts';

/** The four messages of Paxos: phases 1a, 1b, 2a and 2b. */
export type MessageKind = 'prepare' | 'promise' | 'accept' | 'accepted';

/**
 * Selects the oldest such message in flight. It ignores values, so a move can be replayed under other rules.
 */
export type MessageSelector = {
	readonly kind: MessageKind;
	readonly from: ReplicaId;
	readonly to: ReplicaId;
	readonly view?: View;
	readonly slot?: Slot;
};

/** One move in a `Sandbox`, played by the reader or by the story. */
export type Move =
	| {readonly type: 'propose'; readonly replica: ReplicaId; readonly value: string}
	| {readonly type: 'elect' | 'crash' | 'restart'; readonly replica: ReplicaId}
	| ({readonly type: 'deliver' | 'drop'} & MessageSelector)
	/** Sends the decided log of one replica to another, as catch-up does. */
	| {readonly type: 'catchUp'; readonly from: ReplicaId; readonly to: ReplicaId};

export const propose = (replica: ReplicaId, value: string): Move => ({type: 'propose', replica, value});
export const elect = (replica: ReplicaId): Move => ({type: 'elect', replica});
export const crash = (replica: ReplicaId): Move => ({type: 'crash', replica});
export const restart = (replica: ReplicaId): Move => ({type: 'restart', replica});
export const catchUp = (from: ReplicaId, to: ReplicaId): Move => ({type: 'catchUp', from, to});

const messageMove =
	(type: 'deliver' | 'drop') =>
	(kind: MessageKind, from: ReplicaId, to: ReplicaId): Move => ({type, kind, from, to});
export const deliver = messageMove('deliver');
export const drop = messageMove('drop');

/** Delivers a `prepare` and the promise that answers it. */
export const phase1 = (leader: ReplicaId, acceptor: ReplicaId): readonly Move[] => [
	deliver('prepare', leader, acceptor),
	deliver('promise', acceptor, leader),
];

/** Delivers an `accept` and the vote that answers it. */
export const phase2 = (leader: ReplicaId, acceptor: ReplicaId): readonly Move[] => [
	deliver('accept', leader, acceptor),
	deliver('accepted', acceptor, leader),
];
