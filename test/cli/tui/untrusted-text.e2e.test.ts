import {afterEach, beforeAll, expect, test} from '@jest/globals';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import {refusedOf, startFakeCluster, statusOf} from '../../chat/client/fake-replica.ts';
import {hostile} from '../../common/text/hostile-text.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {testWithProc} from '../../support/tools.ts';
import {TestDirectory} from '../test-process.ts';

/** Fake replicas are needed because real ones reject hostile nicks and never send hostile events. */
let fakes: Awaited<ReturnType<typeof startFakeCluster>>;
let directory: TestDirectory;
const open = (words: readonly string[] = [], options: object = {}) =>
	new TestTerminal(words, {cwd: directory.path, ...options});

const pageUp = '\u001b[5~';

beforeAll(async () => {
	fakes = await startFakeCluster(3);
	for (const replica of fakes.replicas) {
		replica.pageMessages = 500;
		replica.setStatus({...statusOf(replica.id), appliedSlot: 9, decided: 9, hashSlot: 9});
	}

	directory = new TestDirectory();
	directory.useReplicas(fakes.cluster);
});
afterEach(() => {
	fakes.chat.messages.length = 0;
});

/** Each hostile text gets a label, so that it can be found even if sanitizing removes everything else. */
const labelled = hostile.map(([what, text], index) => [`v${index}.`, what, text.toWellFormed()] as const);

/** Publishes each hostile text twice: as a message body and as a nick. */
function publishAll(): void {
	const before = fakes.chat.messages.length;
	for (const [label, , text] of labelled) fakes.chat.add('eve', `${label} ${text}`);
	for (const [index, [label, , text]] of labelled.entries())
		fakes.chat.add(`${text}${index}`, `${label} by nobody`);
	const lines: readonly ChatMessage[] = fakes.chat.messages.slice(before);
	for (const replica of fakes.replicas) replica.publish(lines);
}

/** Fails if the output contains control sequences other than the TUI's own. */
function expectNoInjection(screen: TestTerminal): void {
	expect(screen.controlSequences).toEqual([]);
	const ownCommands = /\u001b\](?:2;(?:\(\d+\) )?local:\d+ - paxos-chat\u001b\\|11;\?\u0007)/g;
	const output = screen.rawOutput.replace(ownCommands, '');
	expect(output).not.toMatch(/\u001b(?:[\]PX^_c]|\((?!B))/);
	expect(output).not.toMatch(/[\u0007\u0080-\u009f]/);
	expect(screen.rawOutput).not.toMatch(
		/\u001b\[8m|\u001b\[\?1000h|\u001b\[31mred|[\u202a-\u202e\u2066-\u2069]/,
	);
	expect(screen.overflowCount).toBe(0);
}

/** Fails unless the borders of the split view at 120 columns are aligned. */
function expectAlignedBorders(screen: TestTerminal): void {
	const isFrame = (sign: string) => /^[│╭╮╰╯]$/.test(sign);
	const misaligned = screen.rows.filter(
		(_, y) =>
			y >= 1 && y < 32 && ![0, 65, 66, 119].every(column => isFrame(screen.cell(column, y).getChars())),
	);
	expect(misaligned).toEqual([]);
}

test('shows hostile messages, nicks and refusals without any effect on the terminal', async () => {
	const screen = open(['--nick', 'alice']);
	await screen.waitUntil(/up 3\/3/);
	publishAll();
	await screen.waitUntil(text => text.includes(`${labelled.at(-1)![0]} by nobody`));
	expectAlignedBorders(screen);
	const seen = new Set<string>();
	const collect = (text: string) => {
		for (const [label] of text.matchAll(/v\d+\. (?:by nobody)?/g)) seen.add(label.trim());
	};
	const rowsBelow = (text: string) => Number(/↓ (\d+)\+? more/.exec(text)?.[1] ?? 0);
	for (let text = screen.text; !seen.has('v0.'); ) {
		collect(text);
		expectAlignedBorders(screen);
		const before = rowsBelow(text);
		screen.write(pageUp);
		// Other parts of the screen may change before the page does.
		text = await screen.waitUntil(shown => rowsBelow(shown) > before);
		collect(text);
	}

	for (const [label, what] of labelled)
		expect([what, seen.has(label), seen.has(`${label} by nobody`)]).toEqual([what, true, true]);
	// Hostile text in the reason of a refused connection.
	const [first, , last] = fakes.replicas;
	last!.behavior.sendsChallenge = false;
	for (const socket of last!.sockets) socket.disconnect(true);
	const refusal = 'no \u001b]0;owned\u0007\u001b]52;c;cm0=\u0007\u001b[2J\u009b8m\u202etsrif';
	const refusing = setInterval(() => {
		for (const socket of last!.sockets) socket.emit('refused', refusal);
	}, 20);
	try {
		screen.write('\u001b[Z');
		await screen.waitUntil(/r2 rejected: no tsrif/);
	} finally {
		clearInterval(refusing);
		last!.behavior.sendsChallenge = true;
	}

	// Hostile text in the reason of a refused message.
	for (const replica of [first!, fakes.replicas[1]!])
		replica.onMessage((request, socket) => replica.sendResults(socket, [refusedOf(request, refusal)]));
	screen.write('\u001b');
	await screen.waitUntil(/alice>/);
	screen.write('mine\r');
	await screen.waitUntil(/\/resend/);
	await screen.waitUntil(/no tsrif/);
	for (const replica of fakes.replicas) delete replica.behavior.submit;
	expectNoInjection(screen);
});

test('prints hostile messages in line mode as one line each, without escape sequences', async () => {
	const screen = open(['--plain', '--nick', 'alice'], {columns: 400, rows: 200});
	screen.write('/status\r');
	await screen.waitUntil(/online via r\d/);
	publishAll();
	await screen.waitUntil(text => text.includes(`${labelled.at(-1)![0]} by nobody`));
	for (const [label, what] of labelled) {
		const lines = screen.rows.filter(row => / eve: /.test(row) && row.includes(`${label} `));
		expect([what, lines.length]).toEqual([what, 1]);
	}

	expect(screen.controlSequences).toEqual([]);
	// Line mode itself asks the terminal to mark pastes.
	expect(screen.rawOutput.replace('\u001b[?2004h', '')).not.toMatch(
		/[\u0000-\u0008\u000b\u000c\u000e-\u001f\u007f-\u009f\u202a-\u202e\u2066-\u2069]/,
	);
});

test('survives a message with an impossible time or slot, and exits with code 0', async () => {
	const screen = open(['--nick', 'alice']);
	await screen.waitUntil(/up 3\/3/);
	const say = async (text: string) => {
		fakes.chat.add('eve', text);
		for (const replica of fakes.replicas) replica.publish(fakes.chat.messages.slice(-1));
		await screen.waitUntil(shown => shown.includes(text));
	};
	await say('before the lies');
	for (const lie of [{at: 9e15}, {slot: 9e15}])
		for (const replica of fakes.replicas)
			replica.publish([{...fakes.chat.messages[0]!, position: 2, ...lie}]);
	await say('after the lies');
	screen.write('/quit\r');
	expect(await screen.waitForExit()).toBe(0);
});

const wide = [
	'漢字かな交じり文、한국어 메시지、ＦＵＬＬ ｗｉｄｔｈ',
	'family 👨‍👩‍👧‍👦 and 👩🏽‍❤️‍💋‍👨🏿, a pirate 🏴‍☠️ and a rainbow 🏳️‍🌈',
	'flags 🇨🇭🇩🇪🇯🇵 hearts ❤️❤️ keycaps 1️⃣2️⃣ thumbs 👍🏽👍🏿',
	'שלום עולם, مرحبا بالعالم, right to left',
	'ภาษาไทย สวัสดีชาวโลก, e\u0301e\u0301e\u0301 and z\u0316\u0317\u0318',
];

test('aligns borders, right column and cursor beside wide, combined and right-to-left characters', async () => {
	const screen = open(['--nick', 'alice']);
	await screen.waitUntil(/up 3\/3/);
	for (const [index, text] of wide.entries())
		fakes.chat.add(index === 0 ? '漢字' : 'bob', `${text.repeat(3)} end${index}`);
	for (const replica of fakes.replicas) replica.publish(fakes.chat.messages);
	await screen.waitUntil(/end4/);
	expectAlignedBorders(screen);
	for (const [text, columns] of [
		['漢字', 4],
		['👨‍👩‍👧‍👦', 2],
		['🇨🇭', 2],
		['👍🏽', 2],
		['שלום', 4],
		['e\u0301', 1],
		['ก็', 1],
	] as const) {
		screen.write(`\u0015${text}`);
		const before = '│ alice> '.length;
		await screen.waitUntil(shown => shown.includes(`alice> ${text}`));
		expect([text, screen.cursor]).toEqual([text, {x: before + columns, y: 33}]);
		expectAlignedBorders(screen);
	}

	screen.write('\u0015');
	for (const [index, text] of wide.entries()) {
		screen.write(`${text.slice(0, 40).toWellFormed()}\r`);
		await screen.waitUntil(shown => (shown.match(/alice ✓ /g) ?? []).length === index + 1);
	}

	expectAlignedBorders(screen);
	expectNoInjection(screen);
	screen.resize(80, 24);
	await screen.waitUntil(
		text =>
			/✓.*#\d+ │$/m.test(text) &&
			text.split('\n').at(-3)!.startsWith('│ alice>') &&
			screen.cell(79, 22).getChars() === '╯',
	);
	const ends = screen.rows.flatMap((row, y) =>
		/✓ /.test(row) && /#\d+ │$/.test(row)
			? [
					Array.from({length: 80}, (_, x) => screen.cell(x, y).getChars().trim()).findLastIndex(
						sign => sign !== '',
					),
				]
			: [],
	);
	expect(ends.length).toBeGreaterThan(2);
	expect(new Set(ends).size).toBe(1);
});

/**
 * Pages up from the end of a chat with `length` messages, and returns the CPU time per page in milliseconds.
 */
async function pagingCostOf(length: number, pages: number): Promise<number> {
	fakes.chat.messages.length = 0;
	for (let count = 1; count <= length; count++) fakes.chat.add('bob', `message ${count}`);
	const screen = open(['--nick', 'alice'], {columns: 80, rows: 24});
	const numbers = (text: string) => [...text.matchAll(/message (\d+)/g)].map(([, number]) => Number(number));
	let seen = numbers(await screen.waitUntil(text => text.includes(`message ${length}`)));
	const start = screen.cpuMs;
	for (let page = 0; page < pages; page++) {
		const oldest = seen[0]!;
		screen.write(pageUp);
		seen = numbers(await screen.waitUntil(text => numbers(text)[0]! < oldest));
		// No message is skipped. Pages may overlap by more than one row while history is loading.
		expect(seen.at(-1)).toBeGreaterThanOrEqual(oldest);
		expect(seen).toEqual(seen.map((_, index) => seen[0]! + index));
	}

	const cost = (screen.cpuMs - start) / pages;
	expect(seen[0]).toBeLessThan(length - pages * 8);
	screen.write('/quit\r');
	await screen.waitForExit();
	return cost;
}

testWithProc('pages up through 10,000 messages at about the cost per page of a short history', async () => {
	const short = await pagingCostOf(400, 20);
	expect(await pagingCostOf(10_000, 60)).toBeLessThan(3 * short);
});
