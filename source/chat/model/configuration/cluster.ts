import {hash} from 'node:crypto';
import type {ReplicaId} from '../../../consensus/index.ts';
import {defaultSettings} from '../../../replication/index.ts';
import type {KnownReplicas} from '../protocol/events.ts';
import {maxTextBytes, sessionIdPattern} from '../protocol/limits.ts';

/** A replica's address. Clients and peers connect to `host`; the replica listens on `bind`. */
export type ReplicaAddress = {
	readonly id: ReplicaId;
	readonly host: string;
	readonly port: number;
	readonly bind: string;
	/** The address that clients try if no replica answers at `host` and `port`. */
	readonly fallback?: {readonly host: string; readonly port: number};
	/** Set if the replica is being removed; see `ReplicaPlace`. */
	readonly isLeaving?: true;
	/**
	 * The cluster's TLS certificate in PEM, shared by all replicas. If absent, connections are not encrypted.
	 */
	readonly certificate?: string;
};

/** The parsed cluster.json, with defaults applied. All keys are at the top level of the file. */
export type ClusterConfig = {
	/** The number of replica failures that the cluster tolerates. */
	readonly f: number;
	/**
	 * The 2f + 1 replicas, sorted by id. After a reconfiguration, ids are not array indexes: use `addressOf`.
	 */
	readonly replicas: readonly ReplicaAddress[];
	/** The replicas listed in the file, if `replicas` was replaced with the list from the log. */
	readonly listed?: readonly ReplicaAddress[];
	readonly invitation?: Invitation;
	/** Whether anybody who can connect may read and write. */
	readonly open: boolean;
	/**
	 * Set if `open` is omitted and only this machine can connect. The chat is then open to the account that
	 * runs it.
	 */
	readonly isPersonal?: true;

	/** How long a leader may stay silent, or make no progress on pending work, before it is suspected. */
	readonly electionTimeoutMs: number;
	/** How long a hole created by `skip` is tolerated before the leader is suspected; 0 means forever. */
	readonly skipHoldMs: number;
	/**
	 * The free space below which a disk counts as nearly full; 0 disables the check. Writes need f + 1 healthy
	 * disks.
	 */
	readonly reserveBytes: number;
	/** The sustained write rate allowed per user and replica; 0 means unlimited. */
	readonly writeBytesPerSecond: number;
	/** The per-replica limit on connections without the cluster secret. Each uses up to 90 KB. */
	readonly connections: number;
} & Constants;

const {electionTimeoutMs, skipHoldMs, ...libraryConstants} = defaultSettings;

/** The settings that cluster.json may change, each with its default, minimum and maximum. */
export const tunables = {
	electionTimeoutMs: [electionTimeoutMs, 300, 600_000],
	skipHoldMs: [skipHoldMs, 0, 86_400_000],
	reserveBytes: [67_108_864, 0, 1_099_511_627_776],
	writeBytesPerSecond: [4096, 0, 1_073_741_824],
	connections: [1500, 1, 100_000],
} as const satisfies Readonly<Record<string, readonly [value: number, min: number, max: number]>>;

/** Fixed parameters, which only tests may override in cluster.json. */
export const constants = {
	...libraryConstants,
	retainBytes: 4_194_304,
	/** Twice `checkpointBytes`. */
	backlogBytes: 16_777_216,
	/** The size of a journal segment, large enough to last until the next checkpoint. */
	segmentBytes: 10_485_760,
	/** A checkpoint starts a new journal when `chat.jsonl` or the journal has grown by this much. */
	checkpointBytes: 8_388_608,
	/** The interval at which the scrubber verifies the next chunk of the stored files; 0 disables it. */
	scrubMs: 4000,
	/** The maximum number of sessions. It affects the replicated state, so all replicas must agree on it. */
	sessions: 10_000,
};
export type Constants = Readonly<typeof constants>;

/** The invitation that `paxos-chat join` stores in cluster.json. */
export type Invitation = {
	/** The id of the cluster that issued the invitation. */
	readonly cluster: string;
	readonly word: string;
	/** The nick suggested to the invitee. */
	readonly nick?: string;
	/** Set if the invitation adds a device to an existing person; see `paxos-chat link`. */
	readonly isLink?: true;
};

export type Tunable = keyof typeof tunables;
export const mapKeys = <Key extends string, Result>(keys: object, map: (name: Key) => Result) =>
	Object.fromEntries((Object.keys(keys) as Key[]).map(name => [name, map(name)])) as Record<Key, Result>;

export const defaults = {...constants, ...mapKeys<Tunable, number>(tunables, name => tunables[name][0])};

/** The `bind` address for all interfaces: IPv4, and IPv6 if available. */
export const allAddresses = '::';

/**
 * Returns the default `bind` address for a host. Host names are never looked up, as they may not resolve yet.
 */
export const defaultBind = (host: string): string => (literalHostPattern.test(host) ? host : allAddresses);
const literalHostPattern = /^localhost$|^[\d.]+$|:/;

/**
 * Returns the configuration with the replica list from the log, unless that list is empty. A replica listed
 * in cluster.json keeps the address given there, which may be the only one that works from this machine (a
 * forwarded port, for example). A restore can give its id to another host, so a member who joined before
 * the restore keeps the listed address only as a fallback.
 */
export function withReplicas(
	cluster: ClusterConfig,
	{places, cluster: clusterId}: Pick<KnownReplicas, 'places' | 'cluster'>,
): ClusterConfig {
	if (places.every(({isLeaving}) => isLeaving)) return cluster;
	const {listed = cluster.replicas} = cluster;
	const [first] = listed;
	const certificate = first?.certificate;
	// If all listed replicas bind to a wildcard address, so do replicas added later.
	const isWildcard = listed.every(({bind}) => wildcardAddresses.has(bind));
	const isRestored =
		cluster.invitation && clusterId !== undefined && clusterId !== cluster.invitation.cluster;
	const replicas = places.map(withLowerCaseHost).map(({id, host, port, isLeaving}) => {
		const bind = isWildcard && first ? first.bind : defaultBind(host);
		const learned = {id, host, port, bind, ...(certificate !== undefined && {certificate})};
		// Only the log says whether a replica is leaving, since its removal may have been cancelled.
		const {isLeaving: _, ...given}: ReplicaAddress = addressOf({replicas: listed}, id) ?? learned;
		const hasMoved = isRestored && (given.host !== host || given.port !== port);
		const address = hasMoved ? {...learned, fallback: {host: given.host, port: given.port}} : given;
		return {...address, ...(isLeaving && {isLeaving})};
	});
	const f = (replicas.filter(({isLeaving}) => !isLeaving).length - 1) / 2;
	return {...cluster, f, replicas, listed};
}

/** Returns the replica list before any reconfiguration, for clients with an outdated cluster.json. */
export const foundedWith = ({replicas}: ClusterConfig): KnownReplicas => ({
	slot: 0,
	places: replicas.map(({id, host, port}) => ({id, host, port})),
	nextId: 1 + Math.max(...replicas.map(({id}) => id)),
});

/** Spells a host as cluster.json is read, since a stored list may have it in any case. */
export const withLowerCaseHost = <Place extends {readonly host: string}>(place: Place): Place => ({
	...place,
	host: place.host.toLowerCase(),
});

/** Whether this user can expect to be admitted under any key, without an invitation. */
export const admitsGuests = ({open, isPersonal}: ClusterConfig): boolean => open || isPersonal === true;

export const addressOf = ({replicas}: Pick<ClusterConfig, 'replicas'>, id: ReplicaId) =>
	replicas.find(replica => replica.id === id);

export const wildcardAddresses = new Set(['0.0.0.0', '::', '0:0:0:0:0:0:0:0']);

/** Hashes the settings that affect the replicated state. All replicas must have the same hash. */
export function rulesHash(cluster: ClusterConfig): string {
	const rules = {
		sessions: cluster.sessions,
		textBytes: maxTextBytes,
		// This is an earlier `nickPattern`. It must stay as it is, or upgraded replicas would refuse the others.
		nick: '^(?=.*[\\p{L}\\p{N}])(?:(?!\\p{Default_Ignorable_Code_Point})[\\p{L}\\p{N}_-]){1,16}$',
		client: sessionIdPattern.source,
	};
	return hash('sha256', JSON.stringify(rules)).slice(0, 32);
}
