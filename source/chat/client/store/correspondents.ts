import {wasNickOf} from '../../model/people/look-alikes.ts';
import {nicksOf, type Renames} from '../../model/people/names.ts';
import {type Contact, contactsIn, maxContacts} from '../../model/state/contacts.ts';
import {namesOf} from '../../model/state/group-names.ts';
import type {PersonNames} from '../../model/state/members.ts';
import {foldName, isPrivate} from '../../model/state/rooms.ts';
import type {ChatMessage} from '../../model/state/types.ts';

type SavedCorrespondents = {
	readonly user: string;
	readonly people: ReadonlyArray<{readonly room: string; readonly person: string}>;
};

/** The person behind a name, with the rank of a `Contact`. */
type Binding = {
	/** Undefined after a `!new` that has not been read yet, because its result does not name the recipient. */
	readonly person: string | undefined;
	readonly rank: number;
};
/** The rank of a binding that comes from no message, and which only `!new` replaces. */
const boundRank = 0;

const keyOf = (user: string, room: string): string => `${user} ${foldName(room)}`;

/**
 * Remembers which person each private conversation is with, so that the log can decline a message if the name
 * has since passed to somebody else. `user` is a person id, because a gateway serves many.
 *
 * Messages keep the spelling of their nick, so those from `ſam`, before `sam` existed, are in the
 * conversation with `sam`. Two people who both write under a spelling that neither owns share a conversation.
 */
export class Correspondents {
	/** The id of the client's own user as last known, which may be from an earlier run. */
	user: string | undefined;
	readonly #people = new Map<string, Binding>();
	readonly #renames: () => Renames;
	/** The result of `ownRenames` with what it was made from, until a name stands for another person. */
	#own: {readonly user: string; readonly from: Renames; readonly renames: Renames} | undefined;

	constructor(renames: () => Renames) {
		this.#renames = renames;
	}

	/**
	 * Returns the id of the person whom `user` knows by a name such as `@bob`. An IRC client's conversation
	 * follows the renames of its name's present owner, so it may have begun under any of their nicks, unless
	 * `!new` has settled the name.
	 */
	get(user: string, room: string): string | undefined {
		const own = this.#people.get(keyOf(user, room));
		if (own && own.rank > boundRank) return own.person;
		const owner = this.#renames().ownerOf(room.slice(1));
		const nicks = this.#renames().nicksOf(room.slice(1));
		const people = nicks.flatMap(nick => this.#people.get(keyOf(user, `@${nick}`))?.person ?? []);
		return people.find(person => person !== owner) ?? people[0];
	}

	/** The renames as they apply to the conversations of the client's own user; see `Renames.knownAs`. */
	get ownRenames(): Renames {
		const {user = ''} = this;
		const from = this.#renames();
		if (this.#own?.from !== from || this.#own.user !== user)
			this.#own = {user, from, renames: from.knownAs(name => this.#people.get(`${user} @${name}`)?.person)};
		return this.#own.renames;
	}

	/** Returns the people behind those of the user's conversations that are private, for `restore`. */
	save(rooms: readonly string[]): SavedCorrespondents | undefined {
		const {user} = this;
		if (!user) return undefined;
		const names = new Set(rooms.flatMap(room => (room.startsWith('@') ? namesOf(room) : [])));
		const people = [...names].flatMap(name => {
			const room = `@${name}`;
			const person = this.get(user, room);
			return person ? [{room, person}] : [];
		});
		return {user, people};
	}

	/** Continues the conversations of an earlier run, whose messages may never be loaded in this one. */
	restore({user, people}: SavedCorrespondents): void {
		this.user ??= user;
		for (const {room, person} of people) this.bind(user, room, person);
	}

	/** Records that `person` is the first whom a name has stood for. */
	bind(user: string, room: string, person: string): void {
		this.#set(keyOf(user, room), {person, rank: boundRank});
	}

	/** Lets a name stand for a former owner with whom the user has had a conversation, under whichever nick. */
	addFormerOwners(user: string, room: string, owners: readonly string[]): void {
		for (const [key, {person = '', rank}] of this.#people)
			if (owners.includes(person) && key.startsWith(`${user} `))
				this.#set(keyOf(user, room), {person, rank: -Math.abs(rank)});
	}

	add(message: ChatMessage): void {
		if (isPrivate(message)) this.addContacts(contactsIn(message));
	}

	addContacts(contacts: readonly Contact[]): void {
		for (const [user, name, person, rank] of contacts) this.#set(`${user} @${name}`, {person, rank});
	}

	/**
	 * Binds all nicks of the people who have lost them since `before`. A conversation has followed their
	 * renames, so it may have a name that no message has used.
	 */
	onRenamesChanged(before: Renames): void {
		for (const [key, {person, rank}] of this.#people) {
			const [user = '', name = ''] = key.split(' @');
			if (person === undefined || before.ownerOf(name) === this.#renames().ownerOf(name)) continue;
			// A `!new` counts as an ordinary message for the names that it did not address.
			for (const nick of before.nicksOf(name))
				this.#set(keyOf(user, `@${nick}`), {person, rank: -Math.abs(rank)});
		}
	}

	/**
	 * Adds to people's former nicks the spellings that a rename to a look-alike has replaced, so that a
	 * conversation under such a name follows its person. Other look-alikes stay unknown, since they may be
	 * meant for somebody else.
	 */
	withReplacedNicks(people: readonly PersonNames[], members: readonly string[]): readonly PersonNames[] {
		const owned = new Set([...members, ...people.flatMap(nicksOf)].map(foldName));
		const byPerson = new Map(people.map(names => [names.person, names]));
		for (const [key, {person = ''}] of this.#people) {
			const names = byPerson.get(person);
			if (!names) continue;
			const [, name = ''] = key.split(' @');
			if (!owned.has(name) && wasNickOf(names, name))
				byPerson.set(person, {...names, formerNicks: [name, ...names.formerNicks]});
		}

		return [...byPerson.values()];
	}

	/**
	 * Forgets whom a name stood for before the user's `!new` at `position`. The owner's other nicks are
	 * unaffected.
	 */
	forget(user: string, room: string, position: number): void {
		this.#set(keyOf(user, room), {person: undefined, rank: position});
	}

	#set(key: string, binding: Binding): void {
		const known = this.#people.get(key);
		if (known ? binding.rank > known.rank : this.#people.size < maxContacts) this.#people.set(key, binding);
		// The result of a `!new` does not name the new owner, so take them from that message or any later one.
		else if (known && known.person === undefined && Math.abs(binding.rank) >= known.rank)
			this.#people.set(key, {person: binding.person, rank: known.rank});
		if (this.#people.get(key)?.person !== known?.person) this.#own = undefined;
	}
}
