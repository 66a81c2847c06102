import {describe, expect, test} from '@jest/globals';
import {LoadMeter} from '../../../source/load/load-meter.ts';
import {emptyMetrics, type RequestTiming} from '../../../source/load/load-metrics.ts';
import {normalMode} from '../../../source/screen/modes.ts';
import {barChart, downsample} from '../../../source/screen/panes/charts.ts';
import {drawScreen} from '../../../source/screen/screen-content.ts';
import type {LoadState, UiState} from '../../../source/screen/state.ts';
import {
	applyEvents,
	downReplica,
	enterLine,
	expectWholeScreen,
	monitoredReplicaOf,
	news,
	noon,
	pictureOf,
	press,
	replicasOf,
	screenInputOf,
	uiStateOf,
} from '../fixtures.ts';

const ok = (start: number, end: number): RequestTiming => ({start, end, status: 'ok'});

describe('LoadMeter', () => {
	test('computes counts, rates and percentiles', () => {
		const meter = new LoadMeter(1000);
		for (let index = 0; index < 100; index++) meter.add(ok(1000 + index * 10, 1005 + index * 10));
		meter.add({start: 1000, end: null, status: 'unknown'});
		meter.add({start: 1000, end: null, status: 'failed'});
		const load = meter.metricsAt(2000);
		expect(load).toMatchObject({acknowledged: 100, unknown: 1, failed: 1, elapsedMs: 1000, currentRate: 100});
		expect(load.rates).toEqual([100, 100, 100, 100]);
		expect(load.latency).toMatchObject({p50: 5, p99: 5, max: 5});
		expect(load.latency.counts).toEqual([0, 0, 100, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
	});

	test('reports the longest pause, and the time since the last acknowledgement', () => {
		const meter = new LoadMeter(0);
		for (const end of [10, 20, 1420, 1430, 2000]) meter.add(ok(end - 5, end));
		expect(meter.metricsAt(2500)).toMatchObject({
			longestPause: {durationMs: 1400, startedAfterMs: 20},
			sinceLastAckMs: 500,
		});
		expect(emptyMetrics).toMatchObject({longestPause: null, acknowledged: 0, rates: []});
	});

	test('merges intervals so that hours of load fit into the chart', () => {
		const meter = new LoadMeter(0);
		for (let second = 0; second < 7200; second++) meter.add(ok(second * 1000, second * 1000 + 100));
		const {rates, intervalMs} = meter.metricsAt(7_200_000);
		expect(rates.length).toBeLessThanOrEqual(480);
		expect(rates.length * intervalMs).toBeGreaterThan(7_000_000);
		expect(rates.every(rate => rate === 1)).toBe(true);
	});
});

describe('charts', () => {
	test('draw bars in proportion, and small values as a visible bar', () => {
		expect(barChart([0, 1, 50, 100], 2)).toEqual(['   █', ' ▁██']);
		expect(barChart([4, 2], 1, 2, 1)).toEqual(['██ ▄▄ ']);
	});

	test('downsample values to their means', () => {
		expect(downsample([1, 3, 5, 7, 9], 3)).toEqual({values: [2, 6, 9], each: 2});
		expect(downsample([1, 2], 10)).toEqual({values: [1, 2], each: 1});
	});
});

const meter = new LoadMeter(0);
for (let index = 0; index < 400; index++) {
	const end = index < 200 ? index * 10 : 1400 + index * 10;
	meter.add(ok(end - 8, end));
}

const batchOf = (change: Partial<LoadState> = {}): LoadState => ({
	messages: 1000,
	clients: 8,
	startedAt: noon - 6000,
	endedAt: null,
	metrics: meter.metricsAt(6000),
	isStopping: false,
	summary: null,
	...change,
});
const events = [
	{type: 'leading', view: 1, replica: 1, at: noon - 9000, fromSlot: 1, promises: 3},
	{type: 'electionStarted', view: 2, replica: 2, at: noon - 3500, fromSlot: 9},
	{type: 'leading', view: 2, replica: 2, at: noon - 3000, fromSlot: 9, promises: 3},
] as const;
const input = screenInputOf({monitor: {events, replicas: replicasOf(3)}});
const loadViewOf = (load: LoadState = batchOf()): UiState => uiStateOf({view: 'batch', load});

describe('load view', () => {
	test('shows progress, throughput, latency, and the cluster events during the load', () => {
		const uiState = {
			...loadViewOf(),
			localEvents: [
				{at: noon - 4000, replica: null, kind: 'command', text: 'kill r1'},
				{at: noon - 3900, replica: 1, kind: 'down', text: 'refused'},
			] as const,
		};
		const text = pictureOf(uiState, input);
		expect(text).toMatch(/400 \/ 1000 {2}40% {2}eta 9s/);
		expect(text).toContain('longest pause 1.41s');
		expect(text).toMatch(/latency +p50 8.0ms/);
		expect(text).toMatch(/1ms +2ms +5ms +10ms +20ms/);
		const meanwhile = text.slice(text.indexOf('Events during the load'));
		expect(meanwhile).toMatch(
			/you +command +kill r1 .*\n.*r1 +down +refused .*\n.*r2 +leader +view 2: leads from slot 9 with/,
		);
		// Events before the load, and the steps of an election, are left out.
		expect(meanwhile).not.toMatch(/from slot 1|requests promises/);
		expect(text.match(/▲/g)).toHaveLength(2);
	});

	test('shows neither an ETA nor a longest pause while the load is stalled', () => {
		const text = pictureOf(loadViewOf(batchOf({metrics: meter.metricsAt(9000)})), input);
		expect(text).toContain('stalled');
		expect(text).toContain('nothing for 3s');
		expect(text).not.toMatch(/\beta\b|longest pause/);
	});

	test('says how to start the replicas if none is up', () => {
		const down = screenInputOf({monitor: {replicas: [0, 1, 2].map(downReplica)}});
		expect(pictureOf(loadViewOf(), down)).toContain('no replica is up; start one: paxos-chat cluster');
	});

	test.each([
		[120, 36],
		[80, 24],
		[60, 20],
		[40, 10],
		[200, 60],
	])('fills the terminal exactly at %dx%d, in Unicode and ASCII', (columns, rows) => {
		for (const isAscii of [false, true])
			for (const batch of [
				batchOf(),
				batchOf({metrics: emptyMetrics}),
				batchOf({summary: 'one\ntwo\nthree', endedAt: noon}),
			]) {
				const text = expectWholeScreen(
					drawScreen(
						loadViewOf(batch),
						screenInputOf({...input, columns, rows, info: {isAscii}, monitor: {...input.monitor, events}}),
					),
				);
				if (isAscii) expect(text).toMatch(/^[\n -~]*$/);
			}
	});

	test('opens with /batch, closes with Esc while the load continues, and opens again with /load', () => {
		const begun = enterLine('/batch 500 4', input);
		expect(begun.effects).toContainEqual({type: 'batch', messages: 500, clients: 4, nick: 'alice'});
		expect(begun.state.view).toBe('batch');
		const back = press(begun.state, 'escape', input);
		expect([back.state.view, back.effects]).toEqual(['split', []]);
		expect(pictureOf(back.state, input)).toContain('load 0%');
		expect(press(back.state, "'/load' enter", input).state.view).toBe('batch');
		const again = press(back.state, "'/batch 5' enter", input);
		expect(again.state.toast?.text).toContain('a load is already running');
	});

	test('stops the load with Ctrl+C, and shows the summary until it is closed', () => {
		const stopped = press(loadViewOf(), 'ctrl+c', input);
		expect(stopped.effects).toEqual([{type: 'stopBatch'}]);
		expect(pictureOf(stopped.state, {...input, now: noon + 5000})).toContain('stopping');
		const ended = applyEvents(
			stopped.state,
			[{type: 'batch', load: {summary: '400 of 1000 acknowledged', endedAt: noon + 100}}],
			input,
		).state;
		expect(pictureOf(ended, input)).toContain('400 of 1000 acknowledged');
		const hints = (state: UiState) =>
			pictureOf({...state, toast: null}, input)
				.split('\n')
				.at(-1);
		expect([loadViewOf(), stopped.state, ended].map(hints)).toEqual([
			expect.stringMatching(/Esc chat {2}Ctrl\+C stop /),
			expect.stringMatching(/Ctrl\+C close /),
			expect.stringMatching(/Ctrl\+C close /),
		]);
		expect(press(ended, 'ctrl+c', input).state.view).toBe('split');
	});

	test('accepts fault keys', () => {
		const asked = press(loadViewOf(), 'K 1', input).state;
		expect(asked.mode).toMatchObject({title: 'Kill replica r1?'});
		expect(press(asked, 'enter', input).state).toMatchObject({view: 'batch', mode: normalMode});
	});
});

describe('--batch on a terminal', () => {
	const alone = screenInputOf({...input, info: {hasChat: false}});

	test('has no chat view, stops the load on the first Ctrl+C and exits on the second', () => {
		expect(press(loadViewOf(), 'escape', alone).state).toMatchObject({view: 'batch', toast: {isError: true}});
		expect(pictureOf(loadViewOf(), alone)).not.toContain('Esc chat');
		expect(press(loadViewOf(), 'shift+tab shift+tab shift+tab shift+tab', alone).state.view).toBe('batch');
		const once = press(loadViewOf(), 'ctrl+c', alone);
		expect(once.effects).toEqual([{type: 'stopBatch'}]);
		expect(press(once.state, 'ctrl+c', alone).effects).toEqual([{type: 'quit'}]);
	});
});

test('adds an event when a known replica goes down or comes back', () => {
	const at = (...replicas: ReturnType<typeof downReplica>[]) => screenInputOf({monitor: {replicas}});
	const neverSeen = {...downReplica(1), lastSeenAt: null, status: null};
	let uiState = applyEvents(uiStateOf(), [news], at(monitoredReplicaOf(0), neverSeen)).state;
	uiState = applyEvents(uiState, [news], at(monitoredReplicaOf(0), monitoredReplicaOf(1))).state;
	expect(uiState.localEvents).toEqual([]);
	uiState = applyEvents(uiState, [news, news], at(monitoredReplicaOf(0), downReplica(1))).state;
	uiState = applyEvents(uiState, [news, news], at(monitoredReplicaOf(0), monitoredReplicaOf(1))).state;
	expect(uiState.localEvents.map(({replica, kind, text}) => ({replica, kind, text}))).toEqual([
		{replica: 1, kind: 'down', text: 'is not running'},
		{replica: 1, kind: 'back', text: 'answers again'},
	]);
});
