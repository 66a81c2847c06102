import {expect, jest, test} from '@jest/globals';
import {screenOutput} from '../../../cli/tui/terminal/screen-output.ts';
import {widthOf} from '../../../source/screen/text/text-rows.ts';

test.each([
	['a pictograph', '👍'],
	['a flag', '🇳🇿'],
	['a keycap', '1\ufe0f\u20e3'],
	['a stray skin-tone modifier', '\u{1f3fd}'],
])('repositions the cursor between %s and other non-ASCII text', (_name, emoji) => {
	const write = jest.fn();
	screenOutput({columns: 80, rows: 24, write} as unknown as NodeJS.WriteStream).write(`${emoji}漢`);
	expect(write).toHaveBeenCalledWith(expect.stringContaining(`${emoji}\u001b[${widthOf(emoji) + 1}G漢`));
});
