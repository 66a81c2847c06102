import type {Credentials} from '../chat/client/credentials.ts';
import {decodeInvitation, identityOfInvitation, identityOfNick} from '../chat/client/invitation.ts';
import {createIdentity} from '../chat/protocol/identity.ts';
import {isWord} from '../chat/protocol/nonce.ts';
import {attempt} from '../common/system-errors.ts';

/**
 * Prefix of the short form of an invitation. Many clients truncate the full form, which includes the
 * replicas' addresses.
 */
const shortPrefix = 'invitation-';

/**
 * Derives credentials from an IRC password, which is either an identity's secret or an invitation. An
 * invitation keeps working as the password after it is redeemed. Returns undefined for any other password,
 * including a link.
 */
export function credentialsOfPassword(password: string): Credentials | undefined {
	if (isWord(password)) return {identity: createIdentity(password)};
	const word = wordOf(password);
	return word === undefined ? undefined : {identity: identityOfInvitation(word), invitation: word};
}

function wordOf(invitation: string): string | undefined {
	const short = invitation.startsWith(shortPrefix) ? invitation.slice(shortPrefix.length) : '';
	if (isWord(short)) return short;
	const decoded = attempt(() => decodeInvitation(invitation).invitation);
	return decoded?.isLink ? undefined : decoded?.word;
}

/** Returns the short IRC password for an invitation token. */
export const shortPasswordOf = (word: string): string => `${shortPrefix}${word}`;

/**
 * Derives a stable identity for a passwordless client from its nick and the gateway's identity secret `word`.
 */
export const credentialsOfNick = (word: string, nick: string): Credentials => ({
	identity: identityOfNick(word, nick),
});
