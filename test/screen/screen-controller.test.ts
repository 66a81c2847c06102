import {expect, jest, test} from '@jest/globals';
import type {Effect} from '../../source/screen/effects.ts';
import {drawScreen} from '../../source/screen/screen-content.ts';
import {chatMessageOf, createScreen, news, noon, parseKeyScript, screenInputOf} from './fixtures.ts';

test('ScreenController redraws every second after a change, and less often when idle', () => {
	jest.useFakeTimers();
	let drawn = 0;
	let now = noon;
	const screen = createScreen(screenInputOf(), {
		now: () => now,
		draw: (...input) => {
			drawn++;
			return drawScreen(...input);
		},
	});
	const drawnIn = (seconds: number) => {
		drawn = 0;
		jest.advanceTimersByTime(seconds * 1000);
		return drawn;
	};
	drawnIn(20);
	expect(drawnIn(50)).toBe(10);
	now += 60_000;
	expect(drawnIn(22)).toBe(6);
	screen.dispatch({type: 'key', key: {text: 'a'}});
	expect(drawnIn(10)).toBe(10);
	screen.close();
	jest.useRealTimers();
});

test.each([
	[7, '#main', 10],
	[8, '#main', 5],
	[100, '#load', 10],
])(
	'at %i messages per refresh in %s, ScreenController draws %i of ten frames, and the last one',
	(count, room, frames) => {
		jest.useFakeTimers();
		const input = screenInputOf();
		let client = {...input.client, entries: [chatMessageOf(1)]};
		let onChange = () => {};
		const drawn: number[] = [];
		const screen = createScreen(input, {
			client: {
				getSnapshot: () => client,
				subscribe(listener) {
					onChange = listener;
					return () => {};
				},
			},
			draw: (state, shown) => {
				drawn.push(shown.client.entries.length);
				return drawScreen(state, shown);
			},
		});
		onChange();
		jest.advanceTimersByTime(600);
		drawn.length = 0;
		for (let refresh = 0; refresh < 10; refresh++) {
			const arrived = Array.from({length: count}, (_, index) =>
				chatMessageOf(client.entries.length + index + 1, {target: {room}}),
			);
			client = {...client, entries: [...client.entries, ...arrived]};
			onChange();
			jest.advanceTimersByTime(200);
		}

		jest.advanceTimersByTime(200);
		expect(new Set(drawn).size).toBe(frames);
		expect(drawn.at(-1)).toBe(client.entries.length);
		screen.close();
		jest.useRealTimers();
	},
);

test('ScreenController does not let type-ahead answer a dialog', () => {
	const effects: Effect[] = [];
	let requests = 0;
	const screen = createScreen(screenInputOf({columns: 80, rows: 24}), {
		runEffect: effect => effects.push(effect),
		readTypedAhead: () => requests++,
		now: () => noon,
	});
	const type = (script: string) => {
		for (const key of parseKeyScript(script)) screen.dispatch({type: 'key', key});
	};
	type('shift+tab K right enter right enter');
	expect([screen.state.mode.type, requests, effects]).toEqual(['dialog', 1, []]);
	screen.onTypedAheadRead();
	type('right enter');
	expect(effects).toEqual([{type: 'fault', fault: {kind: 'kill', ids: [0]}}]);
});

test('ScreenController passes an internal error to onError', () => {
	const input = screenInputOf();
	const errors: unknown[] = [];
	const monitor = {getSnapshot: jest.fn(() => input.monitor), subscribe: () => () => {}};
	const screen = createScreen(input, {monitor, onError: error => errors.push(error)});
	screen.dispatch(news);
	expect(errors).toEqual([]);
	monitor.getSnapshot.mockImplementation(() => {
		throw new Error('broken');
	});
	screen.dispatch(news);
	expect(errors).toEqual([new Error('broken')]);
});
