import {isCount, isRandomId} from '../../common/checks.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import type {SlowSync} from '../latency/sync-timer.ts';
import type {
	ClusterIdentity,
	Founding,
	PeerChallenge,
	PeerHello,
	PeerReport,
	PeerWelcome,
	ReportedTimings,
} from '../wire/peer-events.ts';
import {type LogVersion, negotiateVersions} from '../wire/versions.ts';

/** The maximum length of a domain name. */
const maxHostLength = 253;

/**
 * Why a connection to a peer failed. Applications choose their advice by `kind`, and each kind is reported
 * once.
 */
export type HandshakeError = {
	readonly kind:
		| 'absent'
		| 'certificate'
		| 'version'
		| 'cluster'
		| 'founding'
		| 'rules'
		| 'address'
		| 'id'
		| 'proof'
		| 'form'
		| 'storage'
		| 'ownStorage'
		| 'process'
		| 'refused';
	/** A description of the problem, phrased to follow the peer's name in a sentence. */
	readonly text: string;
	/** For `address` and `storage`: the replica whose address or storage is wrong. */
	readonly replica?: ReplicaId;
};

export const decodePeerChallenge = (data: unknown): PeerChallenge | undefined =>
	decodeObject<PeerChallenge>(data, {...identityGuards, version: isCount, id: isCount, nonce: isRandomId});

export const decodePeerHello = (data: unknown): PeerHello | undefined =>
	decodeObject<PeerHello>(data, {
		...identityGuards,
		role: value => value === 'replica',
		version: isCount,
		id: isCount,
		host: value => typeof value === 'string' && value.length <= maxHostLength,
		port: value => isCount(value) && value > 0 && value < 65_536,
		founding: isFounding,
		...storageGuards,
		nonce: isRandomId,
		proof: isShortText,
	});

/** Decodes the data of a `welcome`, `storageLost` or `released` event. */
export const decodePeerWelcome = (data: unknown): PeerWelcome | undefined =>
	decodeObject<PeerWelcome>(data, {...storageGuards, id: isCount, proof: isShortText});

export const decodePeerReport = (data: unknown): PeerReport | undefined =>
	decodeObject<PeerReport>(data, {
		durableRecords: isCount,
		freeReserves: isCount,
		time: isCount,
		supportedVersion: isCount,
		founding: isFounding,
		timings: value => decodeObject<ReportedTimings>(value, timingGuards) !== undefined,
	});

const isEcho = (value: unknown): boolean =>
	Array.isArray(value) && value.length === 3 && value.every(Number.isFinite);
const slowSyncGuards = {ms: isCount, isRunning: (value: unknown) => typeof value === 'boolean'};
const timingGuards = {
	stamp: Number.isFinite,
	echoes: (value: unknown) => Array.isArray(value) && value.every(isEcho),
	slowSync: (value: unknown) => value === null || decodeObject<SlowSync>(value, slowSyncGuards) !== undefined,
};

type OwnVersions = {readonly version: number; readonly oldestVersion?: number | undefined};

/** Returns the reason why two replicas cannot work together; undefined if they can. */
export function identityMismatch(
	self: OwnVersions & {readonly cluster: ClusterIdentity; logVersion(): LogVersion},
	other: ClusterIdentity & {readonly version: number},
): HandshakeError | undefined {
	const own = self.cluster;
	const logVersion = self.logVersion();
	const mismatch = versionMismatch(other.version, self);
	if (mismatch) return mismatch;
	if (other.version < logVersion.version)
		return {
			kind: 'version',
			text: `speaks protocol ${other.version}, and the log needs ${logVersion.version} since slot ${logVersion.slot}: update it`,
		};
	if (other.cluster !== own.cluster) return {kind: 'cluster', text: 'belongs to another cluster'};
	if (other.rules !== own.rules)
		return {kind: 'rules', text: 'has different settings for the replicated state'};
	return undefined;
}

export function foundingMismatch(own: Founding, other: Founding): HandshakeError | undefined {
	if (own === null || other === null || own === other) return undefined;
	return {
		kind: 'founding',
		text: 'belongs to a cluster that was founded separately with the same secret: stop one of the two clusters',
	};
}

/**
 * Returns the error for a handshake message that cannot be decoded. Other releases may use other formats, but
 * all of them include a version, so a version mismatch is reported as such.
 */
export function malformedMessage(data: unknown, self: OwnVersions): HandshakeError {
	const hasVersion = typeof data === 'object' && data !== null && Object.hasOwn(data, 'version');
	const {version} = (hasVersion ? data : {}) as {version?: unknown};
	return (isCount(version) && versionMismatch(version, self)) || notAPeer;
}

function versionMismatch(version: number, self: OwnVersions): HandshakeError | undefined {
	const {isSupported, describeMismatch} = negotiateVersions(self.version, self.oldestVersion);
	return isSupported(version) ? undefined : {kind: 'version', text: describeMismatch(version)};
}

export const notAPeer: HandshakeError = {
	kind: 'form',
	text: 'does not follow the replica protocol: is another program at its address?',
};

export const helloTimedOut = (ms: number): HandshakeError => ({
	kind: 'form',
	text: `did not identify itself within ${ms / 1000} s`,
});

export const invalidProof: HandshakeError = {
	kind: 'proof',
	text: 'cannot prove that it knows the secret',
};

/**
 * Creates the error for a peer that runs on an older copy of its storage, and could contradict its earlier
 * votes.
 */
export const olderCopy = (peer: ReplicaId): HandshakeError => ({
	kind: 'storage',
	text: 'runs with an older copy of its storage, and is refused',
	replica: peer,
});

/**
 * Creates the error for a second process with the same id. The two would keep displacing each other's
 * connection, so the one at the known address wins.
 */
export const duplicateReplica = (peer: ReplicaId): HandshakeError => ({
	kind: 'process',
	text: `is not the replica ${peer} that answers at its address: stop one of them`,
});

export const idMismatch = (expected: ReplicaId, found: ReplicaId): HandshakeError => ({
	kind: 'address',
	text: `claims to be replica ${found}`,
	replica: expected,
});

export const ownId = (id: ReplicaId): HandshakeError => ({
	kind: 'id',
	text: `claims to be replica ${id}, which is this replica's id: the same id was started twice`,
});

const isShortText = (value: unknown): value is string => typeof value === 'string' && value.length <= 128;
const isFounding = (value: unknown): boolean => value === null || isShortText(value);
const storageGuards = {
	storageId: isRandomId,
	durableRecords: isCount,
	run: isRandomId,
};
const identityGuards = {cluster: isShortText, rules: isShortText};

/** Returns a copy of the data if it has exactly the keys of `guards`, and each guard accepts its value. */
function decodeObject<Type>(
	data: unknown,
	guards: {readonly [Key in keyof Type]: (value: unknown) => boolean},
): Type | undefined {
	if (typeof data !== 'object' || data === null || Array.isArray(data)) return undefined;
	const keys = Object.keys(guards) as Array<keyof Type & string>;
	if (Object.keys(data).length !== keys.length) return undefined;
	const isValid = keys.every(key => Object.hasOwn(data, key) && guards[key]((data as Type)[key]));
	return isValid ? ({...data} as Type) : undefined;
}
