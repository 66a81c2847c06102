import type {ReplicaId} from '../../consensus/index.ts';
import type {PeerPeople, PeopleList, Presence} from '../protocol/events.ts';
import {nameKeyOf} from '../protocol/names.ts';
import {byNick, maxRoomsPerPerson} from '../protocol/presence-codec.ts';
import {type Members, programNameKey} from '../state/members.ts';
import type {Visitor} from './admission.ts';
import {type Newcomer, Newcomers} from './newcomers.ts';

/** Who returns within this time has never left. */
const returnMs = 10_000;
/** Limits a list to about this length in JSON. */
const maxListCharacters = 500_000;
const maxLost = 5000;

type People = readonly Presence[];
/** Its names may belong to people who sign on this connection, or to nobody. */
type Connection = {
	readonly visitor: Pick<Visitor, 'person' | 'invitation'> | null;
	readonly network: string;
	hasPerson(person: string): boolean;
};
/** The keys of the names are computed when they are needed, as a client can send many lists in a second. */
type NamedPeople = {readonly people: People; readonly isGateway: boolean; nameKeys?: readonly string[]};
/** `isOwn`: of a client of this replica, which tells its peers. */
type Lost = {readonly presence: Presence; readonly lostAt: number; readonly isOwn: boolean};

/**
 * Who is present: the people of the clients of this replica, and those that its peers report. Soft state, which is lost
 * with the process. Whoever loses the connection stays for a while, so that nobody seems to leave while a replica fails
 * and its clients connect to others. Times are milliseconds of one steady clock.
 */
export class PresenceTable {
	readonly #startedAt: number;
	readonly #members: () => Members;
	readonly #clients = new Map<Connection, NamedPeople>();
	readonly #peers = new Map<ReplicaId, PeerPeople>();
	/** By nick: people whose connection was lost, and who have no other. */
	readonly #lost = new Map<string, Lost>();
	readonly #newcomers = new Newcomers(returnMs);

	constructor(startedAt: number, members: () => Members) {
		this.#startedAt = startedAt;
		this.#members = members;
	}

	/** `isGateway`: answers for its people, who need not be regulars. */
	setClient(connection: Connection, people: People, isGateway: boolean): void {
		this.#clients.set(connection, {people, isGateway});
	}

	loseClient(connection: Connection, now: number): void {
		const people = this.#clients.get(connection);
		if (!people) return;
		this.#clients.delete(connection);
		this.#lose(this.#peopleOf(connection, people).regulars, now, true);
	}

	setPeer(peer: ReplicaId, people: PeerPeople): void {
		this.#peers.set(peer, people);
	}

	losePeer(peer: ReplicaId, now: number): void {
		const people = this.#peers.get(peer);
		if (!people) return;
		this.#peers.delete(peer);
		this.#lose([...people.lost, ...people.connected], now, false);
	}

	/** The people of this replica, for its peers, and everybody, for its clients. */
	lists(now: number): {readonly own: PeerPeople; readonly all: PeopleList} {
		const peers = [...this.#peers.values()];
		const clients = Array.from(this.#clients, client => this.#peopleOf(...client));
		const newcomers = new Map<string, Newcomer>();
		// The first name of the oldest connection counts.
		for (const [person, newcomer] of clients.flatMap(each => each.newcomers))
			if (!newcomers.has(person)) newcomers.set(person, newcomer);
		const own = merge([...clients.map(each => each.regulars), this.#shownNewcomers(newcomers, now)]);
		const connected = merge([own, ...peers.map(each => each.connected)]);
		const nicks = new Set(connected.map(({nick}) => nick));
		for (const [nick, {lostAt}] of this.#lost)
			if (nicks.has(nick) || now - lostAt >= returnMs) this.#lost.delete(nick);

		const lost = [...this.#lost.values()];
		const missing = [lost.map(({presence}) => presence), ...peers.map(each => each.lost)];
		const all = merge([connected, ...missing.map(people => people.filter(({nick}) => !nicks.has(nick)))]);
		return {
			own: {connected: own, lost: merge([lost.filter(({isOwn}) => isOwn).map(({presence}) => presence)])},
			all: {people: [...all].sort(byNick), isComplete: now - this.#startedAt >= returnMs},
		};
	}

	/** Names are checked each time, because their owners change. Nobody appears as somebody else. */
	#peopleOf(connection: Connection, named: NamedPeople) {
		const members = this.#members();
		const {person: visitor, invitation} = connection.visitor!;
		const invitedNameKey = members.isRegular(visitor) ? undefined : members.invitedNameKey(invitation);
		const regulars: Presence[] = [];
		const newcomers: Array<readonly [person: string, Newcomer]> = [];
		named.nameKeys ??= named.people.map(({nick}) => nameKeyOf(nick));
		for (const [index, presence] of named.people.entries()) {
			const nameKey = named.nameKeys[index]!;
			if (nameKey === programNameKey) continue;
			const owner = members.ownerOf(nameKey);
			if (owner !== undefined && !connection.hasPerson(owner)) continue;
			if (named.isGateway || (owner !== undefined && members.isRegular(owner))) regulars.push(presence);
			// Whoever was invited, for reading perhaps, has the name of the invitation.
			else if (owner !== undefined || nameKey === (invitedNameKey ?? nameKey)) {
				const person = owner ?? visitor;
				const isSilent = !members.hasSpoken(person);
				const {away, nick, rooms} = presence;
				const withoutText = {nick, rooms, away: away === null ? null : ''};
				const shown = isSilent ? withoutText : presence;
				newcomers.push([person, {presence: shown, nameKey, isSilent, network: connection.network}]);
			}
		}

		return {regulars, newcomers};
	}

	#shownNewcomers(present: ReadonlyMap<string, Newcomer>, now: number): People {
		const members = this.#members();
		return [...this.#newcomers.update(present, now)].flatMap(([person, {nameKey, presence}]) =>
			members.isTaken(nameKey, person) ? [] : presence,
		);
	}

	#lose(people: People, lostAt: number, isOwn: boolean): void {
		for (const presence of people) {
			if (this.#lost.size >= maxLost) return;
			this.#lost.set(presence.nick, {presence, lostAt, isOwn});
		}
	}
}

/** Approximate length in JSON. */
export const charactersOf = ({away, nick, realName = '', rooms}: Presence): number =>
	80 + nick.length + rooms.join('","').length + (away?.length ?? 0) + realName.length;

/**
 * Lists every nick once. Somebody who is connected several times is in the rooms of all connections, and away only if
 * all of them are. Above the limit, a connection with very many people does not displace the others.
 */
function merge(lists: readonly People[]): People {
	const people = new Map<string, Presence>();
	let characters = 0;
	for (const presence of lists.toSorted((one, other) => one.length - other.length).flat()) {
		const {nick} = presence;
		characters += charactersOf(presence);
		if (characters > maxListCharacters) break;
		const other = people.get(nick);
		people.set(nick, other ? mergeTwo(other, presence) : presence);
	}

	return [...people.values()];
}

const mergeTwo = (one: Presence, other: Presence): Presence => ({
	...other,
	...one,
	rooms: [...new Set([...one.rooms, ...other.rooms])].slice(0, maxRoomsPerPerson),
	away: one.away === null || other.away === null ? null : one.away,
});
