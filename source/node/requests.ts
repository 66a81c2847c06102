import {isCount, isRandomId} from '../common/checks.ts';
import type {CommandFunctions, ReplicaId} from '../consensus/index.ts';
import {createValueCodec, isHash, type TransferCodec} from '../replication/index.ts';
import {isAddress} from './options.ts';
import type {SnapshotTransfer} from './snapshots/snapshot-fetcher.ts';
import type {VersionTypes} from './state/command-types.ts';

/** A member of the cluster. A node with new storage is a new member, with an id that has never been used. */
export type Member = {
	readonly id: ReplicaId;
	/** The member's address, as `host:port`. */
	readonly address: string;
	readonly storageId: string;
	/**
	 * Set if the member was removed or has lost its storage. It remains a member until the other voters have
	 * taken over.
	 */
	readonly isLeaving?: true;
};

/**
 * A node's request to become a member. It is valid only if `nextId` is still the next unused member id, and
 * the cluster is not beyond `version`, the latest one that the node implements.
 */
export type Join = Pick<Member, 'address' | 'storageId'> & {
	readonly nextId: ReplicaId;
	readonly version: number;
};

/** A serialized application command, with the id that is used to deduplicate its retries. */
export type IdentifiedCommand = {
	readonly command: string;
	readonly id: string;
	/**
	 * Absent only in older journals, which must replay as they ran. From the first command that has it, the
	 * cluster remembers ids for a minimum time.
	 */
	readonly isTimed?: true;
};

/** The payload of a request: a serialized command, a change of members, or null for a no-op. */
export type Change = string | IdentifiedCommand | null | {readonly join: Join} | {readonly remove: string};

/** Returns the approximate encoded size of a request with this payload, in bytes. */
export function sizeOfChange(change: Change): number {
	const otherFields = 50;
	if (typeof change === 'string') return Buffer.byteLength(change) + otherFields;
	return change && 'command' in change
		? Buffer.byteLength(change.command) + Buffer.byteLength(change.id) + otherFields
		: otherFields;
}

export type NodeRequest = SessionRequest | VersionRequest;

/**
 * The leader's request to raise the version. It is valid only if `nextId` is still the next unused member id,
 * because the leader has not checked a member that joined later.
 */
export type VersionRequest = VersionTypes & {readonly nextId: ReplicaId};

/** A node's request. The triple (node, run, sequence) identifies it across retransmissions. */
export type SessionRequest = {
	readonly node: ReplicaId;
	/** A number that increases with every start of the node. */
	readonly run: number;
	/** The sequence number, counted from 1 within each run. Requests are applied in this order. */
	readonly sequence: number;
	/** The node has received the outcomes of its requests up to this sequence number. */
	readonly answered: number;
	readonly change: Change;
};

const commands: CommandFunctions<NodeRequest> = {
	keyOf: request =>
		'version' in request
			? `version ${request.version}/${request.nextId}`
			: `${request.node}/${request.run}/${request.sequence}`,
	sizeOf: request =>
		sizeOfChange('version' in request ? (request.commandTypes?.join() ?? null) : request.change),
};

const values = createValueCodec<NodeRequest>({
	encode(request) {
		if ('version' in request)
			return {version: request.version, nextId: request.nextId, commandTypes: request.commandTypes};
		const {node, run, sequence, answered, change} = request;
		return [node, run, sequence, answered, change];
	},
	decode(row) {
		if (!Array.isArray(row)) return decodeVersionRequest(row);
		if (row.length !== 5) return undefined;
		const [node, run, sequence, answered, data] = row as unknown[];
		if (![node, run, sequence, answered].every(isCount)) return undefined;
		const change = decodeChange(data);
		return change === undefined ? undefined : ({node, run, sequence, answered, change} as NodeRequest);
	},
	// In older journals, the first slot holds both the first node's join request and the initial voters.
	mayAccompanyVoterChange: () => true,
});

/** Decodes a version with its command types and the next member id; undefined if one of them is malformed. */
export function decodeVersionRequest(data: unknown): VersionRequest | undefined {
	const {version, nextId, commandTypes} = (data ?? {}) as Record<string, unknown>;
	if (!isCount(version) || !isCount(nextId)) return undefined;
	if (commandTypes === undefined) return {version, nextId};
	const isList = Array.isArray(commandTypes) && commandTypes.every(type => typeof type === 'string');
	return isList ? {version, nextId, commandTypes} : undefined;
}

function decodeChange(data: unknown): Change | undefined {
	if (data === null || typeof data === 'string') return data;
	const {command, id, isTimed, join, remove} = (data ?? {}) as Record<string, unknown>;
	if (typeof command === 'string' && typeof id === 'string')
		return isTimed === true ? {command, id, isTimed} : {command, id};
	if (typeof remove === 'string') return {remove};
	const decoded = decodeJoin(join);
	return decoded && {join: decoded};
}

/** Decodes an untrusted request to join; undefined if it is malformed. */
export function decodeJoin(data: unknown): Join | undefined {
	const {address, storageId, nextId, version} = (data ?? {}) as Record<string, unknown>;
	return isAddress(address) && isRandomId(storageId) && isCount(nextId) && isCount(version)
		? {address, storageId, nextId, version}
		: undefined;
}

/**
 * Whether an address is printable and no longer than a domain name with a port. socket.io throws on a huge
 * one.
 */
export const isDialable = (address: unknown): address is string =>
	isAddress(address) && /^\P{Cc}{1,259}$/u.test(address);

/** Decodes an untrusted member; undefined if it is malformed. */
export function decodeMember(data: unknown): Member | undefined {
	const {id, address, storageId, isLeaving} = (data ?? {}) as Record<string, unknown>;
	if (!isCount(id) || !isDialable(address) || !isRandomId(storageId)) return undefined;
	return {id, address, storageId, ...(isLeaving === true && {isLeaving})};
}

const transfers: TransferCodec<SnapshotTransfer> = {
	encode(message) {
		const {type} = message;
		switch (type) {
			case 'snapshotRequest':
				return [type, message.slot, message.fromByte];
			case 'snapshotPart':
				return [type, message.slot, message.fromByte, message.bytes, message.hash, message.data];
		}
	},
	decode(row) {
		const [type, one, two, three, four, five] = row;
		if (!isCount(one)) return undefined;
		switch (type) {
			case 'snapshotRequest':
				return row.length === 3 && isCount(two) ? {type, slot: one, fromByte: two} : undefined;
			case 'snapshotPart':
				if (row.length !== 6 || !isCount(two) || !isCount(three) || !isHash(four) || typeof five !== 'string')
					return undefined;
				return {type, slot: one, fromByte: two, bytes: three, hash: four, data: five};
			default:
				return undefined;
		}
	},
	lengthOf: message => (message.type === 'snapshotPart' ? message.data.length : 0),
};

/** The encoding of everything that nodes send each other and write to their journals. */
export const nodeCodecs = {commands, values, transfers};
