import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {safeLine} from '../../../source/common/text/safe-text.ts';
import {renderText} from '../../../source/screen/message-text/render-text.ts';
import {drawScreen} from '../../../source/screen/screen-content.ts';
import {graphemesOf} from '../../../source/screen/text/text-pieces.ts';
import {
	fitWidth,
	rowWidth,
	sliceRow,
	span,
	textOf,
	truncate,
	widthOf,
	wrapText,
} from '../../../source/screen/text/text-rows.ts';
import {anyCharacter, characterClasses} from '../../support/unicode.ts';
import {chatMessageOf, expectWholeScreen, press, screenInputOf, uiStateOf} from '../fixtures.ts';

/** A few characters, possibly repeated, so that clusters grow and small errors of width add up. */
const run = fc
	.tuple(
		fc.string({
			unit: fc.oneof({arbitrary: anyCharacter, weight: 3}, fc.constantFrom(...'x  `*')),
			minLength: 1,
			maxLength: 3,
		}),
		fc.constantFrom(1, 1, 2, 5, 30),
	)
	.map(([text, count]) => text.repeat(count));
const anyText = fc.string({unit: run, maxLength: 12, size: 'max'});
const anyLine = anyText.map(text => safeLine(text));
const anyWidth = fc.integer({min: 2, max: 60});
const withoutSpaces = (text: string) => text.replace(/\s/g, '');

describe('any text', () => {
	test('is cut to the columns that were asked for', () => {
		const property = fc.property(anyLine, fc.nat(20), anyWidth, (line, from, width) => {
			const {row, used} = sliceRow([span(line)], from, from + width);
			expect(used).toBe(Math.max(0, Math.min(width, widthOf(line) - from)));
			expect(rowWidth(row)).toBe(used);
			expect(rowWidth(fitWidth([span(line)], width))).toBe(width);
			expect(widthOf(truncate(line, width))).toBeLessThanOrEqual(width);
		});
		fc.assert(property, {numRuns: 400});
	});

	test('is wrapped into rows that fit, and loses only spaces', () => {
		const property = fc.property(anyLine, anyWidth, (line, width) => {
			const rows = wrapText(line, width);
			expect(rows.filter(row => widthOf(row) > width)).toEqual([]);
			expect(withoutSpaces(rows.join(''))).toBe(withoutSpaces(line));
		});
		fc.assert(property, {numRuns: 400});
	});

	test('is styled as a message in rows that fit, and loses only spaces', () => {
		const property = fc.property(anyLine, fc.integer({min: 20, max: 60}), (line, width) => {
			const options = {
				width,
				head: [span('bob ')],
				margin: 4,
				tone: 'plain',
				format: 'expanded',
				searchText: 'x',
			} as const;
			const rows = renderText(`: ${line}`, options);
			expect(rows.filter(row => rowWidth(row) > width)).toEqual([]);
			expect(withoutSpaces(textOf(rows.flat()))).toContain(withoutSpaces(line));
		});
		fc.assert(property, {numRuns: 300});
	});

	test('is found by a search, in rows that fit', () => {
		const property = fc.property(
			anyText,
			anyText,
			fc.integer({min: 40, max: 120}),
			(before, after, columns) => {
				const messages = [chatMessageOf(1, {text: `${before} needle ${after}`})];
				const input = screenInputOf({client: {messages}, columns, rows: 12});
				const {state} = press(uiStateOf({view: 'chat'}), "'/search needle' enter", input);
				const {rows, status, width} = drawScreen(state, input).panes.dialog!;
				expect(textOf(status)).toContain('1 of 1');
				expect(rows.filter(row => rowWidth(row) !== width - 2)).toEqual([]);
			},
		);
		fc.assert(property, {numRuns: 150});
	});
});

describe('a character of any class', () => {
	test("pushes no letter out of the pane, under Ink's own measure", () => {
		const texts = characterClasses.map(members => `${members.at(-1)}Q`.repeat(40));
		const messages = texts.map((text, index) => chatMessageOf(index + 1, {text: safeLine(text)}));
		const input = screenInputOf({client: {messages}, rows: 4 * messages.length});
		const countIn = (text: string) => text.split('Q').length - 1;
		const picture = expectWholeScreen(drawScreen(uiStateOf(), input));
		expect(countIn(picture)).toBe(countIn(messages.map(({text}) => text).join('')));
	});

	test('has a column of its own if it joins the next letter, as it does in a terminal', () => {
		const prepended = characterClasses.filter(([first]) => graphemesOf(`${first}x`).length === 1).flat();
		expect(prepended).toContain('\u06dd');
		expect(prepended.filter(character => widthOf(`${character}x`) !== 2)).toEqual([]);
	});
});
