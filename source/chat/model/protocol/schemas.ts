import * as v from 'valibot';
import {isCount} from '../../../common/checks.ts';
import type {Slot} from '../../../consensus/index.ts';
import {maxReactionsPerMessage} from '../state/amendments.ts';
import {maxDevices} from '../state/authorize.ts';
import {maxContacts} from '../state/contacts.ts';
import type {LinkedDevice} from '../state/device-table.ts';
import {foundingsSchema} from '../state/foundings.ts';
import {maxPeople} from '../state/group-names.ts';
import {lineKinds} from '../state/log-lines.ts';
import {reactionSchema} from '../state/message-codec.ts';
import type {ReplicaListState} from '../state/replica-list.ts';
import type {EncodedRequest} from '../state/request-codec.ts';
import {deviceNamePattern} from '../state/request-schemas.ts';
import {foldName, privately} from '../state/rooms.ts';
import {replicasSchema} from '../state/state-codec.ts';
import type {Denial} from '../state/types.ts';
import {
	maxAliases,
	maxAlternatives,
	maxAwayLength,
	maxExcepted,
	maxPeoplePerClient,
	maxReaders,
	maxReadMarks,
	maxRealNameLength,
	maxRoomsPerPerson,
	maxSearchLength,
	maxTopicBytes,
	nickPattern,
	roomPattern,
	slotsAround,
	userNamePattern,
} from './limits.ts';
import {validateNick} from './nick-validation.ts';
import {isWord} from './nonce.ts';
import {replicaEvent, serviceState, status} from './report-schemas.ts';
import {
	changingList,
	checkedName,
	count,
	digest,
	fraction,
	hexId,
	id,
	ids,
	knownItems,
	knownName,
	list,
	matching,
	object,
	positiveInteger,
	reason,
	type Schema,
	text,
	variant,
} from './schema-parts.ts';

// Every event of the client protocol is declared once, in `clientEvents` or `serverEvents` below. The types
// in events.ts and the decoders in client-codec.ts are derived from them.

/** A list on the hot path, whose items client-codec.ts decodes by hand. */
const rows = <Row>() => v.custom<readonly Row[]>(Array.isArray);

type ResultHead = readonly [sessionIndex: number, session: Slot, sequence: number];
/** The wire form of a result: the message's position and slot, or a status with its details. */
type ResultRow =
	| readonly [...ResultHead, position: number, slot: Slot]
	| readonly [...ResultHead, status: 'opened', nonce: string]
	| readonly [sessionIndex: number, session: 0, sequence: 0, status: 'denied', nonce: string, denial: Denial]
	| readonly [...ResultHead, status: 'expired', unknownThrough: Slot]
	| readonly [...ResultHead, status: 'declined', denial: Denial, name?: string]
	| readonly [...ResultHead, status: 'gap']
	| readonly [...ResultHead, status: 'busy' | 'refused', reason: string, name?: string];

const nick = v.pipe(v.string(), v.check(nickPattern.test));
const clusterId = text(128, 1);

const signedPerson = {
	publicKey: matching(/^[\w-]{43}$/),
	signature: matching(/^[\w-]{86}$/),
	/** The secret word of an invitation, if the user has one. */
	invitation: v.nullable(v.pipe(v.string(), v.check(isWord))),
	/** Proof that the person belongs to the account that runs the replica; see `challengeHandshake`. */
	account: v.exactOptional(digest),
};

const linkedDevice = object({id: hexId, name: matching(deviceNamePattern), addedAt: count});
export const linkedDevices = list<LinkedDevice>(linkedDevice, maxDevices);

const personNames = {
	person: hexId,
	/** The person's current nick, or null if they have no name yet. */
	nick: v.nullable(checkedName),
	/** The nicks that the person had before. Mentions of them and messages to them still reach the person. */
	formerNicks: list(checkedName),
};

const profile = object({
	...personNames,
	person: v.union([hexId, v.literal('')]),
	slot: count,
	device: hexId,
	/** All of the person's devices, oldest first. */
	devices: linkedDevices,
	/** Whether this user may write without an invitation, so that a new key can be a new person. */
	isChatOpen: v.boolean(),
});

const presence = {
	nick: checkedName,
	/** The rooms that the user has joined, such as `#main`. */
	rooms: list(checkedName, maxRoomsPerPerson),
	/** The away message, which may be empty, or null if the user is not away. */
	away: v.nullable(text(maxAwayLength)),
	/** The user name that an IRC client supplied. Like `realName`, it is not verified. */
	userName: v.exactOptional(matching(userNamePattern)),
	realName: v.exactOptional(text(maxRealNameLength)),
};
/** A presence list. The length limit exceeds what a `PresenceTable` can hold. */
const people = changingList(object(presence), 50_000);
const isRoomName = (room: string) => roomPattern.test(room) && room === foldName(room);
/**
 * A client's presence list. Invalid nicks and excess rooms are dropped, so that they cannot hide other users.
 */
const clientPeople: typeof people = v.pipe(
	list(object({...presence, rooms: v.array(checkedName)}), maxPeoplePerClient),
	v.transform(users =>
		users
			.filter(({nick}) => validateNick(nick) === undefined)
			.map(each => ({...each, rooms: each.rooms.filter(isRoomName).slice(0, maxRoomsPerPerson)})),
	),
);

const mark = v.custom<number>(isCount);
const readMarks = list<readonly [room: string, position: number, changes?: number]>(
	v.union([v.strictTuple([checkedName, mark]), v.tuple([checkedName, mark, mark])]),
	maxReadMarks,
);

/** The fields of a `ReadRequest` for a range. The last three are a `MessageFilter`. */
export const rangeRequest = {
	after: count,
	before: v.exactOptional(positiveInteger),
	by: v.picklist([-1, 1]),
	/** The maximum number of messages. The replica may return fewer. */
	limit: positiveInteger,
	room: v.exactOptional(v.union([checkedName, v.literal(privately)])),
	from: v.exactOptional(text(maxSearchLength)),
	text: v.exactOptional(text(maxSearchLength)),
};

/** The fields of a `Selection` that pick among private messages. A replica may ignore them. */
const conversations = {
	with: v.exactOptional(list(list(text(maxSearchLength), maxAliases), maxPeople)),
	except: v.exactOptional(list(text(1000), maxExcepted)),
};
const {after, room, text: words} = rangeRequest;

/** The last column of a `MessageRow`; see `Revisions`. */
export const revisions = object({
	lastEdit: v.exactOptional(count),
	editCount: v.exactOptional(count),
	reactions: v.exactOptional(knownItems(reactionSchema, maxReactionsPerMessage)),
	isDeleted: v.exactOptional(v.literal(true)),
});

/** The approximate size of the page that the client's link can take. Default: the replica's limit. */
const pageBytes = v.exactOptional(positiveInteger);
/** Reports this many more bytes as received; see `Receipts`. */
const received = object({bytes: count});
/** Each of the `messages` is a `MessageRow`, or a cell of message-runs.ts. */
const page = {after: count, end: count, messages: rows<unknown>(), isLive: v.boolean()};

const slotReport = object({
	slot: count,
	/**
	 * The kinds of lines in the slot. Empty if the slot is not applied yet, or precedes the start of the log.
	 */
	kinds: list(knownName(lineKinds), 100),
	/** The first slot of the surrounding range. `through` is the last, and `noOps` lists its no-ops. */
	from: count,
	through: count,
	noOps: list(count, 2 * slotsAround),
});

const knownReplicas: Schema<ReplicaListState & {readonly cluster?: string}> = object({
	...replicasSchema.entries,
	cluster: v.exactOptional(clusterId),
});

const listedMember = object({
	...personNames,
	isGateway: v.boolean(),
	/** Oldest first; empty during a recovery. */
	devices: linkedDevices,
});
const openInvitation = object({
	/** The invited name or, for a link, the nick of its person. */
	name: v.nullable(checkedName),
	/** The kind of invitation: for a member, readers, a gateway, a further device, or a recovery. */
	kind: knownName(['write', 'read', 'gateway', 'link', 'recovery']),
	/** In Unix milliseconds. */
	expiresAt: count,
});
export const memberList = object({
	members: list(listedMember, Infinity),
	invitations: list(openInvitation, Infinity),
});

/** The events that clients, monitors and administrators send. */
export const clientEvents = {
	hello: variant('role', [
		v.object({
			role: v.picklist(['client', 'monitor']),
			version: count,
			...signedPerson,
			/** Proof that the client knows the cluster secret, or null if it does not. */
			proof: v.nullable(digest),
			/** Opts in to private messages with more than two readers. */
			withGroups: v.exactOptional(v.literal(true)),
			/** Says that pages may have the short form of message-runs.ts. */
			takesRuns: v.exactOptional(v.literal(true)),
			/** Declines the `guests` of the roster, which change with every new nick. A replica may ignore it. */
			withoutGuests: v.exactOptional(v.literal(true)),
		}),
		v.object({role: v.literal('administrator'), version: count, nonce: hexId, proof: digest}),
	]),
	/**
	 * Attaches sessions to a connection, proving ownership with their secrets. There is no response.
	 * `EncodedRequest`, `ResultRow` and `detachSessions` then refer to a session by the zero-based index of its
	 * secret among all those sent on this connection.
	 */
	attachSessions: object({
		/** Each is long enough that it cannot be guessed. */
		secrets: list(text(128, 16)),
		/** The owner of the sessions, if not the user who sent the hello. A gateway serves many users. */
		person: v.exactOptional(object(signedPerson)),
	}),
	/** Detaches sessions that are no longer used, so that they do not count toward the connection's limit. */
	detachSessions: list(count),
	/** Submits the batch of requests from one event loop turn. */
	submit: rows<EncodedRequest<number>>(),
	/** Subscribes to all messages after a position, including those of load tests if `hasLoads` is set. */
	subscribe: object({
		after: count,
		hasLoads: v.exactOptional(v.literal(true)),
		bytes: pageBytes,
		/** How many pages may answer this request, if one would not gain on the chat. Default: 1. */
		pages: v.exactOptional(positiveInteger),
	}),
	received,
	read: object({
		...rangeRequest,
		/** A `Period`. */
		since: v.exactOptional(count),
		until: v.exactOptional(count),
		...conversations,
		/** See `MessageFilter`. A replica may ignore both. */
		any: v.exactOptional(list(object({after, room, text: words, ...conversations}), maxAlternatives)),
		withEdits: v.exactOptional(v.boolean()),
		/** Selects the whole thread that has this message. A replica may add other replies, or ignore it. */
		thread: v.exactOptional(count),
		bytes: pageBytes,
		/** The answer carries the same id. */
		id: count,
		/** If set, requests the first messages of this slot and a `SlotReport` instead of a range. */
		slot: v.exactOptional(count),
		/** If set, also requests what is known about the owners of this nick; see `MessageRange`. */
		name: v.exactOptional(checkedName),
	}),
	/** Replaces the list of users on this connection. Only a gateway has more than one. */
	presence: clientPeople,
	/** How that list differs from the one last sent on this connection; see changes.ts. */
	presenceChanges: v.unknown(),
	/** Publishes the user's read positions. */
	readMarks,
	/** Requests the log hash after a slot. */
	hash: object({slot: count}),
	/** Requests a linearizable read, superseding an unanswered one. */
	confirm: object({round: count}),
	/** Runs a fault command or, despite its name, an operator command. Only administrators may send it. */
	faultCommand: variant('kind', [
		v.object({by: nick, kind: v.picklist(['kill', 'isolate', 'heal'])}),
		// Skips `slot`, or the leader's next free slot if it is null.
		v.object({by: nick, kind: v.literal('skip'), slot: v.nullable(positiveInteger)}),
		v.object({by: nick, kind: v.literal('loss'), probability: fraction}),
		// Asks the leader to make these replicas voters again after their storage has been replaced.
		v.object({by: nick, kind: v.literal('replace'), ids}),
		// Asks the leader for permission to restart this replica. Only one replica gets it at a time.
		v.object({by: nick, kind: v.literal('reserveRestart'), id}),
		// Asks the first replica to bootstrap the cluster, provided that all replicas respond and none has a log.
		v.object({by: nick, kind: v.literal('found')}),
		// Asks any replica for the `list` of members, as a linearizable read, and for the `owner` of `name`.
		v.object({by: nick, kind: v.literal('listMembers'), name: v.exactOptional(checkedName)}),
	]),
};

/** The events that a replica sends. Those in `changeEvents` may also arrive as changes. */
export const serverEvents = {
	challenge: object({
		cluster: clusterId,
		rules: text(128, 1),
		/** The protocol version that both ends use from here on. */
		version: count,
		id,
		nonce: hexId,
		/** The absolute path of DATA, for commands in other directories. Sent only on local-only clusters. */
		directory: v.exactOptional(text(4096)),
		/** Proof that the replica knows the secret, if the dialer asked for it; see `challengeHandshake`. */
		proof: v.exactOptional(digest),
		/** Likewise, proof that it knows the account key in `directory`. */
		account: v.exactOptional(digest),
	}),
	welcome: object({
		id,
		proof: v.nullable(digest),
		serviceState,
		/** Whether the replica was started with --faults, and therefore accepts fault commands. */
		hasFaultInjection: v.boolean(),
		/** The person that the client's device acts as. Sent to clients only. */
		profile: v.exactOptional(profile),
		/** Whether the replica may lack decisions, because it has no quorum or a live peer is ahead of it. */
		mayLag: v.exactOptional(v.boolean()),
		/** The time in Unix milliseconds, by the clock that stamps messages. */
		time: count,
		/**
		 * Null until the replica has applied its cluster's founding. It disconnects its clients when it gets its
		 * first slot, so that they ask again.
		 */
		foundings: v.nullable(foundingsSchema),
	}),
	/** Rejects the connection, with a `Denial` code or a human-readable reason. */
	refused: reason,
	/** The batch of results from one step of the replica. */
	results: rows<ResultRow>(),
	/**
	 * Directly precedes a requested page, so that the time between the two is the link's alone; see `PageSize`.
	 */
	pageFollows: object({}),
	messages: object(page),
	read: object({
		...page,
		id: count,
		slot: v.exactOptional(slotReport),
		onlyOwner: v.exactOptional(v.nullable(hexId)),
		formerOwners: v.exactOptional(list(hexId)),
		droppedContacts: v.exactOptional(
			list(v.pipe(v.tuple([hexId, v.string(), v.string(), v.number()]), v.readonly()), maxContacts),
		),
	}),
	/** The presence list, sent to subscribers whenever it changes. */
	people: object({
		people,
		/** False shortly after the replica starts, while other users may still be reconnecting. */
		isComplete: v.boolean(),
	}),
	/** Sent to clients and monitors whenever it changes. */
	serviceState,
	/** The profile of a device on this connection, sent when it is attached and when it changes. */
	profile,
	/** Sent to clients after the welcome, and whenever the list changes. */
	roster: object({
		slot: count,
		people: changingList(object(personNames)),
		members: list(checkedName),
		guests: v.exactOptional(list(checkedName)),
	}),
	/** The device ids (see `deviceIdOf`) of other users on this connection whom the replica does not serve. */
	peopleDenied: list(hexId),
	/** The user's read positions, merged across devices. */
	readMarks,
	/** The replica list from the log, sent after the welcome and whenever it changes. */
	replicas: knownReplicas,
	/** The list of all rooms. Sent to clients only. */
	rooms: changingList(
		object({name: checkedName, topic: text(maxTopicBytes), topicBy: reason, topicAt: count}),
	),
	/** Redactions, sent to clients: the most recent ones after the welcome, then each new one. */
	redacted: list<readonly [position: number, by: string]>(v.tuple([positiveInteger, checkedName])),
	/** Sent to monitors five times per second, or less often while nothing changes. */
	status,
	received,
	events: knownItems(replicaEvent),
	hash: object({
		slot: count,
		/** Null if the slot is not applied yet or is too old. */
		hash: v.nullable(digest),
		appliedSlot: count,
		/** The position of the last message in the log. */
		position: count,
	}),
	/** A majority confirms that the log up to `slot` has everything acknowledged before the `confirm`. */
	confirmed: object({round: count, slot: count}),
	commandResult: variant('ok', [
		v.object({
			ok: v.literal(true),
			slot: v.exactOptional(positiveInteger),
			list: v.exactOptional(memberList),
			/** The owner of the name's key, whether a member or not, or null. Sent if the command has a `name`. */
			owner: v.exactOptional(v.nullable(object(personNames))),
		}),
		v.object({
			ok: v.literal(false),
			reason,
			/** The next free slot, after a refused skip. */
			slot: v.exactOptional(positiveInteger),
			/** The replicas that did not respond. */
			absent: v.exactOptional(ids),
		}),
	]),
};

// The soft state that endpoints exchange with each other.
export const peerPeople = object({connected: people, lost: people});
export const deviceReadMarks = list(v.pipe(v.tuple([hexId, readMarks]), v.readonly()), maxReaders);
