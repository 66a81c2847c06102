import {afterEach, beforeEach, expect, jest, test} from '@jest/globals';
import fc from 'fast-check';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {
	type Notification,
	NotificationQueue,
	type QueuePosition,
	readingMs,
} from '../../source/screen/notification-queue.ts';
import {testSeed} from '../support/seed.ts';

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

const messageOf = (position: number, text = `@ann ${position}`, target?: object) =>
	({position, nick: 'bob', text, target}) as ChatMessage;
const range = (first: number, last: number) =>
	Array.from({length: last - first + 1}, (_, index) => messageOf(first + index));
const privately = {room: '@ann', readers: ['a'.repeat(32)]};
const privateOf = (position: number, nick: string) => ({
	...messageOf(position, `psst ${position}`, privately),
	nick,
});
const amending = (kind: string, position: number) => ({reference: {kind, position}});
const start: QueuePosition = {position: 0, pending: [], rung: []};

const gapsOf = (log: ReadonlyArray<{at: number}>) => log.slice(1).map(({at}, index) => at - log[index]!.at);

function open(
	progress = start,
	works: (text: string, whole: string) => boolean | Promise<boolean> = () => true,
) {
	const run = {calls: [] as string[], log: [] as Array<Notification & {at: number}>, read: 0, progress};
	const queue = new NotificationQueue(
		{
			schedule: setTimeout,
			select: all =>
				all.filter(
					({text, position, lastEdit = position, target}) =>
						(text.includes('@ann') || (text !== '' && target?.readers && lastEdit === position)) &&
						lastEdit > run.read,
				),
			async call({sentence, text}) {
				run.calls.push(sentence.startsWith('Missed') ? sentence : text);
				run.log.push({sentence, text, at: Date.now()});
				return works(text, `${sentence}\n${text}`);
			},
			save: next => Object.assign(run, {progress: next}),
		},
		progress,
	);
	return Object.assign(run, {queue});
}

test('calls for each of ten messages, one a second, but not for those that were read within ten seconds', async () => {
	const run = open();
	run.queue.add(range(1, 15), 0);
	await jest.advanceTimersByTimeAsync(10_000);
	run.read = 5;
	await jest.advanceTimersByTimeAsync(readingMs);
	expect(run.calls).toEqual(range(6, 15).map(({text}) => text));
	expect(gapsOf(run.log)).toEqual(new Array(9).fill(1000));
	expect(run.progress).toMatchObject({position: 15, pending: []});
});

test.each([
	[10, range(1, 10).map(({text}) => text)],
	[11, ['Missed 11 messages']],
])('announces %i missed messages that arrive in two pages', async (count, calls) => {
	const run = open();
	run.queue.add(range(1, 6), count);
	await jest.advanceTimersByTimeAsync(60_000);
	run.queue.add(range(7, count), count);
	await jest.advanceTimersByTimeAsync(readingMs + 10_000);
	expect(run.calls).toEqual(calls);
});

test('repeats a failed call with growing pauses, and lets neither it nor a hanging one hold up the next', async () => {
	const run = open(start, text => (text === '@ann 2' ? new Promise(() => {}) : text !== '@ann 1'));
	run.queue.add(range(1, 3), 0);
	await jest.advanceTimersByTimeAsync(readingMs + 2500);
	expect(run.calls).toEqual(['@ann 1', '@ann 2', '@ann 3']);
	await jest.advanceTimersByTimeAsync(61_000);
	expect(run.calls.slice(3)).toEqual(new Array(5).fill('@ann 1'));
});

test('rings for an edit that adds a mention, but not for a correction, nor for a deleted message', async () => {
	const run = open();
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

test('sums up a live burst', async () => {
	const run = open();
	for (const message of range(1, 100)) {
		run.queue.add([message], 0);
		await jest.advanceTimersByTimeAsync(5);
	}

	await jest.advanceTimersByTimeAsync(60_000);
	expect(run.calls).toEqual(['@ann 1', 'Missed 99 messages']);
	expect(run.progress.pending).toEqual([]);
});

test('names private senders first in a summary, however much others have written', async () => {
	const run = open();
	const flood = range(2, 40).map(({position}) => privateOf(position, 'dan'));
	run.queue.add([privateOf(1, 'carol'), ...flood, ...range(41, 5000)], 0);
	await jest.advanceTimersByTimeAsync(readingMs);
	expect(run.calls).toEqual(['Missed 5000 messages, including private ones from carol, dan']);
	const lines = run.log[0]!.text.split('\n');
	expect(lines).toHaveLength(20);
	expect([...lines.slice(0, 2), lines.at(-1)]).toEqual([
		'Private message from carol: psst 1',
		'Private message from dan: psst 40',
		'Message from bob in #main: @ann 5000',
	]);
});

test.each([5, 30])('repeats %i failed messages with one pause, which grows to ten minutes', async count => {
	let isFailing = true;
	const run = open(start, () => !isFailing);
	run.queue.add(range(1, count), 0);
	await jest.advanceTimersByTimeAsync(2_400_000);
	const seconds = [4, 8, 16, 32, 64, 128, 256, 512, 600, 600];
	expect(gapsOf(run.log).slice(count > 10 ? 1 : count)).toEqual(seconds.map(each => each * 1000));
	expect(run.progress.pending).toHaveLength(count);
	isFailing = false;
	await jest.advanceTimersByTimeAsync(610_000);
	expect(run.progress.pending).toEqual([]);
});

test('tries a new message without the failed ones, and does not let it wait for their pause', async () => {
	const run = open(start, text => text === '@ann 31');
	run.queue.add(range(1, 30), 0);
	await jest.advanceTimersByTimeAsync(1_100_000);
	run.queue.add([messageOf(31)], 0);
	await jest.advanceTimersByTimeAsync(readingMs);
	expect(run.calls.at(-1)).toBe('@ann 31');
	expect(run.progress.pending).toHaveLength(30);
});

test('repeats a message before those that the program has refused more often', async () => {
	let isFailing = true;
	const run = open(start, text => !isFailing && text === '@ann 4');
	run.queue.add(range(1, 3), 0);
	await jest.advanceTimersByTimeAsync(1_100_000);
	run.queue.add([messageOf(4)], 0);
	await jest.advanceTimersByTimeAsync(readingMs);
	isFailing = false;
	await jest.advanceTimersByTimeAsync(600_000);
	expect(run.progress.pending).toEqual([1, 2, 3]);
});

test('repeats a failed call although a new message arrives every second', async () => {
	const run = open(start, text => text !== '@ann 1');
	for (const message of range(1, 30)) {
		run.queue.add([message], 0);
		await jest.advanceTimersByTimeAsync(1000);
	}

	expect(run.calls.filter(text => text === '@ann 1').length).toBeGreaterThan(2);
});

test('calls at most once a second, and tries every message within 30 seconds, whichever calls fail', async () => {
	const step = fc.record({
		count: fc.nat(12),
		waitMs: fc.nat(8000),
		outcome: fc.constantFrom(true, false, 'hangs'),
	});
	const property = fc.asyncProperty(fc.array(step, {maxLength: 20, size: 'max'}), async steps => {
		jest.clearAllTimers();
		let current: boolean | string = true;
		const run = open(start, () =>
			current === 'hangs' ? new Promise(resolve => setTimeout(resolve, 30_000, false)) : current === true,
		);
		const bursts: Array<{last: number; at: number}> = [];
		for (const {count, waitMs, outcome} of steps) {
			const last = bursts.at(-1)?.last ?? 0;
			current = outcome;
			run.queue.add(range(last + 1, last + count), 0);
			if (count > 0) bursts.push({last: last + count, at: Date.now()});
			await jest.advanceTimersByTimeAsync(waitMs);
		}

		await jest.advanceTimersByTimeAsync(30_000);
		expect(Math.min(...gapsOf(run.log))).toBeGreaterThanOrEqual(1000);
		// First tries are made in order, and a summary ends with its latest message.
		for (const {last, at} of bursts) {
			const first = run.log.find(({text}) => Number(/\d+$/.exec(text)?.[0]) >= last);
			expect(first!.at - at).toBeLessThanOrEqual(30_000);
		}
	});
	await fc.assert(property, {seed: testSeed, numRuns: 100});
});

test.each([
	['waits', 5000],
	['is repeated', 20_000],
])('passes on no text that is redacted or deleted while its call %s', async (_, waitMs) => {
	const run = open(start, () => false);
	run.queue.add([...range(1, 3), messageOf(4, 'anybody?'), messageOf(5, '@ann?', amending('edit', 4))], 0);
	await jest.advanceTimersByTimeAsync(waitMs);
	run.calls.length = 0;
	run.queue.redact([1, 4]);
	run.queue.add([messageOf(6, '', amending('delete', 2))], 0);
	await jest.advanceTimersByTimeAsync(60_000);
	expect(new Set(run.calls)).toEqual(new Set(['@ann 3']));
	expect(run.progress.pending).toEqual([3]);
});

test.each([
	['a mention that was edited while it was due', {position: 2, pending: [1], rung: [1]}, {}, '@ann!'],
	['an edit that has added a mention', {position: 2, pending: [2], rung: [1]}, {}, '@ann!'],
	['a private message that was edited during the stop', start, privately, 'psst'],
	[
		'a private message that is stored by the position of its edit',
		{position: 2, pending: [2], rung: [1]},
		privately,
		'@ann!',
	],
])('announces %s after a restart', async (_, progress, destination, text) => {
	const run = open(progress);
	// A replica sends earlier messages with their current texts.
	const edited = {...messageOf(1, text, destination), lastEdit: 2};
	run.queue.add([edited, messageOf(2, text, {...destination, ...amending('edit', 1)})], 2);
	await jest.advanceTimersByTimeAsync(60_000);
	expect(run.calls).toEqual([text]);
});

test('announces each message once, whenever it is stopped and whichever calls fail', async () => {
	// A repeated summary has no texts, so each message has a sender of its own.
	const signed = (first: number, last: number) =>
		range(first, last).map(each => ({...each, nick: `user${each.position}`}));
	const step = fc.record({
		count: fc.nat(3),
		waitMs: fc.nat(30_000),
		fails: fc.boolean(),
		restarts: fc.boolean(),
	});
	const property = fc.asyncProperty(fc.array(step, {maxLength: 12}), async steps => {
		const done: string[] = [];
		let [isFailing, last] = [false, 0];
		let unlisted = 0;
		const works = (_: string, whole: string) => {
			if (isFailing) return false;
			const senders = whole.match(/user\d+/g)!;
			done.push(...senders);
			unlisted += Number(/^Missed (\d+)/.exec(whole)?.[1] ?? 1) - senders.length;
			return true;
		};
		let run = open(start, works);
		for (const {count, waitMs, fails, restarts} of steps) {
			isFailing = fails;
			run.queue.add(signed(last + 1, last + count), 0);
			last += count;
			await jest.advanceTimersByTimeAsync(waitMs);
			if (!restarts) continue;
			jest.clearAllTimers();
			run = open(run.progress, works);
			run.queue.add(signed(1, last), 0);
		}

		isFailing = false;
		await jest.advanceTimersByTimeAsync(700_000);
		expect(new Set(done).size).toBe(done.length);
		expect(done.length + unlisted).toBe(last);
		expect(run.progress.pending).toEqual([]);
	});
	await fc.assert(property, {seed: testSeed, numRuns: 200});
});
