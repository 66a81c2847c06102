import {describe, expect, test} from '@jest/globals';
import {MonitorStore} from '../../source/chat/admin/monitor/monitor-store.ts';
import type {ReplicaEvent} from '../../source/chat/model/protocol/events.ts';
import {eventsOf} from '../../source/screen/event-feed.ts';
import {noon, pictureOf, press, screenInputOf, uiStateOf} from './fixtures.ts';

type Hole = Extract<ReplicaEvent, {type: 'holeFound'}>;
const eventOf = (replica: number, change: Partial<Hole> = {}): Hole => ({
	type: 'holeFound',
	view: 1,
	slot: 5,
	highestDecidedSlot: 6,
	replica,
	at: noon + replica,
	...change,
});
const eventsFrom = (events: readonly ReplicaEvent[], filter = '') =>
	eventsOf(uiStateOf({events: {filter, offset: 0}}), screenInputOf({monitor: {events}}));

describe('eventsOf', () => {
	test('merges the same event of several replicas', () => {
		const [event, ...rest] = eventsFrom([3, 0, 4, 1].map(id => eventOf(id)));
		expect(rest).toEqual([]);
		expect(event).toMatchObject({
			replicas: [0, 1, 3, 4],
			kind: 'hole',
			slot: 5,
			text: 'blocked on slot 5: it is undecided, but slot 6 is decided',
		});
		// Reports stay separate if slot, view, text or time differ, or if they come from the same replica.
		expect(eventsFrom([eventOf(0), eventOf(1, {slot: 6})])).toHaveLength(2);
		expect(eventsFrom([eventOf(0), eventOf(1, {view: 2})])).toHaveLength(2);
		expect(eventsFrom([eventOf(0), eventOf(1, {highestDecidedSlot: 7})])).toHaveLength(2);
		expect(eventsFrom([eventOf(0), eventOf(1, {at: noon + 5000})])).toHaveLength(2);
		expect(eventsFrom([eventOf(0), eventOf(0, {at: noon + 100})])).toHaveLength(2);
	});

	test("does not merge a replica's event into an entry from before its start", () => {
		const start = (replica: number): ReplicaEvent => ({
			type: 'started',
			view: 0,
			ownSlot: 0,
			replica,
			at: noon + replica,
		});
		const replicasOf = (...events: ReplicaEvent[]) => eventsFrom(events).map(({replicas}) => replicas);
		expect(replicasOf(eventOf(0), start(1), eventOf(1))).toEqual([[0], [1], [1]]);
		expect(replicasOf(start(0), eventOf(0), start(1), eventOf(1)).map(String)).toEqual(['0,1', '0,1']);
	});

	test('uses plural verbs for an event that several replicas report', () => {
		const textOf = (...replicas: readonly number[]) =>
			eventsFrom(replicas.map(replica => ({type: 'following', view: 1, leader: 1, replica, at: noon}))).map(
				({text}) => text,
			);
		expect([textOf(0), textOf(0, 2), textOf(0, 2, 3)]).toEqual([
			['view 1: follows r1'],
			['view 1: follow r1'],
			['view 1: follow r1'],
		]);
	});

	test('shows only the latest promise count of an election', () => {
		const gains = [1, 2, 3].map(
			(promises): ReplicaEvent => ({
				type: 'promiseReceived',
				view: 1,
				promises,
				needed: 3,
				replica: 1,
				at: noon + promises,
			}),
		);
		expect(eventsFrom(gains).map(({text}) => text)).toEqual(['view 1: has 3 of 3 required promises']);
	});

	test("orders replica events and the operator's fault commands by time", () => {
		const late = eventOf(1, {at: noon + 900, slot: 9});
		const early = eventOf(0, {at: noon + 100, slot: 1});
		const command = {at: noon + 500, replica: null, kind: 'command', text: 'kill r0'} as const;
		const merged = eventsOf(
			uiStateOf({localEvents: [command]}),
			screenInputOf({monitor: {events: [late, early]}}),
		);
		expect(merged.map(({slot, text}) => slot ?? text)).toEqual([1, 'kill r0', 9]);
	});

	test.each([
		['every clock', 7_200_000],
		["a replica's clock", 0],
	])('keeps the newest event last after %s is set back', (_, setBackMs) => {
		const store = new MonitorStore([], 0);
		const old = eventOf(0, {at: noon + 7_200_000, slot: 1});
		store.onEvents([old], noon + setBackMs);
		store.onEvents([old, eventOf(0, {at: noon + 5000, slot: 2})], noon + 5000 + setBackMs, setBackMs);
		expect(eventsFrom(store.getSnapshot().events)).toMatchObject([{slot: 1}, {slot: 2, at: noon + 5000}]);
	});

	test('filters by replica, kind, slot and text', () => {
		const events = [
			...[0, 1, 2, 3].map(id => eventOf(id)),
			{type: 'leaderSuspected', view: 1, reason: {type: 'silent'}, replica: 4, at: noon} as const,
		];
		for (const filter of ['r2', 'hole', 'slot 5', 'UNDECIDED'])
			expect(eventsFrom(events, filter)).toHaveLength(1);
		expect(eventsFrom(events, 'r4')).toMatchObject([{kind: 'suspect'}]);
	});

	test('shows replicas, kind and the whole text, wrapped in a narrow pane', () => {
		const text = 'blocked on slot 5: it is undecided, but slot 6 is decided';
		const input = screenInputOf({monitor: {events: [0, 1, 2].map(id => eventOf(id))}});
		const shown = (columns: number, rows: number) =>
			pictureOf(uiStateOf({view: 'events'}), {...input, columns, rows});
		expect(shown(120, 36)).toMatch(/12:00:00\.000 r0 r1 r2 +hole +blocked on .* slot 6 is decided/);
		expect(shown(80, 24)).toMatch(/3 of 5 +hole/);
		expect(shown(60, 20).replace(/[\s│]+/g, ' ')).toContain(text);
		expect(shown(40, 12).replace(/[\s│]+/g, ' ')).toContain(text.slice(0, 60));
	});

	test('opens the slot of an event on Enter', () => {
		const input = screenInputOf({monitor: {events: [eventOf(0), eventOf(0, {at: noon + 5000, slot: 8})]}});
		const uiState = uiStateOf({view: 'events'});
		expect(press(uiState, 'enter', input).state).toMatchObject({view: 'log', log: {slot: 8}});
		expect(press({...uiState, events: {filter: '', offset: 1}}, 'enter', input).state.log.slot).toBe(5);
	});
});
