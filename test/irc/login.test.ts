import {expect, test} from '@jest/globals';
import {identityOfNick} from '../../source/chat/model/people/invitation.ts';
import {newWord} from '../../source/chat/model/protocol/identity.ts';
import {credentialsOfPassword, shortPasswordOf} from '../../source/irc/login.ts';

test('a password that somebody has made up yields no key, since others could guess it', () => {
	for (const password of ['', 'hunter2', 'invitation-', 'invitation-hunter2'])
		expect(credentialsOfPassword(password)).toBeUndefined();
});

test("a client without a password gets a key that depends on both its nick and its gateway's secret", () => {
	const [own, other] = [newWord(), newWord()];
	const logins = [identityOfNick(own, 'ann'), identityOfNick(own, 'bob'), identityOfNick(other, 'ann')];
	expect(new Set(logins.map(({publicKey}) => publicKey)).size).toBe(3);
});

test("each invitation's password yields a key of its own", () => {
	const keyOf = () => credentialsOfPassword(shortPasswordOf(newWord()))!.identity.publicKey;
	expect(keyOf()).not.toBe(keyOf());
});
