/** @stall-free-clock */
import {describe, expect, test} from '@jest/globals';
import {AdminClient} from '../../../../source/chat/admin/monitor/admin-client.ts';
import type {ClusterConfig} from '../../../../source/chat/model/configuration/cluster.ts';
import type {AdminRequest, CommandResult} from '../../../../source/chat/model/protocol/events.ts';
import {closeAfterTest} from '../../../support/cleanup.ts';
import {startFakeCluster} from '../../client/fake-replica.ts';
import {clusterAt} from '../../client/fixtures.ts';
import {secret, startEndpoint} from '../../server/endpoint/fixtures.ts';

/** Starts a real client endpoint that records fault commands. */
async function startReplica(
	options: {hasFaultInjection?: boolean; execute?: (command: AdminRequest) => Promise<CommandResult>} = {},
) {
	const commands: AdminRequest[] = [];
	const executeCommand = (command: AdminRequest): Promise<CommandResult> => {
		commands.push(command);
		return options.execute?.(command) ?? Promise.resolve({ok: true});
	};
	const {hasFaultInjection = true} = options;
	const {port, close} = await startEndpoint({id: 0, hasFaultInjection, handlers: {executeCommand}});
	return {cluster: clusterAt(port), commands, close};
}

function createAdminClient(
	cluster: ClusterConfig,
	options: {secret?: Buffer; timeoutMs?: number} = {},
): AdminClient {
	return closeAfterTest(new AdminClient({cluster, secret, nick: () => 'ta', ...options}));
}

const unreached = (reason: string) => ({
	ok: false,
	isReached: false,
	reason: expect.stringContaining(reason),
});

describe('AdminClient', () => {
	test('executes a command and returns its result after mutual authentication', async () => {
		const {cluster, commands} = await startReplica({execute: () => Promise.resolve({ok: true, slot: 12})});
		const result = await createAdminClient(cluster).execute(0, {kind: 'skip', slot: null});
		expect(result).toEqual({ok: true, slot: 12, isReached: true});
		expect(commands).toEqual([{by: 'ta', kind: 'skip', slot: null}]);
	});

	test('returns the reason for a refused command, and the next free slot for a refused skip', async () => {
		const reason = 'slot 3 is proposed already; the next free one is 9';
		const {cluster} = await startReplica({execute: () => Promise.resolve({ok: false, reason, slot: 9})});
		const result = await createAdminClient(cluster).execute(0, {kind: 'skip', slot: 3});
		expect(result).toEqual({ok: false, code: 'refused', reason, slot: 9, isReached: true});
	});

	test.each([
		['the success of a kill', 'kill', {ok: true, isReached: true}],
		[
			'the failure of any other command',
			'isolate',
			expect.objectContaining({ok: false, reason: expect.stringContaining('connection lost')}),
		],
	] as const)('treats a lost connection as %s', async (_what, kind, result) => {
		const endpoint = await startReplica({execute: () => new Promise(() => void endpoint.close())});
		expect(await createAdminClient(endpoint.cluster).execute(0, {kind})).toEqual(result);
	});

	test('fails with `closed` before and after it closes, and executes nothing', async () => {
		const {cluster, commands} = await startReplica();
		const client = createAdminClient(cluster);
		const pending = client.execute(0, {kind: 'heal'});
		client.close();
		expect(await client.execute(0, {kind: 'heal'})).toMatchObject({ok: false, code: 'closed'});
		expect(await pending).toMatchObject({ok: false, code: 'closed'});
		expect(commands).toEqual([]);
	});

	test('is rejected with the wrong secret, and executes nothing', async () => {
		const {cluster, commands} = await startReplica();
		const result = await createAdminClient(cluster, {secret: Buffer.alloc(32, 8)}).execute(0, {kind: 'kill'});
		expect(result).toMatchObject(unreached('the secret differs from that of replica 0'));
		expect(commands).toEqual([]);
	});

	test('rejects a replica that cannot prove that it has the secret', async () => {
		const {cluster, replicas} = await startFakeCluster(1);
		const result = await createAdminClient(cluster).execute(0, {kind: 'heal'});
		expect(result).toMatchObject(unreached('it does not know the secret of this cluster'));
		expect(replicas[0]!.hellos).toHaveLength(1);
	});

	test('sends no command to a replica without --faults', async () => {
		const {cluster, commands} = await startReplica({hasFaultInjection: false});
		const result = await createAdminClient(cluster).execute(0, {kind: 'kill'});
		expect(result).toMatchObject({ok: false, isReached: true, reason: expect.stringContaining('--faults')});
		expect(commands).toEqual([]);
	});

	test('fails for an unknown id, on timeout, and if the replica is down', async () => {
		const {cluster, close} = await startReplica({execute: () => new Promise(() => {})});
		const client = createAdminClient(cluster, {timeoutMs: 500});
		expect(await client.execute(1, {kind: 'heal'})).toMatchObject({ok: false, isReached: false});
		expect(await client.execute(0, {kind: 'heal'})).toMatchObject({ok: false, isReached: true});
		await close();
		const result = await client.execute(0, {kind: 'kill'});
		const reason = expect.stringMatching(/^r0 is already down \(127.0.0.1:\d+ refused\)$/);
		expect(result).toMatchObject({ok: false, isReached: false, reason});
	});
});
