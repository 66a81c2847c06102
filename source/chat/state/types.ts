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

/** What a client submits. (client, session, sequence) identifies it, however often it is sent. */
export type Request = {
	/** The hash of a secret that the client keeps. */
	readonly client: string;
	/** The slot that opened the session; 0 in the request that opens one. */
	readonly session: Slot;
	/** 1, 2, 3… within the session; 0 in the request that opens one. */
	readonly sequence: number;
	readonly nick: string;
	/** In the request that opens a session: a nonce that identifies it. */
	readonly text: string;
	/** Only in the request that opens a session. Without it nobody is denied anything, and no name is taken. */
	readonly opener?: Opener;
	/** Without it, the message is a line in #main. */
	readonly target?: Target;
	/** Only in the request of a leader that raises the version of the log: see LogVersion. */
	readonly logVersion?: number;
};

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
};

/** Where somebody writes. That of a private message has `readers`, and would not lead back to its author: see `replyTo`. */
export type Destination = Omit<Target, 'readers' | 'salt'> & {readonly readers?: never};

/**
 * What an invitation lets somebody do. Readers cannot write. A gateway writes for many people, who each have the limits of
 * a person of their own, although they share an address.
 */
export type Access = 'write' | 'read' | 'gateway';

/** What only those who know the cluster secret may do, in a request that opens a session. */
export type MemberChange =
	/**
	 * `invitation`: the hash of its word. One with access `read` lets everybody read who has it, until it expires. The
	 * others make one person a member.
	 */
	| {
			readonly type: 'invite';
			readonly invitation: string;
			readonly access: Access;
			readonly validForMs: number;
	  }
	/**
	 * Forgets the person to whom the name of the session belongs, with all names and the membership, and ends the
	 * invitations that were made under this name.
	 */
	| {readonly type: 'revoke'}
	/** Removes the text of the message with this position from all logs. */
	| {readonly type: 'redact'; readonly position: number}
	/** Machines come and go: these are the replicas from now on. `after`: the slot of the change before; 0 for the first. */
	| {readonly type: 'replicas'; readonly places: readonly ReplicaPlace[]; readonly after: Slot};

/** What a client says when it opens a session. */
export type Opening = {
	/** False: the name may be used now, and belongs to nobody afterwards. For load tests. */
	readonly claimsName: boolean;
	readonly change?: MemberChange;
};

/** A request as clients send it. */
export type ClientRequest = Omit<Request, 'opener' | 'target' | 'logVersion'> & {
	/** Only in the request that opens a session. Without it the name is claimed. */
	readonly opening?: Opening;
	readonly target?: Omit<Target, 'readers' | 'salt'> | undefined;
};

/** The opener of a session, as known to the replica that received the request. */
export type Opener = Opening & {
	/** See `personIdOf`. */
	readonly person: string;
	/** See `nameKeyOf`. */
	readonly nameKey: string;
	/** May write without being a member. */
	readonly isTrusted: boolean;
	/** The hash of the word of an invitation. */
	readonly invitation: string | null;
};

/** Why a session was not opened, or somebody may not read. */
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
] as const;
export type Denial = (typeof denials)[number];

/** The types of the consensus core with requests of the chat as commands. */
export type Value = core.Value<Request>;
export type Proposal = core.Proposal<Request>;
export type Promised = core.Promised<Request>;
export type Accept = core.Accept<Request>;
export type Requests = core.Requests<Request>;
export type LogEntries = core.LogEntries<Request>;
export type JournalEntry = core.JournalEntry<Request>;
export type Input = core.Input<Request>;
export type Output = core.Output<Request>;
export type OutgoingMessage = core.OutgoingMessage<Request>;
export type Decision = core.Decision<Request>;

/** An applied message. A line of chat.log has its keys in this order. */
export type ChatMessage = {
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
	/** The request with this nonce opened a session. `sequence` is the last number that the client has used. */
	| {
			readonly status: 'opened';
			readonly client: string;
			readonly nonce: string;
			readonly session: Slot;
			readonly sequence: number;
	  }
	/** The request with this nonce did not open a session. */
	| {
			readonly status: 'denied';
			readonly client: string;
			readonly nonce: string;
			readonly session: 0;
			readonly sequence: 0;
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
