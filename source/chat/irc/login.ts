import type {Credentials} from '../client/credentials.ts';
import {decodeInvitation, deriveWord, identityOfInvitation} from '../client/invitation.ts';
import {createIdentity} from '../protocol/identity.ts';
import {isWord} from '../protocol/nonce.ts';
import {toRoomName} from '../state/rooms.ts';

/** Before the word of an invitation. Many clients cut off a whole one, which has the addresses of the replicas, too. */
const shortPrefix = 'invitation-';

/**
 * Who somebody is by the password of an IRC client: the word of an identity, or an invitation, which is the password
 * from then on. Undefined if it is neither.
 */
export function credentialsOfPassword(password: string): Credentials | undefined {
	if (isWord(password)) return {identity: createIdentity(password)};
	const word = wordOf(password);
	return word === undefined ? undefined : {identity: identityOfInvitation(word), invitation: word};
}

function wordOf(invitation: string): string | undefined {
	const short = invitation.startsWith(shortPrefix) ? invitation.slice(shortPrefix.length) : '';
	if (isWord(short)) return short;
	try {
		return decodeInvitation(invitation).invitation.word;
	} catch {
		return undefined;
	}
}

/** The password for IRC clients of whoever has this invitation. */
export const shortPasswordOf = (word: string): string => `${shortPrefix}${word}`;

/** Somebody without a password, who is the same person each time. `word`: that of the gateway's own identity. */
export const credentialsOfNick = (word: string, nick: string): Credentials => ({
	identity: createIdentity(deriveWord('nick', word, toRoomName(nick))),
});
