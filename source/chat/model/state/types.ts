import type * as core from '../../../consensus/index.ts';
import type {ReplicaId, Slot} from '../../../consensus/index.ts';

/** A replica's id and address, as stored in the log. */
export type ReplicaPlace = {
	readonly id: ReplicaId;
	readonly host: string;
	readonly port: number;
	/** Set if the replica will be removed as soon as its vote is no longer needed. */
	readonly isLeaving?: true;
};

/** A command in the replicated log. */
export type Request = SubmittedRequest | RaiseLogVersionRequest | FillSlotRequest;

/** A client's request, with the fields that the receiving replica adds. */
export type SubmittedRequest = MessageRequest | SessionlessRequest;
export type SessionlessRequest = OpenSessionRequest | ChangeRequest | DeviceRequest;

/** Posts a message. (client, session, sequence) identifies it across retries. */
export type MessageRequest = {
	readonly type: 'message';
	/** The session id: the hash of a secret that only the session knows. */
	readonly client: string;
	/** The slot that opened the session. */
	readonly session: Slot;
	/** The sequence number within the session, counting from 1. */
	readonly sequence: number;
	readonly nick: string;
	readonly text: string;
	/** The message's destination. Absent for an ordinary message in #main. */
	readonly target?: RequestTarget;
	/**
	 * The message that `target.reference` names, as the receiving replica found it in its log. Null if it found
	 * none that can be referred to, and absent if its log did not reach that position.
	 */
	readonly original?: Original | null;
};

/** The facts about a message that decide who may refer to it. They never change. */
export type Original = Pick<ChatMessage, 'author' | 'nick'> & {
	readonly room: string;
	/** The people who may read the message, or null if it is public. */
	readonly readers: readonly string[] | null;
};

/** A request outside a session. (client, nonce) identifies it across retries. */
type Sessionless = {readonly client: string; readonly nonce: string; readonly nick: string};

/** Opens a session under the name `nick`, and ends the client's previous one. */
type OpenSessionRequest = Sessionless & {
	readonly type: 'openSession';
	/** The authenticated user. If absent, the session opens without any check and claims no name. */
	readonly opener?: Opener;
};

/** An administrative change. `device` is the administrator's; `nameKey` is `nameKeyOf(nick)`. */
type ChangeRequest = Sessionless & {readonly device: string} & (
		| InviteRequest
		| (Revoke & {readonly nameKey: string})
		| Redact
		| ChangeReplicas
	);

/** An invitation as it is replicated, with the keys and spellings of `nick` and `inviter`; see `Name`. */
export type InviteRequest = Invite & {
	readonly device: string;
	readonly nick: string;
	readonly nameKey: string;
	readonly spelling?: string;
	/** Absent if the inviter does not claim their nick. */
	readonly inviterKey?: string;
	readonly inviterSpelling?: string;
};

/** A change to the sender's own devices. A new device presents the hash of its link as `invitation`. */
type DeviceRequest = Sessionless &
	(((MakeLink | RemoveDevice) & DeviceSender) | (AddDevice & Pick<Opener, 'device' | 'invitation'>));

/** The device that sent a request, as authenticated by the replica that received it. */
export type DeviceSender = {
	readonly device: string;
	/** The sender's right to write without being a member: the cluster secret, an open chat, or nothing. */
	readonly standing: 'secret' | 'open' | 'none';
};

/** Proposed by the leader when all voters speak a newer protocol; see `LogVersion`. */
type RaiseLogVersionRequest = {
	readonly type: 'raiseLogVersion';
	readonly version: number;
	/** The id of the `LoggedFounding`, in a cluster's first slot. */
	readonly founding?: string;
};

/** Takes up a slot and changes nothing. It is obsolete once `slot` has been applied; see `StaleVotes`. */
type FillSlotRequest = {readonly type: 'fillSlot'; readonly slot: Slot};

/** The destination and kind of a message. */
export type Target = {
	/** A room such as `#ops`, or `@bob` or `@ann,bob` for a private message. Absent for #main. */
	readonly room?: string;
	/**
	 * The id of the person whom the sender means by `@bob`. The message is declined if the name belongs to
	 * somebody else. For several names, it has one comma-separated entry each, which is empty if the person is
	 * unknown. Only requests have it.
	 */
	readonly recipient?: string;
	/**
	 * The ids of the people who may read a private message: its author, and then those whom `room` names, in
	 * order.
	 */
	readonly readers?: readonly string[];
	/**
	 * A random salt in private messages. Anyone can request the log hash after a slot, and without the salt
	 * could use it to test guesses of the text.
	 */
	readonly salt?: string;
	/** Set if the text is the room's new topic. */
	readonly isTopic?: true;
	/** Set for a notice, which bots must not answer (RFC 2812, section 3.3.2). This prevents reply loops. */
	readonly isNotice?: true;
	/** The earlier message that this one replies to or amends. The log copies its room and readers. */
	readonly reference?: Reference;
};

/** A target as it is replicated. */
export type RequestTarget = Target & {
	/**
	 * The key of the name in a room such as `@bob`. Several names have a list, since a key may contain a comma.
	 */
	readonly nameKey?: string | readonly string[];
	/** Set in a reference from a connection that has opted in to groups. */
	readonly withGroups?: true;
};

/** The reactions that can be added to a message, by name. */
export const emojiNames = ['+1', '-1', 'heart', 'joy', 'tada', 'eyes'] as const;
export type EmojiName = (typeof emojiNames)[number];

/** A link to the message at `position`. Edits, deletions and reactions are amendments; replies are not. */
export type Reference = {
	readonly position: number;
	/** The nick of the original message's author. Set by the state machine. */
	readonly nick?: string;
} & (
	| {readonly kind: 'reply' | 'edit' | 'delete'}
	| {
			readonly kind: 'react';
			readonly emoji: EmojiName;
			/**
			 * If the sender had already added this reaction, the position of that earlier one, which is now
			 * removed. Set by the state machine.
			 */
			readonly undoes?: number;
	  }
);

/** One person's reaction to a message. `position` is that of the amendment that added it. */
export type Reaction = {readonly position: number; readonly nick: string; readonly emoji: EmojiName};

/**
 * The effects of amendments on a message. They are added when it is read, and are not part of its log line.
 */
export type Revisions = {
	/** Position of the edit that supplied the current text. */
	readonly lastEdit?: number;
	/** How many times the message has been edited. Absent if it never was. */
	readonly editCount?: number;
	/** The reactions to the message, oldest first. Absent if there are none. */
	readonly reactions?: readonly Reaction[];
	/** The author has deleted the message, and its text is empty. */
	readonly isDeleted?: true;
};

/**
 * The target that a sender may specify. It excludes `readers`, so that the target of a received private
 * message cannot be reused by mistake for a reply; use `replyTo`.
 */
export type Destination = Omit<Target, 'readers' | 'salt'> & {readonly readers?: never};

/**
 * The access that an invitation grants. `read` does not allow writing. A `gateway` writes on behalf of many
 * users, each with their own limits even though they share an address.
 */
export type Access = 'write' | 'read' | 'gateway';

/** An administrative change, which requires the cluster secret. */
export type AdminChange = Invite | Revoke | Redact | ChangeReplicas;

/**
 * Creates an invitation for the request's `nick`; `invitation` is the hash of its secret word. A read-only
 * invitation admits any number of readers until it expires, while `write` and `gateway` make one person a
 * member. `recovery` removes all devices of the owner of `nick`, and is a link for their next one.
 */
export type Invite = {
	readonly type: 'invite';
	readonly invitation: string;
	readonly access: Access | 'recovery';
	readonly validForMs: number;
	/** A nick for the operator, which they claim if it is free and they have none. */
	readonly inviter?: string;
	/** Allows a retired name. */
	readonly reissues?: true;
};

/**
 * Removes the owner of the request's `nick`, retires their names, and cancels the invitations for that name.
 */
type Revoke = {readonly type: 'revoke'};

/** Erases the text of a message from all logs. The redaction is attributed to the request's `nick`. */
type Redact = {readonly type: 'redact'; readonly position: number};

/** Replaces the list of replicas. `after` is the slot of the previous change, or 0 for the first. */
export type ChangeReplicas = {
	readonly type: 'changeReplicas';
	readonly places: readonly ReplicaPlace[];
	readonly after: Slot;
};

/** A change to the sender's own devices, which does not require the cluster secret. */
export type DeviceChange = MakeLink | AddDevice | RemoveDevice;

/**
 * Creates a link, an invitation for the sender's next device. `invitation` is the hash of its secret word.
 */
export type MakeLink = {readonly type: 'link'; readonly invitation: string};

/** Redeems the link in the sender's credentials. `name` identifies the new device in lists. */
type AddDevice = {readonly type: 'addDevice'; readonly name: string};

type RemoveDevice = {readonly type: 'removeDevice'; readonly removed: string};

/** A request as a client sends it, without the fields that only the receiving replica may fill in. */
export type ClientRequest =
	| ClientMessage
	| (Sessionless & {readonly type: 'openSession'} & Pick<Opener, 'claimsName' | 'intent'>)
	| (Sessionless & (AdminChange | DeviceChange));
export type ClientMessage = Omit<MessageRequest, 'target' | 'original'> & {
	readonly target?: Omit<Target, 'readers' | 'salt'> | undefined;
};

/** The device that opens a session, as authenticated by the replica that received the request. */
export type Opener = DeviceSender & {
	/** If false, this is a load session: its name is only a label, and it can write only to #load. */
	readonly claimsName: boolean;
	/** Makes the name the person's nick. Without it, a person who has a nick can use only their own names. */
	readonly intent?: 'rename';
	/** The key of the requested name; see `nameKeyOf`. */
	readonly nameKey: string;
	/** The folded spelling of the requested name; see `Name.spelling`. */
	readonly spelling?: string;
	/** The hash of the invitation word that the person presented, if any. */
	readonly invitation: string | null;
};

/** The reasons for denying a session, an administrative change or read access. */
export const denials = [
	/** The name, or a lookalike, belongs to another person. */
	'nameTaken',
	/** The name to invite has an owner. */
	'nameOwned',
	/** The name to invite is that of a revoked person; see `Invite.reissues`. */
	'nameRetired',
	/** The invitation was issued for a different name. */
	'notInvitedName',
	'tooManyRenames',
	/** The name of a private message's recipient belongs to another person than the sender meant. */
	'recipientChanged',
	/** A reply or an edit names a different person than the private conversation that it belongs to. */
	'otherConversation',
	/** A private message would have more than `maxPeople` readers. */
	'groupTooLarge',
	/** The chat has not reached `groupsLogVersion`. */
	'groupsUnsupported',
	/** A load session sent something other than a plain message to #load. */
	'loadOnly',
	'notMember',
	/** The invitation is read-only. */
	'readOnly',
	'invitationUnknown',
	'invitationExpired',
	'invitationUsed',
	/** A link was presented in place of an invitation for a new person. */
	'invitationIsLink',
	/** The sender is a gateway, or a user behind one. */
	'linkForbidden',
	'deviceRemoved',
	/** The device that redeems a link already belongs to another person. */
	'deviceTaken',
	'deviceUnknown',
	'lastDevice',
	'tooManyDevices',
	/** The sender has never used a name, so there is no person to add a device to. */
	'noName',
	/** The person already has a different name; see `Opener.intent`. */
	'otherName',
	/** The name to revoke has no owner. */
	'nameUnknown',
	/** The connection has more users than a non-gateway may have. */
	'tooManyPeople',
	/** The replica list was changed concurrently. */
	'replicasChanged',
	/** Another replica already uses the address. */
	'addressUsed',
	/** The number of replicas would be even. */
	'replicasEven',
	/** There is no message at the given position. */
	'messageUnknown',
	'messageRedacted',
	'notAuthor',
	'tooManyEdits',
	'tooManyReactions',
] as const;
/** Only clients use `unrecognized`, for a denial from a later release. It is invalid in the log. */
export type Denial = (typeof denials)[number] | 'unrecognized';
/** Why a message is not accepted. One to several people also has the name that is at fault. */
export type Objection = Denial | {readonly denial: Denial; readonly name: string};

/** The consensus core's types, with chat requests as commands. */
export type ChatValue = core.Value<Request>;
export type ChatProposal = core.Proposal<Request>;
export type ChatPromised = core.Promised<Request>;
export type ChatLogEntries = core.LogEntries<Request>;
export type ChatJournalEntry = core.JournalEntry<Request>;
export type ChatInput = core.Input<Request>;
export type ChatDecision = core.Decision<Request>;

/** An applied message. Its line in chat.jsonl has the keys in this order. */
export type ChatMessage = Revisions & {
	/** The message's position in the chat, counting from 1 without gaps. */
	readonly position: number;
	readonly slot: Slot;
	readonly client: string;
	readonly sequence: number;
	/** The id of the person who wrote the message, or '' if its session was opened without an `Opener`. */
	readonly author: string;
	/** The name under which the message was posted. The author may have changed it since. */
	readonly nick: string;
	readonly text: string;
	/** The time in Unix milliseconds, by the leader's clock. It may be earlier than the previous message's. */
	readonly at: number;
	readonly target?: Target;
};

/** Identifies a request in its result; see `resultIdOf`. */
export type ResultId = Pick<MessageRequest, 'client' | 'session' | 'sequence'>;

export type RequestResult = ResultId & Outcome;

type Outcome =
	| {readonly status: 'ok'; readonly position: number; readonly slot: Slot}
	/**
	 * The request with this nonce succeeded: slot `session` opened its session or applied its administrative
	 * change. `sequence` is the last sequence number that the client has used.
	 */
	| {readonly status: 'opened'; readonly nonce: string}
	/** The request with this nonce was denied, and had no effect. */
	| {
			readonly status: 'denied';
			readonly nonce: string;
			readonly session: 0;
			readonly sequence: 0;
			readonly denial: Denial;
	  }
	/**
	 * The message has an invalid target, and has only used up its sequence number. For `name`, see `Objection`.
	 */
	| {readonly status: 'declined'; readonly denial: Denial; readonly name?: string}
	/**
	 * The session has expired. If the request was applied at all, it was in slot `unknownThrough` or earlier.
	 */
	| {readonly status: 'expired'; readonly unknownThrough: Slot}
	/**
	 * The request refers to a message that its replica did not have yet. It was not applied, and can be sent
	 * again under the same sequence number.
	 */
	| {readonly status: 'busy'; readonly reason: 'replicaBehind'}
	/** An earlier sequence number of the session is missing, so the request was not applied. */
	| {readonly status: 'gap'};
