import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import type {ClusterConfig} from '../../source/chat/model/configuration/cluster.ts';
import {parseConfig} from '../../source/chat/model/configuration/config.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {startLoad} from '../../source/load/load-generator.ts';
import {type Operation, readOperations} from '../../source/load/operation-log.ts';
import type {LoadOptions} from '../../source/load/running-load.ts';
import {InProcessCluster, startCluster} from '../chat/server/test-cluster.ts';
import {runCommand, TestProcess} from '../cli/test-process.ts';

let cluster: InProcessCluster;
let unreachable: ClusterConfig;
beforeAll(async () => {
	cluster = await startCluster(1);
	const replicas = (await freePorts(3)).map((port, id) => ({id, host: '127.0.0.1', port}));
	unreachable = parseConfig(JSON.stringify({f: 1, replicas}), 'unreachable.json');
});

/**
 * Runs a load and collects its operations. If `stopAfter` is given, stops the load after that many results.
 */
const run = async (options: Partial<LoadOptions> = {}, stopAfter?: number) => {
	const operations: Operation[] = [];
	const load = startLoad({
		cluster: cluster.config,
		// Use the operator's credentials, because other users are rate-limited.
		credentials: await cluster.operator(),
		messages: 100,
		clients: 4,
		messageBytes: 100,
		nick: 'batch',
		timeoutMs: 20_000,
		onOperation(operation) {
			if (operations.push(operation) === stopAfter) load.stop();
		},
		...options,
	});
	const end = await load.ended;
	// Register the operations, because the history check must account for every message in the logs.
	if (!options.cluster) cluster.operations.push(...operations);
	return {...end, operations};
};

test('without a size, each text names its client and its sequence number', async () => {
	const {operations} = await run({messageBytes: undefined});
	expect(operations).toHaveLength(100);
	for (const {client, sequence, text} of operations)
		expect(text).toBe(`client ${client.slice(0, 6)}, message ${sequence}`);
});

describe('runLoad', () => {
	test('acknowledges every message at its position in the chat logs', async () => {
		const {report, reason, wasReached, operations} = await run({messages: 301, clients: 7, messageBytes: 64});
		expect({reason, wasReached}).toEqual({reason: 'done', wasReached: true});
		expect(report).toMatchObject({
			requested: 301,
			acknowledged: 301,
			unknown: 0,
			failed: 0,
			clients: 7,
			viewChanges: 0,
		});
		expect(report.seconds).toBeGreaterThan(0);
		// The duration is rounded to a millisecond, which is a large share of a short load.
		expect(Math.abs(301 / report.throughput - report.seconds)).toBeLessThan(0.001);
		expect(new Set(operations.map(({client}) => client)).size).toBe(7);
		expect(new Set(operations.map(({text}) => text)).size).toBe(301);
		expect(new Set(operations.map(({text}) => Buffer.byteLength(text)))).toEqual(new Set([64]));
		await cluster.untilCaughtUp();
		expect(cluster.violations()).toEqual([]);
	});

	test('reports exact percentiles', async () => {
		const {report, operations} = await run({messages: 200});
		const sorted = operations.map(({start, end}) => end! - start).sort((a, b) => a - b);
		const {p50, p95, p99, max} = report.latencyMs;
		for (const [value, rank] of [
			[p50, 100],
			[p95, 190],
			[p99, 198],
			[max, 200],
		] as const) {
			const exact = sorted[rank - 1]!;
			// The histogram is accurate to a microsecond or five significant digits, whichever is coarser.
			expect(Math.abs(value! - exact)).toBeLessThan(Math.max(0.002, exact / 50_000));
		}
	});

	test('opens no idle sessions, and can share connections', async () => {
		const few = await run({messages: 3, clients: 50});
		expect(new Set(few.operations.map(({client}) => client)).size).toBe(3);
		const shared = await run({messages: 200, clients: 20, sessionsPerConnection: 8, messageBytes: 4096});
		expect(shared.report).toMatchObject({acknowledged: 200, clients: 20});
		await cluster.untilCaughtUp();
		expect(cluster.violations()).toEqual([]);
	});

	test('sends no new messages after an abort, and waits for those in flight', async () => {
		const {report, reason} = await run({messages: 1_000_000}, 50);
		expect(reason).toBe('aborted');
		expect(report.acknowledged).toBeGreaterThanOrEqual(50);
		expect(report).toMatchObject({requested: 1_000_000, unknown: 0, failed: 0});
		expect(report.acknowledged).toBeLessThan(60);
	});

	test('ends after the timeout if no replica can be reached', async () => {
		const {report, reason, wasReached, operations} = await run({cluster: unreachable, timeoutMs: 400});
		expect({reason, wasReached}).toEqual({reason: 'silent', wasReached: false});
		expect(report).toMatchObject({requested: 100, acknowledged: 0, throughput: 0});
		expect(report.latencyMs).toEqual({p50: null, p95: null, p99: null, max: null});
		expect(operations.map(({status, sequence}) => ({status, sequence}))).toEqual(
			Array.from({length: 4}, () => ({status: 'failed', sequence: null})),
		);
	});
});

test('a load that has waited for a long skip gets its whole timeout for the failover', async () => {
	const own = await InProcessCluster.create(0, {skipHoldMs: 0});
	// Slot 1 founds the cluster, and slot 2 opens the first session.
	await own.start(0, {skipSlots: [3]});
	const options = {cluster: own.config, credentials: await own.operator(), messages: 3, clients: 1};
	const patient = run({...options, timeoutMs: 10_000, waitsForSkips: true});
	expect(await run({...options, timeoutMs: 11_000})).toMatchObject({reason: 'silent'});
	await own.stop(0);
	expect(await run({...options, timeoutMs: 300})).toMatchObject({reason: 'silent'});
	await own.start(0);
	expect(await patient).toMatchObject({reason: 'done', report: {acknowledged: 3}});
});

const batch = (...args: readonly string[]) =>
	runCommand(['--batch', ...args, '--data', 'data-0'], {cwd: cluster.path});

describe('paxos-chat --batch', () => {
	test('prints one JSON object and writes the history', async () => {
		const path = join(cluster.path, 'history.jsonl');
		const {code, stdout} = await batch('50', '--clients', '5', '--json', '--history', path);
		expect(code).toBe(0);
		expect(Object.keys(JSON.parse(stdout))).toEqual(
			'requested acknowledged unknown failed clients retried seconds throughput latencyMs viewChanges agreement comparedAt compared notUp highestSlot'.split(
				' ',
			),
		);
		expect(JSON.parse(stdout)).toMatchObject({requested: 50, acknowledged: 50});
		const operations = readOperations(path);
		cluster.operations.push(...operations);
		expect(operations).toHaveLength(50);
		expect(Object.keys(JSON.parse(readFileSync(path, 'utf8').split('\n')[0]!))).toEqual(
			'client sequence text start end position slot status'.split(' '),
		);
	});

	test('prints progress on standard error, and a summary even after Ctrl+C', async () => {
		const path = join(cluster.path, 'aborted.jsonl');
		const args = ['--batch', '1000000', '--data', 'data-0', '--history', path];
		const load = new TestProcess(args, {cwd: cluster.path});
		await load.waitForLog(/^[1-9]\d* of 1000000 acknowledged, \d+ per second, view 0\n/);
		const {code, stdout} = await load.stop('SIGINT');
		expect(code).toBe(130);
		expect(stdout).toMatch(/^\d+ of 1000000 messages acknowledged by 1 client in /);
		for (const operation of readOperations(path)) cluster.operations.push(operation);
		await cluster.untilCaughtUp();
		expect(cluster.violations()).toEqual([]);
	});

	test('rejects invalid flags with a one-line error', async () => {
		const refused = [
			['--via: must be the id of a replica', '--via', '3'],
			['--batch changes the cluster', '--read-only'],
			['--history: cannot write /nowhere/at/all', '--history', '/nowhere/at/all'],
		].map(async ([message, ...args]) => ({message, end: await batch('1', ...args)}));
		for (const {message, end} of await Promise.all(refused)) {
			expect(end).toMatchObject({code: 2, stdout: '', stderr: expect.stringContaining(message!)});
			expect(end.stderr.trimEnd().split('\n')).toHaveLength(1);
		}
	});
});

test('runLoad reports replicas without a quorum as reachable', async () => {
	await Promise.all([cluster.stop(1), cluster.stop(2)]);
	const end = await run({messages: 8, clients: 2, via: 0, timeoutMs: 500});
	expect(end).toMatchObject({reason: 'silent', wasReached: true, report: {acknowledged: 0}});
	expect(end.firstError).toBeTruthy();
});
