import {expect, test} from '@jest/globals';
import {helpOf} from '../../../cli/arguments/help.ts';

test('the help of web says that a personal link does not expire by default', () => {
	expect(helpOf('web').replaceAll(/\s+/g, ' ')).toMatch(/--expires DAYS [^-]*never[^-]*personal chat/);
});

test('the notes of enroll have no break within a sentence', () => {
	expect(helpOf('enroll')).not.toMatch(/nothing:\n/);
});
