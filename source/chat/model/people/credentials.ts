import {pinOf} from '../../../common/sockets/key-pin.ts';
import {type Handshake, isValidProof, proofOf} from '../../../replication/index.ts';
import {clusterIdOf} from '../protocol/authentication.ts';
import type {Challenge, Hello, SignedPerson, Welcome} from '../protocol/events.ts';
import {createIdentity, type Identity, signHello} from '../protocol/identity.ts';
import {newNonce} from '../protocol/nonce.ts';

/** A client's identity, and the proofs that grant it read and write access. */
export type Credentials = {
	readonly identity: Identity;
	/** The invitation's secret. Existing members do not need one. */
	readonly invitation?: string | undefined;
	/** The cluster secret. It grants read and write access without membership or rate limits. */
	readonly secret?: Buffer | undefined;
	/** If set, the secret is used only to authenticate the replicas, not to claim any rights. */
	readonly isGuest?: true;
	/**
	 * Set for somebody who has only logged in to this program, and so does not get the rights of its account.
	 */
	readonly isForeign?: true;
};

/** Creates credentials with a new identity and no rights. */
export const newCredentials = (): Credentials => ({identity: createIdentity()});

/** Returns the fields that signatures and proofs cover. `certificate` is the one in cluster.json. */
const signedPartOf = ({version, cluster, rules, id, nonce}: Challenge, certificate?: string) => ({
	version,
	cluster,
	rules,
	server: id,
	serverNonce: nonce,
	certificate: certificate && pinOf(certificate),
});

/** Signs a replica's challenge to prove the user's identity. */
export function signedPersonOf(
	{identity, invitation}: Credentials,
	challenge: Challenge,
	certificate?: string,
): SignedPerson {
	const signature = signHello(identity, signedPartOf(challenge, certificate));
	return {publicKey: identity.publicKey, signature, invitation: invitation ?? null};
}

/** Builds the hello with which a client or monitor answers a replica's challenge. */
export function helloOf(
	role: 'client' | 'monitor',
	credentials: Credentials,
	challenge: Challenge,
	certificate?: string,
): Hello {
	const person = signedPersonOf(credentials, challenge, certificate);
	const {version, cluster} = challenge;
	const secret = credentials.isGuest ? undefined : credentials.secret;
	const hello = signedPartOf(challenge, certificate);
	return {
		role,
		version,
		...person,
		// Send no proof if the secret belongs to a different cluster.
		proof:
			secret && clusterIdOf(secret) === cluster
				? proofOf(secret, 'dialer', {...hello, role: 'client', dialer: null, dialerNonce: person.publicKey})
				: null,
	};
}

export const unprovenSecret = 'it does not know the secret of this cluster';

/** Returns the connection options for one handshake in which both sides prove the secret. */
export function administratorHandshake(secret: Buffer, certificate?: string) {
	const nonce = newNonce();
	const handshakeOf = (challenge: Challenge): Handshake => ({
		...signedPartOf(challenge, certificate),
		role: 'administrator',
		dialer: null,
		dialerNonce: nonce,
	});
	return {
		hello: (challenge: Challenge): Hello => ({
			role: 'administrator',
			version: challenge.version,
			nonce,
			proof: proofOf(secret, 'dialer', handshakeOf(challenge)),
		}),
		validateReplica: (challenge: Challenge, welcome: Welcome | null) =>
			welcome === null || isValidProof(welcome.proof, secret, 'server', handshakeOf(challenge))
				? undefined
				: unprovenSecret,
	};
}
