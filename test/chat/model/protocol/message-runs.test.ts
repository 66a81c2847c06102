import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {decodeMessagePage, encodeMessagePage} from '../../../../source/chat/model/protocol/client-codec.ts';
import {messageAt} from '../../client/fixtures.ts';

const extras = [
	{},
	{target: {room: '#ops'}},
	{target: {room: '#dev'}},
	{target: {room: '#ops', isTopic: true}},
	{target: {isNotice: true}},
	{target: {room: '@bob', readers: ['a'.repeat(32), 'b'.repeat(32)]}},
	{target: {room: '#ops', reference: {kind: 'reply', position: 1, nick: 'ann'}}},
	{lastEdit: 500, editCount: 1},
	{text: '', isDeleted: true},
	{target: {room: '#ops'}, reactions: [{position: 500, nick: 'bob', emoji: '+1'}]},
];
const pageOf = messages => ({after: 0, end: 1000, isLive: true, messages});
const encode = (messages, takeRuns) =>
	JSON.parse(JSON.stringify(encodeMessagePage(pageOf(messages), takeRuns)));

describe('the short form of a page', () => {
	test('decodes to the messages that were encoded', () => {
		const step = fc.record({
			gap: fc.constantFrom(1, 1, 1, 2),
			slot: fc.integer({min: 1, max: 2}),
			at: fc.nat(1),
			text: fc.string(),
			extra: fc.oneof(fc.constantFrom(extras[0], extras[1]), fc.constantFrom(...extras)),
		});
		fc.assert(
			fc.property(fc.array(step, {maxLength: 30}), steps => {
				let position = 1;
				const messages = steps.map(({gap, extra, ...fields}) => {
					position += gap;
					return messageAt(position, {...fields, ...extra});
				});
				expect(decodeMessagePage(encode(messages, true))).toStrictEqual(pageOf(messages));
			}),
			{numRuns: 300},
		);
	});

	const pair = [messageAt(2, {slot: 1, ...extras[1]}), messageAt(3, {slot: 2, ...extras[1]})];

	test('is used only for receivers that take it', () => {
		expect([true, false].map(takeRuns => encode(pair, takeRuns).messages.length)).toEqual([8, 2]);
	});

	test('is rejected if any cell is missing or of the wrong kind', () => {
		const cells = encode(pair, true).messages;
		for (let index = 0; index < cells.length; index++)
			for (const wrong of [[], [null], [-1], [{}], [[]]])
				expect(decodeMessagePage(pageOf(cells.toSpliced(index, 1, ...wrong)))).toBeUndefined();
	});

	test('is rejected if it continues a private message', () => {
		const [row] = encode([messageAt(2, extras[5])]).messages;
		expect(decodeMessagePage(pageOf([row, ...encode(pair, true).messages.slice(1)]))).toBeUndefined();
	});
});
