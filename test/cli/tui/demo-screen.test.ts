import {afterEach, beforeEach, describe, expect, jest, test} from '@jest/globals';
import {DemoScreen} from '../../../cli/tui/demo-screen.ts';
import {TerminalInput} from '../../../cli/tui/terminal/terminal-input.ts';
import {type DemoContent, drawDemo} from '../../../source/screen/demo-content.ts';
import {expectWholeScreen, replicasOf, screenInputOf, uiStateOf} from '../../screen/fixtures.ts';
import {FakeTerminal} from './fake-terminal.ts';

const paragraph = (label: string, text: string) => ({label, tone: 'plain' as const, text});
const content: DemoContent = {
	title: '2 of 6: Case 2: the leader crashes',
	phase: 'n = 3',
	paragraphs: [
		paragraph('NOW', 'r0 leads. In a moment it is killed.'),
		paragraph('LOOK', 'LEADER moves to r1.'),
		paragraph('PROVES', 'Two of three replicas are enough to go on.'),
	],
	progress: 'starts 2 client processes',
	secondsLeft: 9,
	isPaused: false,
};

describe('drawDemo', () => {
	const draw = (columns: number, rows: number, replicas = 3, change: Partial<DemoContent> = {}) => {
		const monitor = {replicas: replicasOf(replicas)};
		const frame = drawDemo(
			{...content, ...change},
			uiStateOf({view: 'monitor'}),
			screenInputOf({monitor, columns, rows}),
		);
		return expectWholeScreen(frame);
	};

	test.each([
		[80, 24],
		[120, 36],
	])('shows the replicas, their log and the caption at %i x %i', (columns, rows) => {
		const text = draw(columns, rows);
		expect(text).toMatch(
			/2 of 6[\s\S]*r0 +● up[\s\S]*─ Log [\s\S]*r2 .*■[\s\S]*NOW +r0 leads[\s\S]*LOOK[\s\S]*PROVES +Two of three/,
		);
		expect(text).toContain('Space pause  → next (9 s)  q quit');
	});

	test('fits every window size, even with more replicas or a long caption', () => {
		const paragraphs = [paragraph('FIGURES', 'kills 7, '.repeat(200))];
		for (const [columns, rows] of [
			[200, 60],
			[80, 24],
			[40, 10],
			[20, 4],
		] as const)
			for (const replicas of [3, 7]) {
				draw(columns, rows, replicas);
				draw(columns, rows, replicas, {paragraphs, isPaused: true, secondsLeft: null});
			}
	});
});

describe('DemoScreen', () => {
	beforeEach(() => {
		jest.useFakeTimers();
	});
	afterEach(() => {
		jest.useRealTimers();
	});

	const open = () => {
		const quit = new AbortController();
		const onQuit = () => quit.abort();
		const input = new TerminalInput(new FakeTerminal(80, 24).streams.stdin);
		const screen = new DemoScreen({input, theme: 'dark', isAscii: false, signal: quit.signal, onQuit});
		const press = (text: string) => screen.dispatch({type: 'key', key: {text}});
		const advance = () => screen.dispatch({type: 'key', key: {name: 'right'}});
		let shown = 0;
		const present = () => void screen.present(content.paragraphs).then(() => shown++);
		return {present, press, advance, shownCount: () => shown};
	};
	/** Advances the clock by more than any caption stays on screen. */
	const wait = () => jest.advanceTimersByTimeAsync(60_000);

	test('advances once the reading time has passed', async () => {
		const {present, shownCount} = open();
		present();
		await jest.advanceTimersByTimeAsync(3000);
		expect(shownCount()).toBe(0);
		await wait();
		expect(shownCount()).toBe(1);
	});

	test('advances immediately on →, and pauses on Space even while a step is running', async () => {
		const {present, press, advance, shownCount} = open();
		present();
		advance();
		await jest.advanceTimersByTimeAsync(0);
		expect(shownCount()).toBe(1);
		press(' ');
		present();
		await wait();
		expect(shownCount()).toBe(1);
		// The first → dismisses the paused caption, and the second dismisses the new one.
		advance();
		await jest.advanceTimersByTimeAsync(0);
		advance();
		await jest.advanceTimersByTimeAsync(0);
		expect(shownCount()).toBe(2);
	});

	test('skips all pauses after q', async () => {
		const {present, press, shownCount} = open();
		present();
		press('q');
		present();
		await jest.advanceTimersByTimeAsync(0);
		expect(shownCount()).toBe(2);
	});
});
