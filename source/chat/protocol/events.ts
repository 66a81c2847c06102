import type {ProtocolEvent, ReplicaId, ReplicaStatus, Slot, View} from '../../consensus/index.ts';
import type {LogVersion, PeerChallenge, PeerHello, peersPath} from '../../replication/index.ts';
import type {LineKind} from '../state/log-lines.ts';
import {latestLogVersion} from '../state/log-version.ts';
import type {MessageRow} from '../state/message-codec.ts';
import type {MessageFilter} from '../state/message-filter.ts';
import type {ReplicaListState} from '../state/replica-list.ts';
import type {EncodedRequest} from '../state/requests.ts';
import type {Room} from '../state/rooms.ts';
import type {ChatMessage, Denial, RequestResult} from '../state/types.ts';

/**
 * The events of all connections: names, directions and payloads. Every connection begins with a handshake, in
 * which the server sends first:
 *
 *   challenge    server -> dialer   identity of the server, and a nonce; its proof of the secret, if the
 *                                   query of the connection has a nonce
 *   hello        dialer -> server   role; clients and monitors sign who they are; replicas and administrators prove
 *                                   that they know the secret
 *   welcome      server -> dialer   replicas and administrators get the server's own proof
 *   refused      server -> dialer   the reason, in one line; the connection is closed
 *
 * See authentication.ts for the proofs, and versions.ts for programs of another version.
 */
export const protocolVersion = latestLogVersion;
/**
 * Paths of the two socket.io servers that share a port. Peers and clients have separate limits. The library's path is
 * repeated, and checked by its type, because importing its value would load the whole library into every client.
 */
export const paths = {peers: '/peers/' satisfies typeof peersPath, clients: '/clients/'} as const;

export type Challenge = PeerChallenge & {
	/** Absolute path of DATA, if only this machine can connect: commands in other folders find it so. */
	readonly directory?: string;
	/** Proves the secret to a client or monitor that has asked for it; see `challengeHandshake`. */
	readonly proof?: string;
};
/** Somebody who signs the nonce of the challenge. See identity.ts. */
export type SignedPerson = {
	readonly publicKey: string;
	readonly signature: string;
	/** The word of an invitation. */
	readonly invitation: string | null;
};
export type Hello =
	| (SignedPerson & {
			readonly role: 'client' | 'monitor';
			readonly version: number;
			/** Proves the cluster secret, if this client knows it. */
			readonly proof: string | null;
	  })
	| {readonly role: 'administrator'; readonly version: number; readonly nonce: string; readonly proof: string}
	| PeerHello;

/** State of the service as one replica sees it. Clients and monitors receive it in the welcome and after each change. */
export type ServiceState = {
	readonly view: number;
	readonly leader: ReplicaId | null;
	readonly position: number;
	readonly appliedSlot: Slot;
	/** This replica is connected to a majority, itself included. */
	readonly hasQuorum: boolean;
	/** How many more replicas must be started before a new cluster accepts messages; 0 once it has enough. */
	readonly replicasToStart: number;
	/** The lowest hole, which blocks delivery of all later slots; null if there is none. */
	readonly hole: Slot | null;
	/** Replicas whose disks are nearly full, if new messages are refused for that reason; otherwise empty. */
	readonly fullDisks: readonly ReplicaId[];
};
export type Welcome = {
	readonly id: ReplicaId;
	readonly proof: string | null;
	readonly serviceState: ServiceState;
	/** Started with --faults: accepts fault commands. */
	readonly hasFaultInjection: boolean;
};

/**
 * Proves by their secrets that the client owns these sessions. There is no answer. `EncodedRequest`, `ResultRow` and
 * `detachSessions` name a client by the index of its secret among all that were sent on this connection, counted
 * from 0.
 */
export type AttachSessions = {
	readonly secrets: readonly string[];
	/** To whom these sessions belong, if not to whoever said hello. A gateway has a connection for many people. */
	readonly person?: SignedPerson;
};
/** The result of a request: position and slot of its message, or a status with its detail. */
export type ResultRow =
	| readonly [clientIndex: number, session: Slot, sequence: number, position: number, slot: Slot]
	| readonly [clientIndex: number, session: Slot, sequence: number, status: 'opened', nonce: string]
	| readonly [clientIndex: number, session: 0, sequence: 0, status: 'denied', nonce: string, denial: Denial]
	| readonly [clientIndex: number, session: Slot, sequence: number, status: 'expired', unknownThrough: Slot]
	| readonly [clientIndex: number, session: Slot, sequence: number, status: 'declined', denial: Denial]
	| readonly [clientIndex: number, session: Slot, sequence: number, status: 'gap']
	| readonly [
			clientIndex: number,
			session: Slot,
			sequence: number,
			status: 'busy' | 'refused',
			reason: string,
	  ];
/** The request was not proposed. `busy`: send it again later. `refused`: it is invalid. */
export type Rejection = {
	readonly status: 'busy' | 'refused';
	readonly client: string;
	readonly session: Slot;
	readonly sequence: number;
	/** A `Denial`, or a sentence. */
	readonly reason: string;
};
/** A decoded `ResultRow`, which names the client by its index on the connection. */
export type IndexedResult = WithClientIndex<RequestResult | Rejection>;
type WithClientIndex<T> = T extends unknown ? Omit<T, 'client'> & {readonly clientIndex: number} : never;
export type IndexedResults = readonly IndexedResult[];
/** Requests all messages after this position, and new ones as they arrive; those of loads only if `hasLoads` is there. */
export type Subscribe = {readonly after: number; readonly hasLoads?: true};
/** The messages after one position, up to and including another: all that the reader may see, in order. */
export type MessageRange = {
	readonly after: number;
	readonly end: number;
	readonly messages: readonly ChatMessage[];
	/** If the messages of a slot were requested. */
	readonly slot?: SlotReport;
};
/** How many slots before and after a slot are in its `SlotReport`, at most. */
export const slotsAround = 250;
/** What the log says about a slot. */
export type SlotReport = {
	readonly slot: Slot;
	/** What its lines are about; none if it is not applied yet, or older than the log. */
	readonly kinds: readonly LineKind[];
	/** Slots around it, and those of them that are no-ops. */
	readonly from: Slot;
	readonly through: Slot;
	readonly noOps: readonly Slot[];
};
/**
 * `isLive`: the subscriber now receives new messages without asking. Otherwise it requests the next page with another
 * `subscribe`.
 */
export type MessagePage = MessageRange & {readonly isLive: boolean};
export type EncodedMessagePage = Omit<MessagePage, 'messages'> & {readonly messages: readonly MessageRow[]};
/**
 * Requests messages that this person may read: those after one position and before another, back from the last (-1) or on
 * from the first (1). Without `before`, up to the end of the log. The answer is the part of this range that the replica has
 * searched so far, an empty one if its log does not go as far yet. The rest has to be requested again. One request at a time.
 */
export type ReadRequest = MessageFilter & {
	readonly after: number;
	readonly before?: number;
	readonly by: -1 | 1;
	/** The replica may send fewer. */
	readonly limit: number;
	/** Requests the first messages of this slot instead, and a `SlotReport`. */
	readonly slot?: Slot;
};

/** Sent to monitors five times a second, and half as often while nothing changes. */
export type Status = ReplicaStatus & {
	readonly id: ReplicaId;
	readonly now: number;
	readonly appliedSlot: Slot;
	/** Number of messages in its chat log. */
	readonly messages: number;
	/** The hash chain after slot `hashSlot`, in hex. */
	readonly hash: string;
	readonly hashSlot: Slot;
	/** The journal is truncated up to this slot. */
	readonly compactedThrough: Slot;
	readonly clients: number;
	readonly connectedPeers: readonly ReplicaId[];
	readonly faults: {readonly loss: number; readonly isIsolated: boolean; readonly dropped: number} | null;
	/** Totals since start: requests answered from the session table, views entered, no-ops applied. */
	readonly counts: {readonly retriesAnswered: number; readonly viewsEntered: number; readonly noOps: number};
	/** States of the latest slots, for the log grid. */
	readonly slotStates?: SlotStates;
	/** The slot that the leader skips by command, and how long the others tolerate the hole; null: no limit. */
	readonly skippedSlot: {readonly slot: Slot; readonly remainingMs: number | null} | null;
	/** The disk has less free space than twice the reserve. */
	readonly isDiskLow: boolean;
	/** `latest`: the one that this replica knows. Protocol 16 has none of this. */
	readonly logVersion: LogVersion & {readonly latest: number};
};
/** Whether injected faults drop everything that a replica receives, so that it can neither lead nor vote. */
export const isCutOff = (faults: Status['faults']): boolean =>
	faults !== null && (faults.isIsolated || faults.loss >= 1);
/** For each slot from `from` on: a letter (see slot-summary.ts), and the view of its proposal or -1. */
export type SlotStates = {readonly from: Slot; readonly states: string; readonly views: readonly number[]};

/** New messages are refused before a disk is full: see DiskSpace. */
export type DiskSpaceEvent = {readonly view: View} & (
	| {readonly type: 'diskSpaceLow'; readonly freeBytes: number; readonly reserveBytes: number}
	| {readonly type: 'diskSpaceFreed'; readonly freeBytes: number}
	/** `f`: of the cluster. More than f replicas with free space are needed. */
	| {
			readonly type: 'messagesRefused';
			readonly fullDisks: readonly ReplicaId[];
			readonly f: number;
			/** Others may still write. */
			readonly isForStrangers: boolean;
	  }
	| {readonly type: 'messagesAccepted'}
);

/** The clock of the replica differs from those of most others, which are used instead; 0: not any more. */
export type ClockEvent = {readonly view: View; readonly type: 'clockDiffers'; readonly differenceMs: number};

/** Requests of somebody have to wait: too many are open, or the person or the network writes too much. */
export type ClientLimitedEvent = {
	readonly view: View;
	readonly type: 'clientLimited';
	readonly nick: string;
	readonly reason: 'openRequests' | 'person' | 'network';
};

/** Connections of this network are refused or closed; the log of the replica says why. */
type ConnectionRefusedEvent = {
	readonly view: View;
	readonly type: 'connectionRefused';
	readonly network: string;
};

/** Who ordered which fault. `by`: the nick that the administrator gave. */
export type FaultEvent = {readonly view: View; readonly by: string} & (
	| {readonly type: 'faultInjected'; readonly fault: 'kill' | 'isolate' | 'heal'}
	| {readonly type: 'lossInjected'; readonly probability: number}
	/** The leader will leave this slot out. */
	| {readonly type: 'skipRequested'; readonly slot: Slot}
);
/** Where the log of a replica came from after its start. `ownSlot`: the last slot that its own disk had. */
type RecoveryEvent = {readonly view: View; readonly ownSlot: Slot} & (
	| {readonly type: 'started'}
	/** It has applied everything up to `appliedSlot`, as much as the leader had when it was found. */
	| {readonly type: 'recovered'; readonly appliedSlot: Slot}
);

/** What a replica reports. Few enough reports to be read: see EventThrottle. */
export type ReportedEvent = (
	| ProtocolEvent
	| DiskSpaceEvent
	| ClockEvent
	| ClientLimitedEvent
	| ConnectionRefusedEvent
	| FaultEvent
	| RecoveryEvent
) & {
	/** The same happened for every slot from `slot` to this one. */
	readonly lastSlot?: Slot;
	/** Events of this kind that were not reported before this one. */
	readonly suppressed?: number;
};

/** With the replica that reports it, and its time in Unix milliseconds. */
export type ReplicaEvent = ReportedEvent & {readonly replica: ReplicaId; readonly at: number};

/** Requests the hash after a slot. The answer is null if the slot is not applied yet, or too old. */
export type HashRequest = {readonly slot: Slot};
export type HashResponse = {
	readonly slot: Slot;
	readonly hash: string | null;
	readonly appliedSlot: Slot;
	/** Position of the last message in the log. */
	readonly position: number;
};

/** Requests a linearizable read. It supersedes an unanswered request on the same connection. */
export type ConfirmRequest = {readonly round: number};
/** The log up to `slot` has everything that was acknowledged before the request. Sent only if a majority answers. */
export type ConfirmResponse = {readonly round: number; readonly slot: Slot};

/** Fault commands from administrators, for replicas that run with --faults. */
export type FaultCommand =
	| {readonly kind: 'kill' | 'isolate' | 'heal'}
	/** Null: the next free slot of the leader. */
	| {readonly kind: 'skip'; readonly slot: Slot | null}
	| {readonly kind: 'loss'; readonly probability: number};
/** Commands from administrators that every replica accepts. Each is repeated until its result is `ok`. */
export type OperatorCommand =
	/** To the leader: gives votes to these replicas, with the storage that they use now. */
	| {readonly kind: 'replace'; readonly ids: readonly ReplicaId[]}
	/** To the leader: asks for the permission to restart this replica, which one replica gets at a time. */
	| {readonly kind: 'reserveRestart'; readonly id: ReplicaId}
	/** To the first replica: founds the cluster, provided that all replicas answer and none has a log. */
	| {readonly kind: 'found'};
export const isOperatorCommand = (command: FaultCommand | OperatorCommand): command is OperatorCommand =>
	command.kind === 'replace' || command.kind === 'reserveRestart' || command.kind === 'found';
/** `by`: the nick of the administrator, for the monitors. */
export type FaultRequest = FaultCommand & {readonly by: string};
export type AdminRequest = FaultRequest | (OperatorCommand & {readonly by: string});
export type CommandResult =
	| {readonly ok: true; readonly slot?: Slot}
	/** `slot`: the next free slot, if a skip was refused. `absent`: replicas that need new storage, if they do not run. */
	| {
			readonly ok: false;
			readonly reason: string;
			readonly slot?: Slot;
			readonly absent?: readonly ReplicaId[];
	  };

/** The replicas according to the log. Slots can be compared only within one `cluster`: a restore begins another. */
export type KnownReplicas = ReplicaListState & {readonly cluster?: string};

/** Messages whose texts were removed, and who has done it. */
export type Redactions = ReadonlyArray<readonly [position: number, by: string]>;

/** Somebody whose client is connected. This is no part of the log. */
export type Presence = {
	readonly nick: string;
	/** Names like `#main`. */
	readonly rooms: readonly string[];
	/** Why somebody is away, or an empty text; null: not away. */
	readonly away: string | null;
	/** What somebody has told an IRC client. Not checked. */
	readonly userName?: string;
	readonly realName?: string;
};
/** Everybody who is present, at any replica. */
export type PeopleList = {
	readonly people: readonly Presence[];
	/** False soon after the start of the replica: others may be about to connect again. */
	readonly isComplete: boolean;
};
/** The people of one replica. `lost`: their connection ended a moment ago, and they may return. */
export type PeerPeople = {readonly connected: readonly Presence[]; readonly lost: readonly Presence[]};

/** Up to which position somebody has read each room and private conversation. This is no part of the log either. */
export type ReadMarks = ReadonlyArray<readonly [room: string, position: number]>;
/** By the ids of people. See `personIdOf`. */
export type PeopleReadMarks = ReadonlyArray<readonly [person: string, marks: ReadMarks]>;

export type ClientToServer = {
	hello: (hello: Hello) => void;
	attachSessions: (sessions: AttachSessions) => void;
	/** These are not used any more, and take no places. */
	detachSessions: (clientIndexes: readonly number[]) => void;
	/** All requests of one turn of the event loop. */
	submit: (requests: ReadonlyArray<EncodedRequest<number>>) => void;
	subscribe: (subscription: Subscribe) => void;
	read: (request: ReadRequest) => void;
	/** The people behind this connection, instead of those that it named before. Several for a gateway. */
	presence: (people: readonly Presence[]) => void;
	/** What this person has read. */
	readMarks: (marks: ReadMarks) => void;
	hash: (request: HashRequest) => void;
	/** Monitors only. */
	confirm: (request: ConfirmRequest) => void;
	/** Administrators only. */
	faultCommand: (command: AdminRequest) => void;
};
export type ServerToClient = {
	challenge: (challenge: Challenge) => void;
	welcome: (welcome: Welcome) => void;
	/** A `Denial`, or a sentence. */
	refused: (reason: string) => void;
	/** All results of one step of the replica. */
	results: (results: readonly ResultRow[]) => void;
	messages: (page: EncodedMessagePage) => void;
	read: (page: EncodedMessagePage) => void;
	/** To subscribers, when it has changed. */
	people: (list: PeopleList) => void;
	serviceState: (state: ServiceState) => void;
	/** Other people of this connection who may not read the chat any more. See `personIdOf`. */
	peopleDenied: (people: readonly string[]) => void;
	/** What this person has read, also on other devices. */
	readMarks: (marks: ReadMarks) => void;
	/** Where the replicas are, if machines have come or gone: after the welcome, and when it has changed. */
	replicas: (replicas: KnownReplicas) => void;
	/** All rooms, to clients. */
	rooms: (rooms: readonly Room[]) => void;
	/** To clients: the latest ones after the welcome, and then new ones. */
	redacted: (redactions: Redactions) => void;
	status: (status: Status) => void;
	events: (events: readonly ReplicaEvent[]) => void;
	hash: (response: HashResponse) => void;
	confirmed: (response: ConfirmResponse) => void;
	commandResult: (result: CommandResult) => void;
};

/** Limits of requests: bytes of UTF-8 in a text, and the form of a nick. */
export const maxTextBytes = 4096;
export const nickPattern =
	/^(?=.*[\p{L}\p{N}])(?:(?!\p{Default_Ignorable_Code_Point})[\p{L}\p{N}_-]){1,16}$/u;
/** Besides, no letter is invisible. */
export const nickRule = '1 to 16 letters and digits, also with _ or -';
/** Longest text that somebody can look for, in UTF-16 units. A replica would search longer at a time for a longer one. */
export const maxSearchLength = 100;
/** Characters of the reason why somebody is away. */
export const maxAwayLength = 200;
export const roomPattern = /^#(?:(?!\p{Default_Ignorable_Code_Point})[\p{L}\p{N}_-]){1,31}$/u;
/**
 * Names that a replica has checked, of people, rooms and conversations. Which characters are letters differs between
 * versions of Node.
 */
export const checkedNamePattern = /^[#@]?[\w\u00a1-\ud7ff\ue000-\u{10ffff}-]{1,31}$/u;
/** See `clientIdOf`. */
export const clientIdPattern = /^[0-9a-f]{32}$/;
