import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import type {MonitoredReplica} from '../../../source/chat/admin/monitor/monitor-store.ts';
import {serverDecoders} from '../../../source/chat/model/protocol/client-codec.ts';
import {maxCount} from '../../../source/chat/model/protocol/limits.ts';
import {hasQuorum} from '../../../source/screen/cluster-view.ts';
import {drawScreen} from '../../../source/screen/screen-content.ts';
import type {ScreenView} from '../../../source/screen/screen-size.ts';
import {textOf} from '../../../source/screen/text/text-rows.ts';
import {
	chatMessageOf,
	downReplica,
	monitoredReplicaOf,
	screenInputOf,
	statusOf,
	uiStateOf,
} from '../fixtures.ts';

const sizes = [
	[80, 24],
	[100, 30],
	[120, 36],
	[200, 50],
	[60, 20],
] as const;
const views: readonly ScreenView[] = ['chat', 'monitor', 'split', 'log', 'events'];

const kinds = [
	'unknown',
	'up',
	'electing',
	'behind',
	'down',
	'silent',
	'isolated',
	'deaf',
	'nonVoting',
] as const;
type Kind = (typeof kinds)[number];
const cannotLead: ReadonlySet<Kind> = new Set(['down', 'silent', 'isolated', 'deaf']);

function replicaOf(id: number, kind: Kind, view: number, leader: number | null): MonitoredReplica {
	const role = kind === 'nonVoting' ? kind : leader === id ? 'leader' : 'follower';
	const status = statusOf(id, {view, leader, role, appliedSlot: 17 + (id % 3)});
	const faults = {loss: kind === 'deaf' ? 1 : 0, isIsolated: kind === 'isolated', dropped: 0};
	switch (kind) {
		case 'unknown':
			return monitoredReplicaOf(id, {state: 'unknown', status: null, lastSeenAt: null, isConnected: false});
		case 'down':
			return {...downReplica(id), status};
		case 'silent':
			return {...downReplica(id), status, isConnected: true};
		case 'electing':
			return monitoredReplicaOf(id, {state: kind, status: {...status, leader: null}});
		case 'behind':
			return monitoredReplicaOf(id, {state: kind, status});
		default:
			return monitoredReplicaOf(id, {status: {...status, faults}});
	}
}

const cluster = fc.constantFrom(3, 5, 7, 21).chain(count =>
	fc.record({
		kinds: fc.array(fc.constantFrom(...kinds), {minLength: count, maxLength: count}),
		beliefs: fc.array(
			fc.record({view: fc.integer({min: -1, max: 12}), leader: fc.option(fc.nat(count - 1))}),
			{minLength: count, maxLength: count},
		),
		selected: fc.nat(count - 1),
		connection: fc.constantFrom('online', 'no quorum', 'offline', 'electing'),
	}),
);

describe('drawScreen, for any cluster state', () => {
	test("never names a down, silent or isolated leader, and always shows the user's nick", () => {
		fc.assert(
			fc.property(cluster, ({kinds: given, beliefs, selected, connection}) => {
				const replicas = given.map((kind, id) => replicaOf(id, kind, beliefs[id]!.view, beliefs[id]!.leader));
				for (const [columns, rows] of sizes)
					for (const view of views) {
						const input = screenInputOf({
							columns,
							rows,
							monitor: {replicas},
							connection: {state: connection},
						});
						const state = uiStateOf({view, selectedReplica: selected});
						const {header, panes} = drawScreen(state, input);
						const rowsInPanes = Object.values(panes).flatMap(pane => pane?.rows ?? []);
						const text = [[...header!.left, ...header!.right], ...rowsInPanes].map(textOf);
						const where = `${view} ${columns}x${rows}\n${text.join('\n')}`;
						const led = [
							...text[0]!.matchAll(/leader r(\d+)/g),
							...where.matchAll(/^..r(\d+) .* leader {2}/gm),
						];
						for (const [, ...ids] of led)
							expect([cannotLead.has(given[Number(ids.find(id => id !== undefined))]!), where]).toEqual([
								false,
								where,
							]);
						expect([text[0]!.match(/no quorum/gi)?.length ?? 0, where]).not.toEqual([2, where]);
						if (hasQuorum(input.monitor) === false) expect(text[0]).not.toContain('●');
						expect(text[0]).toContain('alice');
						expect(text[0]).not.toContain('view -1');
						if (!given.includes('down')) expect(text.join('\n')).not.toMatch(/\bdown\b/);
						if (view === 'monitor') expect(where).toMatch(new RegExp(`▸ r${selected} `));
					}
			}),
			{numRuns: 40},
		);
	});
});

/** Boundary values for the counters that a replica can send, including the maximum. */
const count = fc.constantFrom(0, 1, 20, 5000, maxCount - 1, maxCount);
const arbitraryStatus = fc
	.record({
		view: fc.oneof(fc.constant(-1), count),
		leader: fc.constantFrom(null, 0, 1000),
		role: fc.constantFrom('leader', 'candidate', 'follower', 'nonVoting'),
		accepted: count,
		decided: count,
		delivered: count,
		holes: fc.array(count, {maxLength: 5}),
		waiting: count,
		skips: fc.array(count, {maxLength: 5}),
		appliedSlot: count,
		messages: count,
		hashSlot: count,
		compactedThrough: count,
		clients: count,
		connectedPeers: fc.array(fc.constantFrom(0, 1, 1000), {maxLength: 5}),
		faults: fc.option(
			fc.record({loss: fc.constantFrom(0, 1e-9, 1), isIsolated: fc.boolean(), dropped: count}),
		),
		skippedSlot: fc.option(fc.record({slot: count, remainingMs: fc.option(count)})),
		isDiskLow: fc.boolean(),
		now: count,
		slotStates: fc.record({
			from: count,
			states: fc.stringMatching(/^[END^A-]{0,30}$/),
			views: fc.array(count, {maxLength: 40}),
		}),
	})
	.map(change => serverDecoders.status(statusOf(0, change)));

test('arbitrary numbers in a replica status do not crash the TUI', () => {
	fc.assert(
		fc.property(
			fc.array(arbitraryStatus, {minLength: 3, maxLength: 3}),
			fc.constantFrom(...sizes),
			count,
			(statuses, [columns, rows], at) => {
				const replicas = statuses.map((status, id) =>
					monitoredReplicaOf(id, status === undefined ? {} : {status: {...status, id}}),
				);
				const messages = [chatMessageOf(1, {at, slot: Math.max(1, at)})];
				const input = screenInputOf({monitor: {replicas}, client: {messages}, columns, rows});
				for (const view of views) drawScreen(uiStateOf({view}), input);
			},
		),
		{numRuns: 300},
	);
});
