import {expect, jest, test} from '@jest/globals';
import type {Effect} from '../../source/screen/effects.ts';
import {drawScreen} from '../../source/screen/screen-content.ts';
import {createScreen, news, noon, parseKeyScript, screenInputOf} from './fixtures.ts';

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
