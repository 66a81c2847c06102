import type {Slot} from '../../consensus/index.ts';
import type {Denial, Opener} from './types.ts';

/** The session of a client, which has one at a time. */
export type SessionState = Pick<Opener, 'person' | 'nameKey' | 'isTrusted'> & {
	readonly client: string;
	/** The slot that opened it. */
	readonly session: Slot;
	/** Identifies the request that opened it. */
	readonly nonce: string;
	/** The name that it was opened with, which all its messages have. */
	readonly nick: string;
	/** Whether the person was a regular when the session was used last. */
	readonly isRegular: boolean;
	/** The last request that was applied; 0 before the first. */
	readonly sequence: number;
	/** Where the message of that request is: the stored result. Both 0 before the first. */
	readonly position: number;
	readonly slot: Slot;
	/** The stored result instead, if that request was declined; otherwise null. */
	readonly denial: Denial | null;
};

export type SessionEntry = {-readonly [Key in Exclude<keyof SessionState, 'client'>]: SessionState[Key]};

/** Those who are no regulars share one group, because anybody can be any number of them. */
const groupOf = ({isRegular, person}: SessionEntry): string => (isRegular ? person : '');

type Entry = {
	readonly client: string;
	session: SessionEntry;
	group: Group;
	/** The sessions of the group that were used before and after this one. */
	older: Entry | undefined;
	newer: Entry | undefined;
};
type Group = {readonly name: string; size: number; oldest: Entry | undefined; newest: Entry | undefined};

/**
 * The sessions by client. If there are too many, a group loses the one that was not used for the longest time: the group
 * that has most sessions. So whoever opens thousands loses his own.
 *
 * Part of the replicated state: which session is evicted depends on the log only.
 */
export class SessionTable {
	readonly #limit: number;
	readonly #entries = new Map<string, Entry>();
	readonly #groups = new Map<string, Group>();
	/** The groups by their size. Of each size, the one comes first that has had it for the longest time. */
	readonly #groupsBySize = new Map<number, Set<Group>>();
	/** No group is larger. */
	#largestSize = 0;
	#evictedThrough: Slot;

	/** `sessions`: in the order of a snapshot. */
	constructor(limit: number, sessions: readonly SessionState[] = [], evictedThrough: Slot = 0) {
		this.#limit = limit;
		this.#evictedThrough = evictedThrough;
		for (const {client, ...session} of sessions) this.use(client, session);
	}

	/** No session that is missing was used after this slot. */
	get evictedThrough(): Slot {
		return this.#evictedThrough;
	}

	get(client: string): SessionEntry | undefined {
		return this.#entries.get(client)?.session;
	}

	/** Stores the session of a client as the last used one. */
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

	/** Forgets sessions until there are no more than permitted. Returns their clients. */
	evict(): readonly string[] {
		const evicted: string[] = [];
		while (this.#entries.size > this.#limit) {
			while (!this.#groupsBySize.has(this.#largestSize)) this.#largestSize--;
			const [group] = this.#groupsBySize.get(this.#largestSize)!;
			const {client} = group!.oldest!;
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
		const sameSize = this.#groupsBySize.get(group.size);
		sameSize?.delete(group);
		if (sameSize?.size === 0) this.#groupsBySize.delete(group.size);
		group.size = size;
		if (size === 0) return;
		const groups = this.#groupsBySize.get(size) ?? new Set();
		this.#groupsBySize.set(size, groups.add(group));
		this.#largestSize = Math.max(this.#largestSize, size);
	}

	/** For a snapshot. From this order, `use` makes the same groups in the same order: the smallest come first. */
	state(): SessionState[] {
		const sizes = [...this.#groupsBySize].sort(([one], [other]) => one - other);
		const states: SessionState[] = [];
		for (const [, groups] of sizes)
			for (const {oldest} of groups)
				for (let entry = oldest; entry; entry = entry.newer)
					states.push({client: entry.client, ...entry.session});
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
