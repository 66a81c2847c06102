import type {Presence} from '../chat/model/protocol/events.ts';
import {foldName} from '../chat/model/state/rooms.ts';

/** A change in a person's rooms, announced to the IRC clients in those rooms. */
export type PeopleChange = {
	readonly nick: string;
	readonly joined: readonly string[];
	readonly parted: readonly string[];
	/** Whether the person has gone offline. */
	readonly hasLeft: boolean;
};

/** How long the cluster's lagging presence list is ignored for a user who has left this gateway. */
const leavingMs = 5000;
const maxEarlier = 1000;

/**
 * Tracks who is in which room, as seen by IRC clients. Changes by this gateway's users apply immediately;
 * everyone else comes from the cluster's presence list, which lags slightly.
 */
export class People {
	/** Everyone online, keyed by lowercase nick. */
	readonly #people = new Map<string, Presence>();
	/** This gateway's users by lowercase nick: null while connected, otherwise the time at which they left. */
	readonly #own = new Map<string, number | null>();
	/** The WHOWAS history: people who have left or changed their nick, oldest first. */
	readonly #earlier: Array<Presence & {readonly leftAt: Date}> = [];
	#maxOwn = 0;
	#maxAll = 0;

	/** Returns the people in a room, or everyone if no room is given. */
	in(room?: string): readonly Presence[] {
		const people = [...this.#people.values()];
		return room === undefined ? people : people.filter(({rooms}) => rooms.includes(room));
	}

	get(nick: string): Presence | undefined {
		return this.#people.get(foldName(nick));
	}

	/** Returns the previous users of a nick, most recent first. */
	earlier(nick: string): ReadonlyArray<Presence & {readonly leftAt: Date}> {
		const key = foldName(nick);
		return this.#earlier.filter(each => foldName(each.nick) === key).reverse();
	}

	/** This gateway's users, as reported to the cluster. */
	get own(): readonly Presence[] {
		return this.in().filter(({nick}) => this.#own.get(foldName(nick)) === null);
	}

	/** Adds or updates a user of this gateway. */
	set(presence: Presence): void {
		const key = foldName(presence.nick);
		this.#own.set(key, null);
		this.#people.set(key, presence);
	}

	/** Removes a user of this gateway who has left or changed their nick. */
	remove(nick: string, now: number): void {
		const key = foldName(nick);
		this.#own.set(key, now);
		this.#forget(key);
	}

	/**
	 * Gives the users of other gateways and clients the nicks that they have now. Returns those whose nick has
	 * changed, each with the nick that they had before.
	 */
	rename(currentNickOf: (nick: string) => string): Array<Presence & {readonly formerNick: string}> {
		return [...this.#people].flatMap(([key, before]) => {
			const after = {...before, nick: currentNickOf(before.nick)};
			if (after.nick === before.nick || this.#own.has(key)) return [];
			this.#forget(key);
			if (!this.#own.has(foldName(after.nick))) this.#people.set(foldName(after.nick), after);
			return [{...after, formerNick: before.nick}];
		});
	}

	/** Applies the cluster's presence list and returns the changes. Call periodically. */
	update(list: readonly Presence[], now: number): PeopleChange[] {
		for (const [key, leftAt] of this.#own)
			if (leftAt !== null && now - leftAt > leavingMs) this.#own.delete(key);
		const others = new Map(list.map(each => [foldName(each.nick), each]));
		const changes: PeopleChange[] = [];
		for (const key of new Set([...this.#people.keys(), ...others.keys()])) {
			if (this.#own.has(key)) continue;
			const [before, after] = [this.#people.get(key), others.get(key)];
			const {nick} = (after ?? before)!;
			if (after) this.#people.set(key, after);
			else this.#forget(key);
			const [from, to] = [before?.rooms ?? [], after?.rooms ?? []];
			const joined = to.filter(room => !from.includes(room));
			const parted = from.filter(room => !to.includes(room));
			if (joined.length > 0 || parted.length > 0) changes.push({nick, joined, parted, hasLeft: !after});
		}

		this.count();
		return changes;
	}

	#forget(key: string): void {
		const person = this.#people.get(key);
		if (!person) return;
		this.#people.delete(key);
		this.#earlier.push({...person, leftAt: new Date()});
		if (this.#earlier.length > maxEarlier) this.#earlier.shift();
	}

	/** Returns the local and cluster-wide user counts, and updates their peaks. */
	count() {
		const [own, all] = [this.own.length, this.#people.size];
		this.#maxOwn = Math.max(this.#maxOwn, own);
		this.#maxAll = Math.max(this.#maxAll, all);
		return {own, maxOwn: this.#maxOwn, all, maxAll: this.#maxAll};
	}
}
