import {afterEach, beforeEach, expect, jest, test} from '@jest/globals';
import fc from 'fast-check';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {NotificationQueue, type QueuePosition, readingMs} from '../../source/screen/notification-queue.ts';
import {testSeed} from '../support/seed.ts';

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

const messageOf = (position: number, text = `@ann ${position}`, target?: object) =>
	({position, nick: 'bob', text, target}) as ChatMessage;
const range = (first: number, last: number) =>
	Array.from({length: last - first + 1}, (_, index) => messageOf(first + index));
const start: QueuePosition = {position: 0, pending: [], rung: []};

function open(progress = start, works: (text: string) => boolean | Promise<boolean> = () => true) {
	const run = {calls: [] as string[], read: 0, progress};
	const queue = new NotificationQueue(
		{
			schedule: setTimeout,
			select: all =>
				all.filter(
					({text, position, lastEdit}) => text.includes('@ann') && (lastEdit ?? position) > run.read,
				),
			async call({sentence, text}) {
				run.calls.push(sentence.startsWith('Missed') ? sentence : text);
				return works(text);
			},
			save: next => Object.assign(run, {progress: next}),
		},
		progress,
	);
	return Object.assign(run, {queue});
}

test('calls for every message of a burst, except those that were read within ten seconds', async () => {
	const run = open();
	run.queue.add(range(1, 50), 0);
	await jest.advanceTimersByTimeAsync(10_000);
	run.read = 5;
	await jest.advanceTimersByTimeAsync(readingMs);
	expect(run.calls).toEqual(range(6, 50).map(({text}) => text));
	expect(run.progress).toMatchObject({position: 50, pending: []});
});

test.each([
	[10, range(1, 10).map(({text}) => text)],
	[11, ['Missed 11 messages']],
])('announces %i missed messages that arrive in two pages', async (count, calls) => {
	const run = open();
	run.queue.add(range(1, 6), count);
	await jest.advanceTimersByTimeAsync(60_000);
	run.queue.add(range(7, count), count);
	await jest.advanceTimersByTimeAsync(readingMs + 1);
	expect(run.calls).toEqual(calls);
});

test('repeats a failed call with growing pauses, and lets neither it nor a hanging one hold up the next', async () => {
	const run = open(start, text => (text === '@ann 2' ? new Promise(() => {}) : text !== '@ann 1'));
	run.queue.add(range(1, 3), 0);
	await jest.advanceTimersByTimeAsync(readingMs + 1500);
	expect(run.calls).toEqual(['@ann 1', '@ann 2', '@ann 3']);
	await jest.advanceTimersByTimeAsync(61_000);
	expect(run.calls.slice(3)).toEqual(new Array(5).fill('@ann 1'));
});

test('rings for an edit that adds a mention, but not for a correction, nor for a deleted message', async () => {
	const run = open();
	const amending = (kind: string, position: number) => ({reference: {kind, position}});
	run.queue.add(
		[messageOf(1, 'anybody?'), messageOf(2), messageOf(3), messageOf(4, '', amending('delete', 3))],
		0,
	);
	await jest.advanceTimersByTimeAsync(readingMs + 1);
	run.queue.add(
		[messageOf(5, '@ann?', amending('edit', 1)), messageOf(6, '@ann two', amending('edit', 2))],
		0,
	);
	await jest.advanceTimersByTimeAsync(readingMs + 1);
	expect(run.calls).toEqual(['@ann 2', '@ann?']);
});

test('announces each message once, whenever it is stopped and whichever calls fail', async () => {
	const step = fc.record({
		count: fc.nat(3),
		waitMs: fc.nat(30_000),
		fails: fc.boolean(),
		restarts: fc.boolean(),
	});
	const property = fc.asyncProperty(fc.array(step, {maxLength: 12}), async steps => {
		const done: string[] = [];
		let [isFailing, last] = [false, 0];
		const works = (text: string) => !isFailing && done.push(text) > 0;
		let run = open(start, works);
		for (const {count, waitMs, fails, restarts} of steps) {
			isFailing = fails;
			run.queue.add(range(last + 1, last + count), 0);
			last += count;
			await jest.advanceTimersByTimeAsync(waitMs);
			if (!restarts) continue;
			jest.clearAllTimers();
			run = open(run.progress, works);
			run.queue.add(range(1, last), 0);
		}

		isFailing = false;
		await jest.advanceTimersByTimeAsync(700_000);
		expect(done.toSorted()).toEqual(
			range(1, last)
				.map(({text}) => text)
				.sort(),
		);
	});
	await fc.assert(property, {seed: testSeed, numRuns: 200});
});
