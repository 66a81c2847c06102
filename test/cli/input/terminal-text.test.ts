import {describe, expect, test} from '@jest/globals';
import xterm from '@xterm/headless';
import fc from 'fast-check';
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
		['10%\u001b[1000D50%\u001b[1000D100%', '100%'],
		['loading state\u001b[1K\rdone\n', 'done\n'],
		['loading state\r\u001b[Jdone\n', 'done\n'],
		['loading state\r\u001b[Kdone', 'done'],
		[
			'PASS a\n\nRUNS b\nTime: 1 s\n\r\u001b[K\r\u001b[1A\r\u001b[K\r\u001b[1A\r\u001b[K\r\u001b[1A\u001b[JPASS b\n',
			'PASS a\nPASS b\n',
		],
		['a: waiting\nb: waiting\n\u001b[2A\u001b[2Ka: done\r\u001b[2B', 'a: done\nb: waiting\n'],
		['first build\n\u001b[2J\u001b[3J\u001b[Hsecond\n', 'second\n'],
		['before\n\u001b[?1049h\u001b[H\u001b[2Ja pager\u001b[?1049lafter\n', 'before\nafter\n'],
		['one\ntwo\n\u001b7\u001b[2;0f\u001b[42mProgress: 5%\u001b[0m\u001b8three\n', 'one\ntwo\nthree\n'],
		['a\u001b[sbc\u001b[ud\u001b[1;5s\u001b[0u', 'adc'],
		['abcd\r你好\n', '你好\n'],
		['你好世界\rabc\n', 'abc 世界\n'],
		['cafe\u0301 1\u001b[6G2\r\u0007\n', 'cafe\u0301 2\n'],
		['\u001b]0;unfinished\ntext\u0007\u001b[K', ']0;unfinished\ntext'],
	])('shows %j as %j', (output, shown) => expect(shownText(output)).toBe(shown));

	test('leaves plain text as it is', () => {
		const text = ' a \t\n\n\tb  \n👨‍👩‍👧 e\u0301 你好\n';
		expect(shownText(text)).toBe(text);
	});

	test('agrees with a terminal emulator', async () => {
		const codes = fc
			.tuple(fc.constantFrom('', '0', '1', '2', '5'), fc.constantFrom(...'ABCDEFGHJKXdm'))
			.map(([count, letter]) => `\u001b[${count}${letter}`.replace('2K', '2K\r'));
		const others = fc.constantFrom('a', 'bcd', 'e f', '\n', '\r', '\b', '\u001b[2;3H', '\u001b7', '\u001b8');
		await fc.assert(
			fc.asyncProperty(fc.array(fc.oneof(codes, others), {maxLength: 30, size: 'max'}), async pieces => {
				const output = `one\ntwo\n${pieces.join('')}`;
				// `shownText` omits status lines, even if they are never erased.
				fc.pre(!/\u001b7\u001b\[[\d;]*H/.test(output));
				const terminal = new xterm.Terminal({cols: 160, rows: 160, convertEol: true, allowProposedApi: true});
				await new Promise<void>(resolve => terminal.write(output, resolve));
				const lines = Array.from({length: terminal.rows}, (_, row) =>
					terminal.buffer.active.getLine(row)!.translateToString().trimEnd(),
				);
				terminal.dispose();
				expect(shownText(output).trimEnd()).toBe(lines.join('\n').trimEnd());
			}),
			{numRuns: 300},
		);
	});

	test.each([
		'\u001b[99999999999Cx',
		'\u001b[99999999999Bx',
		'\u001b[9999C\u001b[1Kx\r'.repeat(9999),
		'abc\u001b[1K'.repeat(64_000),
		'a\n\u001b[1J'.repeat(64_000),
	])('refuses output %# of which nearly all would be blank', output =>
		expect(() => shownText(output)).toThrow('moves the cursor too far'),
	);

	test.each([
		'\u001b]0;',
		'\u001b[1;',
		'\u001bP',
		'ab\b',
		'abc\u001b[2K',
		'abc\u001b[1K\r',
		'a\n\u001b[A\u001b[J',
		'\u001b7\u001b[9;1Ha',
		'\u0301\u001b[K',
	])('takes linear time for %j', piece => {
		expect(cpuTimeOf(() => shownText(piece.repeat(64_000)))).toBeLessThan(1_000_000);
	});
});
