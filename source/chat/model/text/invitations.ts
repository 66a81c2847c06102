/** Recognizes invitations and tickets in a member's text, so that they do not reach its readers. */
import {holdsToken, wrappedWord} from './pasted-token.ts';

/** Random base64url data. The capital letter tells it from a hash, or from the name of a file or a host. */
const data = (minLength: number): string => `(?=[a-z\\d_-]*[A-Z])[\\w-]{${minLength},}`;

/** Matches the password that `invite --irc` prints. */
export const ircPassword = /invitation-[a-z2-7]{32}(?![a-z\d])/;
/**
 * Matches the start of a line from `invite` or `link`, whose rest may be missing, and an invitation's IRC
 * password.
 */
const invitation = new RegExp(`paxos-\\s*chat-\\s*\\d+-\\s*${data(40)}|${ircPassword.source}`);
const leadingData = new RegExp(`^${data(20)}`);
/** Matches the start of a line from `ticket`. */
const ticket = new RegExp(`paxos-\\s*chat-\\s*SECRET-\\s*\\d+-\\s*${data(20)}`);

/** Whether a text contains an invitation, which anybody who reads it can use. */
export const hasInvitation = (text: string): boolean =>
	invitation.test(text) || holdsToken(text, 'invitation');

/** A kind of line that must not be published. */
type Credential = {
	readonly isIn: (text: string) => boolean;
	/** How such a line starts. */
	readonly prefix: string;
	/** Matches a text whose end may be continued in the next message. */
	readonly unfinished: RegExp;
	readonly refusal: string;
	readonly isAllowedInPrivate: boolean;
};

const credentials: readonly Credential[] = [
	{
		isIn: text => ticket.test(text) || holdsToken(text, 'ticket'),
		prefix: 'paxos-chat-SECRET-1-',
		unfinished: /paxos-chat-SECRET-\d+-[\w-]*$/,
		refusal:
			"the text contains a ticket, which holds the cluster's secret: give it to `paxos-chat enroll` only",
		// The log and its backups would keep a secret that never expires.
		isAllowedInPrivate: false,
	},
	{
		isIn: hasInvitation,
		prefix: 'paxos-chat-1-',
		unfinished: /paxos-chat-\d+-[\w-]*$/,
		refusal:
			'the text contains an invitation, which any reader could use: remove it, or send it in a private message',
		isAllowedInPrivate: true,
	},
];

/**
 * Returns why a text must not be published if it contains an invitation or a ticket, and otherwise undefined.
 */
export const credentialRefusal = (text: string): string | undefined =>
	credentials.find(({isIn}) => isIn(text))?.refusal;

/**
 * Finds invitations and tickets in a writer's consecutive messages. IRC clients, mail programs and the chat's
 * own screen split long texts, and the secret may be in a later part, which has no prefix.
 */
export class CredentialFinder {
	#previous = '';

	/**
	 * Returns why the next message is refused if it contains such a line or continues one, and otherwise
	 * undefined.
	 */
	check(text: string, isPrivate: boolean): string | undefined {
		// Each line of a quotation starts with a mark.
		const trimmed = text.replace(/^[^\w-]+/, '').trimEnd();
		const start = leadingData.exec(trimmed)?.[0];
		const continued =
			start === undefined
				? undefined
				: credentials.find(({unfinished}) => {
						const at = (this.#previous + start).search(unfinished);
						return at !== -1 && at < this.#previous.length;
					});
		// A part from the middle leaves the line unfinished.
		this.#previous = continued && start === trimmed ? continued.prefix : trimmed;
		if (!continued && !text.includes('invitation-') && !wrappedWord.test(text)) return undefined;
		const refused = credentials.filter(({isAllowedInPrivate}) => !(isPrivate && isAllowedInPrivate));
		return refused.find(each => each === continued || each.isIn(text))?.refusal;
	}
}
