import {spawnSync} from 'node:child_process';
import {mkdirSync, writeFileSync} from 'node:fs';
import {join, resolve} from 'node:path';
import {beforeEach, expect, test} from '@jest/globals';
import {startFakeCluster} from '../../chat/client/fake-replica.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {Tmux, testInTmux} from '../../support/tmux.ts';
import {binCommand, TestDirectory} from '../test-process.ts';

const colour = /\u001b\[(?:\d+;)*(?:3[0-7]|9[0-7]|38;[25])(?:;\d+)*m/;
let directory: TestDirectory;
const open = (words: readonly string[] = [], options: object = {}) =>
	new TestTerminal(words, {cwd: directory.path, ...options});

beforeEach(async () => {
	directory = await TestDirectory.create(1);
});

test('adapts colour, characters and mode to the terminal', async () => {
	const small = {columns: 80, rows: 24};
	const plain = open(['--read-only'], {...small, environment: {NO_COLOR: '1'}});
	const forced = open(['--read-only'], {...small, environment: {NO_COLOR: '1', FORCE_COLOR: '3'}});
	const oldLocale = open(['--read-only'], {...small, environment: {LANG: 'C'}});
	const dumb = open(['--read-only'], {...small, environment: {TERM: 'dumb'}});
	const spoken = open(['--read-only'], {...small, environment: {INK_SCREEN_READER: 'true'}});
	for (const screen of [plain, forced, oldLocale]) await screen.waitUntil(/read-only>[\s\S]*|NO QUORUM/);
	await Promise.all([plain, forced].map(screen => screen.waitUntil(/✗ offline/)));
	await oldLocale.waitUntil(/x offline/);
	expect(plain.rawOutput).not.toMatch(colour);
	// Without colour, emphasis is bold.
	expect(plain.rawOutput).toMatch(/\u001b\[1m/);
	expect(forced.rawOutput).toMatch(colour);
	expect(oldLocale.text).toMatch(/^[\n -~]*$/);
	for (const screen of [dumb, spoken]) {
		await screen.waitUntil(/offline: no replica can be reached/);
		expect(screen.rawOutput).not.toContain('\u001b');
	}

	expect([plain, dumb].map(({isAlternate}) => isAlternate)).toEqual([true, false]);
});

test.each([
	{flags: [], environment: {TERM: 'alacritty'}, hasColor: true},
	{flags: [], environment: {TERM: 'foot'}, hasColor: true},
	{flags: [], environment: {TERM: 'unheard-of'}, hasColor: true},
	{flags: [], environment: {CI: 'true'}, hasColor: true},
	{flags: ['--color=always'], environment: {FORCE_COLOR: '0'}, hasColor: true},
	{flags: [], environment: {FORCE_COLOR: '0'}, hasColor: false},
	{flags: ['--no-color'], environment: {}, hasColor: false},
	{flags: ['--color=never'], environment: {}, hasColor: false},
])('has bold and inverse with $flags and $environment', async ({flags, environment, hasColor}) => {
	const screen = open(['--read-only', ...flags], {environment});
	await screen.waitUntil(/✗ offline/);
	await screen.waitUntil(/NO QUORUM/);
	expect(screen.rawOutput).toContain('\u001b[1m');
	expect(screen.rawOutput).toContain('\u001b[7m');
	expect(colour.test(screen.rawOutput)).toBe(hasColor);
});

test('follows the background that the terminal reports, or else COLORFGBG', async () => {
	const lightNick = /\u001b\[38;2;(?:0;95;215|215;0;135|0;135;135|175;95;0|135;0;215|95;135;0|135;95;95)m/;
	for (const {background, COLORFGBG} of [
		{background: 'rgb:ff/ff/ff', COLORFGBG: '15;0'},
		{COLORFGBG: '0;15'},
	]) {
		const environment = {COLORTERM: 'truecolor', COLORFGBG};
		const screen = open(['--read-only'], {environment, ...(background && {background})});
		await screen.waitUntil(() => lightNick.test(screen.rawOutput));
		expect(screen.text).toMatch(/read-only> +│/);
		await screen.dispose();
	}
});

test('assumes 80x24 in a terminal that reports no size', async () => {
	const script = `stty cols 0 rows 0; exec ${binCommand} --read-only`;
	const screen = open([], {columns: 80, rows: 24, program: ['/bin/sh', '-c', script]});
	await screen.waitUntil(/^│ read-only> +│\n╰─{78}╯\n.*\/help *$/m);
});

testInTmux('never joins lines that a stalled link delivers at once, and reads the keypad', async () => {
	const {cluster, chat} = await startFakeCluster(3);
	directory.useReplicas(cluster);
	const tmux = new Tmux(directory.path, `${binCommand} --nick ann`);
	await tmux.waitUntil(/● online/);
	tmux.sendKeys('-l', 'ok\r/join ops\r');
	await tmux.waitUntil(/Were these 2 lines typed or pasted/);
	tmux.sendKeys('-l', 'at \u001bOq\u001b[57401;129u\r');
	await tmux.waitUntil(/┊ at 12/);
	tmux.sendKeys('Right', 'Enter');
	await tmux.waitUntil(() => chat.messages.length === 2);
	expect(chat.messages.map(({text}) => text)).toEqual(['ok', 'at 12']);
	await tmux.waitUntil(/#ops ann>/);
});

test('exits with code 0 when the reader of a pipe closes it', () => {
	const {status, stderr} = spawnSync(
		'/bin/sh',
		[
			'-c',
			`{ "$0" "$1" --help; echo "code $?" >&2; } | head -n 1 > ${join(directory.path, 'out')}`,
			process.execPath,
			resolve('cli/bin.js'),
		],
		{encoding: 'utf8'},
	);
	expect([status, stderr]).toEqual([0, 'code 0\n']);
});

testInTmux('owns the screen under tmux, repairs it with Ctrl+L, and copies text verbatim', async () => {
	const {cluster, chat} = await startFakeCluster(3);
	directory.useReplicas(cluster);
	const address = `https://example.org/${'a/long/path/'.repeat(30)}`;
	chat.add('eve', address);
	chat.add('bob', 'tea\tat\nfive 👍🏽');
	const tmux = new Tmux(
		directory.path,
		`printf 'waiting... '; DEBUG='*' NODE_DEBUG=net,http ${binCommand} --nick ann; sleep 60`,
	);
	const isWhole = (text: string) => {
		const rows = text.split('\n');
		return (
			rows[0]!.startsWith(' local:') &&
			rows.slice(1, 35).every(row => /^[│╭╰].*[│╮╯]$/.test(row)) &&
			rows[35]!.startsWith(' Enter send')
		);
	};
	await tmux.waitUntil(text => isWhole(text) && /tea +at/.test(text));
	const tty = tmux.run('display-message', '-p', '-t', 'main', '#{pane_tty}').trim();
	// Mimic another program that changes margins and character set, scrolls, and leaves the alternate screen.
	writeFileSync(tty, `\u001b[5;9r\u001b(0\u001b[4h${'broken\r\n'.repeat(40)}\u001b[?1049l`);
	await tmux.waitUntil(text => !isWhole(text));
	tmux.sendKeys('C-l');
	await tmux.waitUntil(isWhole);
	tmux.sendKeys('/copy', 'Enter');
	await tmux.waitUntil(/copied 2 lines to the tmux buffer/);
	expect(tmux.run('show-buffer')).toBe('tea\tat\nfive 👍🏽');
	tmux.sendKeys('/plain', 'Enter');
	await tmux.waitUntil(/any key: back to the chat/);
	// The terminal wraps the URL itself, so a selection gets it as a single line.
	expect(tmux.run('capture-pane', '-p', '-J', '-t', 'main')).toContain(address);
	tmux.sendKeys('x');
	await tmux.waitUntil(isWhole);
});

testInTmux('adopts the new window size after a resize while suspended', async () => {
	const tmux = new Tmux(directory.path, "PS1='shell$ ' exec bash --norc --noprofile -i");
	await tmux.waitUntil(/shell\$/);
	tmux.sendKeys(`${binCommand} --read-only`, 'Enter');
	await tmux.waitUntil(/read-only>/);
	tmux.sendKeys('C-z');
	await tmux.waitUntil(/Stopped/);
	tmux.run('resize-window', '-t', 'main', '-x', '80', '-y', '24');
	tmux.sendKeys('until [ "$(stty size)" = "24 80" ]; do :; done; fg', 'Enter');
	await tmux.waitUntil(/^│ read-only> +│\n╰─{78}╯$/m);
});

/** Job control needs a terminal with a shell, which tmux provides. */
testInTmux(
	'suspends with Ctrl+Z and resumes with fg under tmux, together with its process group',
	async () => {
		const tmux = new Tmux(directory.path, "PS1='shell$ ' exec bash --norc --noprofile -i");
		const drafts = join(directory.path, 'drafts');
		const comeBack = async () => {
			await tmux.waitUntil(/Stopped/);
			tmux.sendKeys('clear; echo still $((6 * 7))', 'Enter');
			await tmux.waitUntil(/still 42/);
			tmux.sendKeys('fg', 'Enter');
			await tmux.waitUntil(/read-only> draft/);
		};
		await tmux.waitUntil(/shell\$/);
		// Like `npm start`, the outer shell waits for the program and stops only if it also gets the signal. The
		// fake editor stops the whole process group, as vi does on Ctrl+Z.
		tmux.sendKeys(`export TMPDIR='${drafts}' EDITOR='kill -TSTP 0; :'`, 'Enter');
		const command = `${binCommand} --read-only --nick eve`;
		tmux.sendKeys(`sh -c '"$@"; :' sh ${command}`, 'Enter');
		const picture = await tmux.waitUntil(/✗ offline/);
		const frame = picture.split('\n').filter(row => /^[│╭╰]/.test(row));
		expect(frame.length).toBeGreaterThan(25);
		for (const row of frame) expect([...row].length).toBe(120);
		tmux.sendKeys('draft', 'C-z');
		await comeBack();
		tmux.sendKeys('C-x');
		await tmux.waitUntil(/the draft is.*unchanged.*read-only> draft/s);
		mkdirSync(drafts);
		tmux.sendKeys('C-x');
		await comeBack();
		tmux.sendKeys('C-c', 'C-c', 'C-c');
		await tmux.waitUntil(/nick eve.*\nshell\$\s*$/);
		tmux.sendKeys('stty -a | grep -c -- "[^-]echo "', 'Enter');
		await tmux.waitUntil(/^1$/m);
	},
);

testInTmux(
	'shows a mention in the window title and to the notifier, and restores the title on exit',
	async () => {
		const {cluster, chat, replicas} = await startFakeCluster(3);
		directory.useReplicas(cluster);
		writeFileSync(join(directory.path, 'notify'), '#!/bin/sh\ntmux set-buffer "$1: $(cat)"\n', {mode: 0o700});
		const run = `${binCommand} --nick ann`;
		const tmux = new Tmux(directory.path, `printf '\\033]2;my shell\\007'; ${run}; cat`);
		const untilShown = (format: string, text: string) =>
			tmux.waitUntil(() => tmux.run('display-message', '-p', format).trim() === text);
		await tmux.waitUntil(/● online/);
		const say = (text: string) => {
			chat.add('bob', text);
			for (const replica of replicas) replica.publish(chat.messages.slice(-1));
		};
		say('hello');
		await tmux.waitUntil(/bob +hello/);
		tmux.sendKeys('/set notifier ./notify', 'Enter');
		await tmux.waitUntil(/notifier: \.\/notify/);
		say('@ann look');
		const title = `local:${cluster.replicas[0]!.port} - paxos-chat`;
		await untilShown('#{pane_title}', `(1) ${title}`);
		await untilShown('#{buffer_sample}', 'Message from bob in #main: @ann look');
		tmux.sendKeys('Left');
		await untilShown('#{pane_title}', title);
		tmux.sendKeys('/quit', 'Enter');
		await untilShown('#{pane_title}', 'my shell');
	},
);
