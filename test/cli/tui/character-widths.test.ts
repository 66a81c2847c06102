import {writeFileSync} from 'node:fs';
import {beforeAll, expect, test} from '@jest/globals';
import {renderScreen} from '../../../cli/tui/components/render-screen.tsx';
import {safeLine} from '../../../source/common/text/safe-text.ts';
import {hostile} from '../../common/text/hostile-text.ts';
import {
	applyEvents,
	chatMessageOf,
	createScreen,
	monitoredReplicaOf,
	noon,
	screenInputOf,
	uiStateOf,
} from '../../screen/fixtures.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {Tmux, testInTmux} from '../../support/tmux.ts';
import {FakeTerminal, type WidthTable} from './fake-terminal.ts';

/** Samples of text whose display width differs between terminals. */
const texts = [
	'skin 👍🏽👍🏿 hands 🤝🏻 professions 🧑🏿‍🚀👩🏽‍⚕️',
	'families 👨‍👩‍👧‍👦👩🏽‍❤️‍💋‍👨🏿 pirates 🏴‍☠️ rainbows 🏳️‍🌈',
	'flags 🇨🇭🇩🇪🇯🇵 half a flag 🇨 regions 🏴󠁧󠁢󠁥󠁮󠁧󠁿',
	'selectors ❤️❤ ▶️▶ ☎️ ™️ © 〰️ 1️⃣#️⃣ 🀄 ☯︎',
	'new emoji 🫩🪉🫆🪾🫜 and symbols 𒐫 ꧅ ﷽ ⸻ ༺',
	'marks e\u0301e\u0308\u0323 z\u0316\u0317\u0318 \u0b95\u0bca ཀྵ',
	'हिन्दी क्षत्रिय বাংলা ক্ষ தமிழ் සිංහල ไทยน้ำ ລາຳ ខ្មែរ မြန်မာ ꦏꦴ',
	'مرحبا بالعالم لا ﷺ שלום עולם',
	'한국어 \u1112\u1161\u11ab\u1100\u1161 \u1161\u11a8 ᄒᄒ ｶﾞｷﾞ 漢字かな ＦＵＬＬ',
	'prepended \u06dd12 \u0600a \u{111c2}\u{111c2}x \u0d4e',
	'ambiguous ①Ⅷ°±§αβγЖЩ│─█▓●○…“”',
	'invisible a\u200bb\u2060c\u00ad\u3164\u115f\uffa0 tags \u{e0041}\u{e007f}',
	...hostile.map(([, text]) => text.replaceAll('\n', ' ')),
];
const wall = (text: string) => text.repeat(Math.ceil(200 / (text.length + 1)));

const columns = 120;
const rows = 36;
const borderColumns = [0, 65, 66, 119] as const;
/** The last row of the panes; the input line is below it. */
const lastBoxRow = 32;

/** Renders a frame that uses `shown` as messages, nicks, host names, errors, events and the draft. */
async function draw(shown: readonly string[]): Promise<string> {
	const terminal = new FakeTerminal(columns, rows);
	const [first = ''] = shown;
	const text = safeLine(first);
	const messages = shown
		.flatMap(each => [each, wall(each)])
		.map((each, index) => chatMessageOf(index + 1, {text: `${each} end ${index}`, nick: each}));
	const replicas = [0, 1, 2].map(id => monitoredReplicaOf(id, {address: text, description: text}));
	const input = screenInputOf({client: {messages}, monitor: {replicas}, columns, rows});
	const state = uiStateOf({localEvents: [{at: noon, replica: 2, kind: 'down', text: wall(text)}]});
	const screen = createScreen(input, {
		initialState: applyEvents(state, [{type: 'paste', text}], input).state,
	});
	const app = renderScreen(terminal.streams, {screen});
	await app.waitUntilRenderFlush();
	const {rawOutput} = terminal;
	app.unmount();
	screen.close();
	return rawOutput;
}

const isBorder = (sign: string | undefined) => /^[│╭╮╰╯]$/.test(sign ?? '');
/** The raw terminal output for each group of samples that fits in one window. */
let outputs: readonly string[];
beforeAll(async () => {
	const groups = Array.from({length: Math.ceil(texts.length / 6)}, (_, index) =>
		texts.slice(6 * index, 6 * index + 6),
	);
	outputs = await Promise.all(groups.map(draw));
});

test.each<WidthTable>(['old', 'current'])('borders stay aligned with the %s width table', async widths => {
	for (const output of outputs) {
		const terminal = new FakeTerminal(columns, rows, widths);
		terminal.write(output);
		await terminal.waitFor(text => text.includes('Enter send'));
		const moved = terminal.lines.filter(
			(_, y) => y >= 1 && y < lastBoxRow && !borderColumns.every(x => isBorder(terminal.cell(x, y))),
		);
		expect(moved).toEqual([]);
		expect(terminal.lines[0]).toMatch(/^ paxos-chat/);
		expect(terminal.lines.at(-1)).toMatch(/^ Enter send/);
	}
});

testInTmux('borders stay aligned in tmux', async () => {
	const tmux = new Tmux(temporaryDirectory(), 'stty raw -echo; exec sleep 60', {columns, rows});
	const tty = tmux.run('display-message', '-p', '-t', 'main', '#{pane_tty}').trim();
	// Delete the cells between the borders: exactly four borders remain if each is in its column.
	const deletions = Array.from(
		{length: lastBoxRow - 1},
		(_, index) => `\u001b[${index + 2};68H\u001b[52P\u001b[${index + 2};2H\u001b[64P`,
	).join('');
	for (const [index, output] of outputs.entries()) {
		writeFileSync(tty, `${output}${deletions}\u001b[1;1H${index} paxos`);
		const lines = (await tmux.waitUntil(new RegExp(`^${index} paxos`))).split('\n');
		const moved = lines
			.slice(1, lastBoxRow)
			.filter(line => line.length !== 4 || !Array.from(line).every(isBorder));
		expect(moved).toEqual([]);
		expect(lines[rows - 1]).toMatch(/^ Enter send/);
	}
});
