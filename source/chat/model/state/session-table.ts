import {assert, type Slot} from '../../../consensus/index.ts';
import type {DeviceSender, Objection} from './types.ts';

/** Who writes in a session. `person` is whom the device acted as when the session was opened. */
export type Writer =
	| (DeviceSender & {readonly kind: 'person'; readonly person: string; readonly nameKey: string})
	| (DeviceSender & {readonly kind: 'load'; readonly person: string})
	/** The session was opened without an `Opener`, which no client can do. */
	| {readonly kind: 'unchecked'}
	/** The session has lost its rights, or only deduplicates an administrative change. */
	| {readonly kind: 'nobody'};

/** Returns the `author` of a session's messages. */
export const authorOf = ({writer}: SessionEntry): string => ('person' in writer ? writer.person : '');

/** A client's session. Each client has at most one at a time. */
export type SessionState = {
	readonly writer: Writer;
	readonly client: string;
	/** The slot that opened the session, which serves as its id. */
	readonly session: Slot;
	/** The nonce of the request that opened the session. */
	readonly nonce: string;
	/** The nick that the session was opened with. All its messages must use it. */
	readonly nick: string;
	/** Whether the owner was a regular when the session was last used. */
	readonly isRegular: boolean;
	/** The sequence number of the last applied or declined message, or 0 if there is none. */
	readonly sequence: number;
	/** The last applied message's position and slot, to answer retries. Both are 0 until there is one. */
	readonly position: number;
	readonly slot: Slot;
	/** Why the last request was declined, stored to answer retries; null if it was not declined. */
	readonly denial: Objection | null;
};

export type SessionEntry = {-readonly [Key in Exclude<keyof SessionState, 'client'>]: SessionState[Key]};

/**
 * Returns a session's eviction group. Non-regulars share one group, because identities are free to create.
 */
const groupOf = (session: SessionEntry): string => (session.isRegular ? authorOf(session) : '');

type Entry = {
	readonly client: string;
	session: SessionEntry;
	group: Group;
	/** Links in the group's LRU list. */
	older: Entry | undefined;
	newer: Entry | undefined;
};
type Group = {readonly name: string; size: number; oldest: Entry | undefined; newest: Entry | undefined};

/**
 * The sessions by session id. When the table is full, the largest group's least recently used session is
 * evicted, so a user who opens thousands of sessions only evicts their own.
 *
 * This is part of the replicated state: evictions depend only on the log.
 */
export class SessionTable {
	readonly #limit: number;
	readonly #entries = new Map<string, Entry>();
	readonly #groups = new Map<string, Group>();
	/** The groups by size. Within each size, the group that reached it first comes first. */
	readonly #groupsBySize = new Map<number, Set<Group>>();
	/** An upper bound on the size of any group. */
	#largestSize = 0;
	#evictedThrough: Slot;

	/** `sessions` must be in the order that `state` returns. */
	constructor(limit: number, sessions: readonly SessionState[] = [], evictedThrough: Slot = 0) {
		this.#limit = limit;
		this.#evictedThrough = evictedThrough;
		for (const {client, ...session} of sessions) this.use(client, session);
	}

	/** The last slot in which any evicted session was used. */
	get evictedThrough(): Slot {
		return this.#evictedThrough;
	}

	get(client: string): SessionEntry | undefined {
		return this.#entries.get(client)?.session;
	}

	/** Stores a client's session, and marks it as the most recently used. */
	use(client: string, session: SessionEntry, isRegular = session.isRegular): void {
		session.isRegular = isRegular;
		const name = groupOf(session);
		const known = this.#entries.get(client);
		if (known?.group.name === name) {
			known.session = session;
			if (known.newer) {
				unlink(known);
				append(known);
			}

			return;
		}

		if (known) this.#remove(known);
		const group = this.#groups.get(name) ?? {name, size: 0, oldest: undefined, newest: undefined};
		this.#groups.set(name, group);
		const entry: Entry = {client, session, group, older: undefined, newer: undefined};
		this.#entries.set(client, entry);
		append(entry);
		this.#resize(group, group.size + 1);
	}

	/** Evicts sessions until the table is within its limit. Returns their session ids. */
	evict(): readonly string[] {
		const evicted: string[] = [];
		while (this.#entries.size > this.#limit) {
			while (this.#largestSize > 0 && !this.#groupsBySize.has(this.#largestSize)) this.#largestSize--;
			const [group] = this.#groupsBySize.get(this.#largestSize) ?? [];
			assert(group?.oldest !== undefined, 'a full session table has a session to evict');
			const {client} = group.oldest;
			this.forget(client);
			evicted.push(client);
		}

		return evicted;
	}

	forget(client: string): void {
		const entry = this.#entries.get(client);
		if (!entry) return;
		const {session, slot} = entry.session;
		this.#evictedThrough = Math.max(this.#evictedThrough, session, slot);
		this.#remove(entry);
	}

	#remove(entry: Entry): void {
		const {client, group} = entry;
		unlink(entry);
		this.#resize(group, group.size - 1);
		if (group.size === 0) this.#groups.delete(group.name);
		this.#entries.delete(client);
	}

	#resize(group: Group, size: number): void {
		assert((size === 0) === (group.oldest === undefined), 'the size of a session group matches its list');
		const sameSize = this.#groupsBySize.get(group.size);
		sameSize?.delete(group);
		if (sameSize?.size === 0) this.#groupsBySize.delete(group.size);
		group.size = size;
		if (size === 0) return;
		const groups = this.#groupsBySize.get(size) ?? new Set();
		this.#groupsBySize.set(size, groups.add(group));
		this.#largestSize = Math.max(this.#largestSize, size);
	}

	/**
	 * Returns the sessions, smallest group first. Replaying them through `use` restores the same eviction
	 * order.
	 */
	state(): SessionState[] {
		const sizes = [...this.#groupsBySize].sort(([one], [other]) => one - other);
		const states: SessionState[] = [];
		for (const [, groups] of sizes)
			for (const {oldest} of groups)
				for (let entry = oldest; entry; entry = entry.newer)
					states.push({client: entry.client, ...entry.session});
		assert(states.length === this.#entries.size, 'every session is in exactly one group');
		return states;
	}
}

function append(entry: Entry): void {
	const {group} = entry;
	entry.older = group.newest;
	if (group.newest) group.newest.newer = entry;
	else group.oldest = entry;
	group.newest = entry;
}

function unlink(entry: Entry): void {
	const {group, newer, older} = entry;
	if (older) older.newer = newer;
	else group.oldest = newer;
	if (newer) newer.older = older;
	else group.newest = older;
	entry.older = undefined;
	entry.newer = undefined;
}
