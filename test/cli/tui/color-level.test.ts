import {expect, test} from '@jest/globals';
import {colorLevelOf, withColorLevel} from '../../../cli/tui/terminal/color-level.ts';

test.each([
	[{}, 1],
	[{TERM: 'linux', FORCE_COLOR: '0'}, 1],
	[{TERM: 'screen-256color'}, 2],
	[{TERM: 'xterm', TERM_PROGRAM: 'Apple_Terminal'}, 2],
	[{TERM: 'alacritty'}, 3],
	[{TERM: 'foot-extra'}, 3],
	[{TERM: 'xterm-ghostty'}, 3],
	[{TERM: 'xterm', COLORTERM: '24bit'}, 3],
	[{TERM: 'xterm-kitty', FORCE_COLOR: '2'}, 2],
])('the colour level of %j is %i', (environment, level) => {
	expect(colorLevelOf(environment)).toBe(level);
});

test('withColorLevel leaves the environment as it was for editors and replicas', async () => {
	const before = {...process.env};
	expect(await withColorLevel(async () => process.env.FORCE_COLOR)).toMatch(/^[1-3]$/);
	expect({...process.env}).toEqual(before);
});
