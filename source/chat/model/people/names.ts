import type {Presence, RenamedPeople} from '../protocol/events.ts';
import {byNick, mergePresence} from '../protocol/presence-lists.ts';
import {namesOf, privateRoom} from '../state/group-names.ts';
import type {PersonNames} from '../state/members.ts';
import {foldName} from '../state/rooms.ts';
import type {Target} from '../state/types.ts';
import {safeNick} from '../text/safe-nick.ts';

/** Whether `name` is among `names`, in any case. */
export const includesName = (names: readonly string[], name: string): boolean =>
	names.some(each => foldName(each) === foldName(name));

/**
 * Normalizes a name such as `#Ops`, `@Bob` or `@bob,Ann`. The result is also the address of the conversation.
 */
export const toConversationName = (name: string): string =>
	name.startsWith('@') ? privateRoom(namesOf(name)) : foldName(name);

/** The parts of a client's snapshot that tell how people spell their nicks. */
type KnownNames = {
	readonly members: readonly string[];
	readonly people: readonly Presence[] | null;
	readonly messages: readonly Addressed[];
	readonly renames: Renames;
};

/**
 * Returns the label of a conversation: a room's name, or `@` and each nick as its owner spells it. An unknown
 * nick stays as given. The address must not be shown, since folding can make a nick look like another: `Νika`
 * becomes `νika`.
 */
export function labelOf(name: string, known: KnownNames): string {
	if (!name.startsWith('@')) return foldName(name);
	return `@${[...new Set(namesOf(name).map(nick => spellingOf(nick, known)))].join(',')}`;
}

function spellingOf(name: string, {members, messages, people, renames}: KnownNames): string {
	const folded = foldName(name);
	const isMeant = (nick: string) => foldName(nick) === folded;
	const known =
		members.find(isMeant) ??
		people?.find(({nick}) => isMeant(nick))?.nick ??
		messages.findLast(({nick, target}) => target?.readers && isMeant(nick))?.nick;
	return safeNick(renames.partnerOf(known ?? name));
}

/** Returns a person's nick and former nicks, the current one last. */
export const nicksOf = ({formerNicks, nick}: PersonNames): readonly string[] =>
	nick === null ? [] : [...formerNicks, nick];

/** Whether `name` is a person's nick or one of their former nicks. */
export const isNickOf = (names: PersonNames, name: string): boolean => includesName(nicksOf(names), name);

/** A message, or a pending one, which has neither an author nor readers yet. */
export type Addressed = {
	readonly author?: string;
	readonly nick: string;
	readonly target?: Target | undefined;
};

/**
 * Returns the names to which a private message is addressed, each with its person unless the message is
 * pending.
 */
export function addresseesOf({target}: Addressed): Array<readonly [string, string | undefined]> {
	const names = namesOf(target?.room ?? '@');
	return names.map((name, index) => [name, target?.readers?.at(index - names.length)]);
}

/**
 * Translates the names in messages and presence lists into the nicks that their owners have now. Immutable.
 */
export class Renames {
	/** The slot after which the nicks are current. */
	readonly slot: number;
	readonly #byPerson: ReadonlyMap<string, PersonNames>;
	readonly #byName: ReadonlyMap<string, PersonNames>;
	readonly #wasNickOf: typeof isNickOf;
	/** The people whom the user knows by the names in `#byName`. Only the result of `knownAs` has them. */
	#correspondents: ReadonlyMap<string, string | undefined> = new Map();
	/** The names by which the user knows somebody other than their owner. */
	#contested: ReadonlySet<string> = new Set();

	/** `wasNickOf` is a parameter because the screen must not import the table of look-alikes. */
	constructor({people, slot}: RenamedPeople = {people: [], slot: 0}, wasNickOf = isNickOf) {
		this.#wasNickOf = wasNickOf;
		this.slot = slot;
		this.#byPerson = new Map(people.map(names => [names.person, names]));
		this.#byName = new Map(people.flatMap(names => nicksOf(names).map(nick => [foldName(nick), names])));
	}

	/**
	 * Returns a copy in which each conversation stays with the person whom `personOf` returns for its folded
	 * name.
	 */
	knownAs(personOf: (name: string) => string | undefined): Renames {
		if (this.#byPerson.size === 0) return this;
		const copy = new Renames({people: [...this.#byPerson.values()], slot: this.slot}, this.#wasNickOf);
		const known = Array.from(this.#byName.keys(), name => [name, personOf(name)] as const);
		copy.#correspondents = new Map(known);
		copy.#contested = new Set(
			known.flatMap(([name, person]) => (person && person !== this.ownerOf(name) ? name : [])),
		);
		return copy;
	}

	/** Changes whenever a message may move to another conversation. */
	get version(): string {
		return [this.slot, ...this.#contested].join(' ');
	}

	/** Returns the current nick of `person`, who has used `name`, or else of the name's present owner. */
	nickOf(name: string, person?: string): string {
		if (this.#byPerson.size === 0) return name;
		const names = person === undefined ? this.#byName.get(foldName(name)) : this.#byPerson.get(person);
		return names?.nick && this.#wasNickOf(names, name) ? names.nick : name;
	}

	/** Returns all current and former nicks of the person who has or had the nick `name`. */
	nicksOf(name: string): readonly string[] {
		const names = this.#byName.get(foldName(name));
		return names ? nicksOf(names) : [name];
	}

	/**
	 * Returns the ids and the names that cover every message in which `partnerOf` or `nickOf` finds somebody
	 * called `name`.
	 */
	aliasesOf(name: string): readonly string[] {
		const owners = [...this.#byPerson.values()].filter(names => isNickOf(names, name));
		return [...new Set([name, ...owners.map(({person}) => person), ...this.nicksOf(name)])];
	}

	/** Returns the id of the person who owns `name`, if they have ever changed their nick. */
	ownerOf(name: string): string | undefined {
		return this.#byName.get(foldName(name))?.person;
	}

	/** Whether `name` is the current or a former nick of somebody who has changed theirs. */
	isKnown(name: string): boolean {
		return this.#byName.has(foldName(name));
	}

	/** Returns the current nick of a message's author. */
	authorOf({author, nick}: Addressed): string {
		return this.nickOf(nick, author);
	}

	/** Returns the current nicks of those to whom a private message is addressed. */
	recipientsOf(message: Addressed): string[] {
		return addresseesOf(message).map(([name, person]) => this.nickOf(name, person));
	}

	/** Returns the current nick of a private message's recipient. Those of a group are separated by commas. */
	recipientOf(message: Addressed): string {
		return this.recipientsOf(message).join(',');
	}

	/**
	 * Returns the name of the conversation with `person`, who has used `name`: the latest of their nicks by
	 * which the user knows nobody else. Without a person, it goes by the one whom the user knows by the name,
	 * or else by its owner.
	 */
	partnerOf(name: string, person = this.#correspondents.get(foldName(name))): string {
		const nick = this.nickOf(name, person);
		if (this.#contested.size === 0 || (person && person !== this.ownerOf(nick))) return nick;
		return this.nicksOf(nick).findLast(each => !this.#contested.has(foldName(each))) ?? nick;
	}

	/**
	 * Returns the current name of a conversation: `@robert` for `@bob` after bob's rename. Rooms keep theirs.
	 */
	conversationOf(name: string): string {
		return name.startsWith('@')
			? privateRoom(namesOf(name).map(nick => this.partnerOf(nick)))
			: foldName(name);
	}

	/**
	 * Whether `conversationOf` follows a former nick to its owner, although unread history may show that it
	 * means another.
	 */
	isGuess(conversation: string): boolean {
		const isOpen = (name: string) => this.#correspondents.has(name) && !this.#correspondents.get(name);
		const hasMoved = (name: string) => !includesName([name], this.partnerOf(name));
		return (
			conversation.startsWith('@') &&
			namesOf(conversation).some(name => isOpen(foldName(name)) && hasMoved(name))
		);
	}

	/** Lists each person once, under their current nick, even if a device still uses a former one. */
	presenceOf(people: readonly Presence[]): readonly Presence[] {
		const merged = new Map<string, Presence>();
		for (const each of people) {
			const nick = this.nickOf(each.nick);
			const renamed = nick === each.nick ? each : {...each, nick};
			const other = merged.get(nick);
			merged.set(nick, other ? mergePresence(other, renamed) : renamed);
		}

		return [...merged.values()].sort(byNick);
	}
}
