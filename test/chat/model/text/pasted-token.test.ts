import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {decodeTicket, encodeTicket} from '../../../../source/chat/admin/enrollment/ticket.ts';
import {parseConfig} from '../../../../source/chat/model/configuration/config.ts';
import {decodeInvitation, encodeInvitation} from '../../../../source/chat/model/people/invitation.ts';
import {newWord} from '../../../../source/chat/model/protocol/identity.ts';
import {CredentialFinder, credentialRefusal} from '../../../../source/chat/model/text/invitations.ts';
import {credentialsOfPassword, shortPasswordOf} from '../../../../source/irc/login.ts';

const config = '{"f": 0, "replicas": [{"id": 0, "host": "127.0.0.1", "port": 7100}]}';
const invitationOf = (nick: string) =>
	encodeInvitation(parseConfig(config, 'cluster.json'), {
		cluster: '0'.repeat(32),
		word: 'a'.repeat(32),
		nick,
	});
const ticketOf = (name: string) => encodeTicket({secret: Buffer.alloc(32, name), config});

describe.each([
	['invitation', invitationOf, decodeInvitation, ticketOf],
	['ticket', ticketOf, decodeTicket, invitationOf],
])('a pasted %s', (kind, encode, decode, encodeOther) => {
	test.each<[string, (line: string) => string]>([
		['in backticks', line => `\`${line}\``],
		['in typographic quotes', line => `“${line}”`],
		['in a sentence', line => `Install paxos-chat-1.0.0-linux, and use ${line}. See you there`],
		['wrapped over quoted lines', line => `Ann wrote:\r\n${line.replaceAll(/.{1,9}/g, '> > $&\r\n')}Bye`],
		['with the escapes of Markdown', line => `**${line.replaceAll(/[_-]/g, '\\$&')}**`],
		['twice', line => `${line}\n> ${line}`],
		['between incomplete copies', line => `${line.slice(0, 50)}\n${line}\n${line.slice(0, 50)}`],
		['beside the other kind', line => `${encodeOther('eve')} ${line} ${encodeOther('eve')}`],
	])('is found %s', (_, embed) => {
		// The length decides how many bits of the last character are used.
		for (const line of ['b', 'bo', 'bob', 'bobz'].map(name => encode(name)))
			expect(decode(embed(line))).toEqual(decode(line));
	});

	test('cannot be published in any form in which it is found', () => {
		const separator = fc.constantFrom('\n', '\r\n> ', ' ', '\\', '\u200b', '`\n`');
		const name = fc.stringMatching(/^[a-z]{1,12}$/);
		const width = fc.integer({min: 1, max: 80});
		fc.assert(
			fc.property(name, fc.lorem(), width, separator, fc.lorem(), (name, before, width, separator, after) => {
				const line = encode(name);
				const text = `${before}: ${line} ${after}`.replaceAll(
					new RegExp(`.{${width}}`, 'g'),
					`$&${separator}`,
				);
				expect(decode(text)).toEqual(decode(line));
				expect(credentialRefusal(text)).toContain(kind);
			}),
			{seed: 1},
		);
	});

	test('cannot be published as quoted lines, one in each message', () => {
		const finder = new CredentialFinder();
		const [first, ...rest] = `${'so '.repeat(15)}${encode('bob')}`.match(/.{20,72}/g)!;
		finder.check(`> ${first}`, false);
		expect(rest).not.toEqual([]);
		for (const line of rest) expect(finder.check(`> ${line}`, false)).toContain(kind);
	});

	test.each(['`paxos-chat-2027-01-05T1200.tar` is the backup', 'paxos-chat-0-CrashLoopBackOff again'])(
		'is not seen at the start of %s',
		text => expect(new CredentialFinder().check(text, false)).toBeUndefined(),
	);

	test('is ambiguous beside a different one', () => {
		expect(() => decode(`${encode('bob')} or ${encode('eve')}`)).toThrow(
			`the text holds several different ${kind}s: give only one`,
		);
	});

	test('is not completed by the words that follow it', () => {
		expect(() => decode(`${encode('bob').slice(0, -3)}. See you there`)).toThrow('incomplete or mistyped');
	});
});

test('an invitation is an IRC password even with punctuation around it', () => {
	const word = newWord();
	expect(credentialsOfPassword(`\`${shortPasswordOf(word)}\`.`)?.invitation).toBe(word);
});

test.each(['paxos-chat-1-', 'paxos-chat-SECRET-1-'])('prose about %s can be published', prefix => {
	const placeholder = fc.constantFrom('', '…', '...', 'XXXX', '<DATA>');
	const prose = fc.mixedCase(fc.lorem({mode: 'sentences', maxCount: 9}));
	fc.assert(
		fc.property(placeholder, prose, (placeholder, prose) => {
			expect(credentialRefusal(`Paste ${prefix}${placeholder} Then ${prose}`)).toBeUndefined();
		}),
		{seed: 1},
	);
});
