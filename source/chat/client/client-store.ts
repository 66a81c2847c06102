import type {ReplicaId, Slot} from '../../consensus/index.ts';
import type {
	MessageRange,
	PeopleList,
	Presence,
	ReadMarks,
	Redactions,
	ServiceState,
} from '../protocol/events.ts';
import {byNick} from '../protocol/presence-codec.ts';
import {type Room, Rooms} from '../state/rooms.ts';
import type {ChatMessage, Destination} from '../state/types.ts';
import type {ServerEvent} from './connection.ts';
import {emptyRange, type ReadPart, readAll} from './log-reads.ts';
import {
	type ChatPart,
	type HistoryEntry,
	indexOfPosition,
	isMessage,
	MessageHistory,
} from './message-history.ts';
import {Store} from './store.ts';

export type ConnectionStatus = {
	readonly state:
		| 'connecting' // looking for a replica
		| 'online'
		| 'electing' // connected, but the view has no leader
		| 'no quorum' // connected, but too few replicas reach each other
		| 'waiting' // connected, but messages wait for a hole, for disk space, or for the replica
		| 'offline'; // all replicas have failed; the next round begins at `retryAt`
	/** Start of this state, in Unix milliseconds. */
	readonly sinceMs: number;
	/** The replica that the client is connected to, or dials. */
	readonly replica: ReplicaId | null;
	readonly address: string | null;
	readonly roundTripMs: number | null;
	/** In Unix milliseconds; only while offline. */
	readonly retryAt: number | null;
	/** State and reason for people, like `waiting: slot 12 is a hole`. */
	readonly description: string;
	/** Offline because this person may not read the chat. */
	readonly isDenied?: boolean;
};

/** A message of this user, from its submission on. */
export type PendingMessage = {
	readonly key: number;
	readonly client: string;
	/** Null until it is sent. With `client` it identifies the message in the chat. */
	readonly sequence: number | null;
	readonly nick: string;
	readonly text: string;
	readonly target?: Destination | undefined;
	readonly state:
		| 'queued' // not sent: no connection, or an earlier message of the session is not acknowledged
		| 'sent'
		| 'retried' // sent more than once with the same sequence, so it is applied at most once
		| 'decided' // acknowledged: its position is final
		| 'failed'; // refused, withdrawn or unknown: see `reason`
	/** The last replicas that it was sent to, in order. */
	readonly replicas: readonly ReplicaId[];
	readonly retries: number;
	/** Time of submission, in Unix milliseconds. */
	readonly sinceMs: number;
	/** Time of the result, in Unix milliseconds. */
	readonly completedAt?: number;
	readonly position?: number;
	readonly slot?: Slot;
	readonly reason?: string;
	/** Failed, but it may be in the log: only the chat shows. */
	readonly isUnknown?: boolean;
};

export type ClientSnapshot = {
	readonly connection: ConnectionStatus;
	readonly serviceState: ServiceState | null;
	readonly hasFaultInjection: boolean;
	/** Everybody who is present, in order of nicks; null until a replica has said so. */
	readonly people: readonly Presence[] | null;
	/** False while the replica has just started, so that others may be about to connect to it again. */
	readonly hasAllPeople: boolean;
	/** What this user has read, on all devices. */
	readonly readMarks: ReadMarks;
	/** The rooms in which somebody has written; #main only if it has a topic. */
	readonly rooms: readonly Room[];
	/** Nicks of those who removed the texts of messages, by position, as far as they are known here. The texts are empty. */
	readonly redacted: ReadonlyMap<number, string>;
	/** The loaded messages in order. */
	readonly messages: readonly ChatMessage[];
	/** The whole chat: the messages, and what stands for those that are not here. */
	readonly entries: readonly HistoryEntry[];
	/** The highest position reported; messages up to it may still be missing here. */
	readonly lastPosition: number;
	/** Messages of the history were requested and have not arrived. */
	readonly isLoading: boolean;
	/** Messages of this user: all without a result, and of those with one the latest decided and the latest failed. */
	readonly pending: readonly PendingMessage[];
};

/** Number of entries kept while the reader is at the end, and after scrolling back. */
const keptMessages = 5000;
const keptHistoryMessages = 20_000;
/** Messages in one read of the history. */
const pageMessages = 500;
/** Reading goes on until people wrote this many messages, or the limit of pages: other things may be between them. */
const minNewMessages = 50;
const maxPages = 100;
/** Surplus before trimming, so that the array is not moved for each message. */
const trimSlackMessages = 1000;
const keptCompleted = 200;
const keptReplicas = 4;

/**
 * State of a client for the chat screen. Readers call only `loadHistory`, `reveal`,
 * `read`, `releaseHistory` and `forget`; the other methods are for Client.
 */
export class ClientStore extends Store<ClientSnapshot> {
	#connection: ConnectionStatus = {
		state: 'connecting',
		sinceMs: Date.now(),
		replica: null,
		address: null,
		roundTripMs: null,
		retryAt: null,
		description: 'connecting',
	};
	#serviceState: ServiceState | null = null;
	#hasFaultInjection = false;
	#people: readonly Presence[] | null = null;
	#hasAllPeople = false;
	/** As the replica has sent them, with what new messages have changed. */
	#rooms = new Rooms();
	#redacted: ReadonlyMap<number, string> = new Map();
	#readMarks: ReadMarks = [];
	readonly #history = new MessageHistory();
	#entries: readonly HistoryEntry[] | null = [];
	#messages: readonly ChatMessage[] = [];
	/** The position at which the history was read last; null while the reader is at the end. */
	#readPosition: number | null = null;
	#isLoading = false;
	#lastPosition = 0;
	#lastKey = 0;
	readonly #pending = new Map<number, PendingMessage>();
	/** Reads messages without adding them. */
	readonly read: ReadPart;

	constructor(read: ReadPart = ({after}) => Promise.resolve(emptyRange(after))) {
		super();
		this.read = read;
	}

	/**
	 * Loads messages of the history: those before a position (`by` -1) or after it (1), of a part of the chat or of all.
	 * More messages are kept until `releaseHistory` is called.
	 */
	async loadHistory(position: number, by: -1 | 1, part?: ChatPart): Promise<void> {
		if (this.#isLoading) return;
		this.#isLoading = true;
		this.notifyNow();
		try {
			await this.#loadPages(position, by, part);
		} finally {
			this.#isLoading = false;
			this.notifyNow();
		}
	}

	async #loadPages(position: number, by: -1 | 1, part: ChatPart | undefined): Promise<void> {
		let next = position + by;
		let count = 0;
		for (let page = 0; next > 0 && page < maxPages && count < minNewMessages; page++) {
			const gap = this.#history.nextGap(next, by, part);
			if (gap === undefined) break;
			// What is not loaded for this part may be in many small pieces.
			const [first, last] = gap.without === undefined ? [gap.first, gap.position] : [1, this.#lastPosition];
			next = by < 0 ? Math.min(next, gap.position) : Math.max(next, gap.first);
			const [after, before] = by < 0 ? [first - 1, next + 1] : [next - 1, last + 1];
			const wanted = {by, after, before, limit: pageMessages};
			const range = await this.read(part ? {...wanted, room: part.room} : wanted);
			if (range.end === range.after) break;
			this.#readPosition = next;
			count += range.messages.filter(message => part?.includes(message) ?? true).length;
			this.#insert(range, part);
			next = by < 0 ? range.after : range.end + 1;
		}
	}

	/** Loads a message with its neighbours. Returns whether it exists. */
	async reveal(position: number): Promise<boolean> {
		const isKept = () => {
			const entry = this.#history.entries[indexOfPosition(this.#history.entries, position)];
			return entry !== undefined && isMessage(entry);
		};
		if (isKept()) return true;
		const half = pageMessages / 2;
		const range = await readAll(this.read, {
			after: Math.max(0, position - half),
			before: Math.min(this.#lastPosition + 1, position + half),
			by: 1,
			limit: pageMessages,
		});
		if (!range.messages.some(each => each.position === position)) return false;
		this.#readPosition = position;
		this.#insert(range);
		this.notifyNow();
		return isKept();
	}

	/** Drops old messages again. Call it when the reader is back at the end. */
	releaseHistory(): void {
		if (this.#readPosition === null) return;
		this.#readPosition = null;
		this.#trim(0);
		this.#entries = null;
		this.notifyNow();
	}

	/** Removes a message that has its result from `pending`. */
	forget(key: number): void {
		const pending = this.#pending.get(key);
		if (pending?.completedAt === undefined) return;
		this.#pending.delete(key);
		this.notifyNow();
	}

	/** The position of the last message that the replica has reported. */
	get lastPosition(): number {
		return this.#lastPosition;
	}

	/** The position up to which all messages have arrived here, apart from private ones of others. */
	get receivedPosition(): number {
		return this.#history.lastPosition;
	}

	/** As in a snapshot, which would copy the whole history after each message. */
	get redacted(): ClientSnapshot['redacted'] {
		return this.#redacted;
	}

	setConnection(connection: ConnectionStatus): void {
		const isSameState = connection.state === this.#connection.state;
		this.#connection = isSameState ? {...connection, sinceMs: this.#connection.sinceMs} : connection;
		this.notifySoon();
	}

	/** A slot that is applied already, so that a new request can only get a later one. */
	get appliedSlot(): number {
		return this.#serviceState?.appliedSlot ?? 0;
	}

	setServiceState(serviceState: ServiceState, hasFaultInjection = this.#hasFaultInjection): void {
		this.#serviceState = serviceState;
		this.#hasFaultInjection = hasFaultInjection;
		this.#lastPosition = Math.max(this.#lastPosition, serviceState.position);
		this.notifySoon();
	}

	/** What the replica says beside the messages. */
	onServerEvent(event: ServerEvent): void {
		if (event.name === 'people') this.setPeople(event.data);
		else if (event.name === 'readMarks') this.setReadMarks(event.data);
		else if (event.name === 'rooms') this.setRooms(event.data);
		else if (event.name === 'redacted') this.#redact(event.data);
	}

	#redact(redactions: Redactions): void {
		this.#redacted = new Map([...this.#redacted, ...redactions]);
		this.#history.redact(new Map(redactions));
		this.#entries = null;
		this.notifySoon();
	}

	/** Whoever is missing in an incomplete list may be about to return. */
	setPeople({people, isComplete}: PeopleList): void {
		const nicks = new Set(people.map(({nick}) => nick));
		const missing = isComplete ? [] : (this.#people ?? []).filter(({nick}) => !nicks.has(nick));
		this.#people = [...people, ...missing].sort(byNick);
		this.#hasAllPeople ||= isComplete;
		this.notifySoon();
	}

	setReadMarks(marks: ReadMarks): void {
		this.#readMarks = marks;
		this.notifySoon();
	}

	setRooms(rooms: readonly Room[]): void {
		this.#rooms = new Rooms(rooms);
		this.notifySoon();
	}

	/** Adds messages that follow the last one. */
	append(range: MessageRange): void {
		const isFirst = this.receivedPosition === 0;
		this.#history.append(range);
		for (const message of range.messages) if (message.target) this.#rooms.apply(message);
		this.#entries = null;
		this.#lastPosition = Math.max(this.#lastPosition, range.end);
		this.#trim(trimSlackMessages);
		// A user who has just opened the chat waits for it.
		if (isFirst) this.notifyNow();
		else this.notifySoon();
	}

	/** Replaces loaded messages with their current versions. Recordings use this instead of amendments. */
	revise(messages: readonly ChatMessage[]): void {
		for (const message of messages) this.#history.replace(message);
		this.#entries = null;
		this.notifySoon();
	}

	#insert(range: MessageRange, part?: ChatPart): void {
		this.#history.insert(range, part);
		this.#trim(0);
		this.#entries = null;
	}

	addPending(client: string, nick: string, text: string, target?: Destination): number {
		const key = ++this.#lastKey;
		const sinceMs = Date.now();
		this.#pending.set(key, {
			key,
			client,
			sequence: null,
			nick,
			text,
			target,
			state: 'queued',
			replicas: [],
			retries: 0,
			sinceMs,
		});
		this.notifyNow();
		return key;
	}

	markSent(
		key: number,
		{client, sequence}: Pick<ChatMessage, 'client' | 'sequence'>,
		replica: ReplicaId,
	): void {
		const pending = this.#pending.get(key);
		if (pending === undefined) return;
		const isFirst = pending.replicas.length === 0;
		this.#pending.set(key, {
			...pending,
			client,
			sequence,
			state: isFirst ? 'sent' : 'retried',
			replicas: [...pending.replicas, replica].slice(-keptReplicas),
			retries: isFirst ? 0 : pending.retries + 1,
		});
		this.notifyNow();
	}

	complete(
		key: number,
		change: Partial<Pick<PendingMessage, 'position' | 'slot' | 'reason' | 'isUnknown'>> & {
			state: 'decided' | 'failed';
		},
	): void {
		const pending = this.#pending.get(key);
		if (pending === undefined) return;
		this.#pending.set(key, {...pending, ...change, completedAt: Date.now()});
		// Failed messages stay here longer: somebody may want to send them again.
		const same = [...this.#pending.values()].filter(({state}) => state === change.state);
		if (same.length > keptCompleted) this.#pending.delete(same[0]!.key);
		this.notifyNow();
	}

	protected override build(): ClientSnapshot {
		if (this.#entries === null) {
			this.#entries = [...this.#history.entries];
			this.#messages = this.#entries.filter(isMessage);
		}

		return {
			connection: this.#connection,
			serviceState: this.#serviceState,
			hasFaultInjection: this.#hasFaultInjection,
			people: this.#people,
			hasAllPeople: this.#hasAllPeople,
			rooms: this.#rooms.state(),
			redacted: this.#redacted,
			readMarks: this.#readMarks,
			messages: this.#messages,
			entries: this.#entries,
			lastPosition: this.#lastPosition,
			isLoading: this.#isLoading,
			pending: [...this.#pending.values()],
		};
	}

	#trim(slack: number): void {
		const limit = this.#readPosition === null ? keptMessages : keptHistoryMessages;
		if (this.#history.entries.length > limit + slack)
			this.#history.trim(limit, this.#readPosition ?? undefined);
	}
}
