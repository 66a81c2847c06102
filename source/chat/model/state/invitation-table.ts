import type {Name} from './name-table.ts';
import {foldName} from './rooms.ts';
import type {Access, Denial} from './types.ts';

/** How long a link that a person makes for their own next device stays valid. */
export const linkValidForMs = 3_600_000;
const maxInvitations = 1000;
const maxLinksPerPerson = 4;

type Token = {
	/** The hash of the secret word. */
	readonly hash: string;
	/** When it was made, in Unix milliseconds. */
	readonly madeAt: number;
	readonly validForMs: number;
	/** The person who redeemed the invitation, or the device that redeemed the link; null if it is unused. */
	readonly usedBy: string | null;
};

/** An invitation for a new member or for readers. */
export type NamedInvitation = Token & {readonly access: Access; readonly name: Name};

/** An invitation for one more device of an existing person. */
type Link = Token & {
	readonly access: 'link';
	readonly person: string;
	/** The device that made the link, or null if an operator did. */
	readonly madeBy: string | null;
};

export type StoredInvitation = NamedInvitation | Link;

/** Returns why an invitation or a link cannot be redeemed at `time`, or undefined if it can. */
export function invitationDenial(invitation: Token, time: number): Denial | undefined {
	if (invitation.usedBy !== null) return 'invitationUsed';
	// Also reject an invitation dated far in the future by wrong clocks, which would stay valid for too long.
	return Math.abs(time - invitation.madeAt) <= invitation.validForMs ? undefined : 'invitationExpired';
}

/**
 * The part of the replicated state that holds invitations and links. Each person's links have their own
 * limit, so that a flood of them evicts nobody else's.
 */
export class InvitationTable {
	readonly #byHash = new Map<string, StoredInvitation>();
	readonly #named = new Map<string, NamedInvitation>();
	/** The links by person and hash. */
	readonly #links = new Map<string, Map<string, Link>>();

	constructor(from: readonly StoredInvitation[]) {
		for (const invitation of from) this.#set(invitation);
	}

	/** Returns all invitations and links, oldest first. */
	state(): StoredInvitation[] {
		return [...this.#byHash.values()];
	}

	get(hash: string | null): StoredInvitation | undefined {
		return hash === null ? undefined : this.#byHash.get(hash);
	}

	issuedFor(nameKey: string): readonly NamedInvitation[] {
		return [...this.#named.values()].filter(({name}) => name.key === nameKey);
	}

	/** Like `NameTable.spelledLike`, for the names of the unused invitations for new members. */
	spelledLike(nick: string): readonly Name[] {
		const spelling = foldName(nick);
		return [...this.#named.values()]
			.filter(
				({access, name, usedBy}) => usedBy === null && access !== 'read' && foldName(name.nick) === spelling,
			)
			.map(({name}) => name);
	}

	linksOf(person: string): readonly Link[] {
		return [...(this.#links.get(person)?.values() ?? [])];
	}

	/** Whether an invitation for a new member holds a matching name at `time`. */
	reserves(matches: (name: Name) => boolean, time: number): boolean {
		return [...this.#named.values()].some(
			each => matches(each.name) && each.access !== 'read' && !invitationDenial(each, time),
		);
	}

	/** Adds an entry. At the limit, it replaces the oldest one that is used or expired, or else the oldest. */
	add(invitation: StoredInvitation): void {
		const isLink = invitation.access === 'link';
		const others = isLink ? this.linksOf(invitation.person) : [...this.#named.values()];
		if (others.length >= (isLink ? maxLinksPerPerson : maxInvitations))
			this.remove([others.find(each => invitationDenial(each, invitation.madeAt)) ?? others[0]!]);
		this.#set(invitation);
	}

	redeem(invitation: StoredInvitation, usedBy: string): void {
		this.#set({...invitation, usedBy});
	}

	remove(invitations: readonly StoredInvitation[]): void {
		for (const invitation of invitations) {
			this.#byHash.delete(invitation.hash);
			this.#named.delete(invitation.hash);
			if (invitation.access !== 'link') continue;
			const links = this.#links.get(invitation.person)!;
			links.delete(invitation.hash);
			if (links.size === 0) this.#links.delete(invitation.person);
		}
	}

	#set(invitation: StoredInvitation): void {
		this.#byHash.set(invitation.hash, invitation);
		if (invitation.access === 'link') {
			const links = this.#links.get(invitation.person) ?? new Map<string, Link>();
			this.#links.set(invitation.person, links.set(invitation.hash, invitation));
		} else this.#named.set(invitation.hash, invitation);
	}
}
