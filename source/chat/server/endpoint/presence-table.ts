import type {ReplicaId} from '../../../consensus/index.ts';
import type {Clock} from '../../../replication/index.ts';
import type {PeerPeople, PeopleList, Presence} from '../../model/protocol/events.ts';
import {nameKeyOf} from '../../model/protocol/names.ts';
import {byNick, mergePresence} from '../../model/protocol/presence-lists.ts';
import type {Members} from '../../model/state/members.ts';
import type {Name} from '../../model/state/name-table.ts';
import {type Admission, mayMultiplex, type Principal} from './admission.ts';
import type {ClientConnection} from './client-connection.ts';
import {type Newcomer, Newcomers} from './newcomers.ts';
import {mayAppearAs} from './nicks.ts';

/** Grace period: a person who reconnects within this time is never shown as having left. */
const gracePeriodMs = 10_000;
/** Approximate maximum length of a presence list, in characters of JSON. */
const maxListCharacters = 500_000;
const maxLost = 5000;

type People = readonly Presence[];
/** A client connection. It may announce only nicks that are unclaimed or owned by one of its users. */
type Connection = Pick<ClientConnection, 'principal' | 'network' | 'findPerson'>;
/**
 * A connection's presence list. `nameKeys` is computed lazily, since a client can send many lists per second.
 */
type NamedPeople = {readonly people: People; nameKeys?: readonly string[]};
/** A disconnected person within the grace period. `isOwn` is true if they were connected to this replica. */
type Lost = {readonly presence: Presence; readonly lostAt: number; readonly isOwn: boolean};

/**
 * Tracks who is online, combining this replica's clients with the lists reported by its peers. This is soft
 * state that is lost on restart. Disconnected people stay listed for a grace period, so that nobody appears
 * to leave during a failover. Times are milliseconds on a monotonic clock.
 */
export class PresenceTable {
	readonly #clock: Pick<Clock, 'time'>;
	readonly #startedAt: number;
	readonly #members: () => Members;
	readonly #admission: Pick<Admission, 'writeDenial'>;
	readonly #clients = new Map<Connection, NamedPeople>();
	readonly #peers = new Map<ReplicaId, PeerPeople>();
	/** People who have lost their last connection, keyed by nick. */
	readonly #lost = new Map<string, Lost>();
	readonly #newcomers = new Newcomers(gracePeriodMs);

	constructor(
		clock: Pick<Clock, 'now' | 'time'>,
		members: () => Members,
		admission: Pick<Admission, 'writeDenial'>,
	) {
		this.#clock = clock;
		this.#startedAt = clock.now();
		this.#members = members;
		this.#admission = admission;
	}

	setClient(connection: Connection, people: People): void {
		this.#clients.set(connection, {people});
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

	/** Returns this replica's list (`own`, for peers) and the cluster-wide list (`all`, for clients). */
	lists(now: number): {readonly own: PeerPeople; readonly all: PeopleList} {
		const peers = [...this.#peers.values()];
		const clients = Array.from(this.#clients, client => this.#peopleOf(...client));
		const newcomers = new Map<string, Newcomer>();
		// Show each newcomer under the first nick of their oldest connection.
		for (const newcomer of clients.flatMap(each => each.newcomers))
			if (!newcomers.has(newcomer.user.person)) newcomers.set(newcomer.user.person, newcomer);
		const own = merge([...clients.map(each => each.regulars), this.#shownNewcomers(newcomers, now)]);
		const connected = merge([own, ...peers.map(each => each.connected)]);
		const nicks = new Set(connected.map(({nick}) => nick));
		for (const [nick, {lostAt}] of this.#lost)
			if (nicks.has(nick) || now - lostAt >= gracePeriodMs) this.#lost.delete(nick);

		const lost = [...this.#lost.values()];
		const missing = [lost.map(({presence}) => presence), ...peers.map(each => each.lost)];
		const all = merge([connected, ...missing.map(people => people.filter(({nick}) => !nicks.has(nick)))]);
		return {
			own: {connected: own, lost: merge([lost.filter(({isOwn}) => isOwn).map(({presence}) => presence)])},
			all: {people: [...all].sort(byNick), isComplete: now - this.#startedAt >= gracePeriodMs},
		};
	}

	/**
	 * Splits a connection's presence list into regulars and newcomers. Rights can change, so none is cached.
	 */
	#peopleOf(connection: Connection, named: NamedPeople) {
		const members = this.#members();
		const isGateway = mayMultiplex(connection.principal!, members);
		const regulars: Presence[] = [];
		const newcomers: Newcomer[] = [];
		named.nameKeys ??= named.people.map(({nick}) => nameKeyOf(nick));
		for (const [index, announced] of named.people.entries()) {
			const name = {key: named.nameKeys[index]!, nick: announced.nick};
			const owner = members.ownerOf(name.key);
			// An owned nick stands for its owner, and any other for the person who opened the connection.
			const user = connection.findPerson(owner ?? connection.principal!.person);
			if (!user || !this.#mayAppearAs(name, user)) continue;
			if (!owner && !isGateway && !this.#mayUseUnowned(name, user)) continue;
			const isRegular = isGateway || (owner !== undefined && members.isRegular(owner));
			const isSilent = !isRegular && !members.hasSpoken(user.person);
			const listed = owner ? {...announced, nick: members.namesOf(owner).nick!} : announced;
			// Readers and silent newcomers put no text on other people's screens.
			const presence = isSilent || this.#admission.writeDenial(user) ? withoutText(listed) : listed;
			if (isRegular) regulars.push(presence);
			else newcomers.push({user, name, presence, isSilent, network: connection.network});
		}

		return {regulars, newcomers};
	}

	#mayAppearAs(name: Name, {invitation, person}: Principal): boolean {
		return mayAppearAs(name, this.#members(), {person, invitation, time: this.#clock.time()});
	}

	/** Readers and invited newcomers may use no unowned nick but that of their invitation. */
	#mayUseUnowned({key}: Name, user: Principal): boolean {
		const invitation = this.#members().invitationOf(user.invitation);
		const invitedKey = invitation?.access === 'link' ? undefined : invitation?.name.key;
		if (key === invitedKey) return true;
		return !this.#admission.writeDenial(user) && (!invitedKey || this.#members().isRegular(user.person));
	}

	#shownNewcomers(present: ReadonlyMap<string, Newcomer>, now: number): People {
		const shown = [...this.#newcomers.update(present, now).values()];
		return shown.flatMap(({name, presence, user}) => (this.#mayAppearAs(name, user) ? presence : []));
	}

	#lose(people: People, lostAt: number, isOwn: boolean): void {
		for (const presence of people) {
			if (this.#lost.size >= maxLost) return;
			this.#lost.set(presence.nick, {presence, lostAt, isOwn});
		}
	}
}

const withoutText = ({away, nick, rooms}: Presence): Presence => ({nick, rooms, away: away && ''});

/** Returns the approximate JSON length of a presence entry. */
export const charactersOf = ({away, nick, realName = '', rooms}: Presence): number =>
	80 + nick.length + rooms.join('","').length + (away?.length ?? 0) + realName.length;

/**
 * Merges presence lists into one entry per nick. A person with several connections is in the union of their
 * rooms, and is away only if all of them are away. Shorter lists go first, so that one huge list cannot crowd
 * out the others at the size limit.
 */
function merge(lists: readonly People[]): People {
	const people = new Map<string, Presence>();
	let characters = 0;
	for (const presence of lists.toSorted((one, other) => one.length - other.length).flat()) {
		const {nick} = presence;
		const other = people.get(nick);
		const merged = other ? mergePresence(other, presence) : presence;
		characters += charactersOf(merged) - (other ? charactersOf(other) : 0);
		if (characters > maxListCharacters) break;
		people.set(nick, merged);
	}

	return [...people.values()];
}
