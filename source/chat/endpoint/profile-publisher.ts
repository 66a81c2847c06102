import type {Slot} from '../../consensus/index.ts';
import type {Profile, Roster} from '../protocol/events.ts';
import type {Members} from '../state/members.ts';
import type {Visitor} from './admission.ts';
import type {ClientConnection} from './client-connection.ts';
import type {ClientNetwork} from './client-network.ts';
import {maxListCharactersPerMs} from './limits.ts';

type ProfilePublisherOptions = {
	readonly network: Pick<ClientNetwork, 'publish'>;
	readonly isOpen: boolean;
	/** Returns the current replicated state. Do not cache the result: a state transfer replaces the object. */
	readonly chat: () => {readonly members: Members};
	readonly appliedSlot: () => Slot;
};

/** Tells each client which person its devices act as, and all clients who is a member or has a new nick. */
export class ProfilePublisher {
	readonly #options: ProfilePublisherOptions;
	/** The profile that was last sent for each visitor. `text` is its JSON, without the slot. */
	readonly #sent = new WeakMap<Visitor, {readonly text: string; readonly renameToken: object | undefined}>();
	/** The JSON of the roster that was last sent to all clients, without its slot. */
	#sentRoster = JSON.stringify({people: [], members: []});
	#rosterVersion: MembersVersion | undefined;
	#profilesVersion: MembersVersion | undefined;
	#pausedUntil = 0;
	/** Whether a changed roster is waiting for the end of the pause. */
	#isHeldBack = false;

	constructor(options: ProfilePublisherOptions) {
		this.#options = options;
	}

	/** Returns a visitor's profile, or undefined if it has not changed since the last call. */
	changedProfileOf(visitor: Visitor): Profile | undefined {
		const {appliedSlot, chat, isOpen} = this.#options;
		const {members} = chat();
		const {device, person} = visitor;
		const profile = {
			...members.namesOf(person),
			device,
			devices: members.devicesOf(person),
			isChatOpen: isOpen,
		};
		const text = JSON.stringify(profile);
		// A rename that was undone leaves the same text, but the client that requested it has taken the new nick.
		const renameToken = members.renameTokenOf(person);
		const sent = this.#sent.get(visitor);
		if (text === sent?.text && renameToken === sent.renameToken) return undefined;
		this.#sent.set(visitor, {text, renameToken});
		return {...profile, slot: appliedSlot()};
	}

	/** Sends the profile of a visitor on this connection if it has changed. */
	send({socket}: ClientConnection, visitor: Visitor): void {
		const profile = this.changedProfileOf(visitor);
		if (profile) socket.emit('profile', profile);
	}

	/** Sends the roster to a client that has just completed the handshake, unless it is empty. */
	greet({socket}: ClientConnection): void {
		const {appliedSlot, chat} = this.#options;
		const roster = rosterOf(chat().members);
		if (roster.people.length + roster.members.length > 0)
			socket.emit('roster', {...roster, slot: appliedSlot()});
	}

	/**
	 * Sends the roster if it has changed. Returns false if it is held back in order to limit the traffic to this
	 * number of clients. `now` is in milliseconds on a monotonic clock.
	 */
	publishRoster(clients: number, now: number): boolean {
		const {appliedSlot, chat, network} = this.#options;
		const {members} = chat();
		if (isCurrent(this.#rosterVersion, members)) return true;
		const isPaused = now < this.#pausedUntil;
		if (isPaused && this.#isHeldBack) return false;
		const roster = rosterOf(members);
		const text = JSON.stringify(roster);
		this.#isHeldBack = isPaused && text !== this.#sentRoster;
		if (this.#isHeldBack) return false;
		if (text !== this.#sentRoster) {
			network.publish(['clients'], 'roster', {...roster, slot: appliedSlot()});
			this.#sentRoster = text;
			this.#pausedUntil = now + (text.length * clients) / maxListCharactersPerMs;
		}

		this.#rosterVersion = {members, version: members.version};
		return true;
	}

	/** Sends the profiles that have changed. Call periodically. */
	publishProfiles(connections: Iterable<ClientConnection>): void {
		const {members} = this.#options.chat();
		if (isCurrent(this.#profilesVersion, members)) return;
		this.#profilesVersion = {members, version: members.version};
		for (const connection of connections) {
			if (connection.role !== 'client') continue;
			for (const visitor of [connection.visitor!, ...connection.others.values()])
				this.send(connection, visitor);
		}
	}
}

const rosterOf = (members: Members): Omit<Roster, 'slot'> => ({
	people: members.renamedPeople(),
	members: members.memberNicks(),
});

type MembersVersion = {readonly members: Members; readonly version: number};

const isCurrent = (known: MembersVersion | undefined, members: Members): boolean =>
	known?.members === members && known.version === members.version;
