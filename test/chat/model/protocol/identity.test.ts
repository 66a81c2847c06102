import {expect, test} from '@jest/globals';
import {
	createIdentity,
	deviceIdOf,
	isValidSignature,
	newWord,
	signHello,
} from '../../../../source/chat/model/protocol/identity.ts';
import {isWord} from '../../../../source/chat/model/protocol/nonce.ts';

const hello = {version: 16, cluster: 'chat', rules: 'r', server: 1, serverNonce: 'ab'.repeat(16)};

test('the same word always derives the same key', () => {
	const identity = createIdentity('a'.repeat(32));
	expect(createIdentity(identity.word).publicKey).toBe(identity.publicKey);
	expect(identity.publicKey).toMatch(/^[\w-]{43}$/);
	expect(deviceIdOf(identity.publicKey)).toMatch(/^[0-9a-f]{32}$/);
	expect(createIdentity().publicKey).not.toBe(identity.publicKey);
	expect(isWord(newWord())).toBe(true);
	expect(isWord('A'.repeat(32))).toBe(false);
});

test('a signature is valid for one key, one replica and one connection', () => {
	const identity = createIdentity();
	const signature = signHello(identity, hello);
	expect(isValidSignature(identity.publicKey, signature, hello)).toBe(true);
	expect(isValidSignature(createIdentity().publicKey, signature, hello)).toBe(false);
	for (const change of [
		...[{version: 17}, {cluster: 'other'}, {rules: 's'}, {server: 2}, {serverNonce: ''}],
		{certificate: 'other'},
	])
		expect(isValidSignature(identity.publicKey, signature, {...hello, ...change})).toBe(false);
	for (const invalid of ['', 'x', '=', 'é'.repeat(43)]) {
		expect(isValidSignature(invalid, signature, hello)).toBe(false);
		expect(isValidSignature(identity.publicKey, invalid, hello)).toBe(false);
	}
});
