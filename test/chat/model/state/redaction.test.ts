import {expect, test} from '@jest/globals';
import {withoutBlanks} from '../../../../source/chat/model/state/redaction.ts';
import {messageAt} from '../../client/fixtures.ts';

test('withoutBlanks empties only the overwritten texts of a redacted slot', () => {
	const messages = [messageAt(1, {text: '  '}), messageAt(1, {text: ' 文 '}), messageAt(2, {text: '  '})];
	expect(messages.map(message => withoutBlanks(message, new Set([1])).text)).toEqual(['', ' 文 ', '  ']);
});
