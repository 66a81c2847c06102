import {once} from 'node:events';
import {get, type IncomingMessage} from 'node:http';
import {text} from 'node:stream/consumers';
import {setTimeout as pause} from 'node:timers/promises';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {metricsTokenOf} from '../../../../source/chat/protocol/authentication.ts';
import {
	answerMonitoringRequest,
	type HealthSnapshot,
} from '../../../../source/chat/server/monitoring/metrics.ts';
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
		for (const end = performance.now() + 15_000; ; await pause(20)) {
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
		expect(before).toMatch(/^(?:# HELP (\w+) .+\n# TYPE \1 (?:gauge|counter)\n\1 -?\d+(?:\.\d+)?\n)+$/);
		for (const line of ['healthy 1', 'has_quorum 1', 'voters 3', 'voters_reached 3', 'slots_behind 0'])
			expect(before).toContain(`\npaxos_chat_${line}\n`);
		expect(before).toMatch(/\npaxos_chat_messages_total [1-9]/);
		await Promise.all([cluster.stop(1), cluster.stop(2)]);
		await untilHealthIs([503, 'no quorum: r0 reaches 1 of 3 voters, including itself\n']);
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
const healthy: HealthSnapshot = {
	status: {
		id: 0,
		role: 'follower',
		voters: [0, 1, 2],
		leader: 1,
		appliedSlot: 100,
	} as unknown as HealthSnapshot['status'],
	serviceState: {hasQuorum: true, hole: null} as HealthSnapshot['serviceState'],
	refusalReason: undefined,
	activeVoters: [0, 1, 2],
	deliveredSlots: [101, 99],
	windowSlots: 64,
	clockDifferenceMs: 0,
	certificate: undefined,
};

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
	expect(answer(address, headers, {...healthy, refusalReason: 'r0 is about to stop'})).toEqual({
		status: 503,
		text: status === 200 ? 'r0 is about to stop\n' : 'not ready\n',
	});
	if (status === 401) expect(answer(address, headers, healthy, '/metrics')?.status).toBe(401);
});

test('probes need no token, may have a query, and only readiness depends on the quorum', () => {
	const alone = {...healthy, serviceState: {...healthy.serviceState, hasQuorum: false}};
	const statusOf = (url: string, watched: HealthSnapshot) => answer('192.0.2.1', {}, watched, url)?.status;
	const urls = ['/livez', '/readyz', '/healthz?x=1'];
	expect(urls.map(url => statusOf(url, healthy))).toEqual([200, 200, 200]);
	expect(urls.map(url => statusOf(url, alone))).toEqual([200, 503, 503]);
});

test.each<[string, Partial<HealthSnapshot>]>([
	[
		"r0 has no vote: see its log or the leader's for the reason",
		{status: {...healthy.status, role: 'nonVoting'}},
	],
	['no leader: the replicas are about to elect one', {status: {...healthy.status, isSuspecting: true}}],
	[
		'hole in the log: all messages are blocked until slot 101 is decided',
		{serviceState: {...healthy.serviceState, hole: 101}},
	],
	['r0 is catching up: 65 slots behind', {deliveredSlots: [99, 165]}],
	['r0 is about to stop', {refusalReason: 'r0 is about to stop'}],
])('an unhealthy replica reports: %s', (problem, change) => {
	expect(answer('::1', {}, {...healthy, ...change})).toEqual({status: 503, text: `${problem}\n`});
});
