import type {InferOutput} from 'valibot';
import type {PeerHello, peersPath} from '../../../replication/index.ts';
import type {Contact} from '../state/contacts.ts';
import {latestLogVersion} from '../state/log-version.ts';
import type {ChatMessage, RequestResult, ResultId} from '../state/types.ts';
import type {ChangeEvent} from './changes.ts';
import type {Schema} from './schema-parts.ts';
import type {clientEvents, deviceReadMarks, memberList, peerPeople, serverEvents} from './schemas.ts';

/**
 * The version of the wire protocol, whose events schemas.ts defines. Every connection starts with a
 * handshake, in which the server speaks first:
 *
 * - `challenge` (server): the server's identity and a nonce, plus its proof of the secret if the connection's
 *   query string has a nonce.
 * - `hello` (dialer): the dialer's role. Clients and monitors sign the challenge; replicas and administrators
 *   prove that they know the secret.
 * - `welcome` (server): accepts the connection. Replicas and administrators get the server's own proof.
 * - `refused` (server): a `Denial`, `secretDiffers` or a one-line reason, after which the connection is
 *   closed.
 *
 * See authentication.ts for the proofs, and versions.ts for version negotiation.
 */
export const protocolVersion = latestLogVersion;
/**
 * The paths of the two socket.io servers that share a port, so that peers and clients have separate limits.
 * The peer path is duplicated and type-checked, because importing it would load the whole library into every
 * client.
 */
export const paths = {peers: '/peers/' satisfies typeof peersPath, clients: '/clients/'} as const;

/** The code with which a replica refuses a dialer that has another secret. */
export const secretDiffers = 'secretDiffers';

type Payloads<Table> = {[Name in keyof Table]: Table[Name] extends Schema<infer T> ? T : never};
type Listeners<Events> = {[Name in keyof Events]: (payload: Events[Name]) => void};
/** Public types are interfaces that extend this, so that editors show their name instead of their fields. */
type Named<T> = T;
/** Like `Omit`, but for each alternative of a union. */
export type Without<T, Key extends string> = T extends unknown ? Omit<T, Key> : never;

type FromClient = Payloads<typeof clientEvents>;
type FromServer = Payloads<typeof serverEvents>;
export type ClientToServer = Listeners<Omit<FromClient, 'hello'> & {hello: Hello}>;
export type ServerToClient = Listeners<FromServer & Record<ChangeEvent, unknown>>;

export type Challenge = FromServer['challenge'];
export type Hello = FromClient['hello'] | PeerHello;
export type Welcome = FromServer['welcome'];
export type AttachSessions = FromClient['attachSessions'];
/** A user's public key, with their signature over the challenge. See identity.ts. */
export type SignedPerson = NonNullable<AttachSessions['person']>;

export type ResultRow = FromServer['results'][number];
/**
 * The result of a request that was not proposed. `busy` means retry later; `refused` means that it is
 * invalid.
 */
export type Rejection = ResultId & {
	readonly status: 'busy' | 'refused';
	/** A `Denial` code or a human-readable reason. */
	readonly reason: string;
	/** See `Objection`. */
	readonly name?: string;
};
/**
 * The reasons of a `busy` result for a sender who is over the write budget, by whose budget it is. Clients
 * recognize them, also from earlier releases, so they must not be reworded.
 */
export const throttledReasons = {
	person: 'you are sending too fast: wait a moment',
	network: 'your network is sending too fast: wait a moment',
} as const;
/** A result whose status comes from a later release. The request may or may not have been applied. */
type UnrecognizedResult = ResultId & {readonly status: 'unrecognized'};
/** A decoded `ResultRow`, which identifies the client by its index on the connection. */
export type IndexedResult = Without<RequestResult | Rejection | UnrecognizedResult, 'client'> & {
	readonly sessionIndex: number;
};
export type IndexedResults = readonly IndexedResult[];

/** All messages visible to the reader with positions greater than `after` and up to `end`, in order. */
export type MessageRange = {
	readonly after: number;
	readonly end: number;
	readonly messages: readonly ChatMessage[];
	/** The report for the slot, if the request asked for one. */
	readonly slot?: SlotReport;
	/**
	 * The only person whom the request's `name` has ever stood for, or null if there is none. Absent if it may
	 * have changed hands.
	 */
	readonly onlyOwner?: string | null;
	/** The revoked people who have owned the request's `name`, as far as the replica knows any. */
	readonly formerOwners?: readonly string[];
	/**
	 * The contacts of the connection's people for that `name`, from dropped messages, if it may have changed
	 * hands.
	 */
	readonly droppedContacts?: readonly Contact[];
};
/** A summary of a slot and its surroundings in the log. */
export type SlotReport = NonNullable<FromServer['read']['slot']>;
/**
 * A page of a subscription. If `isLive`, the messages that follow are pushed; otherwise the client must
 * request the next page with another `subscribe`.
 */
export type MessagePage = MessageRange & {readonly isLive: boolean};
export type EncodedMessagePage = FromServer['messages'];
/**
 * Requests the messages visible to the user between the positions `after` and `before` (by default, the end
 * of the log), searching backward (`by` is -1) or forward (1). The response covers the part of the range
 * searched so far, and is empty if the replica's log does not reach it yet; the client requests the rest.
 */
export type ReadRequest = Omit<NumberedRead, 'id' | 'bytes'>;
export type SubscribeRequest = FromClient['subscribe'];
export type NumberedRead = FromClient['read'];
/** The number of reads that a connection may have outstanding. A replica ignores further ones. */
export const maxConcurrentReads = 8;

/** The state of the service as one replica sees it. */
export type ServiceState = FromServer['serviceState'];
export type SlowDisk = ServiceState['slowDisks'][number];
export type Status = FromServer['status'];
/** Whether a replica is known to vote. */
export const isVoter = (status: Status | null): boolean =>
	status !== null && status.role !== 'nonVoting' && status.role !== 'unrecognized';
/** Whether injected faults drop everything that a replica receives, so that it can neither lead nor vote. */
export const isCutOff = (faults: Status['faults']): boolean =>
	faults !== null && (faults.isIsolated || faults.loss >= 1);
/** The state letter (see slot-summary.ts) and proposal view (or -1) of each slot, starting at `from`. */
export type SlotStates = NonNullable<Status['slotStates']>;
export type HashResponse = FromServer['hash'];
export type ConfirmResponse = FromServer['confirmed'];

/** A reported event, with the replica that reported it and the time in Unix milliseconds. */
export type ReplicaEvent = FromServer['events'][number];
/** An event that a replica reports to monitors and its log. The rate is limited by `EventThrottle`. */
export type ReportedEvent = Without<ReplicaEvent, 'replica' | 'at'>;
type EventOf<Type extends ReportedEvent['type']> = Extract<ReportedEvent, {type: Type}>;
export type DiskSpaceEvent = EventOf<
	'diskSpaceLow' | 'inodesLow' | 'diskSpaceFreed' | 'messagesRefused' | 'messagesAccepted'
>;
export type ClientLimitedEvent = EventOf<'clientLimited'>;
export type FaultEvent = EventOf<'faultInjected' | 'lossInjected' | 'skipRequested'>;

const operatorKinds = ['replace', 'reserveRestart', 'found', 'listMembers'] as const;
/** A command with the administrator's nick, which monitors display. */
export type AdminRequest = FromClient['faultCommand'];
export type FaultRequest = Exclude<AdminRequest, {kind: (typeof operatorKinds)[number]}>;
/** Fault injection commands, accepted from administrators by replicas running with --faults. */
export type FaultCommand = Without<FaultRequest, 'by'>;
/** Administrator commands that do not need --faults. Each is safe to retry. */
export type OperatorCommand = Without<Exclude<AdminRequest, FaultRequest>, 'by'>;
export const isOperatorCommand = (command: FaultCommand | OperatorCommand): command is OperatorCommand =>
	operatorKinds.some(kind => kind === command.kind);
export type CommandResult = FromServer['commandResult'];
/** The members and open invitations of a chat. Only operators may see them. */
export type MemberList = InferOutput<typeof memberList>;
/** An invitation that can still be used. */
export type OpenInvitation = MemberList['invitations'][number];

/** The log's replica list. Slots compare only within one `cluster`, since a restore starts a new one. */
export type KnownReplicas = FromServer['replicas'];
/** The positions of redacted messages, each with the nick that redacted it. */
export type Redactions = FromServer['redacted'];
/** The person that a device acts as, after `slot`. `person` is '' if the device was removed. */
export interface Profile extends Named<FromServer['profile']> {}
/**
 * The people whom clients know of even while they are offline. `members` holds the members' current nicks.
 */
export type Roster = FromServer['roster'];
/** The people who have changed their nick, after `slot`. */
export type RenamedPeople = Pick<Roster, 'people' | 'slot'>;

/** A user who is currently online. Presence is soft state, and is not stored in the log. */
export interface Presence extends Named<PeopleList['people'][number]> {}
/** All users who are online at any replica. */
export type PeopleList = FromServer['people'];
/** One replica's users, as sent to its peers. `lost` lists those who just disconnected and may return. */
export type PeerPeople = InferOutput<typeof peerPeople>;
/**
 * A person's read position in each room and private conversation. `changes` counts how often they have joined
 * or left the room, so it is odd while they are in it. Read marks are not stored in the log.
 */
export type ReadMarks = FromServer['readMarks'];
/** Read marks by the id of the device that set them. */
export type DeviceReadMarks = InferOutput<typeof deviceReadMarks>;
