import type {ReplicaId} from '../../../consensus/index.ts';
import type {Clock} from '../../../replication/index.ts';
import type {Renames} from '../../model/people/names.ts';
import type {Outage, Warning} from '../../model/protocol/diagnosis.ts';
import type {
	MessageRange,
	PeopleList,
	Presence,
	Profile,
	ReadMarks,
	Redactions,
	Roster,
	ServiceState,
} from '../../model/protocol/events.ts';
import {isPrivate, type Room, Rooms} from '../../model/state/rooms.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import type {ServerEvent} from '../connection/connection.ts';
import {type ClientLimits, defaultClientLimits} from '../limits.ts';
import {emptyRange, type ReadPart, readAll} from '../reading/log-reads.ts';
import {KnownPeople} from './known-people.ts';
import {
	type ChatPart,
	type HistoryEntry,
	isMessage,
	MessageHistory,
	messageAt,
	type Originals,
} from './message-history.ts';
import {type OutboxLink, type PendingMessage, PendingMessages} from './pending-messages.ts';
import {Store} from './store.ts';

export type ConnectionStatus = {
	readonly state:
		| 'connecting' // looking for a replica
		| 'online'
		| 'electing' // connected, but the view has no leader
		| 'no quorum' // connected, but too few replicas reach each other
		| 'waiting' // connected, but messages wait for a hole, for a disk, or for the replica
		| 'offline'; // no replica is reachable; the next round of attempts starts at `retryAt`
	/** When this state began, in Unix milliseconds. */
	readonly sinceMs: number;
	/** The replica that the client is connected or connecting to. */
	readonly replica: ReplicaId | null;
	readonly address: string | null;
	readonly roundTripMs: number | null;
	/** When the next round of connection attempts starts, in Unix milliseconds. Null unless offline. */
	readonly retryAt: number | null;
	/** A human-readable state and reason, such as `waiting: slot 12 is a hole`. */
	readonly description: string;
	/** The diagnosis behind `description`, if the client is connected but messages wait. */
	readonly cause?: Outage | Warning | null;
	/** True if the client is offline because the user is not allowed to read the chat. */
	readonly isDenied?: boolean;
	/** True if the client is offline, and a replica has answered without the expected certificate. */
	readonly hasOtherCertificate?: true;
	/** True if messages wait for a slot that the leader has skipped by fault injection. */
	readonly isHeldBySkip?: boolean;
};

export type ClientSnapshot = {
	readonly connection: ConnectionStatus;
	readonly serviceState: ServiceState | null;
	readonly hasFaultInjection: boolean;
	/** Everyone who is online, sorted by nick. Null until a replica has sent the list. */
	readonly people: readonly Presence[] | null;
	/** False while the replica has only just started, since other users may still be reconnecting. */
	readonly hasAllPeople: boolean;
	/** The nicks of all members, online or not, in alphabetical order. */
	readonly members: readonly string[];
	/** The nicks of everybody else who owns one, such as operators. */
	readonly guests: readonly string[];
	/** Whether `members` and `guests` are complete. That needs `withGuests`. */
	readonly hasAllNicks?: boolean;
	/** The person that this client acts as, with their names and devices. Null until a replica has answered. */
	readonly profile: Profile | null;
	/** Translates the names in messages into the nicks that their owners have now. */
	readonly renames: Renames;
	/** This user's read positions, merged across devices. */
	readonly readMarks: ReadMarks;
	/** The rooms that have messages. #main is included only if it has a topic. */
	readonly rooms: readonly Room[];
	/**
	 * Maps the position of each known redacted message to the nick that redacted it. The message's text is
	 * empty.
	 */
	readonly redacted: ReadonlyMap<number, string>;
	/** The loaded messages, in order. */
	readonly messages: readonly ChatMessage[];
	/** The whole chat: loaded messages, with placeholders for the ranges that are not loaded. */
	readonly entries: readonly HistoryEntry[];
	/** The messages that `loadOriginal` has read. Amendments apply to them as to `entries`. */
	readonly originals: Originals;
	/** The latest edits, deletions and reactions, for messages that were read without being loaded. */
	readonly amendments: readonly ChatMessage[];
	/** The highest position reported by a replica. Messages up to it may not have arrived yet. */
	readonly lastPosition: number;
	/** True while a request for history is outstanding. */
	readonly isLoading: boolean;
	/** This user's messages: all unresolved ones, plus the most recent decided and failed ones. */
	readonly pending: readonly PendingMessage[];
};

const pageMessages = 500;
/** Loading history stops after this many matching messages, or after `maxPages` pages. */
const minNewMessages = 50;
const maxPages = 100;
/**
 * The observable state of a client, for user interfaces. Consumers call only `loadHistory`, `loadOriginal`,
 * `reveal`, `read`, `releaseHistory` and `pending.forget`; the other mutators are for `Client`.
 *
 * Snapshots are built from the fields, and may lag behind them until the listeners are notified; see `Store`.
 * The getters never lag. Between calls:
 *
 * - `#entries` is a copy of the entries of `#history`, or null if their content may have changed since the
 *   last snapshot. The next snapshot then rebuilds it, along with `#messages`. Until such a change, snapshots
 *   share both arrays, which lets the screen detect changes by identity.
 * - `#lastPosition` never decreases, so a failover to a lagging replica does not rewind it.
 */
export class ClientStore extends Store<ClientSnapshot> {
	#connection: ConnectionStatus = {
		state: 'connecting',
		sinceMs: this.clock.time(),
		replica: null,
		address: null,
		roundTripMs: null,
		retryAt: null,
		description: 'connecting',
	};
	#serviceState: ServiceState | null = null;
	#hasFaultInjection = false;
	readonly #people = new KnownPeople();
	readonly #firstRoster = Promise.withResolvers<void>();
	/** Resolves once `renames` is known. */
	readonly firstRoster = this.#firstRoster.promise;
	/** The room list sent by the replica, updated by the messages received since. */
	#rooms = new Rooms();
	#readMarks: ReadMarks = [];
	readonly correspondents = this.#people.correspondents;
	readonly #history = new MessageHistory();
	#entries: readonly HistoryEntry[] | null = [];
	#messages: readonly ChatMessage[] = [];
	/** The position where history was last loaded, or null while the user is at the end of the chat. */
	#readPosition: number | null = null;
	#isLoading = false;
	readonly #loadingOriginals = new Map<number, Promise<void>>();
	#lastPosition = 0;
	/** Reads messages from the log without keeping them, except that `correspondents` learns from them. */
	readonly read: ReadPart;
	readonly pending: PendingMessages;
	readonly #limits: ClientLimits;

	constructor(
		read: ReadPart = ({after}) => Promise.resolve(emptyRange(after)),
		clock?: Clock,
		outbox?: OutboxLink,
		limits = defaultClientLimits,
	) {
		super(clock);
		this.read = async (...request) => {
			const range = await read(...request);
			for (const message of range.messages) this.correspondents.add(message);
			return range;
		};
		const [publishNow, notifyNow] = [() => this.publishNow(), () => this.notifyNow()];
		this.pending = new PendingMessages({...limits, clock: this.clock, outbox, publishNow, notifyNow});
		this.#limits = limits;
	}

	/**
	 * Loads history before (`by` is -1) or after (`by` is 1) a position, optionally for one part of the chat
	 * only. The store then keeps more messages until `releaseHistory` is called.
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
			// A gap left by loading another conversation may be one of many small ones, so read past its bounds.
			const [first, last] = gap.without === undefined ? [gap.first, gap.position] : [1, this.#lastPosition];
			next = by < 0 ? Math.min(next, gap.position) : Math.max(next, gap.first);
			const [after, before] = by < 0 ? [first - 1, next + 1] : [next - 1, last + 1];
			const wanted = {by, after, before, limit: pageMessages};
			// An empty text matches everything except load tests.
			const filter =
				part &&
				(part.room === undefined ? {text: ''} : {room: part.room, ...(part.with && {with: part.with})});
			const range = await this.read({...wanted, ...filter});
			if (range.end === range.after) break;
			this.#readPosition = next;
			count += range.messages.filter(message => part?.includes(message) ?? true).length;
			this.#insert(range, part);
			this.notifySoon();
			next = by < 0 ? range.after : range.end + 1;
		}
	}

	/** Loads the message at `position` and its neighbors. Resolves with whether the message exists. */
	async reveal(position: number): Promise<boolean> {
		const isKept = () => messageAt(this.#history.entries, position) !== undefined;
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

	/**
	 * Loads one message into `originals`, to quote it or to refer to it. The position must not exceed
	 * `lastPosition`.
	 */
	loadOriginal(position: number): Promise<void> {
		const loading =
			this.#loadingOriginals.get(position) ??
			this.read({after: position - 1, before: position + 1, by: 1, limit: 1})
				.then(({messages}) => {
					this.#history.addOriginal(position, messages.find(each => each.position === position) ?? null);
					this.notifyNow();
				})
				.finally(() => this.#loadingOriginals.delete(position));
		this.#loadingOriginals.set(position, loading);
		return loading;
	}

	/** Whether the message at `position` is loaded, and is private. */
	isPrivateAt(position: number): boolean {
		const {entries, originals} = this.#history;
		const message = messageAt(entries, position) ?? originals.get(position);
		return message ? isPrivate(message) : false;
	}

	/** Drops the extra history. Call it when the user has scrolled back to the end. */
	releaseHistory(): void {
		if (this.#readPosition === null) return;
		this.#readPosition = null;
		this.#trim(0);
		this.#entries = null;
		this.notifyNow();
	}

	/** The position of the last message that the replica has reported. */
	get lastPosition(): number {
		return this.#lastPosition;
	}

	/** The position up to which all messages visible to this user have been received. */
	get receivedPosition(): number {
		return this.#history.lastPosition;
	}

	/** Same as `getSnapshot().redacted`, but without building a snapshot, which copies the whole history. */
	get redacted(): ClientSnapshot['redacted'] {
		return this.#history.redacted;
	}

	setConnection(connection: ConnectionStatus): void {
		const isSameState = connection.state === this.#connection.state;
		this.#connection = isSameState ? {...connection, sinceMs: this.#connection.sinceMs} : connection;
		this.notifySoon();
	}

	/** Same as `getSnapshot().connection`, but never lags. */
	get connection(): ConnectionStatus {
		return this.#connection;
	}

	/** The last slot known to be applied. A new request can only be decided in a later slot. */
	get appliedSlot(): number {
		return this.#serviceState?.appliedSlot ?? 0;
	}

	setServiceState(serviceState: ServiceState, hasFaultInjection = this.#hasFaultInjection): void {
		this.#serviceState = serviceState;
		this.#hasFaultInjection = hasFaultInjection;
		this.#lastPosition = Math.max(this.#lastPosition, serviceState.position);
		this.notifySoon();
	}

	onServerEvent(event: ServerEvent): void {
		if (event.name === 'people') this.setPeople(event.data);
		else if (event.name === 'roster') this.setRoster(event.data);
		else if (event.name === 'readMarks') this.setReadMarks(event.data);
		else if (event.name === 'rooms') this.setRooms(event.data);
		else if (event.name === 'redacted') this.#redact(event.data);
	}

	#redact(redactions: Redactions): void {
		this.#history.redact(redactions);
		this.#entries = null;
		this.notifySoon();
	}

	/** Same as `getSnapshot().profile`, but without building a snapshot. */
	get profile(): Profile | null {
		return this.#people.profile;
	}

	/** Like `getSnapshot().renames`, except that a conversation goes by the present owners of its names. */
	get renames(): Renames {
		return this.#people.renames;
	}

	setPeople(list: PeopleList): void {
		this.#people.setPeople(list);
		this.notifySoon();
	}

	setProfile(profile: Profile): void {
		this.#people.setProfile(profile);
		this.notifySoon();
	}

	setRoster(roster: Roster): void {
		this.#people.setRoster(roster);
		this.#firstRoster.resolve();
		this.notifySoon();
	}

	setReadMarks(marks: ReadMarks): void {
		this.#readMarks = marks;
		this.notifyNow();
	}

	setRooms(rooms: readonly Room[]): void {
		this.#rooms = new Rooms(rooms);
		this.notifySoon();
	}

	/** Appends a range that directly follows the last message. */
	append(range: MessageRange): void {
		const isFirst = this.receivedPosition === 0;
		this.#history.append(range);
		for (const message of range.messages) {
			if (message.target) this.#rooms.apply(message);
			if (this.#history.redacted.has(message.position)) this.#rooms.redact(message.position);
			this.correspondents.add(message);
		}

		this.#entries = null;
		this.#lastPosition = Math.max(this.#lastPosition, range.end);
		this.#trim(this.#limits.trimSlackMessages);
		// Skip throttling for the first page, because the user is waiting for it.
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

	protected override build(): ClientSnapshot {
		if (this.#entries === null) {
			this.#entries = [...this.#history.entries];
			this.#messages = this.#entries.filter(isMessage);
		}

		return {
			connection: this.#connection,
			serviceState: this.#serviceState,
			hasFaultInjection: this.#hasFaultInjection,
			people: this.#people.present,
			hasAllPeople: this.#people.hasAllPeople,
			members: this.#people.members,
			guests: this.#people.guests,
			hasAllNicks: this.#people.hasAllNicks,
			rooms: this.#rooms.state(),
			redacted: this.#history.redacted,
			profile: this.#people.profile,
			renames: this.correspondents.ownRenames,
			readMarks: this.#readMarks,
			messages: this.#messages,
			entries: this.#entries,
			originals: this.#history.originals,
			amendments: this.#history.amendments,
			lastPosition: this.#lastPosition,
			isLoading: this.#isLoading,
			pending: this.pending.list(),
		};
	}

	#trim(slack: number): void {
		const {keptAtEnd, keptHistoryMessages, keptMessages} = this.#limits;
		const limit = this.#readPosition === null ? keptMessages : keptHistoryMessages;
		if (this.#history.entries.length > limit + slack)
			this.#history.trim(limit, keptAtEnd, this.#readPosition ?? undefined);
	}
}
