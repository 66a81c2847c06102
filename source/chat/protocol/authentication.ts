import {createHash, createHmac} from 'node:crypto';
import type {Handshake} from '../../replication/index.ts';
import {isSameDigest} from '../../replication/index.ts';
import type {Challenge} from './events.ts';

/**
 * The fields that the proof in a challenge covers. The client's nonce prevents a replay, and the id of the replica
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
	isSameDigest(token, () => metricsTokenOf(secret));

/** The public id of the cluster with this secret: 32 hex digits of a hash. */
export const clusterIdOf = (secret: Buffer): string =>
	createHash('sha256').update('paxos-chat cluster\n').update(secret).digest('hex').slice(0, 32);
