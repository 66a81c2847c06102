import {createHmac, timingSafeEqual} from 'node:crypto';
import type {ReplicaId} from '../../consensus/index.ts';
import type {ClusterIdentity, StorageClaim} from './peer-events.ts';

/**
 * The fields that a proof covers. The dialer proves that it knows the cluster secret, and the server proves
 * it in return; the secret itself is never sent. Both ends contribute a fresh nonce to every handshake, so a
 * recorded proof cannot be replayed. An application may use the same scheme for its own clients.
 */
export type Handshake = ClusterIdentity & {
	/** The negotiated protocol version. */
	readonly version: number;
	/** `replica`, or a role of the application's clients. */
	readonly role: string;
	/** The replica that was dialed, and the nonce of its challenge. */
	readonly server: ReplicaId;
	readonly serverNonce: string;
	/** The dialing replica (null for a client), and the nonce of its hello (a client's public key). */
	readonly dialer: ReplicaId | null;
	readonly dialerNonce: string;
	/**
	 * The public key of the server's certificate, for TLS connections from clients. Without it, a malicious
	 * server could relay another cluster's challenge and use the client's response to authenticate there.
	 */
	readonly certificate?: string | undefined;
	/** The storage that the proof vouches for. Only replicas have one. */
	readonly storage?: StorageClaim;
};

/**
 * The party that produces a proof. A server acts as `witness` when it attests that the dialer once had a
 * longer journal, and as `releaser` when it attests that the dialer has been removed from the cluster.
 */
export type Prover = 'dialer' | 'server' | 'witness' | 'releaser';

/** Computes a proof as HMAC-SHA256 in hex. It covers the prover, so it cannot be reflected to its sender. */
export function proofOf(secret: Buffer, prover: Prover, handshake: Handshake): string {
	const {version, role, server, serverNonce, dialer, dialerNonce, cluster, rules, certificate, storage} =
		handshake;
	// JSON is unambiguous: two different handshakes never have the same text.
	const fields = [
		'handshake',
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

/** Verifies an untrusted proof in constant time. */
export const isValidProof = (proof: unknown, secret: Buffer, prover: Prover, handshake: Handshake): boolean =>
	isSameDigest(proof, () => proofOf(secret, prover, handshake));

/** Compares an untrusted value with a SHA-256 digest in hex, in constant time. */
export const isSameDigest = (given: unknown, expected: () => string): boolean =>
	typeof given === 'string' &&
	/^[0-9a-f]{64}$/.test(given) &&
	timingSafeEqual(Buffer.from(given), Buffer.from(expected()));
