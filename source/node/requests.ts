import {isCount, isStorageId} from '../common/checks.ts';
import type {CommandFunctions, ReplicaId} from '../consensus/index.ts';
import type {FreshnessMessage} from '../replication/replica/linearizable-reads.ts';
import {createPacketCodec, isHash, isSlot} from '../replication/wire/packet-codec.ts';
import {createValueCodec} from '../replication/wire/value-codec.ts';
import type {SnapshotMessage} from './snapshot-fetcher.ts';

/** A node of the cluster. New storage is a new member, with an id that nobody has had. */
export type Member = {
	readonly id: ReplicaId;
	/** `host:port` */
	readonly address: string;
	readonly storageId: string;
	/** It was removed, or has lost its storage, and goes as soon as the others can do without its vote. */
	readonly isLeaving?: true;
};

/** What a request changes: a command of the application, as JSON; or the members; or, with null, nothing. */
export type Change =
	| string
	| null
	| {readonly join: Pick<Member, 'address' | 'storageId'>}
	| {readonly remove: string};

/** What a node submits. (node, run, sequence) identifies it, however often it is sent. */
export type Request = {
	readonly node: ReplicaId;
	/** Grows with each start of the node. */
	readonly run: number;
	/** From 1, within the run. */
	readonly sequence: number;
	/** The node has the outcomes of its requests up to this one. */
	readonly answered: number;
	readonly change: Change;
};

export type NodeMessage = SnapshotMessage | FreshnessMessage | LogHash;
/** For comparison: the hash chain over the outcomes up to this slot. */
export type LogHash = {readonly type: 'logHash'; readonly slot: number; readonly hash: string};

export const requestFunctions: CommandFunctions<Request> = {
	keyOf: ({node, run, sequence}) => `${node}/${run}/${sequence}`,
	// The constant stands for the other fields.
	sizeOf: ({change}) => (typeof change === 'string' ? change.length : 0) + 50,
};

export const nodeValues = createValueCodec<Request>({
	encode: ({node, run, sequence, answered, change}) => [node, run, sequence, answered, change],
	decode(row) {
		if (!Array.isArray(row) || row.length !== 5) return undefined;
		const [node, run, sequence, answered, data] = row as unknown[];
		if (![node, run, sequence, answered].every(isCount)) return undefined;
		const change = decodeChange(data);
		return change === undefined ? undefined : ({node, run, sequence, answered, change} as Request);
	},
	// The first member founds the cluster.
	mayStandWithVoters: () => true,
});

function decodeChange(data: unknown): Change | undefined {
	if (data === null || typeof data === 'string') return data;
	const {join, remove} = (data ?? {}) as {join?: unknown; remove?: unknown};
	if (typeof remove === 'string') return {remove};
	const {address, storageId} = (join ?? {}) as {address?: unknown; storageId?: unknown};
	return typeof address === 'string' && isStorageId(storageId) ? {join: {address, storageId}} : undefined;
}

export const nodePackets = createPacketCodec(nodeValues, requestFunctions, {
	encode(message: NodeMessage) {
		const {type} = message;
		switch (type) {
			case 'snapshotRequest':
				return [type, message.slot, message.fromByte];
			case 'snapshotPart':
				return [type, message.slot, message.fromByte, message.bytes, message.hash, message.data];
			case 'acceptedRequest':
				return [type, message.round];
			case 'acceptedSlot':
				return [type, message.round, message.epoch, message.slot];
			case 'logHash':
				return [type, message.slot, message.hash];
		}
	},
	decode(row): NodeMessage | undefined {
		const [type, one, two, three, four, five] = row;
		if (!isCount(one)) return undefined;
		switch (type) {
			case 'snapshotRequest':
				return row.length === 3 && isCount(two) ? {type, slot: one, fromByte: two} : undefined;
			case 'snapshotPart':
				if (row.length !== 6 || !isCount(two) || !isCount(three) || !isHash(four) || typeof five !== 'string')
					return undefined;
				return {type, slot: one, fromByte: two, bytes: three, hash: four, data: five};
			case 'acceptedRequest':
				return row.length === 2 ? {type, round: one} : undefined;
			case 'acceptedSlot':
				return row.length === 4 && isCount(two) && isCount(three)
					? {type, round: one, epoch: two, slot: three}
					: undefined;
			case 'logHash':
				return row.length === 3 && isSlot(one) && isHash(two) ? {type, slot: one, hash: two} : undefined;
			default:
				return undefined;
		}
	},
	lengthOf: message => (message.type === 'snapshotPart' ? message.data.length : 0),
});
