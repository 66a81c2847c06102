import {createHash, createHmac, timingSafeEqual} from 'node:crypto';
import type {Challenge, ClusterIdentity} from '../../chat/protocol/events.ts';
import type {StorageClaim} from '../../chat/protocol/messages.ts';
import type {ReplicaId} from '../../consensus/index.ts';

/**
 * What a proof covers. Replicas and administrators prove that they know the cluster secret, and the server
 * proves it in return. The secret itself is never sent. Each end adds a new nonce to every handshake, so a
 * recorded proof cannot be replayed. Clients and monitors sign who they are (identity.ts), and may prove the secret, too.
 */
export type Handshake = ClusterIdentity & {
	/** Version of the protocol. */
	readonly version: number;
	readonly role: 'replica' | 'administrator' | 'client';
	/** The replica that was dialed, and the nonce of its challenge. */
	readonly server: ReplicaId;
	readonly serverNonce: string;
	/** The id of the dialing replica, null for others, and the nonce of its hello. For a client it is the public key. */
	readonly dialer: ReplicaId | null;
	readonly dialerNonce: string;
	/**
	 * The certificate of the connection, if it is encrypted, between replicas and others. Without it a server could pass
	 * on the challenge of another cluster, and use the answer there.
	 */
	readonly certificate?: string | undefined;
	/** The storage that the proof is about. Administrators have none. */
	readonly storage?: StorageClaim;
};

/** Proves the secret, or (`witness`) that the server knows the dialer with more than it has now. */
export type Prover = 'dialer' | 'server' | 'witness';

/** The proof of one end, HMAC-SHA256 in hex. Each end proves something else, so no proof can be sent back. */
export function proofOf(secret: Buffer, prover: Prover, handshake: Handshake): string {
	const {version, role, server, serverNonce, dialer, dialerNonce, cluster, rules, certificate, storage} =
		handshake;
	// JSON is unambiguous: two different handshakes never have the same text.
	const fields = [
		'paxos-chat',
		version,
		prover,
		role,
		server,
		dialer,
		cluster,
		rules,
		serverNonce,
		dialerNonce,
		...(certificate ? [certificate] : []),
		...(storage ? [storage.storageId, storage.durableRecords, storage.run] : []),
	];
	return createHmac('sha256', secret).update(JSON.stringify(fields)).digest('hex');
}

/** Whether `proof`, which may be any value, is the proof of that end. Compares in constant time. */
export const isValidProof = (proof: unknown, secret: Buffer, prover: Prover, handshake: Handshake): boolean =>
	isEqual(proof, () => proofOf(secret, prover, handshake));

/**
 * What the proof in a challenge covers. The client's nonce prevents a replay, and the id of the replica
 * prevents relaying the proof of another replica.
 */
export const challengeHandshake = (challenge: Challenge, dialerNonce: string): Handshake => ({
	cluster: challenge.cluster,
	rules: challenge.rules,
	version: challenge.version,
	role: 'client',
	server: challenge.id,
	serverNonce: challenge.nonce,
	dialer: null,
	dialerNonce,
});

/** Lets a program on another machine read the metrics of all replicas, and nothing else. */
export const metricsTokenOf = (secret: Buffer): string =>
	createHmac('sha256', secret)
		.update(JSON.stringify(['paxos-chat', 'metrics']))
		.digest('hex');

/** Whether `token`, which may be any value, is that of the cluster. Compares in constant time. */
export const isMetricsToken = (token: unknown, secret: Buffer): boolean =>
	isEqual(token, () => metricsTokenOf(secret));

const isEqual = (given: unknown, expected: () => string): boolean =>
	typeof given === 'string' &&
	/^[0-9a-f]{64}$/.test(given) &&
	timingSafeEqual(Buffer.from(given), Buffer.from(expected()));

/** The public id of the cluster with this secret: 32 hex digits of a hash. */
export const clusterIdOf = (secret: Buffer): string =>
	createHash('sha256').update('paxos-chat cluster\n').update(secret).digest('hex').slice(0, 32);
