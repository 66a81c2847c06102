import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {renderScreen} from '../../cli/tui/components/render-screen.tsx';
import {maxTextBytes} from '../../source/chat/model/protocol/limits.ts';
import {findLinks} from '../../source/chat/model/text/links.ts';
import {linesWithoutFences, parseInline, parseLines} from '../../source/chat/model/text/markdown.ts';
import {splitMessage} from '../../source/chat/model/text/split-message.ts';
import {withoutHiddenLinks} from '../../source/screen/message-text/hidden-links.ts';
import {renderText} from '../../source/screen/message-text/render-text.ts';
import {drawScreen} from '../../source/screen/screen-content.ts';
import {type Row, rowWidth, textOf} from '../../source/screen/text/text-rows.ts';
import {toggleFold} from '../../source/screen/update/folding.ts';
import {FakeTerminal} from '../cli/tui/fake-terminal.ts';
import {onCleanup} from '../support/cleanup.ts';
import {cpuTimeOf} from '../support/cpu-time.ts';
import {anyCharacter} from '../support/unicode.ts';
import {
	applyEvents,
	chatMessageOf,
	createScreen,
	enterLine,
	expectWholeScreen,
	paneText,
	press,
	screenInputOf,
	spansOf,
	uiStateOf,
} from './fixtures.ts';

const render = (text: string, options: Partial<Parameters<typeof renderText>[1]> = {}) =>
	renderText(text, {
		width: 80,
		head: [],
		tone: 'plain',
		format: 'folded',
		searchText: '',
		margin: rowWidth(options.head ?? []),
		...options,
	});
/** Writes styled spans as `<tone:text>`. */
const tagged = (rows: readonly Row[]) =>
	rows
		.map(row =>
			row.map(({text, tone}) => (tone === 'plain' || tone === 'dim' ? text : `<${tone}:${text}>`)).join(''),
		)
		.join('\n');
const targetsOf = (spans: Row) => [...new Set(spans.flatMap(({link}) => link?.href ?? []))];
const numbered = (count: number) =>
	Array.from({length: count}, (_, index) => `line ${index + 1}.`).join('\n');
const chatOf = (texts: readonly string[], columns = 80, rows = 24) =>
	screenInputOf({
		client: {messages: texts.map((text, index) => chatMessageOf(index + 1, {text}))},
		columns,
		rows,
	});

/** Texts that are dense in markup, addresses and control sequences. */
const hostileText = fc.string({
	maxLength: 60,
	size: 'max',
	unit: fc.oneof(
		anyCharacter,
		fc.constantFrom(
			...'*_`\\[]()<>@./:; \n\ta',
			'**',
			'```',
			'\n```\n',
			'https://',
			'https://a.example',
			'.org/',
			'https://a.example/%',
		),
		fc.constantFrom(
			'\u001b]8;;',
			'\u001b[',
			'\u0007',
			'\u009c',
			'\u202e',
			'\u0301',
			'\u200d',
			'漢',
			'👍',
			'ö',
		),
	),
});

describe('Markdown', () => {
	test.each([
		['**bold** and *italic* or _italic_', '**<bold:bold>** and *<italic:italic>* or _<italic:italic>_'],
		['***both*** **a *b***', '***<boldItalic:both>*** **<bold:a >*<boldItalic:b>***'],
		['run `a *b* c` or `` `x` ``', 'run `<code:a *b* c>` or `` <code:`x`> ``'],
		['**see `C:\\`**', '**<bold:see >`<code:C:\\>`**'],
		[
			'```js\nif (a) {\n\t**b**\n\n}\n```\ndone',
			'```js\n│ <code:if (a) {>\n│     <code:**b**>\n│ <code:>\n│ <code:}>\n┊ done',
		],
		['````\n```\n````', '│ <code:```>'],
		['unclosed:\n```\n  x', 'unclosed:\n│   <code:x>'],
	])('formats %j', (text, expected) => {
		expect(tagged(render(text))).toBe(expected);
	});

	test.each([
		'rm -rf *cache* build',
		'count(*), max(*)',
		'2*3*4 and 2 * 3 * 4',
		'snake_case_name __init__',
		'src/*.ts test/*.ts *.js,*.md',
		'¯\\_(ツ)_/¯',
		'# title <b>x</b> &amp; ~~y~~ ![a](b)',
		'**open `too',
		'```',
		'```this would be hidden',
		'`\u0301` would sit on the frame',
		'*a* '.repeat(61),
	])('shows %j as typed', text => {
		expect(render(text, {width: 300}).map(textOf)).toEqual([text]);
	});

	test('keeps the indentation of code that wraps', () => {
		expect(render('```\n    call(one, two, three)', {width: 22}).map(textOf)).toEqual([
			'│     call(one, two, ',
			'┊     three)',
		]);
	});

	test('leaves the lines of the program alone', () => {
		expect(tagged(render('*a* https://a.example', {format: 'plain'}))).toBe('*a* https://a.example');
	});

	test('dims only delimiters', () => {
		fc.assert(
			fc.property(hostileText, text => {
				const line = text.replaceAll('\n', ' ');
				const segments = parseInline(line);
				expect(segments.map(each => each.text).join('')).toBe(line);
				for (const each of segments) if (each.style === 'markup') expect(each.text).toMatch(/^[*_` ]+$/);
			}),
			{numRuns: 1000},
		);
	});

	const units = [
		'*a ',
		'*_',
		'*a **a ',
		'`a``',
		'[a](',
		'<a ',
		'\\',
		'\n',
		'\t',
		'http://',
		'http://a.b/(( ',
		'a.',
		':a',
	];
	test.each([
		...units.map(unit => unit.repeat(maxTextBytes / unit.length)),
		`${'*a '.repeat(680)}${'a* '.repeat(680)}`,
		`${'*a '.repeat(60)}${'b '.repeat(1800)}${'a* '.repeat(60)}`,
		`${'*'.repeat(2000)}a${'*'.repeat(2000)}`,
		`http://a.b/${'('.repeat(4000)}`,
	])('renders worst case %# in bounded time', text => {
		const before = process.cpuUsage();
		render(text, {searchText: 'a', format: 'expanded'});
		expect(process.cpuUsage(before).user / 1000).toBeLessThan(500);
	});
});

describe('links', () => {
	test.each([
		['see (https://a.example/b_(c)).', 'see (<link:https://a.example/b_(c)>).'],
		['**https://a.example/b**', '**<link:https://a.example/b>**'],
		['`http://localhost:7100/a`', '`<link:http://localhost:7100/a>`'],
		['https://a.example/_b_/*c*/d', '<link:https://a.example/_b_/*c*/d>'],
		['[your bank](https://evil.example)', '[your bank](<link:https://evil.example>)'],
	])('are found in %j', (text, expected) => {
		expect(tagged(render(text))).toBe(expected);
	});

	test.each([
		'javascript:alert(1) file:///etc/passwd ftp://a.example www.a.example a@b.example',
		'https://bank.example@evil.example/',
		'https://evil.example`.bank.example`',
		'https://evil.example\\.bank.example/',
		'https://evil.example\u2024bank.example/',
		'https://\u0430pple.com/',
		'http://0x7f.1/',
		'\u001b]8;;https://evil.example\u0007bank\u001b]8;;\u0007',
		`https://a.example/${'a'.repeat(2000)}`,
	])('are not made of misleading text %#', text => {
		expect(targetsOf(render(text, {format: 'expanded'}).flat())).toEqual([]);
	});

	test('keep a host name in Punycode', () => {
		const address = 'https://xn--kln-sna.example/XN--a';
		expect(targetsOf(render(`see ${address}.`).flat())).toEqual([address]);
	});

	test.each(['xn', 'Xn'])('take no longer to rule out if their labels start with %s--', prefix => {
		const costOf = (start: string) => {
			const text = ` http://${`${start}--a.`.repeat(10)}${start}--${'a'.repeat(59)}_`.repeat(30);
			return cpuTimeOf(() => {
				for (let round = 0; round < 10; round++) expect(findLinks(text)).toEqual([]);
			});
		};
		expect(costOf(prefix)).toBeLessThan(20 * costOf('xm'));
	});

	test('percent-encode letters outside ASCII', () => {
		expect(targetsOf(render('https://a.example/Köln').flat())).toEqual(['https://a.example/K%C3%B6ln']);
	});

	const address = 'https://github.com/vadimdemedes/ink/blob/master/readme.md?plain=1';

	test('move to the next row as a whole, or break after punctuation and keep their target', () => {
		expect(render(`please read ${address}`, {width: 70}).map(textOf)).toEqual(['please read ', address]);
		const rows = render(`please read ${address}`, {width: 28});
		expect(rows.map(textOf)).toEqual([
			'please read ',
			'https://github.com/',
			'vadimdemedes/ink/blob/',
			'master/readme.md?plain=1',
		]);
		expect(rows.map(targetsOf)).toEqual([[], [address], [address], [address]]);
	});

	const twoRows = `${address}&tab=readme#usage`;

	test('are not clickable while a part is folded away, scrolled out or covered', () => {
		const targets = (texts: readonly string[], script = '') => {
			const input = chatOf(texts);
			return targetsOf(spansOf(press(uiStateOf({view: 'chat'}), script, input).state, input));
		};
		expect(targets([twoRows])).toEqual([twoRows]);
		expect(targets([twoRows], "'/'")).toEqual([]);
		expect(targets([`${numbered(9)}\n${twoRows}\n${numbered(9)}`])).toEqual([]);
		expect(targets([`${numbered(9)}\n${twoRows}\nend\nend\nend`], 'alt+m')).toEqual([twoRows]);
		const filler = (count: number) => Array.from({length: count}, () => 'x');
		expect(targets([twoRows, ...filler(14)])).toEqual([twoRows]);
		expect(paneText('chat', uiStateOf({view: 'chat'}), chatOf([twoRows, ...filler(16)]))).toContain('#usage');
		expect(targets([twoRows, ...filler(16)])).toEqual([]);
	});

	test('always lead to the text that is shown, in rows that fit and have no control characters', () => {
		fc.assert(
			fc.property(hostileText, fc.integer({min: 12, max: 60}), fc.nat(3), (text, width, clipped) => {
				const rows = withoutHiddenLinks(render(text, {width}).slice(clipped), false);
				for (const row of rows) expect(textOf(row)).not.toMatch(/[\p{Cc}\u202e]/u);
				for (const row of rows.slice(0, 9 - clipped)) expect(rowWidth(row)).toBeLessThanOrEqual(width);
				const linked = rows.flat().filter(({link}) => link);
				for (const [link, spans] of Map.groupBy(linked, each => each.link!)) {
					expect(link.href).toMatch(/^https?:\/\/[!-~]+$/);
					expect(link.href).toBe(textOf(spans).replace(/\P{ASCII}/gu, encodeURI));
				}
			}),
			{numRuns: 2000},
		);
	});

	test('reach the terminal as OSC 8, closed in every row, without moving the frame', async () => {
		const terminal = new FakeTerminal(80, 24, 'current');
		const input = chatOf([`👍 漢字 ${twoRows} 👍 **end**`]);
		const screen = createScreen(input);
		// Stop the screen's clock, whose first tick would draw the message again.
		screen.close();
		const app = renderScreen(terminal.streams, {screen});
		onCleanup(() => app.unmount());
		await terminal.waitFor(text => text.includes('end'));
		const links = [...terminal.rawOutput.matchAll(/\u001b\]8;id=chat;(.*?)\u0007(.*?)\u001b\]8;;\u0007/g)];
		expect(links.map(([, target]) => target)).toEqual([twoRows, twoRows]);
		expect(links.map(([, , text]) => text!.replace(/\u001b\[[\d;]*[mG]/g, '')).join('')).toBe(twoRows);
		const rows = terminal.lines.flatMap((line, y) => (/github|#usage/.test(line) ? [y] : []));
		expect(rows.map(y => terminal.cell(79, y))).toEqual(['│', '│']);
	});
});

describe('folding', () => {
	const chat = uiStateOf({view: 'chat'});

	test('starts above twelve rows, and counts the hidden ones', () => {
		expect(render(numbered(12))).toHaveLength(12);
		expect(render(numbered(40)).map(textOf).slice(9)).toEqual(['┊ line 10.', '30 more lines (Alt+M)']);
		expect(render('word '.repeat(160), {width: 20}).map(textOf).at(-1)).toBe('30 more lines (Alt+M)');
		expect(render(numbered(40), {format: 'pending'}).map(textOf).at(-1)).toBe('30 more lines');
	});

	test('Alt+M unfolds a message from its first row, and folds it again', () => {
		const input = chatOf(['before', numbered(50), 'after']);
		const shown = (script: string) => paneText('chat', press(chat, script, input).state, input);
		expect(shown('')).toMatch(/40 more lines \(Alt\+M\)\n.*after/);
		expect(shown('alt+m')).toMatch(/^.*bob +line 1\.\n[\s\S]*line 17\.\n$/);
		expect(shown('alt+m escape')).toMatch(/line 50\.\n +fold \(Alt\+M\)\n.*after/);
		expect(shown('alt+m pagedown alt+m')).toBe(shown(''));
		expect(shown("'/more' enter")).toBe(shown('alt+m'));
	});

	test('says that more is below while the last message is cut off', () => {
		const input = chatOf([numbered(50)]);
		expect(textOf(spansOf(press(chat, 'alt+m', input).state, input))).toContain('↓ more');
	});

	test('Alt+M unfolds from the bottom up, and /more says if there is nothing to unfold', () => {
		const input = chatOf([numbered(13), numbered(13)], 120, 36);
		expect([...press(chat, 'alt+m', input).state.expanded]).toEqual([2]);
		expect([...press(chat, 'alt+m alt+m', input).state.expanded]).toEqual([2, 1]);
		expect(press(chat, "'/more' enter", chatOf(['short'])).state.toast?.text).toBe(
			'no long message is on the screen',
		);
	});

	test.each([2, 11, 30, 50])('a search shows its match in line %d, folded or not', line => {
		const input = chatOf([numbered(50), ...numbered(30).replaceAll('line', 'other').split('\n')]);
		for (const before of [uiStateOf(), toggleFold(uiStateOf(), 1)]) {
			const {state} = press(before, `ctrl+s 'line ${line}.' enter`, input);
			expect(spansOf(state, input)).toContainEqual({text: `${line}.`, tone: 'inverse'});
			expectWholeScreen(drawScreen(state, input));
		}
	});

	test('shows a hidden match between the counts of the other rows', () => {
		expect(tagged(render(numbered(50), {searchText: 'line 30'}).slice(10))).toBe(
			'<accent:18 more lines (Alt+M)>\n┊ <inverse:line> 29.\n┊ <inverse:line> <inverse:30>.\n┊ <inverse:line> 31.\n<accent:19 more lines (Alt+M)>',
		);
	});

	test('a search highlights each of its words, and shows markup that it matches', () => {
		expect(tagged(render('aaaaaa bb cc', {width: 10, searchText: 'cc bb'}))).toBe(
			'aaaaaa <inverse:bb> \n<inverse:cc>',
		);
		expect(tagged(render('**a** b', {searchText: 'a**'}))).toBe('**<inverse:a**> b');
	});
});

describe('a text over the size limit', () => {
	test('is sent in parts, in order, to the same conversation', () => {
		const text = numbered(500);
		const input = screenInputOf();
		const pasted = applyEvents(enterLine('/join ops').state, [{type: 'paste', text}], input).state;
		const {state, effects} = press(pasted, 'enter', input);
		const sent = effects.filter(effect => effect.type === 'say');
		expect(sent.map(({target}) => target)).toEqual([{room: '#ops'}, {room: '#ops'}]);
		expect(sent.map(each => each.text).join('\n')).toBe(text);
		expect(state.toast?.text).toBe('too long for one message: sending 2 parts');
	});

	test('continues a code block in the next part', () => {
		const [, second] = splitMessage(`\`\`\`js\n${'    code();\n'.repeat(500)}\`\`\`\ndone`);
		expect(second).toMatch(/^```js\n( {4}code\(\);\n)+```\ndone$/);
	});

	test.each(['code();', '```', '````js', '`'.repeat(10), '`'.repeat(11)])(
		'makes each part of code with the line %s one closed block',
		line => {
			const parts = splitMessage(`${line}\n`.repeat(1500), {isCode: true});
			for (const part of parts) {
				expect(Buffer.byteLength(part)).toBeLessThanOrEqual(maxTextBytes);
				expect(
					parseLines(part)
						.map(({kind}) => kind)
						.join(' '),
				).toMatch(/^opening (code )+closing$/);
			}

			expect(parts.flatMap(linesWithoutFences).join('').replaceAll(' ', '')).toBe(line.repeat(1500));
		},
	);

	test('loses nothing, and no part is too long or splits a character', () => {
		const run = fc
			.tuple(fc.constantFrom('a', 'word ', '\n', 'line\n', '漢', '👩‍👩‍👧', '\u0301', ' '), fc.nat(2500))
			.map(([unit, count]) => unit.repeat(count));
		fc.assert(
			fc.property(fc.array(run, {maxLength: 4}), runs => {
				const parts = splitMessage(runs.join(''));
				for (const part of parts) {
					expect(Buffer.byteLength(part)).toBeLessThanOrEqual(maxTextBytes);
					expect(part.isWellFormed()).toBe(true);
				}

				expect(parts.join('').replace(/\s/g, '')).toBe(runs.join('').replace(/\s/g, ''));
			}),
			{numRuns: 50},
		);
	});
});
