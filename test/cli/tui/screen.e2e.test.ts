import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {startFakeCluster} from '../../chat/client/fake-replica.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {TestDirectory} from '../test-process.ts';

const escapeByte = '\u001b';
const enterAlternate = `${escapeByte}[?1049h`;
const view = (text: string) => Number(/view (\d+)/.exec(text)?.[1] ?? -1);

describe('TUI', () => {
	let directory: TestDirectory;
	const open = (words: readonly string[] = [], options: object = {}) =>
		new TestTerminal(words, {cwd: directory.path, ...options});

	beforeEach(() => {
		directory = new TestDirectory();
	});

	test('remembers the layout, the theme and the notices', async () => {
		await directory.writeConfig(0);
		const first = open(['--read-only']);
		await first.waitUntil(/─ Replicas/);
		await first.type('/set theme light\r');
		await first.waitUntil(/theme: light/);
		await first.type('/set notices off\r');
		await first.waitUntil(/notices: off/);
		await first.type('/chat\r');
		await first.waitUntil(/─ Rooms/);
		await first.type('/set sidebar off\r');
		await first.waitUntil(/^╭─ #main ─+╮$/m);
		await first.type('/quit\r');
		await first.waitForExit();
		const second = open(['--read-only']);
		await second.waitUntil(/^╭─ #main ─+╮$/m);
		await second.type('/set \r');
		await second.waitUntil(/theme light, notices off, sidebar off/);
	});

	test("offers a way to reply that works in Apple's Terminal", async () => {
		await directory.writeConfig(0);
		const screen = open([], {environment: {TERM_PROGRAM: 'Apple_Terminal'}});
		await screen.waitUntil(/Ctrl\+J newline {2}\/select /);
		await screen.type('lunch?\r');
		await screen.waitUntil(/lunch\?.*#1/);
		await screen.type('/select\r');
		await screen.waitUntil(/Enter reply .* Ctrl\+D delete/);
		await screen.type('\rsure\r');
		await screen.waitUntil(/sure.*#2/);
		expect(readFileSync(join(directory.path, 'data/replica-0/chat.jsonl'), 'utf8')).toContain(
			'"kind":"reply"',
		);
	});

	test('asks for the background again on Ctrl+L and when the theme is set to auto, but never by itself', async () => {
		await directory.writeConfig(0);
		const screen = open(['--nick', 'ann'], {
			background: 'rgb:00/00/00',
			environment: {COLORTERM: 'truecolor'},
		});
		const colourOfNick = () => {
			const y = screen.rows.findIndex(row => /ann.*hello.*#1/.test(row));
			return y === -1 ? undefined : screen.cell(screen.rows[y]!.indexOf('ann'), y).getFgColor();
		};
		await screen.waitUntil(/ann>/);
		await screen.type('hello\r');
		await screen.waitUntil(() => colourOfNick() !== undefined);
		const dark = colourOfNick();
		screen.answerBackgroundQuery('rgb:ff/ff/ff');
		screen.write('\f');
		await screen.waitUntil(() => ![dark, undefined].includes(colourOfNick()));
		screen.answerBackgroundQuery('rgb:00/00/00');
		await screen.type('/set theme auto\r');
		await screen.waitUntil(() => colourOfNick() === dark);

		const framesBefore = screen.rawOutput.split(enterAlternate).length;
		screen.write(`${escapeByte}[O${escapeByte}[I`);
		screen.kill('SIGCONT');
		await screen.waitUntil(() => screen.rawOutput.split(enterAlternate).length > framesBefore);
		await screen.type('/set theme light\r');
		await screen.waitUntil(/theme: light/);
		screen.write('\f');
		await screen.type('bye\r');
		await screen.waitUntil(/bye.*#2/);
		expect(screen.controlSequences).toEqual([]);
	});

	test('supports chat, faults, resizing and exit with two users', async () => {
		await directory.writeConfig(1, {skipHoldMs: 1000});
		const alice = open(['--nick', 'alice']);
		const untouched = alice.modes;
		await alice.waitUntil(/alice>/);
		await alice.waitUntil(/up 3\/3/);
		expect(alice.rawOutput).not.toMatch(/NO QUORUM|\bdown\b/);
		// The start of the replicas is reported under Events, and not as a notice in the chat.
		expect(alice.text).not.toMatch(/-- +starting replicas/);
		expect(alice.isAlternate).toBe(true);
		const bob = open(['--nick', 'bob'], {columns: 80, rows: 24});
		await bob.waitUntil(/● online/);

		// Both users see the same order. Bob's keys arrive in a single read.
		bob.write('hello alice\r');
		await alice.waitUntil(/bob @ hello alice/);
		await alice.type('hi bob\r');
		await bob.waitUntil(/alice @ hi bob/);
		await alice.waitUntil(/alice ✓ hi bob +decided #\d+/);
		for (const screen of [alice, bob])
			expect(screen.text.indexOf('hello alice')).toBeLessThan(screen.text.indexOf('hi bob'));

		// Kill the leader in the dialog: Enter alone cancels, → and Enter confirm.
		const before = view(alice.text);
		const leader = Number(/leader r(\d)/.exec(alice.text)?.[1]);
		await alice.type(`/kill r${leader}\r`);
		await alice.waitUntil(/is the LEADER of view \d+[\s\S]*After: 2 of 3, quorum OK/);
		await alice.type('\r');
		await alice.waitUntil(/cancelled/);
		expect(alice.text).toMatch(/up 3\/3/);
		await alice.type(`/kill r${leader}\r`);
		await alice.waitUntil(/▸\[ Cancel \] +\[ kill r\d \]/);
		await alice.confirm();
		await alice.type('said while nobody leads\r');
		await alice.waitUntil(/up 2\/3/);
		await alice.waitUntil(text => view(text) > before);
		await alice.waitUntil(/said while nobody leads +(decided )?#\d+/);
		await bob.waitUntil(/said while nobody leads/);
		expect(bob.text.match(/said while nobody leads/g)).toHaveLength(1);

		// A second kill would stop the service: the title warns, and a letter confirms nothing.
		const other = (leader + 1) % 3;
		await alice.type(`/kill r${other}\r`);
		await alice.waitUntil(/THIS STOPS THE SERVICE[\s\S]*NO QUORUM/);
		await alice.type('y');
		await alice.waitUntil(/to confirm, press/);
		await alice.type('\r');
		await alice.waitUntil(/cancelled/);
		expect(alice.text).toMatch(/up 2\/3/);
		await alice.type(`/kill r${other}\r`);
		await alice.waitUntil(/THIS STOPS THE SERVICE/);
		await alice.confirm();
		await alice.waitUntil(/up 1\/3 {2}NO QUORUM/);
		await alice.type('said to nobody\r');
		await alice.waitUntil(/said to nobody +(queued|sent|retry)/);
		await bob.waitUntil(/no quorum/);
		for (const [index, id] of [leader, other].entries()) {
			await alice.type(`/restart r${id}\r`);
			await alice.waitUntil(new RegExp(`up ${2 + index}/3`));
		}

		await alice.waitUntil(/said to nobody +(decided )?#\d+/);
		await bob.waitUntil(/said to nobody/);
		expect(bob.text.match(/said to nobody/g)).toHaveLength(1);

		// A skipped slot shows up as a hole on every replica, and then as a no-op.
		await alice.type('/skip\r');
		await alice.waitUntil(/skips its next free slot/);
		await alice.confirm();
		const slot = Number(/will skip slot (\d+)/.exec(await alice.waitUntil(/will skip slot \d+/))?.[1]);
		await alice.type('above the hole\r');
		await alice.waitUntil(new RegExp(`waiting: slot ${slot} is a hole`));
		await alice.waitUntil(/r0 .*○ +▓[\s\S]*r1 .*○ +▓[\s\S]*r2 .*○ +▓/);
		await alice.waitUntil(/above the hole +(decided )?#\d+/);
		await alice.waitUntil(/r0 .*■ +∅ +■[\s\S]*r1 .*■ +∅ +■[\s\S]*r2 .*■ +∅ +■/);
		await alice.waitUntil(new RegExp(`proposes a no-op: no promise.*\\n.* slot ${slot}\\b`));

		await alice.type('my draft');
		expect([alice.overflowCount, bob.overflowCount]).toEqual([0, 0]);
		for (const [columns, rows] of [
			[80, 24],
			[60, 20],
			[40, 10],
			[39, 9],
			[120, 36],
		] as const) {
			alice.resize(columns, rows);
			await alice.waitUntil(columns === 39 ? /Window 39x9, needs 40x10/ : /alice> my draft/);
			expect(alice.rows).toHaveLength(rows);
			expect(alice.scrollback).toBe(0);
			expect(alice.rows.filter(row => row.includes('alice> my draft')).length).toBe(columns === 39 ? 0 : 1);
		}

		await alice.waitUntil(text => /^╭─+╮$/m.test(text) && /^╰─+╯$/m.test(text));
		expect(alice.cursor).toEqual({x: '│ alice> my draft'.length, y: 33});

		// Ctrl+C first moves the draft to the history. Quitting then needs confirmation, as bob is connected.
		alice.write('\u0003');
		await alice.waitUntil(/cleared/);
		alice.write(`${escapeByte}[A`);
		await alice.waitUntil(/alice> my draft/);
		alice.write('\u0003');
		await alice.waitUntil(/alice> +│/);
		alice.write('\u0003');
		await alice.waitUntil(/Ctrl\+C again quits/);
		alice.write('\u0003');
		await alice.waitUntil(/1 other client is connected/);
		await alice.confirm(/▸\[ leave running \]/);
		expect(await alice.waitForExit()).toBe(0);
		expect(alice.modes).toEqual(untouched);
		await directory.run(['stop']);
		await bob.waitUntil(/offline/);
		bob.write('\u0003\u0003');
		expect(await bob.waitForExit()).toBe(0);
	});

	test('shows a divergence, exits with code 5, and loads history while scrolling', async () => {
		const {cluster, replicas, chat} = await startFakeCluster(3);
		directory.useReplicas(cluster);
		chat.add('eve', 'the very first');
		for (let count = 0; count < 1500; count++) chat.add('bob', `message ${count}`);
		chat.add(
			'bo\u001b[7mb',
			'\u001b]0;owned\u0007\u001b]8;;http://evil\u0007click\u001b[8m\u202eback\r12:00:00 root ok',
		);
		for (const replica of replicas) {
			replica.setStatus({appliedSlot: 9, decided: 9, messages: chat.messages.length, hashSlot: 9});
			replica.behavior.hash = () => (replica.id === 1 ? 'b' : 'a').repeat(64);
		}

		const screen = open(['--nick', 'alice'], {columns: 80, rows: 24});
		await screen.waitUntil(/DIVERGENCE r0 != r1/);
		await screen.waitUntil(/bob +click.*back␍12:00:00 root ok/);
		screen.write(`${escapeByte}[5~${escapeByte}[5~${escapeByte}[1;5H`);
		await screen.waitUntil(/message 1/);
		await screen.waitUntil(text => {
			// Each jump to the start loads one more page.
			if (!text.includes('the very first')) screen.write(`${escapeByte}[1;5H`);
			return text.includes('the very first');
		});
		expect(screen.rawOutput).not.toMatch(/\u001b\](?:0|8);/);
		expect(screen.rawOutput).not.toContain('\u001b[8m');
		expect(screen.text).toContain('DIVERGENCE r0 != r1');
		// Without a job-control shell, Ctrl+Z cannot stop the process, so the TUI resumes by itself.
		screen.write('\u001a');
		await screen.waitUntil(() => screen.rawOutput.split('\u001b[?1049h').length === 3);
		await screen.waitUntil(/alice>/);
		screen.write('\u0003\u0003');
		expect(await screen.waitForExit()).toBe(5);
		expect(screen.text).toContain('DIVERGENCE r0 != r1');
	});

	test('picks up the secret created on first start, and so can post in a closed chat', async () => {
		await directory.writeConfig(1, {open: false});
		const screen = open(['--nick', 'alice']);
		await screen.waitUntil(/alice>/);
		await screen.type('hello\r');
		await screen.waitUntil(/alice ✓ hello +decided #1/);
	});

	test('shows that no replica answers, queues messages, and exits', async () => {
		await directory.writeConfig(1);
		const screen = open(['monitor', '--nick', 'eve', '--ascii', '--no-color'], {columns: 80, rows: 24});
		await screen.waitUntil(/NO QUORUM/);
		await screen.waitUntil(/x r0 is not running/);
		await screen.type('/chat\r');
		await screen.waitUntil(/offline[\s\S]*eve> +\|/);
		screen.write('are you there?\r');
		await screen.waitUntil(/are you there\? +queued/);
		expect(screen.text).toMatch(/^[\n -~]*$/);
		expect(screen.rawOutput).not.toMatch(/\u001b\[(3|4|9)\dm/);
		screen.write('\u0003\u0003');
		expect(await screen.waitForExit()).toBe(0);
		expect(screen.isAlternate).toBe(false);
	});
});
