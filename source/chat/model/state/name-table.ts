import type {Contact} from './contacts.ts';
import {foldName} from './rooms.ts';

/**
 * A name as it is written, with the key by which it is compared; see `nameKeyOf`. Keys come from the log,
 * because the confusables table differs between versions.
 */
export type Name = {
	readonly key: string;
	readonly nick: string;
	/**
	 * `foldName(nick)`, by which clients compare names. It depends on the version of Unicode, so the receiving
	 * replica stamps it on the claim. Absent in logs from before `spellingLogVersion`.
	 */
	readonly spelling?: string;
};

/** Whether two names have different keys but the same stamped spelling, as `sam` and `ſam` do. */
export const areTwins = (one: Name, other: Name): boolean =>
	one.spelling !== undefined && one.spelling === other.spelling && one.key !== other.key;

const spellingOf = ({nick, spelling}: Name): string => spelling ?? foldName(nick);

/** How many keys and spellings `NameTableState.givenUp` holds. */
const maxGivenUp = 10_000;

/** The serializable form of `NameTable`. */
export type NameTableState = {
	/** Each person's former nicks, followed by their nick. */
	readonly owned: ReadonlyArray<readonly [person: string, names: readonly Name[]]>;
	/** The names of revoked people, which belong to nobody until an invitation reissues them. */
	readonly retired: readonly Name[];
	/**
	 * The keys and spellings that somebody has used and no longer owns. Absent if they are unknown, because
	 * there were too many, or because 5e70627a has restored the chat. They never affect how a slot is applied.
	 */
	readonly givenUp?: readonly string[];
	/**
	 * The spellings that revoked people have owned. Absent if there are none, or if 5e70627a has dropped
	 * them. They never affect how a slot is applied either.
	 */
	readonly formerOwners?: ReadonlyArray<readonly [spelling: string, person: string]>;
	/**
	 * The contacts in the messages that a restore has dropped, if any. They never affect how a slot is applied
	 * either.
	 */
	readonly droppedContacts?: readonly Contact[];
};

/** The part of the replicated state that records who owns each name. See "Nicks" in docs/chat-protocol.md. */
export class NameTable {
	readonly #owned: Map<string, readonly Name[]>;
	/** The owners and the retired names, by name key. */
	readonly #owners = new Map<string, string>();
	readonly #retired: Map<string, Name>;
	/** The owned and the retired names, by `spellingOf`. */
	readonly #bySpelling = new Map<string, readonly Name[]>();
	#givenUp: Set<string> | undefined;
	readonly #formerOwners: Array<readonly [spelling: string, person: string]>;
	readonly #droppedContacts: readonly Contact[];

	constructor({owned, retired, givenUp, formerOwners = [], droppedContacts = []}: NameTableState) {
		this.#droppedContacts = droppedContacts;
		this.#formerOwners = [...formerOwners];
		this.#givenUp = givenUp && new Set(givenUp);
		this.#owned = new Map(owned);
		this.#retired = new Map(retired.map(name => [name.key, name]));
		for (const [person, names] of owned) for (const {key} of names) this.#owners.set(key, person);
		for (const name of [...owned.flatMap(([, names]) => names), ...retired]) this.#index(name);
	}

	state(): NameTableState {
		const givenUp = this.#givenUp && {givenUp: [...this.#givenUp]};
		const formerOwners = this.#formerOwners.length > 0 && {formerOwners: [...this.#formerOwners]};
		const dropped = this.#droppedContacts.length > 0 && {droppedContacts: this.#droppedContacts};
		return {
			owned: [...this.#owned],
			retired: [...this.#retired.values()],
			...givenUp,
			...formerOwners,
			...dropped,
		};
	}

	ownerOf(key: string): string | undefined {
		return this.#owners.get(key);
	}

	isRetired(key: string): boolean {
		return this.#retired.has(key);
	}

	/** Returns the owned and the retired names that differ from `nick` at most in case and Unicode form. */
	spelledLike(nick: string): readonly Name[] {
		return this.#bySpelling.get(foldName(nick)) ?? [];
	}

	/** Whether a twin of this name is owned or retired; see `areTwins`. */
	hasTwin(name: Name): boolean {
		return this.#indexedWith(name).some(other => areTwins(name, other));
	}

	/** Whether this name, or another one of its owner, may ever have stood for somebody else. */
	mayHaveChangedHands(name: Name): boolean {
		const givenUp = this.#givenUp;
		if (!givenUp) return true;
		// Clients treat all nicks of a person as one conversation. Only old logs have two names of one spelling.
		return [name, ...this.namesOf(this.ownerOf(name.key) ?? '')].some(
			each => givenUp.has(each.key) || givenUp.has(spellingOf(each)) || this.#indexedWith(each).length > 1,
		);
	}

	/** Returns the ids of the revoked people who have owned a nick, in any case and Unicode form. */
	formerOwnersOf(nick: string): readonly string[] {
		const wanted = foldName(nick);
		return this.#formerOwners.flatMap(([spelling, person]) => (spelling === wanted ? person : []));
	}

	/**
	 * Returns everybody's dropped contacts with a nick, with the other nicks of its owner, and with its former
	 * owners.
	 */
	droppedContactsOf(nick: string): readonly Contact[] {
		const owned = this.spelledLike(nick).flatMap(({key}) => this.namesOf(this.ownerOf(key) ?? ''));
		const names = new Set([foldName(nick), ...owned.map(spellingOf)]);
		const people = new Set(this.formerOwnersOf(nick));
		return this.#droppedContacts.filter(([, name, person]) => names.has(name) || people.has(person));
	}

	/** Records that a person has appeared under `name`, which may be only a look-alike of one that they own. */
	onUsed(person: string, name: Name): void {
		const spelling = spellingOf(name);
		if (!this.namesOf(person).some(each => spellingOf(each) === spelling)) this.#giveUp(spelling);
	}

	/** Returns a person's former nicks, followed by their nick. */
	namesOf(person: string): readonly Name[] {
		return this.#owned.get(person) ?? [];
	}

	/** Makes a name, which nobody else may own, the person's nick. They keep their previous names. */
	setNick(person: string, name: Name): void {
		const replaced = this.#retired.get(name.key) ?? this.namesOf(person).find(({key}) => key === name.key);
		if (replaced) this.#unindex(replaced);
		this.#index(name);
		this.#owned.set(person, [...this.namesOf(person).filter(({key}) => key !== name.key), name]);
		this.#owners.set(name.key, person);
		this.#retired.delete(name.key);
		if (replaced) this.onUsed(person, replaced);
	}

	/** Takes a person's names away, and keeps anyone else from claiming them. */
	retire(person: string): void {
		for (const name of this.namesOf(person)) {
			this.#retired.set(name.key, name);
			this.#formerOwners.push([spellingOf(name), person]);
		}

		this.release(person);
	}

	/** Frees a person's names for anyone to claim. */
	release(person: string): void {
		for (const name of this.namesOf(person)) {
			this.#owners.delete(name.key);
			this.#giveUp(name.key);
			this.#giveUp(spellingOf(name));
			if (!this.isRetired(name.key)) this.#unindex(name);
		}

		this.#owned.delete(person);
	}

	#giveUp(keyOrSpelling: string): void {
		if (this.#givenUp && this.#givenUp.add(keyOrSpelling).size > maxGivenUp) this.#givenUp = undefined;
	}

	#indexedWith(name: Name): readonly Name[] {
		return this.#bySpelling.get(spellingOf(name)) ?? [];
	}

	#index(name: Name): void {
		this.#bySpelling.set(spellingOf(name), [...this.#indexedWith(name), name]);
	}

	#unindex(name: Name): void {
		const others = this.#indexedWith(name).filter(({key}) => key !== name.key);
		if (others.length > 0) this.#bySpelling.set(spellingOf(name), others);
		else this.#bySpelling.delete(spellingOf(name));
	}
}
