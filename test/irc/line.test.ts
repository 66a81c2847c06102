import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {maxLineBytes, parseLine, splitText} from '../../source/irc/line.ts';
import {invitationTo, roomEnvelopeOf, type TagOptions, toLines, toText} from '../../source/irc/messages.ts';
import {SharedLines} from '../../source/irc/shared-lines.ts';

test.each([
	['nick alice', 'NICK', ['alice']],
	[':old!u@h PRIVMSG #main :hello  world :)', 'PRIVMSG', ['#main', 'hello  world :)']],
	['@time=x;a=b :p  USER  a 0 * :Alice A', 'USER', ['a', '0', '*', 'Alice A']],
	['PRIVMSG #main :', 'PRIVMSG', ['#main', '']],
	['PING', 'PING', []],
	[
		'PRIVMSG #a :\u0002bold\u000f, \u000304,12red\u0003, \u0004ff0000too',
		'PRIVMSG',
		['#a', 'bold, red, too'],
	],
])('parses %s', (line, command, parameters) => {
	expect(parseLine(line)).toEqual({command, parameters});
});

test('a line without a command is ignored', () => {
	for (const line of ['', '   ', ':prefix ', '@tag ']) expect(parseLine(line)).toBeUndefined();
});

test('long texts are split losslessly, between words where possible', () => {
	expect(splitText('one two three', 8)).toEqual(['one two ', 'three']);
	expect(splitText('one twos three', 8)).toEqual(['one twos', ' three']);
	fc.assert(
		fc.property(fc.string({unit: 'binary', maxLength: 300}), fc.integer({min: 8, max: 60}), (text, bytes) => {
			const wellFormed = text.toWellFormed();
			const parts = splitText(wellFormed, bytes);
			expect(parts.join('')).toBe(wellFormed);
			for (const part of parts) expect(Buffer.byteLength(part)).toBeLessThanOrEqual(bytes);
		}),
	);
});

const messageOf = (text: string) => ({
	position: 1,
	slot: 1,
	client: 'c',
	sequence: 1,
	author: '',
	nick: 'alice',
	text,
	at: Date.UTC(2026, 0, 2),
});

const plain = {hasTime: false, hasIds: false, foundings: []};
const linesOf = (message: ChatMessage, tags: TagOptions = plain) =>
	toLines(message, tags, roomEnvelopeOf(message));

test('a message keeps the joiners that spell its words', () => {
	const text = 'نامه\u200cای ශ්\u200dරී';
	expect(linesOf(messageOf(text))).toContain(text);
});

test('a message becomes valid IRC lines, with a time tag for clients that request it', () => {
	expect(linesOf(messageOf('one\ntwo'))).toBe(
		':alice!chat@paxos/alice PRIVMSG #main :one\r\n:alice!chat@paxos/alice PRIVMSG #main :two\r\n',
	);
	expect(linesOf(messageOf('hi'), {hasTime: true, hasIds: true, foundings: []})).toMatch(
		/^@time=2026-01-02T00:00:00\.000Z;msgid=1 :alice!/,
	);
	expect(linesOf(messageOf('* alice waves'))).toContain(':\u0001ACTION waves\u0001\r\n');
	const hostile = linesOf(messageOf('a\r\u0000b\u0001\nQUIT\n'));
	for (const line of hostile.split('\r\n').slice(0, -1)) expect(line).toMatch(/^:alice!.* PRIVMSG #main :/);
	expect(hostile).not.toMatch(/[\u0000\u0001]/);
	for (const line of linesOf(messageOf('é'.repeat(2048))).split('\r\n'))
		expect(Buffer.byteLength(line) + 2).toBeLessThanOrEqual(maxLineBytes);
});

test("a CTCP ACTION is converted to the chat's action format", () => {
	expect(toText('alice', '\u0001ACTION waves\u0001')).toBe('* alice waves');
	expect(toText('alice', '\u0001VERSION\u0001')).toBeUndefined();
	expect(toText('alice', 'hi')).toBe('hi');
});

test('a cleared topic is sent as empty', () => {
	const message = {...messageOf(' '), target: {room: '#ops', isTopic: true}} as const;
	expect(linesOf(message)).toBe(':alice!chat@paxos/alice TOPIC #ops :\r\n');
});

test('invitations and notices are sent as INVITE and NOTICE', () => {
	const invitation = {...messageOf(invitationTo('alice', '#ops')), target: {room: '@bob', readers: []}};
	expect(toLines(invitation, plain, {...roomEnvelopeOf(invitation), to: 'bob'})).toBe(
		':alice!chat@paxos/alice INVITE bob #ops\r\n',
	);
	expect(linesOf({...invitation, target: {room: '#dev'}})).toContain('ACTION invites you to #ops');
	const notice = {...messageOf('done'), target: {isNotice: true}} as const;
	expect(linesOf(notice)).toBe(':alice!chat@paxos/alice NOTICE #main :done\r\n');
});

test("SharedLines formats messages once and omits each client's own", () => {
	const messages = ['é', 'b', 'c', 'd'].map((text, index) => ({...messageOf(text), client: 'xyxz'[index]!}));
	let count = 0;
	const lines = new SharedLines(messages, ({text}) => {
		count++;
		return `${text};`;
	});
	const textFor = (...clients: readonly string[]) => Buffer.concat(lines.without(clients)).toString();
	expect(['x', 'y', 'z', 'other'].map(client => textFor(client))).toEqual([
		'b;d;',
		'é;c;d;',
		'é;b;c;',
		'é;b;c;d;',
	]);
	expect(textFor('z', 'x')).toBe('b;');
	expect(count).toBe(messages.length);
});
