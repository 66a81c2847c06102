import {appendFile, writeFile} from 'node:fs/promises';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {checkHistories, type Read, type ReplicaLog, type Rule} from '../../source/load/history-checker.ts';
import {
	type Operation,
	OperationLog,
	readOperations,
	tailOperations,
} from '../../source/load/operation-log.ts';
import {messageAt} from '../chat/client/fixtures.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';

/**
 * The client histories, log lines and reads of one run. `logLengths` are the lengths of the other replicas'
 * logs.
 */
type Run = {histories: Operation[][]; lines: ChatMessage[]; logLengths: number[]; reads: Read[]};

/** Builds a replica log from these messages, preceded by one line that is not a message. */
const logOf = (lines: readonly ChatMessage[], replica = 0): ReplicaLog => ({
	replica,
	bytes: Buffer.from(
		[{position: 0, slot: 1, noOp: true}, ...lines].map(line => `${JSON.stringify(line)}\n`).join(''),
	),
});
const logsOf = ({lines, logLengths}: Run): ReplicaLog[] => [
	logOf(lines),
	...logLengths.map((length, index) => logOf(lines.slice(0, length), index + 1)),
];
const rulesBroken = (
	histories: readonly Operation[][],
	logs: readonly ReplicaLog[],
	reads: readonly Read[] = [],
): Rule[] => [...new Set(checkHistories(histories, logs, reads).violations.map(({rule}) => rule))].sort();

/**
 * Generates valid runs of clients that send one request at a time. Each operation takes effect at some point
 * between its start and end, and the log is ordered by those points. A client's last operation may fail, or
 * stay unanswered with or without taking effect.
 */
const runs: fc.Arbitrary<Run> = fc
	.record({
		clients: fc.array(
			fc.record({
				steps: fc.array(fc.tuple(fc.nat(50), fc.nat(50), fc.nat(50)), {maxLength: 8}),
				last: fc.constantFrom('ok', 'applied', 'lost', 'failed'),
			}),
			{minLength: 1, maxLength: 6},
		),
		batch: fc.integer({min: 1, max: 4}),
		logLengths: fc.array(fc.nat(100), {maxLength: 4}),
		readTimes: fc.array(fc.nat(100), {maxLength: 5}),
	})
	.map(({clients, batch, logLengths, readTimes}) => {
		type Step = {client: number; sequence: number; start: number; moment: number; end: number; last: boolean};
		const operations: Step[] = [];
		for (const [client, {steps}] of clients.entries()) {
			let now = 0;
			for (const [index, [pause, until, after]] of steps.entries()) {
				const start = now + pause;
				const moment = start + until;
				const end = moment + after;
				operations.push({client, sequence: index + 1, start, moment, end, last: index === steps.length - 1});
				now = end;
			}
		}

		// Break ties by start time, because a client's next operation may start as soon as the previous one ends.
		operations.sort((a, b) => a.moment - b.moment || a.start - b.start || a.sequence - b.sequence);
		const histories = clients.map((): Operation[] => []);
		const lines: ChatMessage[] = [];
		const moments: number[] = [];
		for (const {client, sequence, start, moment, end, last} of operations) {
			const outcome = last ? clients[client]!.last : 'ok';
			const request = {client: `client${client}`, sequence, text: `${client} sends ${sequence}`};
			const isApplied = outcome === 'ok' || outcome === 'applied';
			const position = lines.length + 1;
			const slot = 3 + Math.ceil(position / batch);
			if (isApplied) {
				lines.push({position, slot, ...request, author: '', nick: 'n', at: moment});
				moments.push(moment);
			}

			histories[client]!.push(
				outcome === 'ok'
					? {...request, start, end, position, slot, status: 'ok'}
					: {...request, start, ...unanswered, status: outcome === 'failed' ? 'failed' : 'unknown'},
			);
		}

		const reads = readTimes
			.toSorted((a, b) => a - b)
			.map(at => ({
				reader: 'subscriber',
				start: at,
				end: at,
				length: moments.filter(moment => moment <= at).length,
				isFresh: true,
			}));
		return {histories, lines, logLengths: logLengths.map(length => Math.min(length, lines.length)), reads};
	});

const unanswered = {end: null, position: null, slot: null} as const;

/** A valid run for the tests to tamper with: three clients, thirty messages, batches of two. */
const example: Run = (() => {
	const histories: Operation[][] = [[], [], []];
	const lines: ChatMessage[] = [];
	for (let index = 0; index < 30; index++) {
		const client = index % 3;
		const sequence = Math.floor(index / 3) + 1;
		const start = index * 10;
		const end = start + 15;
		const position = index + 1;
		const slot = 2 + Math.ceil(position / 2);
		const request = {client: `client${client}`, sequence, text: `text ${index}`};
		histories[client]!.push({...request, start, end, position, slot, status: 'ok'});
		lines.push({position, slot, ...request, author: '', nick: 'n', at: 1000 + start});
	}

	return {histories, lines, logLengths: [30, 12], reads: []};
})();
const renumbered = (lines: readonly ChatMessage[]): ChatMessage[] =>
	lines.map((line, index) => ({...line, position: index + 1}));
const withOperation = (client: number, index: number, change: Partial<Operation>): Operation[][] =>
	example.histories.map((history, at) =>
		at === client
			? history.map((operation, position) => (position === index ? {...operation, ...change} : operation))
			: history,
	);
const swapped = <T>(list: readonly T[], a: number, b: number): T[] => {
	const copy = [...list];
	copy[a] = list[b]!;
	copy[b] = list[a]!;
	return copy;
};

describe('checkHistories', () => {
	test('accepts every consistent history', () => {
		fc.assert(
			fc.property(runs, run => {
				const report = checkHistories(run.histories, logsOf(run), run.reads);
				expect(report.violations).toEqual([]);
				expect(report.ok).toBe(true);
				expect(report.logLength).toBe(run.lines.length);
			}),
			{numRuns: 300},
		);
	});

	test('counts operations by status', () => {
		const histories = withOperation(2, 9, {status: 'unknown', ...unanswered});
		const report = checkHistories(histories, logsOf(example));
		expect(report).toMatchObject({
			ok: true,
			operations: 30,
			acknowledged: 29,
			unknown: 1,
			failed: 0,
			logLength: 30,
		});
	});

	test('takes linear time', () => {
		const clients = Array.from({length: 100}, (_, index) => index.toString(16).padStart(32, '0'));
		const text = 'x'.repeat(60);
		const histories: Operation[][] = clients.map(() => []);
		const rows: string[] = [];
		for (let index = 0; index < 200_000; index++) {
			const client = clients[index % 100]!;
			const sequence = Math.floor(index / 100) + 1;
			const position = index + 1;
			const slot = 1 + Math.ceil(position / 50);
			const request = {client, sequence, text};
			histories[index % 100]!.push({
				...request,
				start: index - 40,
				end: index + 40,
				position,
				slot,
				status: 'ok',
			});
			rows.push(
				`{"position":${position},"slot":${slot},"client":"${client}","sequence":${sequence},"author":"","nick":"n","text":"${text}","at":${index}}\n`,
			);
		}

		const bytes = Buffer.from(rows.join(''));
		const report = checkHistories(histories, [
			{replica: 0, bytes},
			{replica: 1, bytes: Buffer.from(bytes)},
		]);
		expect(report).toMatchObject({ok: true, operations: 200_000, logLength: 200_000});
	});
});

describe('checkHistories with a forged history or log', () => {
	const {histories, lines} = example;
	test('finds logs that differ at an equal position', () => {
		const other = lines.map((line, index) => (index === 11 ? {...line, text: 'text 99'} : line));
		const report = checkHistories(histories, [logOf(lines), logOf(other.slice(0, 12), 1)]);
		expect(report.violations).toEqual([
			{rule: 'prefixes', text: 'the logs of replica 1 and replica 0 differ in line 13'},
		]);
	});

	test('finds a message that is missing in one log', () => {
		expect(rulesBroken(histories, [logOf(lines), logOf(lines.toSpliced(4, 1), 1)])).toContain('prefixes');
	});

	const last = lines[29]!;
	const only = (...rules: readonly Rule[]) => rules.toSorted();
	const among = (...rules: readonly Rule[]) => expect.arrayContaining([...rules]);
	test.each<[string, ChatMessage[], unknown]>([
		[
			'a missing message, with the rest renumbered',
			renumbered(lines.toSpliced(4, 1)),
			among('positions', 'session-order'),
		],
		['an acknowledged message that is missing at the end', lines.slice(0, -1), only('positions')],
		['a duplicate message', renumbered([...lines, last]), only('executed-once', 'session-order')],
		['two messages in the wrong order', renumbered(swapped(lines, 8, 9)), among('positions')],
		['messages of a session in the wrong order', renumbered(swapped(lines, 0, 3)), among('session-order')],
		[
			'a message that no client sent',
			[...lines, {...last, position: 31, client: 'unknown', sequence: 1}],
			only('invoked'),
		],
		['positions that decrease', lines.with(5, {...lines[5]!, position: 7}), among('well-formed')],
		['slots that decrease', lines.with(20, {...lines[20]!, slot: 2}), among('well-formed')],
	])('finds in a log %s', (_what, forged, rules) => {
		expect(rulesBroken(histories, [logOf(forged)])).toEqual(rules);
	});

	const invented = {
		...histories[0]!.at(-1)!,
		sequence: 11,
		text: 'invented',
		start: 400,
		end: 410,
		position: 31,
	};
	const failed: Operation = {...histories[0]![3]!, ...unanswered, status: 'failed'};
	const refused = {...failed, text: 'refused'};
	test.each<[string, Operation[][], unknown]>([
		['an acknowledgement of a message that is not in the log', [...histories, [invented]], only('positions')],
		['an acknowledgement with a wrong slot', withOperation(1, 3, {slot: 99}), only('positions')],
		['an acknowledgement without an answer', withOperation(1, 3, {end: null}), among('named-once')],
		['a message with a different text', withOperation(0, 0, {text: 'text 00'}), only('invoked')],
		['a duplicate operation', [...histories, [histories[0]![0]!]], only('named-once')],
		[
			'a failed operation that is in the log',
			withOperation(0, 9, {status: 'failed', ...unanswered}),
			only('failed-absent'),
		],
		['a failed attempt whose text is in the log', [...histories, [failed]], only('failed-absent')],
		[
			'nothing if a later text has the number of a failed one',
			[...histories, [refused, {...refused, sequence: null}]],
			[],
		],
	])('finds in the histories %s', (_what, forged, rules) => {
		expect(rulesBroken(forged, logsOf(example))).toEqual(rules);
	});

	test('finds a message ordered before one that was acknowledged earlier', () => {
		// The histories match the log, so only the timestamps reveal the ordering violation.
		const lines = renumbered(swapped(example.lines, 2, 29)).map((line, index) => ({
			...line,
			slot: 3 + index,
			at: 1000,
		}));
		const histories = example.histories.map(history =>
			history.map(operation => {
				const line = lines.find(
					({client, sequence}) => client === operation.client && sequence === operation.sequence,
				)!;
				return {...operation, position: line.position, slot: line.slot};
			}),
		);
		expect(rulesBroken(histories, [logOf(lines)])).toContain('real-time');
	});

	test('finds an unacknowledged message ordered before one that was acknowledged earlier', () => {
		const first: Operation = {
			client: 'a',
			sequence: 1,
			text: 'a',
			start: 50,
			...unanswered,
			status: 'unknown',
		};
		const second: Operation = {...first, client: 'b', start: 0, end: 10, position: 2, slot: 2, status: 'ok'};
		const lineOf = ({client, text}: Operation, position: number) =>
			messageAt(position, {slot: 2, client, sequence: 1, text});
		const log = logOf([lineOf(first, 1), lineOf(second, 2)]);
		expect(rulesBroken([[first], [second]], [log])).toEqual(['real-time']);
		expect(rulesBroken([[first], [{...second, end: 60}]], [log])).toEqual([]);
	});

	test('finds an incomplete last line', () => {
		const {bytes} = logOf(example.lines);
		const report = checkHistories(example.histories, [{replica: 2, bytes: bytes.subarray(0, -1)}]);
		expect(report.violations).toContainEqual({
			rule: 'well-formed',
			text: 'line 31 of replica 2 is not a complete chat log line',
		});
	});

	test('finds stale, future and shrinking reads', () => {
		const read = {reader: 'subscriber', start: 100, end: 101, length: 9, isFresh: true};
		// Position 9 (start 80, end 95) was acknowledged before 100; position 12 was first sent at 110.
		const brokenBy = (...reads: readonly Read[]) => rulesBroken(histories, logsOf(example), reads);
		expect(brokenBy(read)).toEqual([]);
		expect(brokenBy({...read, length: 8})).toEqual(['fresh-reads']);
		expect(brokenBy({...read, length: 8, isFresh: false})).toEqual([]);
		expect(brokenBy({...read, length: 12})).toEqual(['future-reads']);
		expect(brokenBy({...read, length: 31, end: 900})).toEqual(['future-reads']);
		expect(brokenBy(read, {...read, start: 102, end: 103, length: 8, isFresh: false})).toEqual([
			'shrinking-reads',
		]);
	});

	test('finds any message that is removed, duplicated or swapped in a random run', () => {
		const forgeries = {
			cut: (lines: readonly ChatMessage[], at: number) => lines.toSpliced(at, 1),
			doubled: (lines: readonly ChatMessage[], at: number) => lines.toSpliced(at, 0, lines[at]!),
			swapped: (lines: readonly ChatMessage[], at: number) =>
				swapped(lines, at, at === 0 ? lines.length - 1 : 0),
		};
		fc.assert(
			fc.property(
				// Use only fully acknowledged runs, because an unacknowledged message may legitimately be missing.
				runs.filter(({histories, lines}) =>
					[lines.length > 1, histories.flat().every(({status}) => status === 'ok')].every(Boolean),
				),
				fc.constantFrom(...Object.values(forgeries)),
				fc.nat(),
				(run, forge, at) => {
					const lines = renumbered(forge(run.lines, at % run.lines.length));
					expect(checkHistories(run.histories, [logOf(lines)]).ok).toBe(false);
				},
			),
			{numRuns: 100},
		);
	});

	test('counts all violations of a rule, but keeps only the first ones', () => {
		const report = checkHistories([], [logOf(example.lines)]);
		expect(report.violations).toHaveLength(5);
		expect(report.violationCount).toBe(30);
	});
});

describe('OperationLog', () => {
	test('reads back what was written', async () => {
		const path = join(temporaryDirectory(), 'history.jsonl');
		const file = await OperationLog.create(path);
		const operations = example.histories.flat();
		for (const operation of operations) file.append(operation);
		await file.close();
		expect(readOperations(path)).toEqual(operations);
	});

	test('throws an error with file and line for a damaged line', async () => {
		const path = join(temporaryDirectory(), 'history.jsonl');
		const line = JSON.stringify(example.histories[0]![0]);
		await writeFile(path, `${line}\n${line.slice(0, 20)}`);
		expect(() => readOperations(path)).toThrow(`${path}, line 2: not an operation`);
		await writeFile(path, `${line.replace('"ok"', '"maybe"')}\n`);
		expect(() => readOperations(path)).toThrow('line 1');
	});

	test('returns each new operation of a growing file once its line is complete', async () => {
		const path = join(temporaryDirectory(), 'history.jsonl');
		const [one, two] = example.histories[0]!.map(operation => `${JSON.stringify(operation)}\n`);
		const read = tailOperations(path);
		expect(read()).toEqual([]);
		await writeFile(path, one!);
		await appendFile(path, two!.slice(0, 20));
		expect(read()).toEqual([example.histories[0]![0]]);
		expect(read()).toEqual([]);
		await appendFile(path, two!.slice(20));
		expect(read()).toEqual([example.histories[0]![1]]);
		// Append more data than fits into the read buffer.
		await appendFile(path, two!.repeat(2000));
		expect(read()).toHaveLength(2000);
	});

	test('throws at once if its file cannot be written', async () => {
		await expect(OperationLog.create('/nowhere/at/all')).rejects.toThrow('ENOENT');
	});
});
