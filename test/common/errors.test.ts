import {expect, test} from '@jest/globals';
import {messageOf, toError} from '../../source/common/errors.ts';

test('messageOf and toError accept a value that cannot be converted to text', () => {
	expect(messageOf(Object.create(null))).toMatch(/cannot be converted/);
	expect(toError(Object.create(null)).message).toMatch(/cannot be converted/);
});
