import type {ProtocolEvent, ReplicaId, ReplicaStatus, Slot, View} from '../../consensus/index.ts';
import type {LogVersion, PeerChallenge, PeerHello, peersPath, SlowSync} from '../../replication/index.ts';
import type {LinkedDevice} from '../state/device-table.ts';
import type {LineKind} from '../state/log-lines.ts';
import {latestLogVersion} from '../state/log-version.ts';
import type {PersonNames} from '../state/members.ts';
import type {MessageRow} from '../state/message-codec.ts';
import type {MessageFilter} from '../state/message-filter.ts';
import type {ReplicaListState} from '../state/replica-list.ts';
import type {EncodedRequest} from '../state/requests.ts';
import type {Room} from '../state/rooms.ts';
import type {ChatMessage, Denial, RequestResult} from '../state/types.ts';
import type {MemberList} from './member-list.ts';

/**
 * The version of the wire protocol, whose events this file defines. Every connection starts with a handshake,
 * in which the server speaks first:
 *
 * - `challenge` (server): the server's identity and a nonce, plus its proof of the secret if the connection's
 *   query string has a nonce.
 * - `hello` (dialer): the dialer's role. Clients and monitors sign the challenge; replicas and administrators
 *   prove that they know the secret.
 * - `welcome` (server): accepts the connection. Replicas and administrators get the server's own proof.
 * - `refused` (server): a `Denial`, `secretDiffers` or a one-line reason, after which the connection is closed.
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

export type Challenge = PeerChallenge & {
	/**
	 * The absolute path of DATA, so that commands in other directories can find it. Sent only on local-only
	 * clusters.
	 */
	readonly directory?: string;
	/**
	 * Proof that the replica knows the secret, if the client or monitor asked for it; see `challengeHandshake`.
	 */
	readonly proof?: string;
};
/** A user's public key, with their signature over the challenge. See identity.ts. */
export type SignedPerson = {
	readonly publicKey: string;
	readonly signature: string;
	/** The secret word of an invitation, if the user has one. */
	readonly invitation: string | null;
};
export type Hello =
	| (SignedPerson & {
			readonly role: 'client' | 'monitor';
			readonly version: number;
			/** Proof that the client knows the cluster secret, or null if it does not. */
			readonly proof: string | null;
	  })
	| {readonly role: 'administrator'; readonly version: number; readonly nonce: string; readonly proof: string}
	| PeerHello;

/**
 * The state of the service as one replica sees it. Sent to clients and monitors in the welcome and on each
 * change.
 */
export type ServiceState = Pick<ReplicaStatus, 'view' | 'leader' | 'role' | 'voters'> & {
	readonly position: number;
	readonly appliedSlot: Slot;
	/** Whether the replica is connected to a majority, counting itself. */
	readonly hasQuorum: boolean;
	/** The voters from which the replica has a recent heartbeat, including itself. */
	readonly activeVoters: readonly ReplicaId[];
	/** Whether the replica started less than an election timeout ago, and may not have heard its peers yet. */
	readonly isStarting: boolean;
	/** How many more replicas must be started for a new cluster; null once it accepts messages. */
	readonly replicasToStart: number | null;
	/** How far the replica trails its peers, if it has to fetch slots from them; otherwise 0. */
	readonly slotsBehind: number;
	/** The lowest slot that no replica has delivered, if it blocks later, decided slots; otherwise null. */
	readonly hole: Slot | null;
	/** Whether a working leader announces that it has skipped `hole` by fault injection. */
	readonly isHoleSkipped: boolean;
	/** Replicas whose disks are nearly full, if new messages are refused for that reason; otherwise empty. */
	readonly fullDisks: readonly ReplicaId[];
	readonly slowDisks: readonly SlowDisk[];
};
export type SlowDisk = SlowSync & {readonly replica: ReplicaId};
export type Welcome = {
	readonly id: ReplicaId;
	readonly proof: string | null;
	readonly serviceState: ServiceState;
	/** Whether the replica was started with --faults, and therefore accepts fault commands. */
	readonly hasFaultInjection: boolean;
	/** The person that the client's device acts as. Sent to clients only. */
	readonly profile?: Profile;
};

/**
 * Attaches sessions to a connection, proving ownership with their secrets. There is no response.
 * `EncodedRequest`, `ResultRow` and `detachSessions` then refer to a session by the zero-based index of its
 * secret among all those sent on this connection.
 */
export type AttachSessions = {
	readonly secrets: readonly string[];
	/**
	 * The owner of the sessions, if not the user who sent the hello. A gateway serves many users on one
	 * connection.
	 */
	readonly person?: SignedPerson;
};
/** The wire form of a result: the message's position and slot, or a status with its details. */
export type ResultRow =
	| readonly [sessionIndex: number, session: Slot, sequence: number, position: number, slot: Slot]
	| readonly [sessionIndex: number, session: Slot, sequence: number, status: 'opened', nonce: string]
	| readonly [sessionIndex: number, session: 0, sequence: 0, status: 'denied', nonce: string, denial: Denial]
	| readonly [sessionIndex: number, session: Slot, sequence: number, status: 'expired', unknownThrough: Slot]
	| readonly [sessionIndex: number, session: Slot, sequence: number, status: 'declined', denial: Denial]
	| readonly [sessionIndex: number, session: Slot, sequence: number, status: 'gap']
	| readonly [
			sessionIndex: number,
			session: Slot,
			sequence: number,
			status: 'busy' | 'refused',
			reason: string,
	  ];
/**
 * The result of a request that was not proposed. `busy` means retry later; `refused` means that it is
 * invalid.
 */
export type Rejection = {
	readonly status: 'busy' | 'refused';
	readonly client: string;
	readonly session: Slot;
	readonly sequence: number;
	/** A `Denial` code or a human-readable reason. */
	readonly reason: string;
};
/** A decoded `ResultRow`, which identifies the client by its index on the connection. */
export type IndexedResult = WithSessionIndex<RequestResult | Rejection>;
type WithSessionIndex<T> = T extends unknown ? Omit<T, 'client'> & {readonly sessionIndex: number} : never;
export type IndexedResults = readonly IndexedResult[];
/** Subscribes to all messages after a position. Load-test messages are included only if `hasLoads` is set. */
export type Subscribe = {readonly after: number; readonly hasLoads?: true};
/** All messages visible to the reader with positions greater than `after` and up to `end`, in order. */
export type MessageRange = {
	readonly after: number;
	readonly end: number;
	readonly messages: readonly ChatMessage[];
	/** The report for the slot, if the request asked for one. */
	readonly slot?: SlotReport;
};
/** How many slots on either side of a slot its `SlotReport` covers. */
export const slotsAround = 250;
/** A summary of a slot and its surroundings in the log. */
export type SlotReport = {
	readonly slot: Slot;
	/**
	 * The kinds of lines in the slot. Empty if the slot is not applied yet, or precedes the start of the log.
	 */
	readonly kinds: readonly LineKind[];
	/**
	 * The first slot of the surrounding range. `through` is the last, and `noOps` lists the no-ops in the
	 * range.
	 */
	readonly from: Slot;
	readonly through: Slot;
	readonly noOps: readonly Slot[];
};
/**
 * A page of a subscription. If `isLive`, new messages are now pushed; otherwise the client must request the
 * next page with another `subscribe`.
 */
export type MessagePage = MessageRange & {readonly isLive: boolean};
export type EncodedMessagePage = Omit<MessagePage, 'messages'> & {readonly messages: readonly MessageRow[]};
/**
 * Requests the messages visible to the user between the positions `after` and `before` (by default, the end
 * of the log), searching backward (`by` is -1) or forward (1). The response covers the part of the range
 * searched so far, and is empty if the replica's log does not reach it yet; the client requests the rest.
 */
export type ReadRequest = MessageFilter & {
	readonly after: number;
	readonly before?: number;
	readonly by: -1 | 1;
	/** The maximum number of messages. The replica may return fewer. */
	readonly limit: number;
	/** If set, requests the first messages of this slot and a `SlotReport` instead of a range. */
	readonly slot?: Slot;
};
/** A read request as it is sent. The answer carries the same `id`. */
export type NumberedRead = ReadRequest & {readonly id: number};
/** The number of reads that a connection may have outstanding. A replica ignores further ones. */
export const maxConcurrentReads = 8;

/**
 * A replica's status report, sent to monitors five times per second, or half as often while nothing changes.
 */
export type Status = ReplicaStatus &
	Omit<ServiceState, 'position'> & {
		readonly id: ReplicaId;
		readonly now: number;
		/** The number of messages in the replica's chat log. */
		readonly messages: number;
		/** The log hash after `hashSlot`, in hex. */
		readonly hash: string;
		readonly hashSlot: Slot;
		/** The slot up to which the journal has been compacted. */
		readonly compactedThrough: Slot;
		readonly clients: number;
		readonly connectedPeers: readonly ReplicaId[];
		readonly faults: {readonly loss: number; readonly isIsolated: boolean; readonly dropped: number} | null;
		/** Totals since startup: retries answered from the session table, views entered and no-ops applied. */
		readonly counts: {
			readonly retriesAnswered: number;
			readonly viewsEntered: number;
			readonly noOps: number;
		};
		/** States of the latest slots, for the log grid. */
		readonly slotStates?: SlotStates;
		/**
		 * The slot skipped by fault injection, and how much longer the followers will tolerate the hole (null means
		 * indefinitely).
		 */
		readonly skippedSlot: {readonly slot: Slot; readonly remainingMs: number | null} | null;
		/** Whether the free disk space is below twice the reserve. */
		readonly isDiskLow: boolean;
		/** The log's current version. `latest` is the newest version that this replica supports. */
		readonly logVersion: LogVersion & {readonly latest: number};
	};
/** Whether injected faults drop everything that a replica receives, so that it can neither lead nor vote. */
export const isCutOff = (faults: Status['faults']): boolean =>
	faults !== null && (faults.isIsolated || faults.loss >= 1);
/** The state letter (see slot-summary.ts) and proposal view (or -1) of each slot, starting at `from`. */
export type SlotStates = {readonly from: Slot; readonly states: string; readonly views: readonly number[]};

/** Events about low disk space. New messages are refused before a disk fills up; see `DiskSpace`. */
export type DiskSpaceEvent = {readonly view: View} & (
	| {readonly type: 'diskSpaceLow'; readonly freeBytes: number; readonly reserveBytes: number}
	| {readonly type: 'diskSpaceFreed'; readonly freeBytes: number}
	/** Messages are refused unless more than `f` replicas have free space. */
	| {
			readonly type: 'messagesRefused';
			readonly fullDisks: readonly ReplicaId[];
			readonly f: number;
			/** True if only strangers are refused, while members and holders of the secret can still write. */
			readonly isForStrangers: boolean;
	  }
	| {readonly type: 'messagesAccepted'}
);

/** The replica's disk has become slow or much slower, or is no longer slow. */
type DiskSpeedEvent = {readonly view: View} & (
	| ({readonly type: 'diskSlow'} & SlowSync)
	| {readonly type: 'diskFast'}
);

/**
 * The replica's clock differs from the majority's, whose time is used instead. A difference of 0 clears the
 * warning.
 */
type ClockEvent = {readonly view: View; readonly type: 'clockDiffers'; readonly differenceMs: number};

/**
 * A client is being throttled: it has too many open requests, or its user or network exceeds the write rate.
 */
export type ClientLimitedEvent = {
	readonly view: View;
	readonly type: 'clientLimited';
	readonly nick: string;
	readonly reason: 'openRequests' | 'person' | 'network';
};

/** Connections from a network are being refused or closed. The replica's log gives the reason. */
type ConnectionRefusedEvent = {
	readonly view: View;
	readonly type: 'connectionRefused';
	readonly network: string;
};

/** An injected fault. `by` is the nick that the administrator supplied. */
export type FaultEvent = {readonly view: View; readonly by: string} & (
	| {readonly type: 'faultInjected'; readonly fault: 'kill' | 'isolate' | 'heal'}
	| {readonly type: 'lossInjected'; readonly probability: number}
	/** The leader has been asked to skip this slot. */
	| {readonly type: 'skipRequested'; readonly slot: Slot}
);
/**
 * Reports how a replica recovered its log after starting. `ownSlot` is the last slot found on its own disk.
 */
type RecoveryEvent = {readonly view: View; readonly ownSlot: Slot} & (
	| {readonly type: 'started'}
	/** The replica has caught up to `appliedSlot`, the slot that the leader had reached at first contact. */
	| {readonly type: 'recovered'; readonly appliedSlot: Slot}
);

/** An event that a replica reports to monitors and its log. The rate is limited by `EventThrottle`. */
export type ReportedEvent = (
	| ProtocolEvent
	| DiskSpaceEvent
	| DiskSpeedEvent
	| ClockEvent
	| ClientLimitedEvent
	| ConnectionRefusedEvent
	| FaultEvent
	| RecoveryEvent
) & {
	/** If set, the event applies to every slot from `slot` to `lastSlot`. */
	readonly lastSlot?: Slot;
	/** The number of events of this kind that were suppressed before this one. */
	readonly suppressed?: number;
};

/** A reported event, with the replica that reported it and the time in Unix milliseconds. */
export type ReplicaEvent = ReportedEvent & {readonly replica: ReplicaId; readonly at: number};

/**
 * Requests the log hash after a slot. The response's hash is null if the slot is not applied yet or is too
 * old.
 */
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
/**
 * The log up to `slot` contains everything acknowledged before the request. Sent only once a majority
 * confirms.
 */
export type ConfirmResponse = {readonly round: number; readonly slot: Slot};

/** Fault injection commands, accepted from administrators by replicas running with --faults. */
export type FaultCommand =
	| {readonly kind: 'kill' | 'isolate' | 'heal'}
	/** Skips `slot`, or the leader's next free slot if it is null. */
	| {readonly kind: 'skip'; readonly slot: Slot | null}
	| {readonly kind: 'loss'; readonly probability: number};
/** Administrator commands that do not need --faults. Each is safe to retry. */
export type OperatorCommand =
	/** Asks the leader to make these replicas voters again after their storage has been replaced. */
	| {readonly kind: 'replace'; readonly ids: readonly ReplicaId[]}
	/** Asks the leader for permission to restart this replica. Only one replica gets it at a time. */
	| {readonly kind: 'reserveRestart'; readonly id: ReplicaId}
	/**
	 * Asks the first replica to bootstrap the cluster, provided that all replicas respond and none has a log.
	 */
	| {readonly kind: 'found'}
	/** Asks any replica for the `list` of members, as a linearizable read. */
	| {readonly kind: 'listMembers'};
export const isOperatorCommand = (command: FaultCommand | OperatorCommand): command is OperatorCommand =>
	['replace', 'reserveRestart', 'found', 'listMembers'].includes(command.kind);
/** A fault command with the administrator's nick, which monitors display. */
export type FaultRequest = FaultCommand & {readonly by: string};
export type AdminRequest = FaultRequest | (OperatorCommand & {readonly by: string});
export type CommandResult =
	| {readonly ok: true; readonly slot?: Slot; readonly list?: MemberList}
	/**
	 * A failure. `slot` is the next free slot after a refused skip; `absent` lists replicas that did not
	 * respond.
	 */
	| {
			readonly ok: false;
			readonly reason: string;
			readonly slot?: Slot;
			readonly absent?: readonly ReplicaId[];
	  };

/**
 * The replica list from the log. Slots are comparable only within one `cluster`, since a restore starts a new
 * one.
 */
export type KnownReplicas = ReplicaListState & {readonly cluster?: string};

/** The positions of redacted messages, each with the nick that redacted it. */
export type Redactions = ReadonlyArray<readonly [position: number, by: string]>;

/** The person that a device acts as, after `slot`. `person` is '' if the device was removed. */
export type Profile = PersonNames & {
	readonly slot: Slot;
	readonly device: string;
	/** All of the person's devices, oldest first. */
	readonly devices: readonly LinkedDevice[];
	/** Whether anyone may write without an invitation, so that a new key can be a new person. */
	readonly isChatOpen: boolean;
};

/** The people who have changed their nick, after `slot`. */
export type RenamedPeople = {readonly slot: Slot; readonly people: readonly PersonNames[]};
/** The people whom clients know of even while they are offline. `members` holds the members' current nicks. */
export type Roster = RenamedPeople & {readonly members: readonly string[]};

/** A user who is currently online. Presence is soft state, and is not stored in the log. */
export type Presence = {
	readonly nick: string;
	/** The rooms that the user has joined, such as `#main`. */
	readonly rooms: readonly string[];
	/** The away message, which may be empty, or null if the user is not away. */
	readonly away: string | null;
	/** The user name that an IRC client supplied. Like `realName`, it is not verified. */
	readonly userName?: string;
	readonly realName?: string;
};
/** All users who are online at any replica. */
export type PeopleList = {
	readonly people: readonly Presence[];
	/** False shortly after the replica starts, while other users may still be reconnecting. */
	readonly isComplete: boolean;
};
/** One replica's users, as sent to its peers. `lost` lists those who just disconnected and may return. */
export type PeerPeople = {readonly connected: readonly Presence[]; readonly lost: readonly Presence[]};

/**
 * A person's read position in each room and private conversation. `changes` counts how often they have joined
 * or left the room, so it is odd while they are in it. Read marks are not stored in the log.
 */
export type ReadMarks = ReadonlyArray<readonly [room: string, position: number, changes?: number]>;
/** Read marks by the id of the device that set them. */
export type DeviceReadMarks = ReadonlyArray<readonly [device: string, marks: ReadMarks]>;

export type ClientToServer = {
	hello: (hello: Hello) => void;
	attachSessions: (sessions: AttachSessions) => void;
	/** Detaches sessions that are no longer used, so that they do not count toward the connection's limit. */
	detachSessions: (sessionIndexes: readonly number[]) => void;
	/** Submits the batch of requests from one event loop turn. */
	submit: (requests: ReadonlyArray<EncodedRequest<number>>) => void;
	subscribe: (subscription: Subscribe) => void;
	read: (request: NumberedRead) => void;
	/** Replaces the list of users on this connection. Only a gateway has more than one. */
	presence: (people: readonly Presence[]) => void;
	/** Publishes the user's read positions. */
	readMarks: (marks: ReadMarks) => void;
	hash: (request: HashRequest) => void;
	/** Requests a linearizable read. Only monitors may send it. */
	confirm: (request: ConfirmRequest) => void;
	/** Runs a fault or operator command. Only administrators may send it. */
	faultCommand: (command: AdminRequest) => void;
};
export type ServerToClient = {
	challenge: (challenge: Challenge) => void;
	welcome: (welcome: Welcome) => void;
	/** Rejects the connection, with a `Denial` code or a human-readable reason. */
	refused: (reason: string) => void;
	/** The batch of results from one step of the replica. */
	results: (results: readonly ResultRow[]) => void;
	messages: (page: EncodedMessagePage) => void;
	read: (page: EncodedMessagePage & {readonly id: number}) => void;
	/** The presence list, sent to subscribers whenever it changes. */
	people: (list: PeopleList) => void;
	serviceState: (state: ServiceState) => void;
	/** The profile of a device on this connection, sent when it is attached and when it changes. */
	profile: (profile: Profile) => void;
	/** Sent to clients after the welcome, and whenever the list changes. */
	roster: (roster: Roster) => void;
	/** The device ids (see `deviceIdOf`) of other users on this connection who have lost access. */
	peopleDenied: (people: readonly string[]) => void;
	/** The user's read positions, merged across devices. */
	readMarks: (marks: ReadMarks) => void;
	/** The replica list from the log, sent after the welcome and whenever it changes. */
	replicas: (replicas: KnownReplicas) => void;
	/** The list of all rooms. Sent to clients only. */
	rooms: (rooms: readonly Room[]) => void;
	/** Redactions, sent to clients: the most recent ones after the welcome, then each new one. */
	redacted: (redactions: Redactions) => void;
	status: (status: Status) => void;
	events: (events: readonly ReplicaEvent[]) => void;
	hash: (response: HashResponse) => void;
	confirmed: (response: ConfirmResponse) => void;
	commandResult: (result: CommandResult) => void;
};

/** The maximum length of a message text, in UTF-8 bytes. */
export const maxTextBytes = 4096;
export const nickPattern =
	/^(?=.*[\p{L}\p{N}])(?:(?!\p{Default_Ignorable_Code_Point})[\p{L}\p{N}_-]){1,16}$/u;
/** Describes `nickPattern` for error messages. The pattern also excludes invisible characters. */
export const nickRule = '1 to 16 letters, digits, _ or -';
/** The maximum length of a search text in UTF-16 code units, which bounds the cost of each search step. */
export const maxSearchLength = 100;
/** The maximum length of an away message, in UTF-16 code units. */
export const maxAwayLength = 200;
export const roomPattern = /^#(?:(?!\p{Default_Ignorable_Code_Point})[\p{L}\p{N}_-]){1,31}$/u;
/**
 * A lenient pattern for nicks, rooms and conversations that a replica has already validated. The strict
 * patterns would be unsafe here, because Node versions disagree on which characters are letters.
 */
export const checkedNamePattern = /^[#@]?[\w\u00a1-\ud7ff\ue000-\u{10ffff}-]{1,31}$/u;
/** The format of a session id; see `sessionIdOf`. */
export const sessionIdPattern = /^[0-9a-f]{32}$/;
