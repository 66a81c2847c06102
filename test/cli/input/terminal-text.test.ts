import {describe, expect, test} from '@jest/globals';
import {shownText} from '../../../cli/input/terminal-text.ts';
import {cpuTimeOf} from '../../support/cpu-time.ts';

describe('shownText', () => {
	test.each([
		['Cloning\nobjects:  5% (1/20)   \robjects: 100%, done.   \nend', 'Cloning\nobjects: 100%, done.\nend'],
		['downloading\r\u001b[Kdone\n', 'done\n'],
		['downloading\u001b[2K\u001b[1Gdone\n', 'done\n'],
		['12345\rab\n', 'ab345\n'],
		['\u001b7\u001b8Setting up; \u001b7500 files', 'Setting up; 500 files'],
		['one\r\r\ntwo', 'one\ntwo'],
		['N\bNA\bA', 'NA'],
		['work |\b/\bdone', 'work done'],
		['\b\b😀\bx', 'x'],
		['one\rtwo\r', 'one\ntwo\n'],
		['\u001b[01;31m\u001b[Kmatch\u001b[m\u001b[K rest\r\n', 'match rest\n'],
	])('shows %j as %j', (output, shown) => expect(shownText(output)).toBe(shown));

	test.each(['\u001b]0;', '\u001b[1;', '\u001bP', 'ab\b', 'abc\u001b[2K'])(
		'takes linear time for %j',
		piece => {
			expect(cpuTimeOf(() => shownText(piece.repeat(64_000)))).toBeLessThan(1_000_000);
		},
	);
});
