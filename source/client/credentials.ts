import {clusterIdOf, proofOf} from '../protocol/authentication.ts';
import type {Challenge, Hello, SignedPerson} from '../protocol/events.ts';
import {createIdentity, type Identity, signHello} from '../protocol/identity.ts';

/** The identity of a client, and what gives it the right to read and write. */
export type Credentials = {
	readonly identity: Identity;
	/** The word of an invitation. Members need none. */
	readonly invitation?: string | undefined;
	/** The cluster secret. Who knows it may read and write without being a member, and without a limit. */
	readonly secret?: Buffer | undefined;
};

/** A new identity without rights. */
export const newCredentials = (): Credentials => ({identity: createIdentity()});

/** What a signature or proof covers of a challenge. `certificate`: of the address of the replica in cluster.json. */
export const signedPartOf = ({version, cluster, rules, id, nonce}: Challenge, certificate?: string) => ({
	version,
	cluster,
	rules,
	server: id,
	serverNonce: nonce,
	certificate,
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
	const {secret} = credentials;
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
