import {expect, test} from '@jest/globals';
import {decodeLogLines, encodeLogLine, type LogLine} from '../../../../source/chat/model/state/log-lines.ts';
import {latestLogVersion} from '../../../../source/chat/model/state/log-version.ts';
import {findText, withoutTexts} from '../../../../source/chat/model/state/redaction.ts';
import {
	decodeState,
	encodeState,
	type StateContent,
} from '../../../../source/chat/model/state/state-codec.ts';

const head = {position: 3, slot: 4};
const opener = {
	claimsName: true,
	device: 'a'.repeat(32),
	nameKey: 'ann',
	standing: 'none' as const,
	invitation: null,
};
const sender = {client: 'c', nonce: 'nonce', nick: 'ann\u200b'};
const {device, nameKey} = opener;
const person = device;
const voters = [{id: 2, storageId: '0a'.repeat(16)}];
const state: StateContent = {
	sessions: [
		{
			client: 'a',
			session: 1,
			nonce: 'n',
			sequence: 2,
			position: 3,
			slot: 4,
			denial: 'notAuthor',
			nick: 'ann',
			writer: {kind: 'person', person: 'a11', device: 'd1', nameKey: 'ann', standing: 'none'},
			isRegular: true,
		},
	],
	evictedThrough: 6,
	configuration: {epoch: 1, voters},
	members: {
		members: [['b0b', 0, 1]],
		strangers: [['a11', 8, 0]],
		names: {owned: [['b0b', [{key: 'bob', nick: 'Bob'}]]], retired: [{key: 'dan', nick: 'Dan'}]},
		gateways: ['b0b'],
		renamed: ['b0b'],
		devices: {people: [], retired: ['01d'], unlinked: [], detached: [['e5e', 'e6e']]},
		denials: [['c1/n1', 'nameTaken']],
		recentRenames: ['c1/n0'],
		invitations: [
			{
				hash: 'c0de',
				access: 'read',
				madeAt: 5000,
				validForMs: 1000,
				name: {key: 'bob', nick: 'Bob'},
				usedBy: null,
			},
		],
	},
	replicas: {slot: 0, places: [], nextId: 0},
	logVersion: {version: 17, slot: 3},
	foundings: [{id: '9f86d081884c7d65', after: 2}],
	rooms: [{name: '#ops', topic: 'release', topicBy: 'ann', topicAt: 900, position: 2}],
	redacted: [[3, 'ann']],
	changes: [
		['c1/n0', 2],
		['c1/n1', 'nameTaken'],
	],
	revoked: ['e4e'],
	references: {
		edits: [[1, [2]]],
		reactions: [[1, [{position: 4, nick: 'bob', emoji: 'tada', person: 'b0b'}]]],
		erased: [3],
	},
};

test('each kind of line round-trips, as one line of printable characters', () => {
	const lines: LogLine[] = [
		{...head, declined: {client: 'c', sequence: 2, denial: 'notAuthor'}},
		{
			...head,
			client: 'c',
			sequence: 1,
			author: person,
			nick: 'n',
			text: 'a\nb',
			at: 5,
			target: {room: '#ops'},
		},
		{...head, at: 5, request: {...sender, type: 'openSession', opener}},
		{
			...head,
			at: 5,
			request: {
				...sender,
				type: 'invite',
				device,
				nameKey,
				invitation: person,
				access: 'read',
				validForMs: 9,
			},
		},
		{...head, at: 5, request: {...sender, type: 'revoke', device, nameKey}},
		{...head, at: 5, request: {...sender, type: 'redact', device, position: 2}},
		{
			...head,
			at: 5,
			request: {...sender, type: 'changeReplicas', device, places: [{id: 0, host: 'a', port: 1}], after: 0},
		},
		{...head, endSession: 'c'},
		{...head, evicted: ['c', 'd']},
		{...head, epoch: 2, voters},
		{...head, logVersion: 17},
		{...head, logVersion: 21, founding: '9f86d081884c7d65'},
		{...head, state},
		{...head, noOp: true},
	];
	const text = lines.map(encodeLogLine).join('');
	expect(text).toMatch(/^(?:\{"position":3,"slot":4,[ -~]+\}\n){14}$/);
	expect(decodeLogLines(text)).toEqual(lines);
});

test('a topic set before the log begins can be redacted in the state line', () => {
	const topic = 'say "topic":"hunter2\\","topicBy":"eve", größer';
	const rooms = [
		{...state.rooms[0]!, topic},
		{...state.rooms[0]!, position: 7},
	];
	const line = Buffer.from(encodeLogLine({...head, state: {...state, rooms}}));
	const texts = [findText(line, 100, 2)!];
	const [redacted] = decodeLogLines(withoutTexts(line, 100, {texts}).toString()) ?? [];
	const blank = expect.stringMatching(/^ {20,}$/);
	expect(redacted).toEqual({...head, state: {...state, rooms: [{...rooms[0], topic: blank}, rooms[1]]}});
	expect(findText(line, 100, 3)).toBeUndefined();
});

test.each([
	'',
	'null',
	'[]',
	'"text"',
	'{"position":3',
	'{"position":3,"slot":4}',
	'{"position":3,"slot":-4,"noOp":true}',
	'{"position":3,"slot":4,"noOp":false}',
	'{"position":3,"slot":4,"endSession":1}',
	'{"position":3,"slot":4,"evicted":[1]}',
	'{"position":3,"slot":4,"at":1}',
	'{"position":3,"slot":4,"at":1,"openSession":{"client":"c","nick":"n"}}',
	'{"position":3,"slot":4,"at":1,"openSession":{"client":"c","nick":"n","nonce":"x","person":"y"}}',
	'{"position":3,"slot":4,"epoch":1,"voters":[{"id":1}]}',
	'{"position":3,"slot":4,"state":{}}',
	`{"position":3,"slot":4,"logVersion":${latestLogVersion + 1}}`,
	'{"position":3,"slot":4,"text":"t"}',
])('an invalid line is refused: %s', line => {
	expect(decodeLogLines(`${encodeLogLine({...head, noOp: true})}${line}\n`)).toBeUndefined();
});

const plain = encodeState(state);
const row: readonly unknown[] = plain.sessions[0]!;
test.each([
	undefined,
	[],
	{...plain, sessions: undefined},
	{...plain, sessions: [{}]},
	{...plain, sessions: [row.slice(1)]},
	{...plain, sessions: [[...row, 5]]},
	{...plain, sessions: [row.with(3, null)]},
	{...plain, sessions: [row.with(7, null)]},
	{...plain, evictedThrough: -1},
	{...plain, configuration: {epoch: 1, voters: [{id: 2}]}},
	{...plain, members: {...state.members, denials: [['c1/n1', 'other']]}},
	{...plain, rooms: [{name: '#ops'}]},
])('an invalid state is refused: %j', data => {
	expect(decodeState(data)).toBeUndefined();
});
