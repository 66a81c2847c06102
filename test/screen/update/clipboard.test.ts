import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {chatMessageOf, pictureOf, press, screenInputOf, uiStateOf} from '../fixtures.ts';

describe.each([
	['/copy', "'/copy' enter"],
	['Ctrl+Y', 'shift+up ctrl+y'],
])('%s', (_, keys) => {
	function copyOf(text: string, before = '') {
		const input = screenInputOf({client: {messages: [chatMessageOf(1, {text})]}, columns: 80, rows: 24});
		return press(uiStateOf({view: 'chat'}), `${before} ${keys}`, input).effects.find(
			each => each.type === 'copy',
		);
	}

	test('copies no control character other than tab and newline, and no final whitespace', () => {
		const unit = fc.oneof(
			fc.integer({min: 0, max: 0xa0}).map(code => String.fromCharCode(code)),
			fc.constantFrom(
				'\u001b[201~',
				'\u001b',
				'\u001b]',
				'\n```',
				'\n',
				'\r',
				'\u2028',
				'\u202e',
				'\u200d',
				'\ud800',
			),
			fc.string({unit: 'binary', maxLength: 3}),
		);
		fc.assert(
			fc.property(fc.string({unit, maxLength: 40, size: 'max'}), text => {
				expect(copyOf(`a${text}`)!.text).not.toMatch(/(?![\t\n])[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]|\s$/u);
			}),
			{numRuns: 300},
		);
	});

	test.each([
		['uname -a\u001b[201~\u001bX\u0015 touch ran\u000f\u0007', 'uname -a', '1 line'],
		['```sh\nall:\n\tmake \n```\n', 'all:\n\tmake', '2 lines'],
		['`\u200b``\r\ncat notes\r\n``\u001b[m`', 'cat notes', '1 line'],
		['ශ්\u200dරී', 'ශ්\u200dරී', '1 line'],
	])('copies %j as it is shown', (original, text, description) => {
		expect(copyOf(original)).toEqual({type: 'copy', text, description});
	});

	test.each([
		['21 lines', `ls${'\n'.repeat(20)}rm`],
		['1 line', `${'true; '.repeat(200)}rm`],
	])('says if part of %s is folded away', (lines, text) => {
		expect(copyOf(text)).toMatchObject({text, description: `${lines} (partly folded away)`});
		expect(copyOf(text, 'alt+m')!.description).not.toContain('folded');
	});

	test('copies no message from below the window', () => {
		const messages = Array.from({length: 60}, (_, index) => chatMessageOf(index + 1, {text: `<${index}>`}));
		const input = screenInputOf({client: {messages}, columns: 80, rows: 24});
		const {state} = press(uiStateOf({view: 'chat'}), 'pageup', input);
		const copy = press(state, keys, input).effects.find(each => each.type === 'copy');
		expect(pictureOf(state, input)).toContain(copy!.text);
	});

	test.each([3, 4, 5, 6])('says if the window cuts off a message of %i lines', count => {
		const textOf = (index: number) =>
			Array.from({length: count}, (_, line) => `<${index}.${line}>`).join('\n');
		const messages = Array.from({length: 30}, (_, index) => chatMessageOf(index + 1, {text: textOf(index)}));
		const input = screenInputOf({client: {messages}, columns: 80, rows: 24});
		const {state, effects} = press(uiStateOf({view: 'chat'}), `pageup ${keys}`, input);
		const {description, text} = effects.find(each => each.type === 'copy')!;
		const isWhole = text.split('\n').every(line => pictureOf(state, input).includes(line));
		expect(description).toBe(isWhole ? `${count} lines` : `${count} lines (not all on screen)`);
	});

	test('leaves the clipboard alone if no text remains', () => {
		expect(copyOf('```\n```')).toBeUndefined();
	});
});
