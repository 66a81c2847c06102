import type * as core from '../../consensus/index.ts';
import type {ReplicaId, Slot} from '../../consensus/index.ts';

/** Where a replica is reached. */
export type ReplicaPlace = {
	readonly id: ReplicaId;
	readonly host: string;
	readonly port: number;
	/** It goes as soon as the others can do without its vote. */
	readonly isLeaving?: true;
};

/** A command in the replicated log. */
export type Request = SubmittedRequest | RaiseLogVersionRequest;

/** A request that came from a client, completed by the replica that received it. */
export type SubmittedRequest = MessageRequest | SessionlessRequest;
export type SessionlessRequest = OpenSessionRequest | ChangeRequest;

/** Posts a message. (client, session, sequence) identifies it across retries. */
export type MessageRequest = {
	readonly type: 'message';
	/** The hash of a secret that the client keeps. */
	readonly client: string;
	/** The slot that opened the session. */
	readonly session: Slot;
	/** 1, 2, 3… within the session. */
	readonly sequence: number;
	readonly nick: string;
	readonly text: string;
	/** Absent for an ordinary message in #main. */
	readonly target?: Target;
};

/** Common fields of the requests that are made outside a session. (client, nonce) identifies them across retries. */
type Sessionless = {readonly client: string; readonly nonce: string; readonly nick: string};

/** Opens a session under the name `nick`, and ends the client's previous one. */
type OpenSessionRequest = Sessionless & {
	readonly type: 'openSession';
	/** If absent, the session opens without any check and claims no name. */
	readonly opener?: Opener;
};

/** An administrative change. `person` is the administrator; `nameKey` is `nameKeyOf(nick)`. */
type ChangeRequest = Sessionless & {readonly person: string} & (
		| ((Invite | Revoke) & {readonly nameKey: string})
		| Redact
		| ChangeReplicas
	);

/** Proposed by the leader when all voters speak a newer protocol; see `LogVersion`. */
type RaiseLogVersionRequest = {readonly type: 'raiseLogVersion'; readonly version: number};

/** Where a message belongs. */
export type Target = {
	/** `#ops`, or `@bob` for a private message; absent for #main. */
	readonly room?: string;
	/** The people who may read a private message: its author and its recipient. See `personIdOf`. */
	readonly readers?: readonly string[];
	/**
	 * Random, in private messages: everybody may ask for the hash of the log after a slot, and could otherwise find out
	 * whether a guess of the text is right.
	 */
	readonly salt?: string;
	/** The text is the new topic of the room. */
	readonly isTopic?: true;
	/** Programs do not answer it (RFC 2812, section 3.3.2), so that two of them do not go on for ever. */
	readonly isNotice?: true;
	/** The earlier message that this one replies to or amends. The log copies its room and readers. */
	readonly reference?: Reference;
};

/** The reactions that can be added to a message, by name. */
export const emojiNames = ['+1', '-1', 'heart', 'joy', 'tada', 'eyes'] as const;
export type EmojiName = (typeof emojiNames)[number];

/** A link to the message at `position`. Every kind but `reply` makes the referring message an amendment. */
export type Reference = {
	readonly position: number;
	/** Set by the log: the nick under which the original was written. */
	readonly nick?: string;
} & (
	| {readonly kind: 'reply' | 'edit' | 'delete'}
	| {
			readonly kind: 'react';
			readonly emoji: EmojiName;
			/** Set by the log if the sender had this reaction already: the position of the one that is taken back. */
			readonly undoes?: number;
	  }
);

/** One person's reaction to a message. `position` is that of the amendment that added it. */
export type Reaction = {readonly position: number; readonly nick: string; readonly emoji: EmojiName};

/** The effects of amendments on a message. They are added when it is read, and are not part of its log line. */
export type Revisions = {
	/** Position of the edit that supplied the current text. */
	readonly lastEdit?: number;
	/** Oldest first; absent if there are none. */
	readonly reactions?: readonly Reaction[];
	/** The author has deleted the message, and its text is empty. */
	readonly isDeleted?: true;
};

/** Where somebody writes. That of a private message has `readers`, and would not lead back to its author: see `replyTo`. */
export type Destination = Omit<Target, 'readers' | 'salt'> & {readonly readers?: never};

/**
 * What an invitation lets somebody do. Readers cannot write. A gateway writes for many people, who each have the limits of
 * a person of their own, although they share an address.
 */
export type Access = 'write' | 'read' | 'gateway';

/** An administrative change, which requires the cluster secret. */
export type MemberChange = Invite | Revoke | Redact | ChangeReplicas;

/**
 * Creates an invitation for the request's `nick`; `invitation` is the hash of its word. A read-only invitation
 * admits any number of readers until it expires, while the others make one person a member.
 */
export type Invite = {
	readonly type: 'invite';
	readonly invitation: string;
	readonly access: Access;
	readonly validForMs: number;
};

/** Forgets the owner of the request's `nick`, with all their names, and cancels the invitations for that name. */
type Revoke = {readonly type: 'revoke'};

/** Removes the text of a message from all logs. The request's `nick` is shown as having removed it. */
type Redact = {readonly type: 'redact'; readonly position: number};

/** Replaces the list of replicas. `after` is the slot of the previous change, or 0 for the first. */
export type ChangeReplicas = {
	readonly type: 'changeReplicas';
	readonly places: readonly ReplicaPlace[];
	readonly after: Slot;
};

/** A request as a client sends it, without the fields that only the receiving replica may fill in. */
export type ClientRequest =
	| ClientMessage
	| (Sessionless & {readonly type: 'openSession'} & Pick<Opener, 'claimsName'>)
	| (Sessionless & MemberChange);
export type ClientMessage = Omit<MessageRequest, 'target'> & {
	readonly target?: Omit<Target, 'readers' | 'salt'> | undefined;
};

/** The person who opens a session, as authenticated by the replica that received the request. */
export type Opener = {
	/** If false, the session uses the name without taking ownership of it. For load tests. */
	readonly claimsName: boolean;
	/** See `personIdOf`. */
	readonly person: string;
	/** See `nameKeyOf`. */
	readonly nameKey: string;
	/** May write without being a member. */
	readonly isTrusted: boolean;
	/** The hash of the word of an invitation. */
	readonly invitation: string | null;
};

/** The reasons for denying a session, an administrative change or read access. */
export const denials = [
	/** The name, or one that looks like it, belongs to somebody else. */
	'nameTaken',
	'notMember',
	/** The invitation is for reading only. */
	'readOnly',
	'invitationUnknown',
	'invitationExpired',
	'invitationUsed',
	/** The name to revoke belongs to nobody. */
	'nameUnknown',
	/** Only a gateway brings so many people on one connection. */
	'tooManyPeople',
	/** Somebody else has changed the replicas meanwhile. */
	'replicasChanged',
	/** Another replica has this address. */
	'addressUsed',
	/** The number of replicas would be even. */
	'replicasEven',
	/** There is no message with this position. */
	'messageUnknown',
	'messageRedacted',
	/** The message is older than the window in which references are checked. */
	'messageTooOld',
	'notAuthor',
	'tooManyEdits',
	'tooManyReactions',
] as const;
export type Denial = (typeof denials)[number];

/** The types of the consensus core with requests of the chat as commands. */
export type ChatValue = core.Value<Request>;
export type ChatProposal = core.Proposal<Request>;
export type ChatPromised = core.Promised<Request>;
export type ChatLogEntries = core.LogEntries<Request>;
export type ChatJournalEntry = core.JournalEntry<Request>;
export type ChatInput = core.Input<Request>;
export type ChatOutput = core.Output<Request>;
export type ChatDecision = core.Decision<Request>;

/** An applied message. A line of chat.log has its keys in this order. */
export type ChatMessage = Revisions & {
	/** From 1, without gaps. */
	readonly position: number;
	readonly slot: Slot;
	readonly client: string;
	readonly sequence: number;
	readonly nick: string;
	readonly text: string;
	/** Unix milliseconds, by the clock of the leader. It may be less than in the message before. */
	readonly at: number;
	readonly target?: Target;
};

/** The result of a request, which is identified by its session and sequence. */
export type RequestResult =
	| {
			readonly status: 'ok';
			readonly client: string;
			readonly session: Slot;
			readonly sequence: number;
			readonly position: number;
			readonly slot: Slot;
	  }
	/**
	 * The request with this nonce opened a session or made its change, in slot `session`. `sequence` is the last
	 * number that the client has used.
	 */
	| {
			readonly status: 'opened';
			readonly client: string;
			readonly nonce: string;
			readonly session: Slot;
			readonly sequence: number;
	  }
	/** The request with this nonce had no effect. */
	| {
			readonly status: 'denied';
			readonly client: string;
			readonly nonce: string;
			readonly session: 0;
			readonly sequence: 0;
			readonly denial: Denial;
	  }
	/** The message has an invalid reference. It is not in the chat, but has used up its sequence number. */
	| {
			readonly status: 'declined';
			readonly client: string;
			readonly session: Slot;
			readonly sequence: number;
			readonly denial: Denial;
	  }
	/** The session has ended. If the request was applied, that was in a slot up to `unknownThrough`. */
	| {
			readonly status: 'expired';
			readonly client: string;
			readonly session: Slot;
			readonly sequence: number;
			readonly unknownThrough: Slot;
	  }
	/** An earlier sequence number of the session is missing, so the request was not applied. */
	| {readonly status: 'gap'; readonly client: string; readonly session: Slot; readonly sequence: number};
