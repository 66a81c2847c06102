import {describe, expect, test} from '@jest/globals';
import {firstViewOf} from '../../source/consensus/index.ts';
import {findViolation} from './invariants.ts';
import {checkModel, ModelChecker} from './model-checker.ts';
import {quickScopes, type ScopeName, scopes} from './scopes.ts';

/** The state limit for scopes that are searched exhaustively. */
const maxStates = 150_000;
const incompleteScopes: readonly ScopeName[] = ['succession', 'skip', 'vote', 'race'];
const reportsByScope = new Map<ScopeName, ReturnType<typeof checkModel>>();

describe('checkModel', () => {
	test.each([...quickScopes, 'race'] as const)('finds no violation in scope %s', scope => {
		const isIncomplete = incompleteScopes.includes(scope);
		const report = checkModel(scopes[scope], isIncomplete ? 20_000 : maxStates);
		reportsByScope.set(scope, report);
		expect(report.violation?.script).toBeUndefined();
		expect(report.isComplete).toBe(!isIncomplete);
	});

	test('visits more than 100,000 states, in which every type of message is received', () => {
		const reports = [...reportsByScope.values()];
		expect(reports.reduce((sum, report) => sum + report.states, 0)).toBeGreaterThan(100_000);
		const messages = new Set(reports.flatMap(report => report.messages));
		expect([...messages].sort()).toEqual([
			'accept',
			'accepted',
			'compacted',
			'heartbeat',
			'logBytes',
			'logBytesRequest',
			'logEntries',
			'logRequest',
			'prepare',
			'promise',
			'request',
		]);
	});

	test('is deterministic, and stops at the limit', () => {
		const report = checkModel(scopes.all, 5000);
		expect(report).toMatchObject({states: 5000, isComplete: false, violation: null});
		expect(checkModel(scopes.all, 5000)).toEqual(report);
	});

	test.each(['writes', 'checkpoint', 'vote', 'loss', 'twice', 'holes', 'endAndCheckpoints', 'all'] as const)(
		'behaves identically in equal states, regardless of the path: scope %s',
		scope => {
			const checker = new ModelChecker(scopes[scope], 8000);
			checker.run();
			expect(checker.recheck()).toBeGreaterThan(100);
		},
	);
});

const voter = (id: number, storage = 'a') => ({id, storageId: storage.repeat(32)});
const first = {epoch: 0, voters: [0, 1, 2].map(id => voter(id))};
const value = (text: string) => ({value: text, after: text});
const node = (
	id: number,
	voted: readonly [string, string][],
	proposed: readonly [string, string][] = [],
	applied: readonly [number, {value: string; after: string}][] = [],
	storage = 'a',
) => ({
	name: `${id}${storage}`,
	storage: voter(id, storage),
	observations: {voted: new Map(voted), proposed: new Map(proposed), applied: new Map(applied)},
});
const check = (...nodes: readonly ReturnType<typeof node>[]) => findViolation(nodes, first);

describe('findViolation', () => {
	test('finds two decisions for a slot', () => {
		const [x, y]: [string, string][] = [
			['0 2', 'x'],
			['1 2', 'y'],
		];
		expect(check(node(0, [x!]), node(1, [x!, y!]), node(2, [y!]))).toMatch(/^agreement: two values/);
	});

	test("counts only the votes of storage that is a voter in the slot's epoch", () => {
		const next = JSON.stringify({at: 1, requests: [], next: {epoch: 1, voters: [voter(0), voter(2, 'b')]}});
		const view = firstViewOf(1);
		const ending: [string, string] = ['0 2', next];
		const log: [number, {value: string; after: string}][] = [
			[2, value(next)],
			[3, value('x')],
		];
		const votes: [string, string][] = [[`${view} 3`, 'x']];
		const cluster = (votesOfLost: typeof votes, votesOfNew: typeof votes) =>
			check(
				node(0, [ending, ...votes], [], log),
				node(1, [ending]),
				node(2, votesOfLost),
				node(2, votesOfNew, [], [], 'b'),
			);
		expect(cluster([], votes)).toBeUndefined();
		expect(cluster(votes, [])).toMatch(
			/^decided by a majority: slot 3 was applied without a majority of its epoch/,
		);
		// The previous epoch may have decided another value for this slot, which is void because the epoch had
		// ended.
		expect(
			check(
				node(0, [ending, ['0 3', 'void'], ...votes], [], log),
				node(1, [ending, ['0 3', 'void']]),
				node(2, votes, [], [], 'b'),
			),
		).toBeUndefined();
	});

	test('finds slots that were applied without a majority, or with different results', () => {
		const votes: [string, string][] = [['0 2', 'x']];
		const applied = (id: number, after: string) => node(id, votes, [], [[2, {value: 'x', after}]]);
		expect(check(applied(0, 'x'), node(1, []), node(2, []))).toMatch(/^decided by a majority: /);
		expect(check(applied(0, 'x'), applied(1, 'z'), node(2, []))).toMatch(/^identical logs: /);
	});
});
