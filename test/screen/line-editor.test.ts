import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {type Edit, edits, emptyLine, insert, type Line, withText} from '../../source/screen/line-editor.ts';

/** Returns a line's text with `|` marking the cursor. */
const shown = ({text, cursor}: Line) => `${text.slice(0, cursor)}|${text.slice(cursor)}`;
const lineOf = (bar: string): Line => ({...emptyLine, text: bar.replace('|', ''), cursor: bar.indexOf('|')});
const outcome = (bar: string, ...actions: readonly Edit[]) =>
	shown(actions.reduce<Line>((line, action) => edits[action](line), lineOf(bar)));

describe('line editor', () => {
	test.each<[Edit, string, string]>([
		['left', 'a👩‍👩‍👧|b', 'a|👩‍👩‍👧b'],
		['right', 'a|👍🏽b', 'a👍🏽|b'],
		['left', 'e\u0301|', '|e\u0301'],
		['home', 'one\ntw|o', 'one\n|two'],
		['end', 'o|ne\ntwo', 'one|\ntwo'],
		['wordLeft', 'say héllo, wor|ld', 'say héllo, |world'],
		['wordLeft', 'say héllo, |world', 'say |héllo, world'],
		['wordRight', 'say| héllo, world', 'say héllo|, world'],
		['backspace', 'a🇩🇪|b', 'a|b'],
		['backspace', 'a👩‍👩‍👧|b', 'a|b'],
		['backspace', 'a1\ufe0f\u20e3|', 'a|'],
		['backspace', 'ที่|', 'ที|'],
		['backspace', 'स्त्री|', 'स्त्र|'],
		['backspace', 'स्त्र|', 'स्त्|'],
		['backspace', 'स्त्र|क', 'स्त|क'],
		['backspace', 'a\n|b', 'a|b'],
		['delete', 'a|🇩🇪b', 'a|b'],
		['delete', 'a|', 'a|'],
		['backspace', '|a', '|a'],
		['killToStart', 'one two| three', '| three'],
		['killToEnd', 'one| two', 'one|'],
		['killToEnd', 'one|\ntwo', 'one|two'],
		['killWordLeft', 'kill me| now', 'kill | now'],
		['killWordRight', 'kill| me now', 'kill| now'],
		['transpose', 'ab|', 'ba|'],
		['transpose', 'a|bc', 'ba|c'],
		['newline', 'a|b', 'a\n|b'],
	])('%s changes %j to %j', (action, before, expected) => {
		expect(outcome(before, action)).toBe(expected);
	});

	test('yanks what was killed, and joins consecutive kills', () => {
		expect(outcome('one two three|', 'killWordLeft', 'killWordLeft', 'home', 'yank')).toBe('two three|one ');
		expect(outcome('|one two', 'killWordRight', 'killWordRight', 'yank', 'yank')).toBe('one twoone two|');
		expect(outcome('one two|', 'killWordLeft', 'left', 'killToStart', 'yank')).toBe('one| ');
	});

	test('undoes typing by words, and other edits one by one', () => {
		const typed = [...'hi you'].reduce(insert, emptyLine);
		expect(shown(edits.undo(typed))).toBe('hi|');
		expect(outcome('hello|', 'killToStart', 'undo')).toBe('hello|');
	});

	test('removes all control characters but the newline', () => {
		expect(insert(emptyLine, 'a\r\nb\tc\u001b[31m\u0007\u009b\ud800').text).toBe('a\nb\tc[31m\ufffd');
	});

	test('keeps the text well-formed and the cursor between graphemes', () => {
		const action = fc.oneof(
			fc.constantFrom(...(Object.keys(edits) as Edit[])),
			fc
				.string({
					unit: fc.constantFrom('a', ' ', '\n', '👩‍👩‍👧', 'e\u0301', '🇩🇪', '\u0301'),
					minLength: 1,
					maxLength: 4,
				})
				.map(text => ({text})),
		);
		fc.assert(
			fc.property(fc.array(action, {maxLength: 40}), actions => {
				const line = actions.reduce<Line>(
					(before, each) => (typeof each === 'string' ? edits[each](before) : insert(before, each.text)),
					emptyLine,
				);
				expect(line.cursor).toBeGreaterThanOrEqual(0);
				expect(line.cursor).toBeLessThanOrEqual(line.text.length);
				expect(line.text.slice(0, line.cursor).isWellFormed()).toBe(true);
				expect(line.text.isWellFormed()).toBe(true);
			}),
			{numRuns: 300},
		);
	});

	test('undoes a replacement of the text', () => {
		expect(shown(edits.undo(withText(lineOf('draft|'), 'another')))).toBe('draft|');
	});
});
