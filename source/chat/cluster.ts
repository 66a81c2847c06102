import {hash} from 'node:crypto';
import type {ReplicaId} from '../consensus/index.ts';
import {defaultSettings} from '../replication/index.ts';
import {clientIdPattern, type KnownReplicas, maxTextBytes, nickPattern} from './protocol/events.ts';

/** Clients and other replicas connect to `host`; the replica listens on `bind`. */
export type ReplicaAddress = {
	readonly id: ReplicaId;
	readonly host: string;
	readonly port: number;
	readonly bind: string;
	/** See ReplicaPlace. */
	readonly isLeaving?: true;
	/** In PEM. If there is one, connections to the replica are encrypted. It is the same for all replicas. */
	readonly certificate?: string;
};

/** The content of cluster.json, with defaults. All keys are at the top level of the file. */
export type ClusterConfig = {
	/** Number of replicas that may fail. */
	readonly f: number;
	/** 2f + 1 replicas, sorted by id. Their ids are no indexes once machines have come and gone: see `addressOf`. */
	readonly replicas: readonly ReplicaAddress[];
	/** Those of the file, if the log names others. */
	readonly listed?: readonly ReplicaAddress[];
	readonly invitation?: Invitation;
	/** Everybody may read and write, not only members. So it is if nobody can connect from other machines. */
	readonly open: boolean;

	/** Suspicion timeout: how long a leader may send nothing, or deliver nothing while work is pending. */
	readonly electionTimeoutMs: number;
	/** How long a hole that the command `skip` has made may stay before the leader is suspected for it; 0: for ever. */
	readonly skipHoldMs: number;
	/** A disk with less free space is nearly full; 0: never. New messages need f + 1 disks that are not. */
	readonly reserveBytes: number;
	/** What a person may write to a replica, in the long run; 0: no limit. See WriteRateLimiter. */
	readonly writeBytesPerSecond: number;
	/** Connections of people who do not know the cluster secret, per replica. One takes up to 90 KB. */
	readonly connections: number;
} & Constants;

const {electionTimeoutMs, skipHoldMs, ...libraryConstants} = defaultSettings;

/** The settings: default, smallest and largest value of each key. */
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
	/** Enough until the next checkpoint starts a new journal. */
	segmentBytes: 10_485_760,
	/** A new journal begins when `chat.log`, or the journal, has grown by this much. */
	checkpointBytes: 8_388_608,
	/** Interval at which a chunk of the stored files is read again and checked; 0: never. */
	scrubMs: 4000,
	/** Maximum number of sessions. Part of the replicated state, so it must be equal on all replicas. */
	sessions: 10_000,
};
export type Constants = Readonly<typeof constants>;

/** What `paxos-chat join` adds to cluster.json. */
export type Invitation = {
	/** The id of the cluster. */
	readonly cluster: string;
	readonly word: string;
	/** The name that was proposed to whoever is invited. */
	readonly nick?: string;
	/** The user is known by its word here, and not by the own identity. */
	readonly isUsedInIrc?: true;
};

export type Tunable = keyof typeof tunables;
export const mapKeys = <Key extends string, Result>(keys: object, map: (name: Key) => Result) =>
	Object.fromEntries((Object.keys(keys) as Key[]).map(name => [name, map(name)])) as Record<Key, Result>;

export const defaults = {...constants, ...mapKeys<Tunable, number>(tunables, name => tunables[name][0])};

/** As `bind`, all addresses of the machine: IPv6 if it has that, and IPv4. */
export const allAddresses = '::';

/** Returns where a replica listens unless `bind` says so. A name may not resolve yet, so it is never looked up. */
export const defaultBind = (host: string): string => (literalHostPattern.test(host) ? host : allAddresses);
const literalHostPattern = /^localhost$|^[\d.]+$|:/;

/**
 * Returns the cluster with the replicas that its log names, if they were ever changed. A replica that cluster.json lists
 * keeps the address given there, which may be the only one that works from here, such as a forwarded port.
 */
export function withReplicas(cluster: ClusterConfig, {places}: Pick<KnownReplicas, 'places'>): ClusterConfig {
	if (places.length === 0) return cluster;
	const {listed = cluster.replicas} = cluster;
	const [first] = listed;
	const certificate = first?.certificate;
	// A machine that came later listens like the others.
	const isWildcard = listed.every(({bind}) => wildcardAddresses.has(bind));
	const replicas = places.map(({id, host, port, isLeaving}) => {
		const bind = isWildcard && first ? first.bind : defaultBind(host);
		const learned = {id, host, port, bind, ...(certificate !== undefined && {certificate})};
		return {...(addressOf({replicas: listed}, id) ?? learned), ...(isLeaving && {isLeaving})};
	});
	const f = (replicas.filter(({isLeaving}) => !isLeaving).length - 1) / 2;
	return {...cluster, f, replicas, listed};
}

/** Returns the replicas of a cluster that has never changed, for clients whose cluster.json names others. */
export const foundedWith = ({replicas}: ClusterConfig): KnownReplicas => ({
	slot: 0,
	places: replicas.map(({id, host, port}) => ({id, host, port})),
	nextId: 1 + Math.max(...replicas.map(({id}) => id)),
});

export const addressOf = ({replicas}: Pick<ClusterConfig, 'replicas'>, id: ReplicaId) =>
	replicas.find(replica => replica.id === id);

export const wildcardAddresses = new Set(['0.0.0.0', '::', '0:0:0:0:0:0:0:0']);

/** Hash of the settings that change the replicated state. It must be equal on all replicas. */
export function rulesHash(cluster: ClusterConfig): string {
	const rules = {
		sessions: cluster.sessions,
		textBytes: maxTextBytes,
		nick: nickPattern.source,
		client: clientIdPattern.source,
	};
	return hash('sha256', JSON.stringify(rules)).slice(0, 32);
}
