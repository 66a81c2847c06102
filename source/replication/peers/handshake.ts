import type {Challenge, ClusterIdentity, Hello, PeerReport, PeerWelcome} from '../../chat/protocol/events.ts';
import type {StorageClaim} from '../../chat/protocol/messages.ts';
import {isNonce} from '../../chat/protocol/nonce.ts';
import type {LogVersion} from '../../chat/state/log-version.ts';
import {isCount} from '../../common/checks.ts';
import {programName} from '../../common/program-name.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {describeMismatch, isSpoken} from '../wire/versions.ts';

/** Longest domain name. */
const maxHostLength = 253;

/** Decodes what unauthenticated replicas send, and says why two replicas refuse each other. */
export type PeerHello = Extract<Hello, {role: 'replica'}>;

/** How long the journal of each storage was. Implemented by storage/journal-lengths.ts. */
export type JournalLengths = {
	of(storageId: string): number;
	/** False for an older copy. */
	isCurrent(claim: StorageClaim): boolean;
	update(claim: StorageClaim): void;
};

/** Why a handshake failed. Each `kind` is logged once; `text` follows the name of the other replica. */
export type HandshakeError = {
	readonly kind:
		| 'absent'
		| 'certificate'
		| 'version'
		| 'secret'
		| 'rules'
		| 'id'
		| 'proof'
		| 'form'
		| 'storage'
		| 'process'
		| 'refused';
	readonly text: string;
};

export const decodePeerChallenge = (data: unknown): Challenge | undefined =>
	decodeObject<Challenge>(data, {...identityGuards, version: isCount, id: isCount, nonce: isNonce});

export const decodePeerHello = (data: unknown): PeerHello | undefined =>
	decodeObject<PeerHello>(data, {
		...identityGuards,
		role: value => value === 'replica',
		version: isCount,
		id: isCount,
		host: value => typeof value === 'string' && value.length <= maxHostLength,
		port: value => isCount(value) && value > 0 && value < 65_536,
		...storageGuards,
		nonce: isNonce,
		proof: isShortText,
	});

/** For `welcome` and `storageLost`. */
export const decodePeerWelcome = (data: unknown): PeerWelcome | undefined =>
	decodeObject<PeerWelcome>(data, {...storageGuards, id: isCount, proof: isShortText});

export const decodePeerReport = (data: unknown): PeerReport | undefined =>
	decodeObject<PeerReport>(data, {durableRecords: isCount, freeReserves: isCount, time: isCount});

/** Why two replicas cannot work together, if so. */
export function identityMismatch(
	own: ClusterIdentity,
	other: ClusterIdentity & {readonly version: number},
	logVersion: LogVersion,
): HandshakeError | undefined {
	if (!isSpoken(other.version)) return versionMismatch(other.version);
	if (other.version < logVersion.version)
		return {
			kind: 'version',
			text: `speaks protocol ${other.version}, and the log needs ${logVersion.version} since slot ${logVersion.slot}: update it`,
		};
	if (other.cluster !== own.cluster)
		return {kind: 'secret', text: 'has another secret: copy DATA/secret of one replica to all the others'};
	if (other.rules !== own.rules)
		return {
			kind: 'rules',
			text: 'is configured for another number of sessions: use one cluster.json',
		};
	return undefined;
}

/** Other releases may use other forms of hello, but all contain a version. */
export function malformedMessage(data: unknown): HandshakeError {
	if (typeof data === 'object' && data !== null && Object.hasOwn(data, 'version')) {
		const {version} = data as {version: unknown};
		if (isCount(version) && !isSpoken(version)) return versionMismatch(version);
	}

	return {kind: 'form', text: 'does not follow the replica protocol: is another program at its address?'};
}

const versionMismatch = (version: number): HandshakeError => ({
	kind: 'version',
	text: describeMismatch(version),
});

export const invalidProof: HandshakeError = {
	kind: 'proof',
	text: 'cannot prove that it knows the secret: copy DATA/secret of one replica to all the others',
};

/** Its votes could contradict its earlier ones. */
export const olderCopy = (peer: ReplicaId): HandshakeError => ({
	kind: 'storage',
	text:
		`runs with an older copy of its storage, and is refused: restore its latest DATA/replica-${peer}, ` +
		`or replace it with: ${programName} replace ${peer}; the others go on without it`,
});

/** Two processes with one id would take turns in receiving messages. The one at the address in cluster.json is right. */
export const otherProcess = (peer: ReplicaId): HandshakeError => ({
	kind: 'process',
	text: `is not the replica ${peer} that answers at its address in cluster.json: stop one of them`,
});

/** The replica at the address of `expected` has another id. */
export const idMismatch = (expected: ReplicaId, found: ReplicaId): HandshakeError => ({
	kind: 'id',
	text: `says that it is replica ${found}: check the address of replica ${expected} in every cluster.json`,
});

/** `id` is out of range, or the id of this replica. */
export const unknownPeer = (id: ReplicaId): HandshakeError => ({
	kind: 'id',
	text: `says that it is replica ${id}, which is not a peer of this one: it has left the cluster, or the same id was started twice`,
});

const isShortText = (value: unknown): value is string => typeof value === 'string' && value.length <= 128;
const storageGuards = {
	storageId: isNonce,
	durableRecords: isCount,
	run: isNonce,
};
const identityGuards = {cluster: isShortText, rules: isShortText};

/** Builds a new object if the data has exactly these keys and each guard accepts its value. */
function decodeObject<Type>(
	data: unknown,
	guards: {readonly [Key in keyof Type]: (value: unknown) => boolean},
): Type | undefined {
	if (typeof data !== 'object' || data === null || Array.isArray(data)) return undefined;
	const keys = Object.keys(guards) as Array<keyof Type & string>;
	if (Object.keys(data).length !== keys.length) return undefined;
	const result: Partial<Record<string, unknown>> = {};
	for (const key of keys) {
		if (!Object.hasOwn(data, key)) return undefined;
		const value = (data as Record<string, unknown>)[key];
		if (!guards[key](value)) return undefined;
		result[key] = value;
	}

	return result as Type;
}
