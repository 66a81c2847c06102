import {describe, expect, test} from '@jest/globals';
import type {MonitoredReplica} from '../../../source/chat/admin/monitor/monitor-store.ts';
import {safeLine} from '../../../source/common/text/safe-text.ts';
import type {UiState} from '../../../source/screen/state.ts';
import {
	applyEvents,
	chatMessageOf,
	downReplica,
	news,
	noon,
	paneText,
	pictureOf,
	press,
	reporting,
	screenInputOf,
	uiStateOf,
} from '../fixtures.ts';

type Change = NonNullable<Parameters<typeof screenInputOf>[0]>;

/** Describes three replicas that follow the leader of `view`, except for `others`. */
const cluster = (view: number, ...others: readonly MonitoredReplica[]): Change => ({
	monitor: {
		replicas: [0, 1, 2].map(
			id => others.find(other => other.id === id) ?? reporting(id, {view, leader: view % 3}),
		),
	},
});
const killed = (id: number): MonitoredReplica => ({...downReplica(id), killedBy: 'ta'});
const electing = {state: 'electing', description: 'electing: view 1 has no leader yet'} as const;
const offline = {state: 'offline', description: 'offline: no replica can be reached'} as const;

/** Applies each change at its second. The window first sees a healthy cluster. */
function stateAfter(steps: ReadonlyArray<readonly [second: number, Change]>, isMember = false): UiState {
	return [[0, cluster(0)] as const, ...steps].reduce(
		(state, [second, change]) => {
			const now = noon + second * 1000;
			const connection = {sinceMs: now, ...change.connection};
			return applyEvents(state, [news], screenInputOf({...change, connection, now, info: {isMember}})).state;
		},
		uiStateOf({view: 'chat'}),
	);
}

const linesOf = ({notices}: UiState) => notices.map(({text}) => text);
const failover = [
	[1, {...cluster(0, killed(0)), connection: electing}],
	[2, cluster(1, killed(0))],
] as const;

describe('an incident', () => {
	test('is one line, from the fault to the new leader', () => {
		expect(linesOf(stateAfter([]))).toEqual([]);
		expect(linesOf(stateAfter(failover))).toEqual(['r0 killed by ta; r1 leads view 1']);
	});

	test('includes a quick return, whereas a later one is a line of its own', () => {
		expect(linesOf(stateAfter([...failover, [5, cluster(1)]]))).toEqual([
			'r0 killed by ta, up again; r1 leads view 1',
		]);
		expect(linesOf(stateAfter([...failover, [60, cluster(1)]]))).toEqual([
			'r0 killed by ta; r1 leads view 1',
			'r0 up again',
		]);
	});

	test('ends with a new leader, so that the next fault reads after it', () => {
		const steps = [
			[3, cluster(1)],
			[4, cluster(1, killed(1))],
			[5, cluster(2, killed(1))],
		] as const;
		const state = stateAfter([...failover, ...steps, [6, cluster(2, killed(0), killed(1))]]);
		const lines = [
			'r0 killed by ta, up again; r1 leads view 1',
			'r1 killed by ta; r2 leads view 2',
			'r0 killed by ta',
		];
		expect(linesOf(state)).toEqual(lines);
		expect(paneText('chat', state, screenInputOf({columns: 80, rows: 24}))).toMatch(
			new RegExp(lines.join('.*'), 's'),
		);
	});

	test('does not join two faults that another one separates', () => {
		const faults = [killed(1), downReplica(2), killed(0)];
		const state = stateAfter([1, 2, 3].map(count => [count, cluster(0, ...faults.slice(0, count))]));
		expect(linesOf(state)).toEqual(['r1 killed by ta; r2 down; r0 killed by ta']);
	});

	test('lasts for as long as a skipped slot holds up the chat', () => {
		const skipping = cluster(
			0,
			reporting(0, {view: 0, leader: 0, skippedSlot: {slot: 21, remainingMs: null}}),
		);
		const waiting = {state: 'waiting', description: 'waiting: slot 21 is a hole'} as const;
		const state = stateAfter([
			[1, skipping],
			[30, {...skipping, connection: waiting}],
			[50, cluster(1, killed(0))],
		]);
		expect(linesOf(state)).toEqual(['r0 skips slot 21; r0 killed by ta; r1 leads view 1']);
	});

	test('ends with a healed hole, so that the next fault does not move it', () => {
		const skipping = reporting(0, {view: 0, leader: 0, skippedSlot: {slot: 21, remainingMs: null}});
		const state = stateAfter([
			[1, cluster(0, skipping)],
			[2, cluster(0)],
			[3, cluster(0, killed(2))],
		]);
		expect(linesOf(state)).toEqual(['r0 skips slot 21', 'r2 killed by ta']);
	});

	test('gives advice during an outage, and its duration afterwards', () => {
		const down = {...cluster(0, killed(0), killed(1), killed(2)), connection: offline};
		expect(stateAfter([[1, down]]).notices).toMatchObject([
			{
				text: 'r0 r1 r2 killed by ta; offline: no replica can be reached; start one: paxos-chat cluster',
				isError: true,
			},
		]);
		const {notices} = stateAfter([
			[1, down],
			[41, cluster(1)],
		]);
		expect(notices).toMatchObject([
			{
				text: 'r0 r1 r2 killed by ta, up again; r1 leads view 1; the chat was unavailable for 40s',
				isError: false,
			},
		]);
	});

	test('reaches a member only if the chat was unavailable for long enough to notice', () => {
		expect(linesOf(stateAfter(failover, true))).toEqual([]);
		const stuck = {...cluster(0, killed(0)), connection: {...electing, sinceMs: noon + 1000}};
		expect(linesOf(stateAfter([[4, stuck]], true))).toEqual([]);
		const ended = stateAfter(
			[
				[4, stuck],
				[9, cluster(1)],
			],
			true,
		);
		expect(linesOf(ended)).toEqual(['the chat was unavailable for 8s']);
	});

	test('adds up outages that follow each other, and leaves no blank line during the second', () => {
		const steps = [
			[1, {connection: offline}],
			[4, {}],
			[6, {connection: offline}],
		] as const;
		expect(linesOf(stateAfter(steps, true))).toEqual(['the chat was unavailable for 3s']);
		expect(linesOf(stateAfter([...steps, [8, {}]], true))).toEqual(['the chat was unavailable for 5s']);
	});

	describe('amid messages', () => {
		const amid = (count: number, change: Change): Change => ({
			...change,
			client: {messages: Array.from({length: count}, (_, index) => chatMessageOf(index + 1))},
		});

		test('moves below those that precede a further fault', () => {
			const {notices} = stateAfter([
				[1, amid(1, cluster(0, killed(2)))],
				[3, amid(2, cluster(0, killed(1), killed(2)))],
			]);
			expect(notices).toMatchObject([{text: 'r1 r2 killed by ta', afterPosition: 2, at: noon + 3000}]);
		});

		test('moves below those that precede a further outage, also for a member', () => {
			const steps = [
				[1, {connection: offline}],
				[4, {}],
				[6, amid(1, {connection: offline})],
				[8, amid(2, {})],
			] as const;
			expect(stateAfter(steps, true).notices).toMatchObject([
				{text: 'the chat was unavailable for 5s', afterPosition: 1},
			]);
		});

		test('stands above those that waited for its hole, although they are older', () => {
			const skipping = reporting(0, {view: 0, leader: 0, skippedSlot: {slot: 3, remainingMs: null}});
			const messages = [2, 4, 5].map((slot, index) => chatMessageOf(index + 1, {slot}));
			const events = [{type: 'noOpProposed', slot: 3, view: 1, replica: 1, at: noon + 5000}] as const;
			const filled = {client: {messages}, monitor: {...cluster(1, killed(0)).monitor, events}};
			const state = stateAfter([
				[1, amid(1, cluster(0, skipping))],
				[5, filled],
			]);
			expect(paneText('chat', state, screenInputOf(filled))).toMatch(
				/message 1\n.*r0 skips slot 3; .*a no-op fills slot 3\n.*message 2\n.*message 3\n/,
			);
		});

		test('stays one notice, at the place of its fault, during a failover', () => {
			const {notices} = stateAfter(failover.map(([second, change]) => [second, amid(second, change)]));
			expect(notices).toMatchObject([{text: 'r0 killed by ta; r1 leads view 1', afterPosition: 1}]);
		});
	});

	test('is hidden exactly where Events is visible', () => {
		const state = stateAfter(failover);
		const chatIn = (view: 'chat' | 'split', columns: number) =>
			paneText('chat', {...state, view}, screenInputOf({columns, client: {messages: [chatMessageOf(1)]}}));
		expect(chatIn('chat', 120)).toContain('r0 killed by ta');
		expect(chatIn('split', 80)).toContain('r0 killed by ta');
		expect(chatIn('split', 120)).not.toContain('r0');
	});

	test('leaves its advice in the border where Events is visible', () => {
		const input = screenInputOf({...cluster(0, killed(0), killed(1), killed(2)), connection: offline});
		expect(pictureOf(uiStateOf(), input)).toContain('╰─ offline; start one: paxos-chat cluster');
	});
});

test('the start of the replicas is shown under Events, and does not stay in the chat', () => {
	const event = {type: 'replicasStarting', text: safeLine('starting r0 r1 r2')} as const;
	const {state} = applyEvents(uiStateOf(), [event], screenInputOf());
	const wide = screenInputOf({columns: 120});
	expect(paneText('chat', state, wide)).not.toContain(event.text);
	expect(paneText('events', state, wide)).toContain(event.text);
	expect(paneText('chat', state, screenInputOf({columns: 80}))).not.toContain(event.text);
});

test('a fault command adds no line to the chat', () => {
	const {state, effects} = press(uiStateOf(), "'/kill r1!' enter");
	expect(effects).toContainEqual({type: 'fault', fault: {kind: 'kill', ids: [1]}});
	expect(state.notices).toEqual([]);
});

test('a loss of access is explained once, also where Events is visible', () => {
	const connection = {state: 'offline', isDenied: true, description: 'this invitation was revoked'} as const;
	const input = screenInputOf({connection});
	const {state} = applyEvents(uiStateOf(), [news, news], input);
	expect(paneText('chat', state, input).match(/this invitation was revoked/g)).toHaveLength(1);
});

test('a monitor whose chat was replaced says to restart it, instead of reporting an outage', () => {
	const description = 'the chat was restored from a backup, or replaced by another one: restart this program';
	const connection = {state: 'offline', isDenied: true, description} as const;
	const input = screenInputOf({
		...cluster(0, ...[0, 1, 2].map(id => downReplica(id))),
		connection,
		columns: 80,
		rows: 24,
	});
	const picture = pictureOf(uiStateOf({view: 'monitor'}), input);
	expect(picture).toMatch(/restart[\s│]+this[\s│]+program/);
	expect(picture).not.toContain('NO QUORUM');
});

test('Events names a view or a slot once in each entry', () => {
	const at = {at: noon, replica: 1, view: 2};
	const events = [
		{...at, type: 'viewEntered', reason: {type: 'message', peer: 0}},
		{...at, type: 'following', leader: 2},
		{...at, type: 'skipRequested', slot: 21, by: 'ta'},
		{...at, type: 'holeFilled', slot: 21},
	] as const;
	expect(paneText('events', uiStateOf(), screenInputOf({monitor: {events}, columns: 150}))).toContain(
		[
			'enters view 2: learned of it from r0',
			'view 2: follows r2',
			'will skip slot 21, as requested by ta',
			'slot 21: the hole is filled',
		]
			.map(text => ` 12:00:00 r1     ${text}\n`)
			.join(''),
	);
});

test('a no-op is part of the incident that causes it', () => {
	const noOp = {type: 'noOpProposed', slot: 7, replica: 1, view: 1, at: noon + 2000} as const;
	const filled = {monitor: {...cluster(1, killed(0)).monitor, events: [noOp]}};
	expect(linesOf(stateAfter([...failover, [3, filled], [60, filled]]))).toEqual([
		'r0 killed by ta; r1 leads view 1; a no-op fills slot 7',
	]);
});

test('an incident names every hole that the new leader fills', () => {
	const noOp = {type: 'noOpProposed', replica: 1, view: 1, at: noon + 2000} as const;
	const events = [
		{...noOp, slot: 2, view: 0},
		{...noOp, slot: 7},
		{...noOp, slot: 9, lastSlot: 20},
	];
	const filled = {monitor: {...cluster(1, killed(0)).monitor, events}};
	expect(linesOf(stateAfter([...failover, [3, filled]]))).toEqual([
		'r0 killed by ta; r1 leads view 1; no-ops fill slots 7 and 9 to 20',
	]);
});
