import {readFileSync, statSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, jest, test} from '@jest/globals';
import fc from 'fast-check';
import {encodeLogLine} from '../../../../source/chat/model/state/log-lines.ts';
import {LogWalk} from '../../../../source/chat/model/state/log-walk.ts';
import {createSectionTest} from '../../../../source/chat/model/state/message-filter.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import type {ChatMessage, Request} from '../../../../source/chat/model/state/types.ts';
import {ChatLog} from '../../../../source/chat/storage/log/chat-log.ts';
import {readStateCache, writeStateCache} from '../../../../source/chat/storage/log/state-cache.ts';
import {UserError} from '../../../../source/common/errors.ts';
import type {LogFile} from '../../../../source/replication/disk/disk.ts';
import {systemDisk} from '../../../../source/replication/index.ts';
import type {LogPoint} from '../../../../source/replication/journal/log-point.ts';
import {logStart} from '../../../../source/replication/journal/log-point.ts';
import {rangeOf} from '../../../support/message-range.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';
import {textOfBytes} from '../../../support/text-of-bytes.ts';

let directory = '';
let path = '';
beforeEach(() => {
	directory = temporaryDirectory();
	path = join(directory, 'chat.jsonl');
});

const rethrow = (error: Error): void => {
	throw error;
};
const empty = {marks: [logStart], end: logStart};
const open = (to: Parameters<typeof ChatLog.open>[1] = empty) => ChatLog.open(path, to, rethrow, systemDisk);

/** Builds a slot that opens a session, followed by one slot per message. */
function slotsOf(texts: readonly string[], timeOf = (sequence: number) => 1000 + sequence) {
	const chat = new ReplicatedState({sessions: 1});
	return ['', ...texts].map((text, sequence) => {
		const request = requestOf(sequence, text);
		const {logText, messages} = chat.apply(sequence + 1, {at: timeOf(sequence), requests: [request]});
		return {logText, messages, end: chat.end};
	});
}

/** Builds a message request, or for sequence 0 the request that opens the session. */
function requestOf(sequence: number, text: string): Request {
	if (sequence === 0) return {type: 'openSession', client: 'c', nonce: '', nick: 'alice'};
	return {type: 'message', client: 'c', session: 1, sequence, nick: 'alice', text};
}

type Slots = ReturnType<typeof slotsOf>;
const textOf = (slots: Slots) => slots.map(({logText}) => logText).join('');
const append = (log: ChatLog, {logText, end}: Slots[number]) =>
	new Promise<void>(resolve => log.append(logText, end, resolve));

async function logOf(slots: Slots): Promise<ChatLog> {
	const log = await open();
	for (const {logText, end} of slots) {
		log.append(logText, end, () => {});
		// Sync only every fifth slot, so that writes are batched.
		if (end.slot % 5 === 0) await log.sync();
	}

	await log.sync();
	return log;
}

test('opens the file with mode 0600, truncates it to the end of the state, and appends from there', async () => {
	const slots = slotsOf(['one', 'two', 'three']);
	writeFileSync(path, textOf(slots).slice(0, -10), {mode: 0o644});
	const {end} = slots[2]!;
	const log = await open({marks: [logStart], end});
	expect([statSync(path).size, statSync(path).mode & 0o777]).toEqual([end.bytes, 0o600]);
	expect((await log.read(0, 10)).messages.map(({text}) => text)).toEqual(['one', 'two']);
	expect(log.decodeSome(await log.readSection(1), [1, 2]).messages.map(({text}) => text)).toEqual([
		'one',
		'two',
	]);
	await append(log, slots[3]!);
	await log.close();
	expect(readFileSync(path, 'utf8')).toBe(textOf(slots));

	const longer = {...slots[3]!.end, bytes: slots[3]!.end.bytes + 1};
	const error = await open({marks: [logStart], end: longer}).catch((error: unknown) => error);
	expect(error).toBeInstanceOf(UserError);
	expect((error as UserError).message).toMatch(/^\S+chat\.jsonl is damaged after byte \d+, [^\n]*$/);
	expect(readFileSync(path, 'utf8')).toBe(textOf(slots));
});

describe('ChatLog.append', () => {
	test('calls back in order, after the lines are written and before a later sync resolves', async () => {
		const log = await open();
		const done: number[] = [];
		const slots = slotsOf(Array.from({length: 300}, (_, index) => 'ü'.repeat(index)));
		for (const {logText, end} of slots)
			log.append(logText, end, () => {
				expect(statSync(path).size).toBeGreaterThanOrEqual(end.bytes);
				done.push(end.slot);
			});
		expect(done).toEqual([]);
		await log.sync();
		expect(done).toEqual(slots.map(({end}) => end.slot));
		expect(readFileSync(path, 'utf8')).toBe(textOf(slots));
		await log.close();
	});

	test('completes before close resolves, and is ignored afterwards', async () => {
		const log = await open();
		const [first, second] = slotsOf(['one']);
		log.append(first!.logText, first!.end, () => {});
		await log.close();
		log.append(second!.logText, second!.end, () => expect('called').toBe('never'));
		await expect(log.sync()).rejects.toThrow('closed');
		expect(readFileSync(path, 'utf8')).toBe(first!.logText);
	});
});

describe('ChatLog.read', () => {
	const texts = fc.array(fc.oneof(fc.nat(40), fc.nat(40), fc.nat(4096), fc.constant(30_000)), {
		maxLength: 150,
	});
	const character = fc.constantFrom('x', '"', '\n', 'ü', '世', '{"position":7,');
	const slots = fc
		.tuple(texts, character)
		.map(([lengths, unit]) => slotsOf(lengths.map(length => unit.repeat(Math.ceil(length / unit.length)))));

	test('returns the same pages as an in-memory list, for messages of any length and content', async () => {
		const requests = fc.array(fc.tuple(fc.nat(160), fc.nat(200), fc.constantFrom(2000, 262_144)), {
			minLength: 5,
			maxLength: 20,
		});
		await fc.assert(
			fc.asyncProperty(slots, requests, async (all, pages) => {
				const log = await logOf(all);
				const messages = all.flatMap(each => each.messages);
				for (const [after, limit, bytes] of pages) {
					const {messages: page, ...range} = await log.read(after, limit, bytes);
					expect(range).toEqual({after, end: after + page.length});
					expect(page).toEqual(messages.slice(after, after + page.length));
					const sizes = page.map(({text}) => 2 * text.length + 100);
					const sizeOf = (count: number) => sizes.slice(0, count).reduce((one, other) => one + other, 0);
					expect(sizeOf(page.length - 1)).toBeLessThan(bytes);
					const isFull = page.length >= limit || sizeOf(page.length) >= bytes;
					expect(isFull || after + page.length >= messages.length).toBe(true);
				}

				await log.close();
			}),
			{numRuns: 40},
		);
	});

	test('returns selected messages section by section, and hides texts that are not yet overwritten', async () => {
		const selection = fc.subarray(
			Array.from({length: 15}, (_, index) => index + 1),
			{minLength: 5},
		);
		await fc.assert(
			fc.asyncProperty(slots, selection, selection, async (all, wanted, erased) => {
				const log = await logOf(all);
				await log.redact(erased.filter(position => position < all.length));
				const found: ChatMessage[] = [];
				for (let rest = wanted; rest.length > 0; ) {
					const {end, messages} = log.decodeSome(await log.readSection(rest[0]!), rest);
					found.push(...messages);
					rest = rest.slice(1).filter(position => position > end);
				}

				expect(found).toEqual(
					all
						.flatMap(each => each.messages)
						.filter(({position}) => wanted.includes(position))
						.map(each => (erased.includes(each.position) ? {...each, text: ''} : each)),
				);
				await log.close();
			}),
			{numRuns: 40},
		);
	});

	test('does not decode the slots that hold no message', async () => {
		const all = slotsOf(['one', 'skipped', 'two']);
		const undecodable = '{"position":1,"slot":3,"state":"a few megabytes"}\n';
		const last = all[3]!.logText.replace('"position":3', '"position":2');
		const walk = new LogWalk(logStart);
		const log = await open();
		for (const text of [textOf(all.slice(0, 2)), undecodable, last]) {
			walk.add(Buffer.from(text));
			walk.finish();
			log.append(text, walk.end, () => {});
		}

		await log.sync();
		expect((await log.read(0, 10)).messages.map(({text}) => text)).toEqual(['one', 'two']);
		await log.close();
	});

	test('reports an empty range before the first message of a trimmed log', async () => {
		const all = slotsOf(Array.from({length: 200}, () => textOfBytes(1000)));
		const {end: _, ...state} = new ReplicatedState({sessions: 1}).state();
		const walk = new LogWalk(logStart);
		const texts = [
			encodeLogLine({position: 50, slot: 51, state}),
			...all.slice(51).map(each => each.logText),
		];
		const log = await open();
		for (const text of texts) {
			walk.add(Buffer.from(text));
			walk.finish();
			log.append(text, walk.end, () => {});
		}

		await log.sync();
		const messages = all.flatMap(each => each.messages);
		for (const after of [0, 1, 49])
			expect(await log.read(after, 70)).toEqual({after: 0, end: 120, messages: messages.slice(50, 120)});
		for (const after of [50, 51, 180])
			expect(await log.read(after, 20)).toEqual(rangeOf(messages.slice(after, after + 20)));
		await log.close();
	});

	test('serves the log to peers in verifiable parts, starting at any byte', async () => {
		await fc.assert(
			fc.asyncProperty(
				slots,
				fc.nat(),
				fc.integer({min: 200, max: 100_000}),
				async (all, start, maxBytes) => {
					const log = await logOf(all);
					const whole = Buffer.from(textOf(all));
					const first = start % whole.length;
					// Simulate a peer that received the start of a slot from another replica.
					let end: LogPoint = all.findLast(each => each.end.bytes <= first)?.end ?? logStart;
					let received = whole.subarray(end.bytes, first);
					while (end.bytes + received.length < whole.length) {
						const {bytes, hash, logBytes} = await log.readPart(end.bytes + received.length, maxBytes);
						expect(logBytes).toBe(whole.length);
						expect(bytes.length).toBeGreaterThan(0);
						expect(bytes.length).toBeLessThanOrEqual(maxBytes);
						received = Buffer.concat([received, bytes]);
						if (hash === undefined) continue;
						const walk = new LogWalk(end);
						walk.add(received);
						walk.finish();
						expect(walk.end.hash).toBe(hash);
						({end} = walk);
						received = Buffer.alloc(0);
					}

					expect(end).toEqual(all.at(-1)!.end);
					const {bytes, hash} = await log.readPart(whole.length, maxBytes);
					expect([bytes.length, hash]).toEqual([0, end.hash]);
					await log.close();
				},
			),
			{numRuns: 40},
		);
	});

	test('hides a redacted text from a peer, wherever the parts begin and end', async () => {
		const all = slotsOf(['one', 'hunter2', 'three']);
		const log = await logOf(all);
		await log.redact([2]);
		const expected = textOf(all).replace('hunter2', '       ');
		let received = '';
		while (received.length < expected.length) received += (await log.readPart(received.length, 3)).bytes;
		expect(received).toBe(expected);
		await log.close();
	});

	test('never returns a partial message while others are appended', async () => {
		const log = await open();
		const all = slotsOf(Array.from({length: 400}, (_, index) => textOfBytes(index * 7)));
		const appended = all.map(slot => append(log, slot));
		const read: ChatMessage[] = [];
		while (read.length < 400) {
			read.push(...(await log.read(read.length, 50)).messages);
			await new Promise(resolve => setImmediate(resolve));
		}

		expect(read).toEqual(all.flatMap(({messages}) => messages));
		await Promise.all(appended);
		await log.close();
	});
});

test.each([
	['truncated', (intact: Buffer) => intact.subarray(0, 50_000)],
	['overwritten', (intact: Buffer) => Buffer.from(intact).fill('y', 50_000, 50_001)],
])('a log that was %s fails the reads for a peer', async (_name, damage) => {
	const log = await logOf(slotsOf(Array.from({length: 100}, () => textOfBytes(1000))));
	const intact = readFileSync(path);
	writeFileSync(path, damage(intact));
	const readAll = async () => {
		for (let from = 0, parts = 0; from < intact.length && parts < 20; parts++)
			from += (await log.readPart(from, 20_000)).bytes.length;
	};
	await expect(readAll()).rejects.toThrow('chat.jsonl is damaged');
	await log.close();
});

test('a page from memory is the page that the file gives, amid appends and erasures', async () => {
	const all = slotsOf(Array.from({length: 60}, (_, index) => `${index}`.padEnd(4000, 'z')));
	const step = fc.record({appends: fc.nat(12), erased: fc.nat(60), after: fc.nat(60), limit: fc.nat(40)});
	await fc.assert(
		fc.asyncProperty(fc.array(step, {minLength: 4, maxLength: 10}), async steps => {
			const log = await open();
			const redacted = new Map();
			let count = 0;
			for (const {appends, erased, after, limit} of steps) {
				for (const slot of all.slice(count, count + 1 + appends)) await append(log, slot);
				count = Math.min(all.length, count + 1 + appends);
				const {end} = all[count - 1]!;
				// This read leaves the text in memory, or is still under way when the text is erased.
				const reading = log.read(0, 100);
				if (erased % 2 === 0) await reading;
				const records = await log.redact(erased > 0 && erased <= end.position ? [erased] : []);
				for (const record of records) redacted.set(record.slot, record);
				await reading;
				const unread = await open({marks: log.marks, end, redacted});
				for (const from of [0, after])
					expect(await log.read(from, limit)).toEqual(await unread.read(from, limit));
				await unread.close();
			}

			await log.close();
		}),
		{numRuns: 15},
	);
});

test('a flipped bit fails reads of that part and the full scrub, but not other reads', async () => {
	const all = slotsOf(Array.from({length: 300}, (_, index) => 'z'.repeat(1000 + index)));
	const log = await logOf(all);
	const intact = readFileSync(path);
	const parts = log.marks.length;
	expect(parts).toBeGreaterThan(4);
	const checkAll = async () => {
		for (let part = 0; part < parts; part++) await log.checkNext();
	};
	await checkAll();
	for (let at = 0; at < intact.length; at += 9973) {
		const damaged = Buffer.from(intact);
		damaged[at]! ^= 1 << (at & 7);
		writeFileSync(path, damaged);
		const position = Math.max(1, all.find(({end}) => end.bytes > at)!.end.position);
		// A log that has read the section before would answer from memory.
		const unread = await open({marks: log.marks, end: all.at(-1)!.end});
		await expect(unread.read(position - 1, 1)).rejects.toThrow(
			/chat\.jsonl is damaged (?:at|after|between) bytes? \d+.*; this replica is stopping; overwrite the file with the chat log of another replica/,
		);
		await expect(log.readSection(position)).rejects.toThrow(/chat\.jsonl is damaged/);
		await unread.read((position + 150) % 300, 1);
		await unread.close();
		await expect(checkAll()).rejects.toBeInstanceOf(UserError);
		writeFileSync(path, intact);
		// The scrub resumes at the section where it found the damage.
		await checkAll();
	}

	await log.close();
});

test.each([
	['before', false],
	['after', true],
])('a bit that flips %s the first search fails every search of its section', async (_name, isSearched) => {
	const all = slotsOf(Array.from({length: 300}, (_, index) => 'z'.repeat(1000 + index)));
	const log = await logOf(all);
	const intact = readFileSync(path);
	for (const position of [1, 150, 300]) {
		if (isSearched) await log.readSection(position);
		const damaged = Buffer.from(intact);
		damaged[all[position]!.end.bytes - 100]! ^= 1;
		writeFileSync(path, damaged);
		await expect(log.readSection(position)).rejects.toThrow('chat.jsonl is damaged between bytes');
		await expect(log.readSection(position)).rejects.toThrow('chat.jsonl is damaged between bytes');
		writeFileSync(path, intact);
	}

	await log.close();
});

test('a search after a restart checks the stored checksums instead of the hashes', async () => {
	const all = slotsOf(Array.from({length: 300}, () => 'z'.repeat(1000)));
	const first = await logOf(all);
	await first.close();
	const cache = join(directory, 'snapshot');
	const state = new ReplicatedState({sessions: 1}).state();
	await writeStateCache(cache, {state, marks: first.marks}, systemDisk);
	const log = await open({marks: (await readStateCache(cache, systemDisk))!.marks, end: all.at(-1)!.end});
	const walk = jest.spyOn(LogWalk.prototype, 'add');
	for (const position of [1, 150, 300]) await log.readSection(position);
	expect(walk).not.toHaveBeenCalled();
	walk.mockRestore();
	await log.close();
});

test('a search does not mistake an erased text or a new message for damage', async () => {
	const all = slotsOf(['first', 'second']);
	const log = await logOf(all.slice(0, -1));
	const search = async () => (await log.readSection(1)).bytes.toString();
	expect(await search()).toContain('first');
	await append(log, all.at(-1)!);
	expect(await search()).toContain('second');
	await log.redact([1]);
	await log.overwriteTexts(all.at(-1)!.end.bytes);
	expect(await search()).not.toContain('first');
	await log.close();
});

describe('ChatLog on a failing disk', () => {
	const [first, second] = slotsOf(['ü'.repeat(99)]) as [Slots[number], Slots[number]];

	/**
	 * Opens a log on a faulty disk. `outcomes` scripts the first writes: a byte limit for each, or an error.
	 */
	async function openOn(outcomes: Array<number | Error>) {
		const errors: Error[] = [];
		const disk = {writes: 0, errors};
		const openLog = async (name: string): Promise<LogFile> => {
			const file = await systemDisk.openLog(name);
			const write: LogFile['write'] = (bytes, from, length, position) => {
				const outcome = outcomes[disk.writes++] ?? length;
				if (outcome instanceof Error) throw outcome;
				return file.write(bytes, from, Math.min(length, outcome), position);
			};
			return {...file, write};
		};
		const files = {...systemDisk, openLog};
		return {disk, log: await ChatLog.open(path, empty, error => errors.push(error), files)};
	}

	test('batches the appends of one event loop turn, and resumes a partial write', async () => {
		const {disk, log} = await openOn([100, 1, 50]);
		let done = 0;
		for (const {logText, end} of [first, second]) log.append(logText, end, () => done++);
		expect([disk.writes, done, await log.read(0, 10)]).toEqual([0, 0, rangeOf([])]);
		await log.sync();
		expect([disk.writes, done, disk.errors]).toEqual([4, 2, []]);
		expect(readFileSync(path, 'utf8')).toBe(textOf([first, second]));
		expect(await log.read(0, 10)).toEqual(rangeOf(second.messages));
		await log.close();
	});

	test('puts marks only at the ends of written slots', async () => {
		const {log} = await openOn([1e6, 1e6, new Error('EIO')]);
		// Each batch is longer than a section.
		const slots = slotsOf(Array.from({length: 299}, () => textOfBytes(1000)));
		for (const from of [0, 100, 200]) {
			for (const {logText, end} of slots.slice(from, from + 100)) log.append(logText, end, () => {});
			await log.written();
		}

		const marks = log.marks.slice(1).map(({summary: _, ...point}) => point);
		expect(marks.length).toBeGreaterThan(1);
		expect(slots.slice(0, 200).map(({end}) => end)).toEqual(expect.arrayContaining(marks));
		await log.close();
	});

	test.each([
		{
			outcome: Object.assign(new Error('ENOSPC: no space left on device'), {code: 'ENOSPC'}),
			advice: 'free some space or inodes on the disk',
		},
		{outcome: 0, advice: 'check the disk'},
	])(
		'reports the first error once, and neither writes nor calls back after it',
		async ({outcome, advice}) => {
			const {disk, log} = await openOn([5, outcome]);
			const never = () => expect('called').toBe('never');
			for (const {logText, end} of [first, second]) log.append(logText, end, never);
			const text = `cannot write ${path}: ${outcome === 0 ? 'no bytes were written' : 'ENOSPC: no space left on device'}`;
			await expect(log.sync()).rejects.toThrow(text);
			log.append(second.logText, second.end, never);
			await expect(log.sync()).rejects.toThrow(text);
			expect(await log.read(0, 10)).toEqual(rangeOf([]));
			await log.close();
			expect(disk.errors.map(({message}) => message)).toEqual([`${text}; ${advice}, then start again`]);
			expect([disk.writes, statSync(path).size]).toEqual([2, 5]);
		},
	);
});

test('finds any slot of a long log, and the no-ops around it, without a full scan', async () => {
	const chat = new ReplicatedState({sessions: 1});
	const log = await open();
	const next = {epoch: 1, voters: [{id: 0, storageId: '0'.repeat(32)}]};
	for (let slot = 1; slot <= 3000; slot++) {
		const request = requestOf(slot === 1 ? 0 : chat.position + 1, 'x'.repeat(900));
		const value = slot === 2000 ? {requests: [], next} : {requests: slot % 100 === 50 ? [] : [request]};
		const {logText} = chat.apply(slot, {at: slot, ...value});
		log.append(logText, chat.end, () => {});
		if (slot % 20 === 0) await log.sync();
	}

	expect(await log.readSlot(1)).toMatchObject({kinds: ['openSession'], from: 1, after: 0, end: 0});
	expect(await log.readSlot(1550)).toMatchObject({kinds: ['noOp'], after: 1533, end: 1533});
	const {from, through, ...report} = await log.readSlot(2000);
	expect(report).toEqual({
		slot: 2000,
		kinds: ['voters'],
		noOps: [1750, 1850, 1950, 2050, 2150],
		after: 1978,
		end: 1978,
	});
	expect([from, through]).toEqual([1750, 2249]);
	expect(await log.readSlot(3000)).toMatchObject({kinds: ['message'], after: 2967, end: 2968, through: 3000});
	expect(await log.readSlot(3001)).toMatchObject({kinds: [], through: 0});
	await log.close();
});

describe('a search by time', () => {
	const texts = Array.from({length: 610}, () => 'z'.repeat(1000));
	/** The clock is far behind for message 500. */
	const timeOf = (position: number) => (position === 500 ? 1100 : 1000 + position);

	/** Returns the ends of the sections that a search has to read. */
	async function sectionsRead(log: ChatLog, since: number, by: -1 | 1) {
		const ends: number[] = [];
		for (let position = by > 0 ? 1 : 610; position <= 610; ) {
			position = log.skipTo(
				createSectionTest({since, until: since + 1}, () => true),
				position,
				by,
			);
			if (position < 1) break;
			const {after, end} = await log.readSection(position);
			ends.push(end);
			position = by > 0 ? end + 1 : after;
			if (position < 1) break;
		}

		return ends.sort((one, other) => one - other);
	}

	test.each([1, -1] as const)(
		'in direction %d reads only the sections with such a time, also after a restart',
		async by => {
			const all = slotsOf(texts, timeOf);
			const first = await logOf(all);
			const expected = await Promise.all(
				[100, 500, 610].map(async each => (await first.readSection(each)).end),
			);
			const cache = join(directory, 'snapshot');
			await writeStateCache(
				cache,
				{state: new ReplicatedState({sessions: 1}).state(), marks: first.marks},
				systemDisk,
			);
			expect(await sectionsRead(first, 1100, by)).toEqual(expected);
			await first.close();

			const log = await open({marks: (await readStateCache(cache, systemDisk))!.marks, end: all.at(-1)!.end});
			expect(await sectionsRead(log, 1100, by)).toEqual(expected);
			await log.close();
		},
	);

	test('reads everything once if the stored index has no times', async () => {
		const all = slotsOf(texts, timeOf);
		const first = await logOf(all);
		await first.close();
		const log = await open({marks: first.marks.map(({summary: _, ...mark}) => mark), end: all.at(-1)!.end});
		expect(await sectionsRead(log, 1100, 1)).toHaveLength(first.marks.length);
		expect(await sectionsRead(log, 1100, 1)).toHaveLength(3);
		await log.close();
	});
});
