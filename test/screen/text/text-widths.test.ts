import {describe, expect, jest, test} from '@jest/globals';
import stringWidth from 'string-width';

const measure = jest.fn(stringWidth);
jest.unstable_mockModule('string-width', () => ({default: measure}));
const {graphemesOf} = await import('../../../source/screen/text/text-pieces.ts');
const {widthOf} = await import('../../../source/screen/text/text-rows.ts');

/** Returns how many of the texts had to be measured. */
function countMeasurements(texts: readonly string[]): number {
	measure.mockClear();
	for (const text of texts) widthOf(text);
	return measure.mock.calls.length;
}

describe('widthOf', () => {
	test('measures each grapheme of a long draft once', () => {
		const draft = graphemesOf('აბ明天👍🏽'.repeat(200));
		expect(countMeasurements(draft)).toBe(5);
		expect(draft.slice(0, 5).map(widthOf)).toEqual([1, 1, 2, 2, 2]);
	});

	test('remembers neither long texts nor too many', () => {
		const long = `a${'\u0301'.repeat(100)}`;
		expect(countMeasurements([long, long])).toBe(2);
		const others = Array.from({length: 10_000}, (_, index) => String.fromCodePoint(0x2_00_00 + index));
		expect(countMeasurements(['ჯ', ...others, 'ჯ'])).toBe(others.length + 2);
	});
});
