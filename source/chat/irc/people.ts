import type {Presence} from '../protocol/events.ts';
import {toRoomName} from '../state/rooms.ts';
import {maskOf} from './messages.ts';

/** A change that IRC clients are told, if they share a room with this person. */
export type PeopleChange = {
	readonly nick: string;
	readonly joined: readonly string[];
	readonly parted: readonly string[];
	/** In no room any more. */
	readonly hasLeft: boolean;
	/** See `People.maskOf`. */
	readonly mask: string;
};

/** Those who have left this gateway are still in the list of the replicas for a while. */
const leavingMs = 5000;
const maxEarlier = 1000;

/**
 * Who is in which room, as IRC clients know it. What people of this gateway do is known at once. Others are known from
 * the list of the replicas, which also has the people of this gateway, a little later.
 */
export class People {
	/** By nick in small letters. */
	readonly #people = new Map<string, Presence>();
	/** Nicks of people of this gateway; and of those who have left it, with the time. */
	readonly #own = new Map<string, number | null>();
	/** Those who have left, or have another nick, the latest last. */
	readonly #earlier: Array<Presence & {readonly leftAt: Date}> = [];
	#maxOwn = 0;
	#maxAll = 0;

	/** Everybody, or those in a room. */
	in(room?: string): readonly Presence[] {
		const people = [...this.#people.values()];
		return room === undefined ? people : people.filter(({rooms}) => rooms.includes(room));
	}

	get(nick: string): Presence | undefined {
		return this.#people.get(toRoomName(nick));
	}

	/** The people who had this nick earlier, the latest first. */
	earlier(nick: string): ReadonlyArray<Presence & {readonly leftAt: Date}> {
		const key = toRoomName(nick);
		return this.#earlier.filter(each => toRoomName(each.nick) === key).reverse();
	}

	/** What IRC clients call somebody (RFC 2812, section 2.3.1). */
	maskOf(nick: string): string {
		return maskOf(nick, this.get(nick)?.userName);
	}

	/** Those of this gateway, to be told to the replicas. */
	get own(): readonly Presence[] {
		return this.in().filter(({nick}) => this.#own.get(toRoomName(nick)) === null);
	}

	/** Somebody of this gateway. */
	set(presence: Presence): void {
		const key = toRoomName(presence.nick);
		this.#own.set(key, null);
		this.#people.set(key, presence);
	}

	/** Somebody of this gateway has left, or has another nick. */
	remove(nick: string, now: number): void {
		const key = toRoomName(nick);
		this.#own.set(key, now);
		this.#forget(key);
	}

	/** Takes the list of the replicas, and returns what has changed. To be called at intervals. */
	update(list: readonly Presence[], now: number): PeopleChange[] {
		for (const [key, leftAt] of this.#own)
			if (leftAt !== null && now - leftAt > leavingMs) this.#own.delete(key);
		const others = new Map(list.map(each => [toRoomName(each.nick), each]));
		const changes: PeopleChange[] = [];
		for (const key of new Set([...this.#people.keys(), ...others.keys()])) {
			if (this.#own.has(key)) continue;
			const [before, after] = [this.#people.get(key), others.get(key)];
			const {nick} = (after ?? before)!;
			const mask = maskOf(nick, (after ?? before)!.userName);
			if (after) this.#people.set(key, after);
			else this.#forget(key);
			const [from, to] = [before?.rooms ?? [], after?.rooms ?? []];
			const joined = to.filter(room => !from.includes(room));
			const parted = from.filter(room => !to.includes(room));
			if (joined.length > 0 || parted.length > 0) changes.push({nick, joined, parted, hasLeft: !after, mask});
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

	/** The numbers of people of this gateway and of all, with the largest that were seen. */
	count() {
		const [own, all] = [this.own.length, this.#people.size];
		this.#maxOwn = Math.max(this.#maxOwn, own);
		this.#maxAll = Math.max(this.#maxAll, all);
		return {own, maxOwn: this.#maxOwn, all, maxAll: this.#maxAll};
	}
}
