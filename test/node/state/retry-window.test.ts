import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {serialize} from '../../../source/node/encoding/serialization.ts';
import {DisplacedIds} from '../../../source/node/state/displaced-ids.ts';
import {outcomeOf, resultOf} from '../../../source/node/state/outcome.ts';
import {RetryWindow} from '../../../source/node/state/retry-window.ts';

const twoMinutes = 120_000;
const start = Date.UTC(2030, 0);
const limits = {entries: 2, bytes: 1_000_000, ids: 5};
const applied = outcomeOf(() => 'result');

/** Returns `applied` if the command runs, `result` if it gets its first result, or else the error code. */
function submit(window: RetryWindow, id: string, time: number, {command = 0, isTimed = true} = {}): string {
	let isApplied = false;
	const change = {id, command: serialize(command, 'the command'), ...(isTimed && {isTimed})};
	const outcome = window.applyOnce(change, time, () => {
		isApplied = true;
		return applied;
	});
	if (isApplied) return 'applied';
	return 'code' in outcome ? outcome.code : 'result';
}

/** Returns a window in which the id `a` has been displaced at `start`. */
function displacing(options = {}): RetryWindow {
	const window = new RetryWindow({}, limits);
	for (const id of 'abc') submit(window, id, start, options);
	return window;
}

describe('RetryWindow', () => {
	test('forgets an id only when it is both displaced and two minutes old, also across snapshots', () => {
		const steps = fc.record({
			id: fc.constantFrom(...'abcdef', '\ud83d', '\ufffd'),
			command: fc.nat(1),
			waitMs: fc.constantFrom(0, 0, 0, 1, 30_000, twoMinutes - 1, twoMinutes, 2 ** 32),
			isRestored: fc.boolean(),
		});
		const property = fc.property(fc.array(steps, {maxLength: 60, size: 'max'}), script => {
			let window = new RetryWindow({}, limits);
			let now = start;
			const history: Array<{id: string; command: number; time: number}> = [];
			for (const {id, command, waitMs, isRestored} of script) {
				now += waitMs;
				if (isRestored) window = new RetryWindow(window.content, limits);
				const newest = history.slice(-limits.entries);
				const remembered = history.filter(each => newest.includes(each) || now - each.time < twoMinutes);
				const known = remembered.find(each => each.id === id);
				let expected = remembered.length < limits.ids ? 'applied' : 'QUEUE_FULL';
				if (known) expected = newest.includes(known) ? 'result' : 'RESULT_LOST';
				if (known && known.command !== command) expected = 'ID_CONFLICT';
				expect(submit(window, id, now, {command})).toBe(expected);
				if (expected === 'applied') history.push({id, command, time: now});
			}
		});
		fc.assert(property);
	});

	test('forgets a displaced id at once in an older log, until the first timed command', () => {
		const old = {isTimed: false};
		const window = displacing(old);
		expect(submit(window, 'a', start, old)).toBe('applied');
		// The ids from before the switch count as new at the switch.
		const later = start + 10 * twoMinutes;
		expect([submit(window, 'd', later), submit(window, 'e', later, old)]).toEqual(['applied', 'applied']);
		expect([...'ca'].map(id => submit(window, id, later, old))).toEqual(['RESULT_LOST', 'RESULT_LOST']);
		expect(submit(window, 'b', later)).toBe('applied');
	});

	test('counts no interval twice if the time goes back and forth', () => {
		const window = displacing();
		for (const ms of [100_000, 0, 100_000, 0, twoMinutes - 1])
			expect(submit(window, 'a', start + ms)).toBe('RESULT_LOST');
		expect(submit(window, 'a', start + twoMinutes)).toBe('applied');
	});

	test('forgets an id two minutes after the date has been set back', () => {
		const window = displacing();
		const answers = [0, twoMinutes - 1, twoMinutes].map(ms => submit(window, 'a', Date.UTC(2020, 0) + ms));
		expect(answers).toEqual(['RESULT_LOST', 'RESULT_LOST', 'applied']);
	});

	test('refuses new ids at two million, but still answers retries', () => {
		const displaced = Buffer.alloc(24 * 1_999_999);
		for (let row = 0; row < 1_999_999; row++) displaced.writeUInt32LE(row, 24 * row);
		const full = new RetryWindow({displaced, clock: {elapsedMs: 0, time: start}});
		expect([...'aba'].map(id => submit(full, id, start))).toEqual(['applied', 'QUEUE_FULL', 'result']);
		const refusal = full.applyOnce({id: 'b', command: serialize(0, 'the command')}, start, () => applied);
		expect(() => resultOf(refusal)).toThrow(
			expect.objectContaining({code: 'QUEUE_FULL', outcome: 'not applied'}),
		);
		expect(submit(full, 'b', start + twoMinutes)).toBe('applied');
		expect(full.content.displaced).toHaveLength(0);
	});
});

describe('DisplacedIds', () => {
	test('finds exactly its ids while it grows and shrinks, and while its times overflow', () => {
		const commandHash = Buffer.alloc(32, 1).toString('base64');
		const firstMs = 2 ** 32 - 5000;
		const all = Array.from({length: 10_000}, (_, index) => `${index}`);
		const ids = new DisplacedIds();
		const foundIn = (queue: DisplacedIds) => all.filter(id => queue.matches(id, commandHash));
		for (const [index, id] of all.entries()) {
			ids.add(id, commandHash, firstMs + index);
			ids.expire(firstMs + index, 6000);
		}

		for (const ageMs of [6000, 100, 0]) {
			ids.expire(firstMs + 9999, ageMs);
			expect(foundIn(ids)).toEqual(all.slice(10_000 - ageMs));
			expect(foundIn(new DisplacedIds(ids.rows))).toEqual(all.slice(10_000 - ageMs));
			expect(ids.rows).toHaveLength(24 * ageMs);
		}
	});
});
