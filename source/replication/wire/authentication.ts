import {createHmac, timingSafeEqual} from 'node:crypto';
import type {ReplicaId} from '../../consensus/index.ts';
import type {ClusterIdentity, StorageClaim} from './peer-events.ts';

/**
 * What a proof covers. Replicas and administrators prove that they know the cluster secret, and the server
 * proves it in return. The secret itself is never sent. Each end adds a new nonce to every handshake, so a
 * recorded proof cannot be replayed. Clients and monitors sign who they are (identity.ts), and may prove the secret, too.
 */
export type Handshake = ClusterIdentity & {
	/** Version of the protocol. */
	readonly version: number;
	/** `replica`, or a role of the application's clients. */
	readonly role: string;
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

/** Whether `proof`, which may be any value, is the proof of that end. Compares in constant time. */
export const isValidProof = (proof: unknown, secret: Buffer, prover: Prover, handshake: Handshake): boolean =>
	isSameDigest(proof, () => proofOf(secret, prover, handshake));

/** Compares an untrusted value with a SHA-256 digest in hex, in constant time. */
export const isSameDigest = (given: unknown, expected: () => string): boolean =>
	typeof given === 'string' &&
	/^[0-9a-f]{64}$/.test(given) &&
	timingSafeEqual(Buffer.from(given), Buffer.from(expected()));
