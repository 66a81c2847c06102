/** @stall-free-clock */
import {spawnSync} from 'node:child_process';
import {once} from 'node:events';
import {get, type IncomingMessage} from 'node:http';
import {text} from 'node:stream/consumers';
import {setTimeout as pause} from 'node:timers/promises';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {metricsTokenOf} from '../../../../source/chat/model/protocol/authentication.ts';
import {diagnose} from '../../../../source/chat/model/protocol/diagnosis.ts';
import type {Status} from '../../../../source/chat/model/protocol/events.ts';
import {
	answerMonitoringRequest,
	type HealthSnapshot,
} from '../../../../source/chat/server/monitoring/metrics.ts';
import {Histogram} from '../../../../source/replication/latency/histogram.ts';
import {testWithTools} from '../../../support/tools.ts';
import {waitTimeoutMs} from '../../../support/wait.ts';
import {statusOf as replicaStatusOf} from '../../client/fake-replica.ts';
import {type InProcessCluster, startCluster} from '../test-cluster.ts';

describe("a replica's monitoring endpoints", () => {
	let cluster: InProcessCluster;
	beforeAll(async () => {
		cluster = await startCluster(1);
	});

	async function ask(path: string, headers = {}): Promise<readonly [status: number, text: string]> {
		const {port} = cluster.config.replicas[0]!;
		const request = get({host: '127.0.0.1', port, path, headers, agent: false});
		const [response] = (await once(request, 'response')) as [IncomingMessage];
		return [response.statusCode!, await text(response)];
	}

	async function untilHealthIs(expected: readonly [number, string]): Promise<void> {
		for (const end = performance.now() + waitTimeoutMs; ; await pause(20)) {
			const answer = await ask('/healthz');
			if (answer.join() === expected.join()) return;
			if (performance.now() > end) expect(answer).toEqual(expected);
		}
	}

	test('report health and metrics to a local program, before and after the quorum is lost', async () => {
		await untilHealthIs([200, 'ok\n']);
		// Once the log version is raised, r0 has heard from all voters.
		await cluster.untilLogHasVersion();
		await cluster.runLoad(10, {clients: 1});
		const [status, before] = await ask('/metrics');
		expect(status).toBe(200);
		expect(before).toMatch(
			/^(?:# HELP (\w+) .+\n# TYPE \1 (?:gauge|counter|histogram)\n(?:\1\S* [-\d.e]+\n)*)+$/,
		);
		for (const name of ['journal_sync', 'decision'])
			expect(before).toMatch(new RegExp(`\npaxos_chat_${name}_duration_seconds_count [1-9]`));
		for (const line of ['healthy 1', 'has_quorum 1', 'voters 3', 'voters_reached 3', 'slots_behind 0'])
			expect(before).toContain(`\npaxos_chat_${line}\n`);
		expect(before).toMatch(/\npaxos_chat_messages_total [1-9]/);
		await Promise.all([cluster.stop(1), cluster.stop(2)]);
		await untilHealthIs([503, 'no quorum: r1 and r2 do not answer, which leaves 1 of 3 voters (2 needed)\n']);
		const [, after] = await ask('/metrics');
		for (const line of ['healthy 0', 'has_quorum 0', 'leading 0', 'voters 3', 'voters_reached 1'])
			expect(after).toContain(`\npaxos_chat_${line}\n`);
	});

	test('reveal no metrics to a web page, even with DNS rebinding', async () => {
		const [status, body] = await ask('/metrics', {host: 'evil.example.org:7100'});
		expect(status).toBe(401);
		expect(body).not.toContain('paxos_chat_');
		expect(await ask('/other')).toEqual([404, '']);
	});
});

const secret = Buffer.alloc(32, 7);

/** Returns the health of r1 in a cluster that r0 leads. */
function snapshotOf(change: Partial<Status> = {}): HealthSnapshot {
	const status = replicaStatusOf(1, change);
	const histogram = new Histogram();
	for (const ms of [0.2, 3, 60_000]) histogram.record(ms);
	return {
		status,
		diagnosis: diagnose([{id: 1, contact: 'reporting', report: status}], 1),
		shutdownReason: undefined,
		lag: 0,
		latency: {syncs: histogram.durations, decisions: histogram.durations, roundTripsMs: new Map([[2, 1.5]])},
		clockDifferenceMs: 0,
		certificate: undefined,
	};
}

const healthy = snapshotOf();

function answer(remoteAddress: string, headers: object, watched = healthy, url = '/healthz') {
	const request = {url, headers: {host: 'localhost:7100', ...headers}, socket: {remoteAddress}};
	return answerMonitoringRequest(request as unknown as IncomingMessage, secret, () => watched);
}

const bearer = (token: string) => ({authorization: `Bearer ${token}`});

test.each([
	['a program on this machine', '127.0.0.1', {}, 200],
	['one that uses IPv6', '::1', {host: '[::1]:7100'}, 200],
	['one that uses an IPv4-mapped address', '::ffff:127.0.0.1', {host: '127.0.0.1'}, 200],
	['another machine', '192.0.2.1', {}, 401],
	['another machine with the token', '192.0.2.1', bearer(metricsTokenOf(secret)), 200],
	[
		'another machine with the token of another cluster',
		'192.0.2.1',
		bearer(metricsTokenOf(Buffer.alloc(32))),
		401,
	],
	['another machine with half a token', '192.0.2.1', bearer(metricsTokenOf(secret).slice(32)), 401],
	['a cross-origin web page', '127.0.0.1', {origin: 'null'}, 401],
	['an image in such a page', '127.0.0.1', {'sec-fetch-site': 'cross-site'}, 401],
	['a browser with the address typed in', '127.0.0.1', {'sec-fetch-site': 'none'}, 200],
])('%s gets the right answer', (_, address, headers, status) => {
	expect(answer(address, headers, {...healthy, shutdownReason: 'r0 is about to stop'})).toEqual({
		status: 503,
		text: status === 200 ? 'r0 is about to stop\n' : 'not ready\n',
	});
	if (status === 401) expect(answer(address, headers, healthy, '/metrics')?.status).toBe(401);
});

test('probes need no token, may have a query, and only readiness depends on the quorum', () => {
	const alone = snapshotOf({hasQuorum: false, activeVoters: [1]});
	const statusOf = (url: string, watched: HealthSnapshot) => answer('192.0.2.1', {}, watched, url)?.status;
	const urls = ['/livez', '/readyz', '/healthz?x=1'];
	expect(urls.map(url => statusOf(url, healthy))).toEqual([200, 200, 200]);
	expect(urls.map(url => statusOf(url, alone))).toEqual([200, 503, 503]);
});

const slowDisks = [{replica: 0, ms: 2000, isRunning: false}];

test.each<[number, string, Partial<Status>]>([
	[503, 'r1 has no vote', {role: 'nonVoting'}],
	[503, 'electing: view 0 has no working leader', {isSuspecting: true}],
	[503, 'waiting: slot 101 is a hole', {hole: 101}],
	[503, 'r1 is catching up', {slotsBehind: 65}],
	[503, 'slow disk: the disk of r0 took 2.0 s to sync', {slowDisks, isSuspecting: true}],
	[200, 'ok', {slowDisks}],
])('the readiness probe answers %d %s', (status, text, change) => {
	expect(answer('::1', {}, snapshotOf(change))).toEqual({status, text: `${text}\n`});
});

test('latencies are given in seconds, in cumulative buckets', () => {
	expect(answer('::1', {}, healthy, '/metrics')!.text.split('\n')).toEqual(
		expect.arrayContaining([
			'paxos_chat_journal_sync_duration_seconds_bucket{le="0.002"} 1',
			'paxos_chat_journal_sync_duration_seconds_bucket{le="0.004"} 2',
			'paxos_chat_journal_sync_duration_seconds_bucket{le="16.384"} 2',
			'paxos_chat_journal_sync_duration_seconds_bucket{le="+Inf"} 3',
			'paxos_chat_peer_round_trip_seconds{peer="2"} 0.0015',
		]),
	);
});

testWithTools(['promtool'])('promtool accepts the metrics and the alerting rules', async () => {
	const input = answer('::1', {}, healthy, '/metrics')!.text;
	for (const subject of [['metrics'], ['rules', 'docs/prometheus-rules.yml']])
		expect(spawnSync('promtool', ['check', ...subject], {input, encoding: 'utf8'})).toMatchObject({
			status: 0,
		});
});
