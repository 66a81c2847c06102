/** Recognizes invitations in a member's text, so that they do not reach the readers of a room. */

/** Random base64url data. The capital letter tells it from a hash, or from the name of a file or a host. */
const data = (minLength: number): string => `(?=[a-z\\d_-]*[A-Z])[\\w-]{${minLength},}`;

/** Matches a line from `invite` or `link`, even if it was wrapped at a hyphen, and an invitation's IRC password. */
const invitation = new RegExp(`paxos-\\s*chat-\\s*\\d+-\\s*${data(40)}|invitation-[a-z2-7]{32}(?![a-z\\d])`);
const leadingData = new RegExp(`^${data(20)}`);
const unfinishedInvitation = /paxos-chat-\d+-[\w-]*$/;

/** Whether a text contains an invitation, which anybody who reads it can use. */
export const hasInvitation = (text: string): boolean => invitation.test(text);

/** Why a text with an invitation is refused outside a private conversation. */
export const invitationRefusal =
	'the text contains an invitation, which any reader could use: remove it, or send it in a private message';

/**
 * Finds invitations in a writer's consecutive messages. IRC clients, mail programs and the chat's own screen split
 * long texts, and the secret is in the last part, which has no prefix.
 */
export class InvitationFinder {
	#previous = '';

	/** Whether the next message contains an invitation, or continues one. */
	check(text: string): boolean {
		const trimmed = text.trim();
		const start = leadingData.exec(trimmed)?.[0];
		const continues = start !== undefined && unfinishedInvitation.test(this.#previous + start);
		// A part from the middle leaves the invitation unfinished.
		this.#previous = continues && start === trimmed ? 'paxos-chat-1-' : trimmed;
		return continues || hasInvitation(text);
	}
}
