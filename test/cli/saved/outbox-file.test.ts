import {mkdirSync, readdirSync, readFileSync, statSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {openOutbox} from '../../../cli/saved/outbox-file.ts';
import type {OutboxEntry} from '../../../source/chat/client/session/outbox.ts';
import {newNonce} from '../../../source/chat/model/protocol/nonce.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

const entryOf = (text: string): OutboxEntry => ({
	id: newNonce(),
	nick: 'amy',
	text,
	target: {room: '@bob', recipient: newNonce(), reference: {kind: 'reply', position: 3}},
	sinceMs: 1,
	cluster: null,
	delivery: {state: 'sent', secret: newNonce(), sequence: 1, after: 0},
});

function setUp() {
	const directory = temporaryDirectory();
	const problems: string[] = [];
	async function open(adopts = true) {
		const file = (await openOutbox(directory, line => problems.push(line), {adopts}))!;
		onCleanup(file.unlock);
		return file;
	}

	const dataFiles = () => readdirSync(directory).filter(name => !name.endsWith('lock'));
	return {directory, problems, open, dataFiles};
}

describe('openOutbox', () => {
	test('offers every unsent message to exactly one window, however windows come and go', async () => {
		const step = fc.record({
			window: fc.nat(2),
			adopts: fc.boolean(),
			delivered: fc.nat(2),
			texts: fc.array(fc.string(), {maxLength: 2}),
			closes: fc.boolean(),
		});
		await fc.assert(
			fc.asyncProperty(fc.array(step, {minLength: 10, maxLength: 10}), async steps => {
				const {open, problems} = setUp();
				const windows = new Map<number, Awaited<ReturnType<typeof open>>>();
				const abandoned: OutboxEntry[] = [];
				for (const {window, adopts, delivered, texts, closes} of steps) {
					const file = windows.get(window) ?? (await open(adopts));
					if (!windows.has(window))
						expect(new Set(file.entries)).toEqual(new Set(adopts ? abandoned.splice(0) : []));
					const entries = [...file.entries.slice(delivered), ...texts.map(entryOf)];
					if (delivered > 0 || texts.length > 0) file.write(entries);
					windows.set(window, {...file, entries});
					if (!closes) continue;
					await file.unlock();
					windows.delete(window);
					abandoned.push(...entries);
				}

				expect(problems).toEqual([]);
			}),
			{numRuns: 20},
		);
	});

	test('gives the messages of closed windows to one of two that start at once', async () => {
		const {directory, open, dataFiles} = setUp();
		const entries = ['one', 'still open', 'three'].map(entryOf);
		const files = [await open(), await open(), await open()] as const;
		for (const [index, file] of files.entries()) file.write([entries[index]!]);
		await files[0].unlock();
		await files[2].unlock();
		writeFileSync(join(directory, '3.json.12345'), 'half written');
		expect((await open(false)).entries).toEqual([]);
		const adopted = (await Promise.all([open(), open()])).map(file => file.entries);
		expect(adopted.filter(each => each.length > 0)).toEqual([[entries[0], entries[2]]]);
		expect(dataFiles()).toEqual(['1.json', '2.json']);
		expect(statSync(join(directory, '1.json')).mode & 0o777).toBe(0o600);
	});

	test('sets a damaged file aside, with one notice', async () => {
		const {directory, open, problems} = setUp();
		writeFileSync(join(directory, '1.json'), '[{"text":"hel');
		await (await open()).unlock();
		expect((await open()).entries).toEqual([]);
		expect(problems).toEqual([expect.stringContaining('1.damaged')]);
		expect(readFileSync(problems[0]!.split(' in ').at(-1)!, 'utf8')).toBe('[{"text":"hel');
	});

	test('does not replace the copy of one damaged file with that of the next', async () => {
		const {directory, open, dataFiles} = setUp();
		for (const text of ['one', 'two']) {
			writeFileSync(join(directory, '1.json'), text);
			await (await open()).unlock();
		}

		const texts = dataFiles().map(name => readFileSync(join(directory, name), 'utf8'));
		expect(texts.sort()).toEqual(['one', 'two']);
	});

	test('refuses the file of a newer release, and changes nothing', async () => {
		const {directory, open} = setUp();
		const files = {'1.json': JSON.stringify([entryOf('one')]), '2.json': '{"format":2,"entries":[]}'};
		for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
		await expect(open()).rejects.toMatchObject({exitCode: 2});
		for (const [name, text] of Object.entries(files))
			expect(readFileSync(join(directory, name), 'utf8')).toBe(text);
	});

	test('adopts the messages to groups that the previous release has kept in files of their own', async () => {
		const {directory, open, dataFiles} = setUp();
		const toGroup = (text: string) => ({...entryOf(text), target: {room: '@ann,bob'}});
		const files = {
			'1.json': entryOf('pair'),
			'1.groups.json': toGroup('one'),
			'2.groups.json': toGroup('two'),
		};
		for (const [name, entry] of Object.entries(files))
			writeFileSync(join(directory, name), JSON.stringify([entry]));
		expect((await open(false)).entries).toEqual([]);
		expect((await open()).entries).toEqual(Object.values(files));
		expect(dataFiles()).toEqual(['1.json']);
		expect(JSON.parse(readFileSync(join(directory, '1.json'), 'utf8'))).toEqual(Object.values(files));
	});

	test('keeps the other messages of a file with one bad entry', async () => {
		const {directory, open, problems} = setUp();
		const entry = entryOf('good');
		writeFileSync(join(directory, '1.json'), JSON.stringify([{text: 'bad'}, entry]));
		await (await open()).unlock();
		expect((await open()).entries).toEqual([entry]);
		expect(problems).toEqual([expect.stringContaining('1.damaged')]);
	});

	test('deletes a file that it cannot update, with one notice', async () => {
		const {directory, open, problems, dataFiles} = setUp();
		const file = await open();
		file.write([entryOf('one')]);
		mkdirSync(join(directory, `1.json.unfinished-${process.pid}`));
		for (const text of ['two', 'three']) file.write([entryOf(text)]);
		expect(problems).toEqual([expect.stringContaining('unsent messages will be lost')]);
		expect(dataFiles()).not.toContain('1.json');
	});
});
