import type {Slot} from '../../../consensus/index.ts';
import type {Profile, Roster} from '../../model/protocol/events.ts';
import type {Members} from '../../model/state/members.ts';
import type {Principal} from './admission.ts';
import {ChangeSender} from './change-sender.ts';
import type {ClientConnection} from './client-connection.ts';
import type {ClientNetwork} from './client-network.ts';
import type {EndpointLimits} from './limits.ts';

/** The longest pause between rosters that only spares clients the work of rebuilding theirs. */
const maxRebuildPauseMs = 200;

type ProfilePublisherOptions = {
	readonly limits: Pick<EndpointLimits, 'listCharactersPerMs'>;
	readonly network: Pick<ClientNetwork, 'publish'>;
	/** Returns the current replicated state. Do not cache the result: a state transfer replaces the object. */
	readonly chat: () => {readonly members: Members};
	readonly appliedSlot: () => Slot;
};

/** Tells each client which person its devices act as, and all clients who owns a nick or has a new one. */
export class ProfilePublisher {
	readonly #options: ProfilePublisherOptions;
	/** The profile that was last sent for each principal. `text` is its JSON, without the slot. */
	readonly #sent = new WeakMap<
		Principal,
		{readonly text: string; readonly renameToken: object | undefined}
	>();
	/** The oldest roster that a client may have; undefined until the first client is greeted. */
	#rosterVersion: MembersVersion | undefined;
	/** The latest roster with the guests, and the latest without them. */
	readonly #latest = new Map<boolean, MembersVersion & {readonly roster: Roster}>();
	readonly #rosterSender: ChangeSender<'roster'>;
	#profilesVersion: MembersVersion | undefined;
	#pausedUntil = 0;

	constructor(options: ProfilePublisherOptions) {
		this.#options = options;
		this.#rosterSender = new ChangeSender('roster', options.network);
	}

	/** Returns a principal's profile, or undefined if it has not changed since the last call. */
	changedProfileOf(principal: Principal): Profile | undefined {
		const {appliedSlot, chat} = this.#options;
		const {members} = chat();
		const {device, person} = principal;
		const profile = {
			...members.namesOf(person),
			device,
			devices: members.devicesOf(person),
			isChatOpen: principal.isChatOpen === true,
		};
		const text = JSON.stringify(profile);
		// A rename that was undone leaves the same text, but the client that requested it has taken the new nick.
		const renameToken = members.renameTokenOf(person);
		const sent = this.#sent.get(principal);
		if (text === sent?.text && renameToken === sent.renameToken) return undefined;
		this.#sent.set(principal, {text, renameToken});
		return {...profile, slot: appliedSlot()};
	}

	/** Sends the profile of a principal on this connection if it has changed. */
	send({socket}: ClientConnection, principal: Principal): void {
		const profile = this.changedProfileOf(principal);
		if (profile) socket.emit('profile', profile);
	}

	/** Sends the roster to a client that has just completed the handshake. */
	greet(connection: ClientConnection): void {
		const {members} = this.#options.chat();
		this.#rosterVersion ??= rosterVersionOf(members, true);
		this.#rosterSender.greet(connection, this.#roster(connection.takesGuests));
	}

	/**
	 * Sends the roster to the clients if it has changed. Returns false if it is delayed in order to limit the
	 * traffic. `now` is in milliseconds on a monotonic clock.
	 */
	publishRoster(connections: Iterable<ClientConnection>, now: number): boolean {
		const {chat, limits} = this.#options;
		const {members} = chat();
		// Compare versions rather than contents: a client may have been greeted between a change and its
		// reversal.
		const current = rosterVersionOf(members, true);
		if (!this.#rosterVersion || isSame(this.#rosterVersion, current)) return true;
		if (now < this.#pausedUntil) return false;
		const clients = [...connections].filter(({role}) => role === 'client');
		let sendMs = 0;
		let rebuildMs = 0;
		for (const [withGuests, group] of Map.groupBy(clients, ({takesGuests}) => takesGuests)) {
			const roster = this.#roster(withGuests);
			const characters = this.#rosterSender.send(group, roster);
			if (characters === 0) continue;
			sendMs += characters / limits.listCharactersPerMs;
			rebuildMs += (JSON.stringify(roster).length * group.length) / limits.listCharactersPerMs;
		}

		this.#pausedUntil = now + Math.max(sendMs, Math.min(rebuildMs, maxRebuildPauseMs));
		this.#rosterVersion = current;
		return true;
	}

	/** Returns the same roster until it changes, so that all clients can be sent the same changes. */
	#roster(withGuests: boolean): Roster {
		const {appliedSlot, chat} = this.#options;
		const {members} = chat();
		const current = rosterVersionOf(members, withGuests);
		const latest = this.#latest.get(withGuests);
		if (latest && isSame(latest, current)) return latest.roster;
		const roster = {
			people: members.renamedPeople(),
			members: members.memberNicks(),
			...(withGuests && {guests: members.guestNicks()}),
			slot: appliedSlot(),
		};
		this.#latest.set(withGuests, {...current, roster});
		return roster;
	}

	/** Sends the profiles that have changed. Call periodically, and before publishing messages. */
	publishProfiles(connections: Iterable<ClientConnection>): void {
		const {members} = this.#options.chat();
		const current = {members, version: members.version};
		if (isSame(this.#profilesVersion, current)) return;
		this.#profilesVersion = current;
		for (const connection of connections) {
			if (connection.role !== 'client') continue;
			for (const principal of [connection.principal!, ...connection.others.values()])
				this.send(connection, principal);
		}
	}
}

type MembersVersion = {readonly members: Members; readonly version: number};

const rosterVersionOf = (members: Members, withGuests: boolean): MembersVersion => ({
	members,
	version: members.rosterVersion + (withGuests ? members.guestsVersion : 0),
});

const isSame = (known: MembersVersion | undefined, {members, version}: MembersVersion): boolean =>
	known?.members === members && known.version === version;
