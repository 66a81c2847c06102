import {invitationDenial, type NamedInvitation, type StoredInvitation} from './invitation-table.ts';
import type {Denial, Opener} from './types.ts';

/** How many new nicks a person can take after their first. A recovery restarts the count. */
export const maxRenames = 7;
export const maxDevices = 8;

/** The sender of a request, as the replicated state knows them. */
export type Asker =
	| {readonly kind: 'removed'}
	| {
			/**
			 * The asker's rights. A non-member is an `operator` with the cluster secret, `admitted` in an open
			 * chat, and otherwise `uninvited`.
			 */
			readonly kind: 'member' | 'operator' | 'admitted' | 'uninvited';
			readonly person: string;
			readonly hasNick: boolean;
			readonly renames: number;
	  };

/** The facts that the replicated state has about a request to open a session. */
type Facts = {
	readonly asker: Asker;
	/** The requested name. It is `taken` if it is reserved, retired or another person's. */
	readonly name: 'own' | 'free' | 'taken';
	/** The invitation or link that was presented, if it exists. */
	readonly invitation: StoredInvitation | undefined;
	/** The time of the slot, in Unix milliseconds. */
	readonly time: number;
};

/** The effect of opening a session: none, a new nick, or membership under the name of an invitation. */
type Grant = {readonly person: string} & (
	| {readonly effect: 'none' | 'setNick'}
	| {readonly effect: 'redeem'; readonly invitation: NamedInvitation}
);

/** Decides whether a session may be opened, and with what effect. See "Nicks" in docs/chat-protocol.md. */
export function authorize(opener: Opener, {asker, name, invitation, time}: Facts): Grant | Denial {
	if (asker.kind === 'removed') return 'deviceRemoved';
	const {person, hasNick} = asker;
	const isNew = asker.kind === 'uninvited' || !hasNick;
	if (asker.kind === 'uninvited') {
		if (!invitation) return opener.invitation === null ? 'notMember' : 'invitationUnknown';
		const denial = invitationDenial(invitation, time);
		if (denial) return denial;
		if (invitation.access === 'read') return 'readOnly';
	}

	if (invitation?.access === 'link') {
		// Only `addDevice` redeems a link. Its holder must not become a person of their own by mistake.
		if (isNew) return 'invitationIsLink';
	} else if (invitation && invitation.access !== 'read' && !invitationDenial(invitation, time)) {
		// An invitation is redeemed even in an open chat, which may be closed later.
		const isRedeemed = opener.claimsName ? opener.nameKey === invitation.name.key : isNew;
		if (isRedeemed) return {person, effect: 'redeem', invitation};
		if (isNew) return 'notInvitedName';
	}

	if (!opener.claimsName) return {person, effect: 'none'};
	if (hasNick && opener.intent !== 'rename') return name === 'own' ? {person, effect: 'none'} : 'otherName';
	if (name === 'taken') return 'nameTaken';
	return name === 'free' && asker.renames >= maxRenames ? 'tooManyRenames' : {person, effect: 'setNick'};
}
