import {wasNickOf} from '../../model/people/look-alikes.ts';
import {Renames} from '../../model/people/names.ts';
import type {PeopleList, Presence, Profile, RenamedPeople, Roster} from '../../model/protocol/events.ts';
import {Correspondents} from './correspondents.ts';

/**
 * The presence list, the members and their nicks, as a client knows them. The slot of `renames` never
 * decreases, so a failover to a lagging replica does not rewind it.
 */
export class KnownPeople {
	/** The presence list as received. */
	#announced: readonly Presence[] = [];
	/** The same list under the current nicks, or null until there is one. */
	present: readonly Presence[] | null = null;
	hasAllPeople = false;
	members: readonly string[] = [];
	guests: readonly string[] = [];
	hasAllNicks = false;
	profile: Profile | null = null;
	renames = new Renames();
	/** The renamed people of the latest roster, and the user's profile if it has changed their nick. */
	#renamed: RenamedPeople = {people: [], slot: 0};
	#ownRename: Profile | null = null;
	readonly correspondents = new Correspondents(() => this.renames);

	/**
	 * Updates the presence list. Users missing from an incomplete list are kept, since they may be
	 * reconnecting.
	 */
	setPeople({people, isComplete}: PeopleList): void {
		this.#announced = isComplete ? people : [...people, ...this.#missingFrom(people)];
		this.present = this.renames.presenceOf(this.#announced);
		this.hasAllPeople ||= isComplete;
	}

	#missingFrom(people: readonly Presence[]): readonly Presence[] {
		const nicks = new Set(people.map(({nick}) => this.renames.nickOf(nick)));
		return this.#announced.filter(({nick}) => !nicks.has(this.renames.nickOf(nick)));
	}

	setProfile(profile: Profile): void {
		const before = this.profile;
		this.profile = profile;
		if (profile.person !== '') this.correspondents.user = profile.person;
		if (before?.nick && profile.nick && before.person === profile.person && before.nick !== profile.nick) {
			this.#ownRename = profile;
			this.#updateRenames();
		}
	}

	/**
	 * Updates the members and the renamed people, unless they come from a replica that lags behind the last.
	 */
	setRoster(roster: Roster): void {
		if (roster.slot < this.renames.slot) return;
		this.#renamed = roster;
		this.guests = roster.guests ?? [];
		this.hasAllNicks = roster.guests !== undefined;
		this.members = roster.members.toSorted((one, other) => one.localeCompare(other));
		this.#updateRenames();
	}

	/**
	 * The roster is rate-limited, so it may report the user's own rename only after messages to the new nick.
	 */
	#updateRenames(): void {
		const {people, slot} = this.#renamed;
		const own = this.#ownRename && this.#ownRename.slot > slot ? [this.#ownRename] : [];
		const before = this.renames;
		const all = this.correspondents.withReplacedNicks([...people, ...own], this.members);
		this.renames = new Renames({people: all, slot}, wasNickOf);
		this.correspondents.onRenamesChanged(before);
		this.present &&= this.renames.presenceOf(this.#announced);
	}
}
