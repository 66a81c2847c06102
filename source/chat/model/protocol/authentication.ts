import {createHash, createHmac} from 'node:crypto';
import {type Handshake, isSameDigest} from '../../../replication/index.ts';
import type {Challenge} from './events.ts';

/**
 * Returns the fields covered by the proof in a challenge. The client's nonce prevents replay, and the replica
 * id prevents relaying another replica's proof. A person's proof of the account has their public key as the
 * nonce.
 */
export const challengeHandshake = (
	challenge: Pick<Challenge, 'cluster' | 'rules' | 'version' | 'id' | 'nonce'>,
	dialerNonce: string,
): Handshake => ({
	cluster: challenge.cluster,
	rules: challenge.rules,
	version: challenge.version,
	role: 'client',
	server: challenge.id,
	serverNonce: challenge.nonce,
	dialer: null,
	dialerNonce,
});

/** Derives the bearer token that grants remote access to the replicas' metrics, and to nothing else. */
export const metricsTokenOf = (secret: Buffer): string =>
	createHmac('sha256', secret)
		.update(JSON.stringify(['paxos-chat', 'metrics']))
		.digest('hex');

/** Whether the untrusted `token` is the cluster's metrics token. Compares in constant time. */
export const isMetricsToken = (token: unknown, secret: Buffer): boolean =>
	isSameDigest(token, () => metricsTokenOf(secret));

/** Derives the public cluster id from the secret: the first 32 hex digits of a SHA-256 hash. */
export const clusterIdOf = (secret: Buffer): string =>
	createHash('sha256').update('paxos-chat cluster\n').update(secret).digest('hex').slice(0, 32);
