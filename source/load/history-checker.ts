/**
 * Checks that the histories of clients and the logs of replicas are linearizable, in linear time. Every
 * acknowledged operation returned its position in the log, so the order is known and only has to be verified.
 *
 * An order is valid if points t(p) with start(p) <= t(p) <= end(p) exist that increase with the position p.
 * That is the case if and only if no operation was started after an operation at a later position had
 * returned. See `checkRealTimeOrder`.
 */
import {decodeLogLines} from '../chat/model/state/log-lines.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import type {ReplicaId} from '../consensus/index.ts';
import type {Operation} from './operation-log.ts';

export type ReplicaLog = {readonly replica: ReplicaId; readonly bytes: Buffer};

/** A read that returned the first `length` positions of the log, at some time between `start` and `end`. */
export type Read = {
	/** Identifies the reader. Successive reads by one reader must be monotonic. */
	readonly reader: string;
	readonly start: number;
	readonly end: number;
	readonly length: number;
	/** True if the read must include everything acknowledged before `start`; false if it may be stale. */
	readonly isFresh: boolean;
};

export type Rule = (typeof rules)[number]['name'];
type Violation = {readonly rule: Rule; readonly text: string};
export type HistoryReport = {
	readonly ok: boolean;
	readonly operations: number;
	readonly acknowledged: number;
	readonly unknown: number;
	readonly failed: number;
	readonly logLength: number;
	/** The first violations found, at most `maxViolationsPerRule` per rule. */
	readonly violations: readonly Violation[];
	readonly violationCount: number;
};

/** Limits the size of the report, because a corrupt log can violate a rule millions of times. */
const maxViolationsPerRule = 5;

type CheckInput = {
	readonly operations: readonly Operation[];
	/** Operations that did not fail and reuse the client and sequence number of an earlier such operation. */
	readonly duplicates: readonly Operation[];
	readonly logs: readonly ReplicaLog[];
	readonly reads: readonly Read[];
	/** Messages in the longest log, up to its first damaged line. */
	readonly messages: readonly ChatMessage[];
	/** Describes the first corrupt line of the longest log, if there is one. */
	readonly parseError: string | undefined;
	/** The operations that may be in the log, indexed by `keyOf`. `failed` holds the rest. */
	readonly submitted: ReadonlyMap<string, Operation>;
	readonly failed: ReadonlyMap<string, Operation>;
};
type ReportViolation = (text: string) => void;

const rules = [
	{name: 'prefixes', check: checkLogPrefixes},
	{name: 'well-formed', check: checkLogFormat},
	{name: 'named-once', check: checkUniqueOperations},
	{name: 'invoked', check: checkMessagesWereSubmitted},
	{name: 'executed-once', check: checkAppliedOnce},
	{name: 'positions', check: checkAcknowledgedPositions},
	{name: 'failed-absent', check: checkFailedAreAbsent},
	{name: 'real-time', check: checkRealTimeOrder},
	{name: 'session-order', check: checkSessionOrder},
	{name: 'fresh-reads', check: checkFreshReads},
	{name: 'future-reads', check: checkFutureReads},
	{name: 'shrinking-reads', check: checkMonotonicReads},
] as const satisfies ReadonlyArray<{
	name: string;
	check: (input: CheckInput, report: ReportViolation) => void;
}>;

/** Checks every rule. `histories` must include every client that sent a request. */
export function checkHistories(
	histories: ReadonlyArray<readonly Operation[]>,
	logs: readonly ReplicaLog[],
	reads: readonly Read[] = [],
): HistoryReport {
	const operations = histories.flat();
	const input = prepareInput(operations, logs, reads);
	const violations: Violation[] = [];
	let violationCount = 0;
	for (const {name, check} of rules) {
		let count = 0;
		check(input, text => {
			if (count++ < maxViolationsPerRule) violations.push({rule: name, text});
		});
		violationCount += count;
	}

	const count = (status: Operation['status']) =>
		operations.reduce((sum, operation) => sum + Number(operation.status === status), 0);
	return {
		ok: violationCount === 0,
		operations: operations.length,
		acknowledged: count('ok'),
		unknown: count('unknown'),
		failed: count('failed'),
		logLength: input.messages.length,
		violations,
		violationCount,
	};
}

/** (1) Every log is a prefix of the longest one, byte for byte. */
function checkLogPrefixes({logs}: CheckInput, report: ReportViolation): void {
	const longest = longestLog(logs);
	if (longest === undefined) return;
	for (const log of logs) {
		const beginning = longest.bytes.subarray(0, log.bytes.length);
		if (beginning.equals(log.bytes)) continue;
		const line = firstDifferentLine(log.bytes, beginning);
		report(`the logs of replica ${log.replica} and replica ${longest.replica} differ in line ${line}`);
	}
}

/** The positions in a log are 1, 2, 3…, and its slots never decrease. */
function checkLogFormat({messages, parseError}: CheckInput, report: ReportViolation): void {
	let previous: ChatMessage | undefined;
	for (const [index, message] of messages.entries()) {
		if (message.position !== index + 1) report(`message ${index + 1} has position ${message.position}`);
		if (previous !== undefined && message.slot < previous.slot)
			report(`message ${index + 1} has slot ${message.slot}, but its predecessor has slot ${previous.slot}`);
		previous = message;
	}

	if (parseError !== undefined) report(parseError);
}

/** Checks that each (client, sequence) pair is unique, and that every acknowledged operation has a result. */
function checkUniqueOperations({operations, duplicates}: CheckInput, report: ReportViolation): void {
	for (const operation of duplicates)
		report(`${describeOperation(operation)} appears twice in the histories`);
	for (const operation of operations) {
		const {status, sequence, start, end, position, slot} = operation;
		const hasAnswer = [sequence, end, position, slot].every(part => part !== null);
		if (status === 'ok' && !hasAnswer)
			report(`${describeOperation(operation)} has the status ok, but no answer`);
		if (end !== null && end < start) report(`${describeOperation(operation)} ended before it started`);
	}
}

/** (2) Each message in the log was sent by a client, with the same text. */
function checkMessagesWereSubmitted(
	{messages, submitted, failed}: CheckInput,
	report: ReportViolation,
): void {
	for (const [index, message] of messages.entries()) {
		const operation = submitted.get(keyOf(message)) ?? failed.get(keyOf(message));
		if (operation === undefined)
			report(`position ${index + 1} holds ${describeOperation(message)}, which no client sent`);
		else if (operation.text !== message.text)
			report(`position ${index + 1} holds ${describeOperation(message)} with a different text`);
	}
}

/** (2) Each operation is in the log at most once. */
function checkAppliedOnce({messages}: CheckInput, report: ReportViolation): void {
	const seen = new Set<string>();
	for (const [index, message] of messages.entries()) {
		if (seen.has(keyOf(message))) report(`position ${index + 1} holds ${describeOperation(message)} again`);
		seen.add(keyOf(message));
	}
}

/** (3) Each acknowledged operation is at the position and in the slot that its client received. */
function checkAcknowledgedPositions({operations, messages}: CheckInput, report: ReportViolation): void {
	for (const operation of operations) {
		if (operation.status !== 'ok' || operation.position === null) continue;
		const {client, sequence, position, slot} = operation;
		const message = messages[position - 1];
		const acknowledged = `${describeOperation(operation)} was acknowledged`;
		if (message === undefined) report(`${acknowledged} at position ${position}, after the end of the log`);
		else if (message.client !== client || message.sequence !== sequence)
			report(`${acknowledged} at position ${position}, which holds ${describeOperation(message)}`);
		else if (message.slot !== slot) report(`${acknowledged} in slot ${slot}, but is in slot ${message.slot}`);
	}
}

/** (4) Failed operations are not in the log. */
function checkFailedAreAbsent({messages, failed}: CheckInput, report: ReportViolation): void {
	for (const [index, message] of messages.entries()) {
		if (failed.get(keyOf(message))?.text === message.text)
			report(`${describeOperation(message)} failed, but is at position ${index + 1}`);
	}
}

/** (5) An operation that was acknowledged before another one started precedes it in the log. */
function checkRealTimeOrder({messages, submitted}: CheckInput, report: ReportViolation): void {
	let latest: Operation | undefined;
	for (const message of messages) {
		const operation = submitted.get(keyOf(message));
		if (operation === undefined) continue;
		if (latest === undefined || operation.start > latest.start) latest = operation;
		if (endOf(operation) < latest.start)
			report(
				`${describeOperation(latest)} is before ${describeOperation(operation)}, but was started after the latter was acknowledged`,
			);
	}
}

/** (6) The sequence numbers of each client appear in the log as 1, 2, 3… */
function checkSessionOrder({messages}: CheckInput, report: ReportViolation): void {
	const last = new Map<string, number>();
	for (const [index, {client, sequence}] of messages.entries()) {
		const before = last.get(client) ?? 0;
		if (sequence !== before + 1)
			report(`position ${index + 1} holds ${describeOperation({client, sequence})} after sequence ${before}`);
		last.set(client, sequence);
	}
}

/** (7) A fresh read includes every position that was acknowledged before it began. */
function checkFreshReads({operations, reads}: CheckInput, report: ReportViolation): void {
	const fresh = reads.filter(read => read.isFresh).sort((a, b) => a.start - b.start);
	if (fresh.length === 0) return;
	const acknowledged = operations.filter(isAcknowledged).sort((a, b) => a.end - b.end);
	let next = 0;
	let highest = 0;
	for (const read of fresh) {
		for (; next < acknowledged.length && acknowledged[next]!.end < read.start; next++)
			highest = Math.max(highest, acknowledged[next]!.position);
		if (read.length < highest)
			report(`${read.reader} read ${read.length} positions after position ${highest} had been acknowledged`);
	}
}

/** (7) All operations that a read includes were started before the read ended. */
function checkFutureReads({messages, reads, submitted}: CheckInput, report: ReportViolation): void {
	let latest = Number.NEGATIVE_INFINITY;
	let position = 0;
	for (const read of [...reads].sort((a, b) => a.length - b.length)) {
		for (; position < Math.min(read.length, messages.length); position++) {
			const operation = submitted.get(keyOf(messages[position]!));
			latest = Math.max(latest, operation?.start ?? Number.NEGATIVE_INFINITY);
		}

		if (read.length > messages.length)
			report(`${read.reader} read ${read.length} positions, but the longest log has ${messages.length}`);
		else if (latest > read.end)
			report(`${read.reader} read ${read.length} positions before the last of them had been sent`);
	}
}

/** (7) Successive reads by one reader are monotonic. */
function checkMonotonicReads({reads}: CheckInput, report: ReportViolation): void {
	const last = new Map<string, number>();
	for (const {reader, length} of [...reads].sort((a, b) => a.start - b.start)) {
		const before = last.get(reader) ?? 0;
		if (length < before) report(`${reader} read ${length} positions after it had read ${before}`);
		last.set(reader, length);
	}
}

function prepareInput(
	operations: readonly Operation[],
	logs: readonly ReplicaLog[],
	reads: readonly Read[],
): CheckInput {
	const submitted = new Map<string, Operation>();
	const failed = new Map<string, Operation>();
	const duplicates: Operation[] = [];
	for (const operation of operations) {
		const known = operation.status === 'failed' ? failed : submitted;
		if (!known.has(keyOf(operation))) known.set(keyOf(operation), operation);
		else if (known === submitted) duplicates.push(operation);
	}

	return {operations, duplicates, logs, reads, submitted, failed, ...parseLog(longestLog(logs))};
}

const keyOf = ({client, sequence}: Pick<Operation, 'client' | 'sequence'>): string => `${client} ${sequence}`;

/** Parses the chat messages of a log up to its first corrupt line, and skips all other kinds of line. */
export function parseLog(log: ReplicaLog | undefined): Pick<CheckInput, 'messages' | 'parseError'> {
	const messages: ChatMessage[] = [];
	if (log === undefined) return {messages, parseError: undefined};
	const {replica, bytes} = log;
	let number = 1;
	for (let from = 0; from < bytes.length; number++) {
		const next = bytes.indexOf(0x0a, from) + 1;
		const [line] = next === 0 ? [] : (decodeLogLines(bytes.toString('utf8', from, next)) ?? []);
		if (line === undefined)
			return {messages, parseError: `line ${number} of replica ${replica} is not a complete chat log line`};
		if ('text' in line) messages.push(line);
		from = next;
	}

	return {messages, parseError: undefined};
}

/** Returns the longest log. Logs differ in length when a replica was killed. */
export const longestLog = (logs: readonly ReplicaLog[]): ReplicaLog | undefined =>
	logs.reduce<ReplicaLog | undefined>(
		(longest, log) => (longest === undefined || log.bytes.length > longest.bytes.length ? log : longest),
		undefined,
	);

function firstDifferentLine(a: Buffer, b: Buffer): number {
	let line = 1;
	for (let index = 0; a[index] === b[index]; index++) if (a[index] === 0x0a) line++;
	return line;
}

type Acknowledged = Operation & {readonly end: number; readonly position: number};
const isAcknowledged = (operation: Operation): operation is Acknowledged =>
	operation.status === 'ok' && operation.end !== null && operation.position !== null;
const endOf = (operation: Operation): number =>
	isAcknowledged(operation) ? operation.end : Number.POSITIVE_INFINITY;
const describeOperation = ({client, sequence}: {client: string; sequence: number | null}): string =>
	`message ${sequence ?? 'without a number'} of client ${client.slice(0, 8)}`;
