import type {LinkedDevice} from '../state/device-table.ts';

/** What an invitation admits: a member, readers, a gateway, a person's next device, or one after losing all. */
export const invitationKinds = ['write', 'read', 'gateway', 'link', 'recovery'] as const;

export type ListedMember = {
	readonly person: string;
	/** Null if the member has no name yet. */
	readonly nick: string | null;
	readonly isGateway: boolean;
	/** Oldest first; empty during a recovery. */
	readonly devices: readonly LinkedDevice[];
};

/** An invitation that can still be used. */
export type OpenInvitation = {
	/** The invited name or, for a link, the nick of its person. */
	readonly name: ListedMember['nick'];
	readonly kind: (typeof invitationKinds)[number];
	/** In Unix milliseconds. */
	readonly expiresAt: number;
};

/** Who has access to a chat, or can get it. Only operators may see this. */
export type MemberList = {
	readonly members: readonly ListedMember[];
	readonly invitations: readonly OpenInvitation[];
};
