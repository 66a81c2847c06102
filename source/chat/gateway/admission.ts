import {pinOf} from '../../common/sockets/key-pin.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import type {ClusterIdentity, Handshake} from '../../replication/index.ts';
import {isValidProof, proofOf} from '../../replication/index.ts';
import type {GatewayHello, OtherHello} from '../protocol/client-codec.ts';
import type {SignedPerson} from '../protocol/events.ts';
import {paths} from '../protocol/events.ts';
import {invitationHashOf, isValidSignature, personIdOf} from '../protocol/identity.ts';
import type {Members} from '../state/members.ts';
import type {ClientRequest, Denial, SubmittedRequest} from '../state/types.ts';
import {completeRequest} from './request-completion.ts';

/** The user or program at the other end of a connection. */
export type Visitor = {
	readonly role: GatewayHello['role'];
	/** See `personIdOf`. Empty for administrators. */
	readonly person: string;
	/** Has proved the cluster secret. */
	readonly isTrusted: boolean;
	/** Came through a gateway that was invited or has the secret; see `shareOf`. */
	readonly isBehindGateway?: true;
	/** Why this person may do nothing on this connection. */
	readonly denial?: Denial;
	/** The hash of the word of an invitation. */
	readonly invitation: string | null;
	/** Proves the secret to an administrator in return. */
	readonly proof: string | null;
};

/** Whether this visitor is a gateway, whose connection may carry any number of people. */
export const mayBringMany = ({isTrusted, person}: Visitor, members: Members): boolean =>
	isTrusted || members.isGateway(person);

/** People besides the visitor on one connection, which is no gateway. */
const maxOthers = 8;

/** What was in the challenge. */
type Challenged = {readonly nonce: string; readonly version: number};

/** A connection on which somebody has said hello. */
type Visited = Challenged & {
	readonly visitor: Visitor | null;
	/** Other people at its end, who may read the chat, by their ids. */
	readonly others: Map<string, Visitor>;
	/** Those of other people that were checked and are valid. */
	readonly signatures: Set<string>;
};

/** To check one takes as long as many other packets. Somebody whose session is refused may try again. */
const maxSignatures = 2 * maxOthers;

export type AdmissionOptions = {
	readonly id: ReplicaId;
	readonly identity: ClusterIdentity;
	/** The cluster secret. */
	readonly secret: Buffer;
	/** Everybody may read and write. */
	readonly isOpen: boolean;
	/** Of this replica, if it encrypts. */
	readonly certificate?: string | undefined;
	/** Why somebody may not read a chat that is not open. */
	readonly readDenial: (person: string, invitation: string | null) => Denial | undefined;
	/** Returns false if the cluster may have decided something that this replica lacks. */
	readonly isUpToDate: () => boolean;
	readonly chat: () => {readonly members: Members};
};

/** Decides who may connect, and says in requests whose session they open and who may read a private message. */
export class Admission {
	readonly #options: AdmissionOptions;
	/** The public key of this replica's certificate, which signatures and proofs cover. */
	readonly #pin: string | undefined;

	constructor(options: AdmissionOptions) {
		this.#options = options;
		this.#pin = options.certificate && pinOf(options.certificate);
	}

	/** Returns who has sent this hello after the challenge, or why the connection is refused. */
	identify(hello: GatewayHello | OtherHello, challenge: Challenged): Visitor | string {
		const {id, identity, secret} = this.#options;
		const {nonce: serverNonce, version} = challenge;
		if (hello.version !== version)
			return `replica ${id} uses protocol ${version}, not ${hello.version}: update the older one`;
		if (!('proof' in hello)) return `replicas connect to ${paths.peers}`;
		const isAdministrator = hello.role === 'administrator';
		const signed = {...identity, version, server: id, serverNonce, certificate: this.#pin};
		const handshake: Handshake = {
			...signed,
			role: isAdministrator ? hello.role : 'client',
			dialer: null,
			dialerNonce: isAdministrator ? hello.nonce : hello.publicKey,
		};
		if (hello.proof !== null && !isValidProof(hello.proof, secret, 'dialer', handshake))
			return `invalid proof: the secret differs from that of replica ${id}`;
		if (isAdministrator) {
			const proof = proofOf(secret, 'server', handshake);
			return {role: hello.role, person: '', isTrusted: true, invitation: null, proof};
		}

		const visitor = this.#verify(hello, challenge);
		if (!visitor) return 'invalid signature';
		const {proof, role} = hello;
		const known = {...visitor, role, isTrusted: proof !== null};
		const refusal = this.refusalOf(known);
		// A replica that is behind may simply not have the invitation yet. A denial would make the client give up.
		const isUnknown = refusal === 'invitationUnknown' || refusal === 'notMember';
		if (isUnknown && !this.#options.isUpToDate())
			return `replica ${id} is catching up, and cannot check invitations yet`;
		return refusal ?? known;
	}

	/** Adds another person to a connection, or returns why the connection is refused. */
	addPerson(visited: Visited, signed: SignedPerson): Visitor | string {
		const {others, signatures, visitor} = visited;
		const isGateway = mayBringMany(visitor!, this.#options.chat().members);
		const isChecked = signatures.has(signed.publicKey + signed.signature);
		if (!isGateway && !isChecked && signatures.size >= maxSignatures)
			return 'too many people came with this program';
		const known = isChecked ? visitorOf(signed) : this.#verify(signed, visited);
		if (!known) return 'invalid signature';
		// Those of a gateway have no limit, and it may run for years.
		if (!isGateway) signatures.add(signed.publicKey + signed.signature);
		if (!isGateway && !others.has(known.person) && others.size >= maxOthers)
			return {...known, denial: 'tooManyPeople'};
		const other: Visitor = isGateway ? {...known, isBehindGateway: true} : known;
		if (!this.refusalOf(other)) others.set(other.person, other);
		return other;
	}

	/** Removes people who may not read the chat any more, and returns their ids. */
	removeDenied(others: Map<string, Visitor>): string[] {
		const denied = Array.from(others).flatMap(([person, visitor]) => (this.refusalOf(visitor) ? person : []));
		for (const person of denied) others.delete(person);
		return denied;
	}

	#verify(signed: SignedPerson, {nonce: serverNonce, version}: Challenged): Visitor | undefined {
		const {id, identity} = this.#options;
		const hello = {...identity, version, server: id, serverNonce, certificate: this.#pin};
		return isValidSignature(signed.publicKey, signed.signature, hello) ? visitorOf(signed) : undefined;
	}

	/** Why somebody may not read the chat (any more). */
	refusalOf({denial, person, isTrusted, invitation}: Visitor): Denial | undefined {
		if (denial) return denial;
		return isTrusted || this.#options.isOpen ? undefined : this.#options.readDenial(person, invitation);
	}

	/** The request as it is replicated, or a `Denial`. */
	complete(request: ClientRequest, visitor: Visitor): SubmittedRequest | Denial {
		const {chat, isOpen} = this.#options;
		return this.refusalOf(visitor) ?? completeRequest(request, visitor, chat(), isOpen);
	}
}

const visitorOf = ({invitation, publicKey}: SignedPerson): Visitor => ({
	role: 'client',
	person: personIdOf(publicKey),
	isTrusted: false,
	invitation: invitation === null ? null : invitationHashOf(invitation),
	proof: null,
});
