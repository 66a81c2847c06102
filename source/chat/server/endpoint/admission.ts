import {pinOf} from '../../../common/sockets/key-pin.ts';
import type {ReplicaId} from '../../../consensus/index.ts';
import {type ClusterIdentity, type Handshake, isValidProof, proofOf} from '../../../replication/index.ts';
import {challengeHandshake} from '../../model/protocol/authentication.ts';
import type {EndpointHello, OtherHello} from '../../model/protocol/client-codec.ts';
import {paths, type SignedPerson, secretDiffers} from '../../model/protocol/events.ts';
import {deviceIdOf, invitationHashOf, isValidSignature} from '../../model/protocol/identity.ts';
import {isSupported} from '../../model/protocol/versions.ts';
import type {Members} from '../../model/state/members.ts';
import type {ReplicatedState} from '../../model/state/replicated-state.ts';
import type {ClientRequest, Denial, SubmittedRequest} from '../../model/state/types.ts';
import {completeRequest, type Refusal} from './request-completion.ts';

/** The authenticated user or program behind a connection. */
export type Principal = {
	readonly role: EndpointHello['role'];
	/** The id of the principal's key (see `deviceIdOf`); empty for administrators. */
	readonly device: string;
	/** The person that the device acts as at this moment; empty for administrators and removed devices. */
	readonly person: string;
	/** Whether the principal has proved knowledge of the cluster secret. */
	readonly isTrusted: boolean;
	/**
	 * Set if the chat is open to the principal: to everybody, or to an account that the principal has proved.
	 */
	readonly isChatOpen?: true;
	/** Set if the person connects through an invited or trusted gateway; see `shareOf`. */
	readonly isBehindGateway?: true;
	/** Set if the connection has opted in to groups. */
	readonly withGroups?: true;
	/** Set if this replica was lagging when an additional person arrived, and did not know them. */
	readonly isUnconfirmed?: true;
	/** If set, all of this person's requests on the connection are denied for this reason. */
	readonly denial?: Denial;
	/** Hash of the invitation token that the principal presented, if any. */
	readonly invitation: string | null;
	/** The replica's own proof of the cluster secret, sent back to administrators for mutual authentication. */
	readonly proof: string | null;
};

/**
 * Whether the principal is trusted or an invited gateway, and may therefore multiplex any number of people.
 */
export const mayMultiplex = ({isTrusted, person}: Principal, members: Members): boolean =>
	isTrusted || members.isGateway(person);

/** Maximum number of people, besides the one who authenticated it, on a non-gateway connection. */
const maxOthers = 8;

const deviceChanges = new Set<ClientRequest['type']>(['link', 'addDevice', 'removeDevice']);

type SentChallenge = {readonly nonce: string; readonly version: number};

/** The authentication state of a connection that has completed the handshake. */
type AuthenticatedConnection = SentChallenge & {
	readonly principal: Principal | null;
	/** Additional people on the connection, keyed by device id. */
	readonly others: Map<string, Principal>;
	/** Cache of the additional people's verified signatures, each prefixed with its public key. */
	readonly signatures: Set<string>;
};

/** Size of a connection's cache of verified signatures, which is emptied when it is full. */
const maxSignatures = 2 * maxOthers;

export type AdmissionOptions = {
	readonly id: ReplicaId;
	readonly identity: ClusterIdentity;
	readonly secret: Buffer;
	/** Whether anyone may read and write without an invitation. */
	readonly isOpen: boolean;
	/** In a personal chat, the key of the account whose programs may do so. */
	readonly accountKey?: Buffer | undefined;
	/** This replica's TLS certificate in PEM format; undefined if TLS is off. */
	readonly certificate?: string | undefined;
	/** Returns the reason a device may not read an invitation-only chat, or undefined if it may. */
	readonly readDenial: (device: string, invitation: string | null) => Denial | undefined;
	/** Returns false if this replica may be missing decisions that the cluster has made. */
	readonly isUpToDate: () => boolean;
	readonly chat: () => Pick<ReplicatedState, 'logVersion' | 'members' | 'writerOf'>;
	/** Returns 128 random bits in hex. */
	readonly newSalt: () => string;
};

/** Whether a refusal is one that a later slot may lift. */
export const isUnknownDevice = (refusal: unknown): boolean =>
	refusal === 'invitationUnknown' || refusal === 'notMember';

/** Authenticates connections, checks their rights, and adds the verified sender and readers to requests. */
export class Admission {
	readonly #options: AdmissionOptions;
	/**
	 * The pin of this replica's certificate. Signatures and proofs cover it, which binds them to the TLS
	 * server.
	 */
	readonly #pin: string | undefined;

	constructor(options: AdmissionOptions) {
		this.#options = options;
		this.#pin = options.certificate && pinOf(options.certificate);
	}

	/**
	 * Authenticates the hello that answers `challenge`. Returns the principal, or the reason for refusing it.
	 */
	identify(hello: EndpointHello | OtherHello, challenge: SentChallenge): Principal | string {
		const {id, identity, secret} = this.#options;
		const {nonce: serverNonce, version} = challenge;
		// A program that does not know a denial stops retrying, and tells its user to upgrade.
		if (!isSupported(version)) return 'needsUpgrade';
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
		if (hello.proof !== null && !isValidProof(hello.proof, secret, 'dialer', handshake)) return secretDiffers;
		if (isAdministrator) {
			const proof = proofOf(secret, 'server', handshake);
			return {role: hello.role, device: '', person: '', isTrusted: true, invitation: null, proof};
		}

		const principal = this.#verify(hello, challenge);
		if (!principal) return 'invalid signature';
		const {proof, role} = hello;
		const known = this.#withPerson({
			...principal,
			...this.#opennessTo(hello, challenge),
			...(hello.withGroups && {withGroups: true}),
			role,
			isTrusted: proof !== null,
		});
		// A denial would stop the client from retrying.
		if (this.#cannotJudge(known)) return `replica ${id} is catching up, and cannot check invitations yet`;
		return this.refusalOf(known) ?? known;
	}

	/** The proof is per person, not per connection, because a gateway also carries people from elsewhere. */
	#opennessTo(
		{account, publicKey}: SignedPerson,
		{nonce, version}: SentChallenge,
	): Pick<Principal, 'isChatOpen'> {
		const {accountKey, id, identity, isOpen} = this.#options;
		const handshake = challengeHandshake({...identity, id, nonce, version}, publicKey);
		return isOpen || (accountKey && isValidProof(account, accountKey, 'dialer', handshake))
			? {isChatOpen: true}
			: {};
	}

	/**
	 * Whether the principal is unknown to this replica, which may just not have applied their invitation yet.
	 */
	#cannotJudge(principal: VerifiedDevice): boolean {
		return isUnknownDevice(this.refusalOf(principal)) && !this.#options.isUpToDate();
	}

	/** Authenticates an additional person. Returns them, or a reason to close the connection. */
	addPerson(connection: AuthenticatedConnection, signed: SignedPerson): Principal | string {
		const {others, signatures, principal} = connection;
		const isGateway = mayMultiplex(principal!, this.#options.chat().members);
		const isChecked = signatures.has(signed.publicKey + signed.signature);
		const known = isChecked ? principalOf(signed) : this.#verify(signed, connection);
		if (!known) return 'invalid signature';
		if (!isChecked && signatures.size >= maxSignatures) signatures.clear();
		// A gateway has too many users for so small a cache.
		if (!isGateway) signatures.add(signed.publicKey + signed.signature);
		if (!isGateway && !others.has(known.device) && others.size >= maxOthers)
			return this.#withPerson({...known, denial: 'tooManyPeople'});
		const other = this.#withPerson({
			...known,
			...this.#opennessTo(signed, connection),
			...(isGateway && {isBehindGateway: true}),
			...(principal!.withGroups && {withGroups: true}),
			...(this.#cannotJudge(known) && {isUnconfirmed: true}),
		});
		others.set(other.device, other);
		return other;
	}

	/** Whether a principal still acts as a person, and may read the chat. */
	hasAccess(principal: Principal): boolean {
		return principal.person !== '' && !this.refusalOf(principal);
	}

	/** Whether this replica has to catch up before it can admit or deny an additional person. */
	awaitsConfirmation(principal: Principal): boolean {
		return principal.isUnconfirmed === true && this.#cannotJudge(principal);
	}

	/**
	 * Removes the devices that were removed or have lost access from `others`, and returns their ids. That
	 * includes readers, because a gateway passes some texts between its users without asking a replica.
	 */
	removeDenied(others: Map<string, Principal>): string[] {
		const isDenied = (principal: Principal) =>
			this.hasAccess(principal)
				? this.writeDenial(principal) === 'readOnly' && this.#options.isUpToDate()
				: !this.awaitsConfirmation(principal);
		const denied = Array.from(others).flatMap(([device, principal]) => (isDenied(principal) ? device : []));
		for (const device of denied) others.delete(device);
		return denied;
	}

	/**
	 * Looks the person up on every use, so that a removed device loses its rights as soon as the log says so.
	 */
	#withPerson(principal: VerifiedDevice): Principal {
		const {chat} = this.#options;
		return {
			...principal,
			get person() {
				return chat().members.personOf(principal.device);
			},
		};
	}

	#verify(signed: SignedPerson, {nonce: serverNonce, version}: SentChallenge): VerifiedDevice | undefined {
		const {id, identity} = this.#options;
		const hello = {...identity, version, server: id, serverNonce, certificate: this.#pin};
		return isValidSignature(signed.publicKey, signed.signature, hello) ? principalOf(signed) : undefined;
	}

	/** Returns the reason the principal may not read the chat, or undefined if they may. */
	refusalOf({denial, device, isTrusted, isChatOpen, invitation}: VerifiedDevice): Denial | undefined {
		if (denial) return denial;
		return isTrusted || isChatOpen ? undefined : this.#options.readDenial(device, invitation);
	}

	/**
	 * Returns the reason the principal may not write now, or undefined if they may. The log cannot decide that
	 * alone, because it knows only whether the chat was open when a session began.
	 */
	writeDenial(principal: Principal): Denial | undefined {
		const refusal = this.refusalOf(principal);
		if (refusal || principal.isTrusted) return refusal;
		const {members} = this.#options.chat();
		if (principal.person === '') return 'deviceRemoved';
		if (principal.isChatOpen || members.isMember(principal.person)) return undefined;
		return members.invitationOf(principal.invitation)?.access === 'read' ? 'readOnly' : 'notMember';
	}

	/** Returns the request in the form in which it is replicated, or the reason it is denied. */
	complete(request: ClientRequest, principal: Principal): SubmittedRequest | Refusal {
		const {chat, newSalt} = this.#options;
		if (principal.isBehindGateway && deviceChanges.has(request.type)) return 'linkForbidden';
		if (request.type === 'openSession' && this.#reusesInvitation(principal)) return 'invitationUsed';
		const denial = this.#isJoining(request, principal)
			? this.refusalOf(principal)
			: this.writeDenial(principal);
		return denial ?? completeRequest(request, principal, chat(), principal.isChatOpen === true, newSalt);
	}

	/**
	 * Whether a request may redeem an invitation or a link, or follow one that has. The log then decides on it.
	 */
	#isJoining({type}: ClientRequest, {invitation}: Principal): boolean {
		if (type === 'message') return false;
		const found = this.#options.chat().members.invitationOf(invitation);
		return found?.usedBy === null && found.access !== 'read';
	}

	/**
	 * Whether a new device presents an invitation that another has used. An open chat could admit it, but as a
	 * second person, which can never be linked to the first.
	 */
	#reusesInvitation({device, invitation, isTrusted, person}: Principal): boolean {
		const {chat, readDenial} = this.#options;
		if (isTrusted || readDenial(device, invitation) !== 'invitationUsed') return false;
		return chat().members.namesOf(person).nick === null;
	}
}

type VerifiedDevice = Omit<Principal, 'person'>;

const principalOf = ({invitation, publicKey}: SignedPerson): VerifiedDevice => ({
	role: 'client',
	device: deviceIdOf(publicKey),
	isTrusted: false,
	invitation: invitation === null ? null : invitationHashOf(invitation),
	proof: null,
});
