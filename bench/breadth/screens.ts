/** Drives the TUI and line mode as the benchmark's person. */
import {setTimeout as sleep} from 'node:timers/promises';
import type {TestTerminal} from '../../test/support/terminal.ts';
import type {Cost, Stage} from './stage.ts';
import {asUser, joinedRooms} from './team-chat.ts';
import {usageOf} from './usage.ts';

/** The flags of each screen, and what it shows once it has started. */
const screens = {
	tui: {flags: [], shown: /up 3\/3/},
	line: {flags: ['--plain'], shown: /you are bench/},
} as const;
type Screen = keyof typeof screens;

/**
 * Opens a screen, and waits for the end of its search for mentions, which shows only in the replicas' work.
 */
export async function openScreen(
	stage: Stage,
	name: Screen,
	device = stage.newDevice(),
): Promise<TestTerminal> {
	const screen = stage.openTerminal([...screens[name].flags, ...asUser], device);
	await screen.waitUntil(screens[name].shown);
	for (;;) {
		const {replicas, readMb} = await stage.measureDuring(screen, () => sleep(300));
		// On a busy machine, a search gets little CPU time.
		if (replicas.cpuMs <= 45 && readMb < 0.05) return screen;
	}
}

/** Ends a screen as a person would, so that it stores its state and sends its read marks. */
async function quit(screen: TestTerminal): Promise<void> {
	screen.write('/quit');
	await screen.waitUntil(/\/quit/);
	screen.write('\r');
	await screen.waitForExit();
}

/** Puts the person into `joinedRooms`, which their other devices then learn from the replicas. */
export async function joinRooms(stage: Stage): Promise<void> {
	const screen = await openScreen(stage, 'line');
	for (const room of joinedRooms) {
		screen.write(`/join ${room}\r`);
		await screen.waitUntil(new RegExp(`writing in ${room};`));
	}

	await quit(screen);
	const other = await openScreen(stage, 'line');
	other.write('/join main\r');
	await other.waitUntil(text => joinedRooms.every(room => text.replaceAll('\n', '').includes(room)));
	await quit(other);
}

/** Measures the start of a screen on a device that has never run one, or that has just done so. */
export async function measureStart(stage: Stage, name: Screen, start: 'first' | 'again'): Promise<Cost> {
	const device = stage.newDevice();
	if (start === 'again') await quit(await openScreen(stage, name, device));
	return stage.measure(async () => usageOf([(await openScreen(stage, name, device)).pid]));
}

/**
 * An input to the TUI. It ends when the screen matches the pattern, or without one, when the screen changes.
 */
type Step = readonly [input: string, shown?: RegExp];

async function perform(screen: TestTerminal, steps: readonly Step[]): Promise<void> {
	for (const [input, shown] of steps) {
		const before = screen.text;
		screen.write(input);
		await screen.waitUntil(shown ?? (text => text !== before));
	}
}

/** Measures inputs to the TUI. `undo` follows them, and is not measured. */
export async function measureScreen(
	stage: Stage,
	steps: readonly Step[],
	undo?: readonly Step[],
): Promise<Cost> {
	const screen = await openScreen(stage, 'tui');
	const cost = await stage.measureDuring(screen, () => perform(screen, steps));
	if (undo) await perform(screen, undo).then(() => quit(screen));
	return cost;
}
