import {createHmac} from 'node:crypto';
import {describe, expect, test} from '@jest/globals';
import {sessionIdPattern} from '../../../source/chat/model/protocol/limits.ts';
import {newNonce, sessionIdOf} from '../../../source/chat/model/protocol/nonce.ts';
import {isRandomId} from '../../../source/common/checks.ts';
import {type Handshake, isValidProof, proofOf} from '../../../source/replication/wire/authentication.ts';

const secret = Buffer.from('a'.repeat(64), 'hex');
const handshake: Handshake = {
	version: 16,
	role: 'replica',
	cluster: 'c1',
	rules: 'r1',
	server: 0,
	serverNonce: '0'.repeat(32),
	dialer: 1,
	dialerNonce: '1'.repeat(32),
};

describe('proofOf', () => {
	test('is valid only for the end that produced it', () => {
		expect(isValidProof(proofOf(secret, 'dialer', handshake), secret, 'dialer', handshake)).toBe(true);
		expect(isValidProof(proofOf(secret, 'server', handshake), secret, 'server', handshake)).toBe(true);
		expect(isValidProof(proofOf(secret, 'dialer', handshake), secret, 'server', handshake)).toBe(false);
		expect(isValidProof(proofOf(secret, 'server', handshake), secret, 'dialer', handshake)).toBe(false);
	});

	test('is the HMAC-SHA256 of all fields of the handshake', () => {
		const names = ['dialer', 'replica', 0, 1, 'c1', 'r1', '0'.repeat(32), '1'.repeat(32)];
		const facts = ['handshake', 16, ...names];
		const expected = createHmac('sha256', secret).update(JSON.stringify(facts)).digest('hex');
		expect(proofOf(secret, 'dialer', handshake)).toBe(expected);
	});

	test('depends on secret, version, role, ids, cluster, rules and nonces', () => {
		const proof = proofOf(secret, 'dialer', handshake);
		expect(isValidProof(proof, Buffer.from('b'.repeat(64), 'hex'), 'dialer', handshake)).toBe(false);
		const others: Partial<Handshake>[] = [
			{version: 17},
			{role: 'administrator'},
			{server: 2},
			{dialer: 2},
			{dialer: null},
			{cluster: 'c2'},
			{rules: 'r2'},
			{serverNonce: '2'.repeat(32)},
			{dialerNonce: '2'.repeat(32)},
			{serverNonce: handshake.dialerNonce, dialerNonce: handshake.serverNonce},
		];
		for (const other of others)
			expect(isValidProof(proof, secret, 'dialer', {...handshake, ...other})).toBe(false);
	});

	test("depends on the server's certificate, and on every part of the storage that it vouches for", () => {
		const storage = {storageId: 's', durableRecords: 1, run: 'r'};
		const changes = [{}, {storageId: 't'}, {durableRecords: 2}, {run: 'q'}];
		const variants = [
			{},
			{certificate: 'a'},
			{certificate: 'b'},
			...changes.map(change => ({storage: {...storage, ...change}})),
		];
		expect(new Set(variants.map(each => proofOf(secret, 'dialer', {...handshake, ...each}))).size).toBe(
			variants.length,
		);
	});

	test('rejects malformed proofs without throwing', () => {
		const proof = proofOf(secret, 'dialer', handshake);
		const wrong = [
			undefined,
			null,
			7,
			'',
			[proof],
			{proof},
			proof.slice(1),
			`${proof}0`,
			`${proof}\n`,
			proof.toUpperCase(),
			'é'.repeat(64),
			'0'.repeat(64),
		];
		for (const other of wrong) expect(isValidProof(other, secret, 'dialer', handshake)).toBe(false);
	});
});

test('newNonce returns 32 hex digits that do not repeat', () => {
	const nonces = Array.from({length: 1000}, newNonce);
	expect(new Set(nonces).size).toBe(1000);
	expect(nonces.every(isRandomId)).toBe(true);
	for (const other of [
		undefined,
		null,
		0,
		'',
		'x'.repeat(32),
		'0'.repeat(31),
		'0'.repeat(33),
		['0'.repeat(32)],
	])
		expect(isRandomId(other)).toBe(false);
});

test('sessionIdOf returns the first 32 hex digits of the SHA-256 of the secret', () => {
	expect(sessionIdOf('abc')).toBe('ba7816bf8f01cfea414140de5dae2223');
	expect(sessionIdOf(newNonce())).toMatch(sessionIdPattern);
});
