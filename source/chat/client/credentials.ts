import {pinOf} from '../../common/sockets/key-pin.ts';
import type {Handshake} from '../../replication/index.ts';
import {isValidProof, proofOf} from '../../replication/index.ts';
import {clusterIdOf} from '../protocol/authentication.ts';
import type {Challenge, Hello, SignedPerson, Welcome} from '../protocol/events.ts';
import {createIdentity, type Identity, signHello} from '../protocol/identity.ts';
import {newNonce} from '../protocol/nonce.ts';

/** The identity of a client, and what gives it the right to read and write. */
export type Credentials = {
	readonly identity: Identity;
	/** The word of an invitation. Members need none. */
	readonly invitation?: string | undefined;
	/** The cluster secret. Who knows it may read and write without being a member, and without a limit. */
	readonly secret?: Buffer | undefined;
	/** Uses the secret only to authenticate the replicas, and claims no rights with it. */
	readonly isGuest?: true;
};

/** A new identity without rights. */
export const newCredentials = (): Credentials => ({identity: createIdentity()});

/** Returns the fields of a challenge that signatures and proofs cover. `certificate` is the one in cluster.json. */
const signedPartOf = ({version, cluster, rules, id, nonce}: Challenge, certificate?: string) => ({
	version,
	cluster,
	rules,
	server: id,
	serverNonce: nonce,
	certificate: certificate && pinOf(certificate),
});

/** Shows who somebody is to the replica that sent this challenge. */
export function signedPersonOf(
	{identity, invitation}: Credentials,
	challenge: Challenge,
	certificate?: string,
): SignedPerson {
	const signature = signHello(identity, signedPartOf(challenge, certificate));
	return {publicKey: identity.publicKey, signature, invitation: invitation ?? null};
}

/** Answers the challenge of a replica. */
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
		// The secret of another cluster proves nothing here.
		proof:
			secret && clusterIdOf(secret) === cluster
				? proofOf(secret, 'dialer', {...hello, role: 'client', dialer: null, dialerNonce: person.publicKey})
				: null,
	};
}

export const unprovenSecret = 'it does not know the secret of this cluster';

/** Connection options for one administrator handshake, in which both ends prove the secret. */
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
