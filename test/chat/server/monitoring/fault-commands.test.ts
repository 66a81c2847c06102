/** @stall-free-clock */
import {beforeEach, expect, test} from '@jest/globals';
import {AdminClient} from '../../../../source/chat/admin/monitor/admin-client.ts';
import {Client} from '../../../../source/chat/client/client.ts';
import type {ClientOptions} from '../../../../source/chat/client/client-options.ts';
import {readSecret} from '../../../../source/chat/model/configuration/cluster-secret.ts';
import {startLoad} from '../../../../source/load/load-generator.ts';
import {closeAfterTest} from '../../../support/cleanup.ts';
import {InProcessCluster, until} from '../test-cluster.ts';

let cluster: InProcessCluster;
let client: Client;
let administrator: AdminClient;
// Each test has its own cluster, because r0 may lose its leadership when its followers are isolated.
beforeEach(async () => {
	// Disable the timeouts, so that only `heal` fills the hole.
	cluster = await InProcessCluster.create(1, {holeTimeoutMs: 0, skipHoldMs: 0});
	// Start the replicas in order, so that r0 becomes the leader.
	for (const id of [0, 1, 2]) await cluster.start(id, {hasFaultInjection: true});
	await cluster.untilLogHasVersion();
	client = cluster.connect();
	const secret = await readSecret({data: cluster.dataDirectory(0)});
	administrator = closeAfterTest(
		new AdminClient({cluster: cluster.config, secret: secret!, nick: () => 'ann'}),
	);
});

test('a skipped slot is followed by the next two messages, and filled when heal reports success', async () => {
	const [alice, bob] = [client.session('alice'), client.session('alice')];
	await Promise.all([alice.open(), bob.open()]);
	const skipped = await administrator.execute(0, {kind: 'skip', slot: null});
	if (!skipped.ok) throw new Error(skipped.reason);
	const slot = skipped.slot!;
	const one = alice.submit('one');
	await until(() => client.store.getSnapshot().serviceState?.hole === slot, 'the hole');
	const two = bob.submit('two');
	await until(
		() => [0, 1, 2].every(id => cluster.server(id).appliedSlot === slot - 1),
		'all slots before the hole',
	);
	expect(await administrator.execute(0, {kind: 'heal'})).toMatchObject({ok: true});
	expect(cluster.server(0).appliedSlot).toBeGreaterThanOrEqual(slot);
	expect([await one, await two]).toMatchObject([
		{status: 'ok', slot: slot + 1},
		{status: 'ok', slot: slot + 2},
	]);
});

test('heal fails while no majority can fill the hole', async () => {
	const session = client.session('alice');
	await session.open();
	const skipped = await administrator.execute(0, {kind: 'skip', slot: null});
	const waiting = session.submit('three');
	await until(() => client.store.getSnapshot().serviceState?.hole != null, 'the hole');
	const slot = skipped.ok ? skipped.slot : 0;
	for (const id of [1, 2]) await administrator.execute(id, {kind: 'isolate'});
	expect(await administrator.execute(0, {kind: 'heal'})).toMatchObject({
		ok: false,
		reason: expect.stringContaining(`slot ${slot} is still a hole`),
	});
	for (const id of [1, 2]) expect(await administrator.execute(id, {kind: 'heal'})).toMatchObject({ok: true});
	expect(await waiting).toMatchObject({status: 'ok'});
});

test('clients that wait for skips time out only once the leader has lost its majority', async () => {
	const session = client.session('alice');
	await session.open();
	expect(await administrator.execute(0, {kind: 'skip', slot: null})).toMatchObject({ok: true});
	session.submitUntracked('held', () => {});
	await until(() => client.store.getSnapshot().connection.isHeldBySkip === true, 'the hole');
	const timedOut: string[] = [];
	const options = {cluster: cluster.config, credentials: await cluster.operator(), timeoutMs: 3000};
	const send = (name: string, more: Partial<ClientOptions>) => {
		const sender = closeAfterTest(new Client({...options, ...more, onTimeout: () => timedOut.push(name)}));
		sender.session('sender').submitUntracked('hello', () => {});
	};
	send('at-leader', {waitsForSkips: true});
	send('at-follower', {waitsForSkips: true, via: 1});
	const load = startLoad({
		...options,
		waitsForSkips: true,
		messages: 1,
		clients: 1,
		messageBytes: 10,
		nick: 'load',
	});
	void load.ended.then(() => timedOut.push('load'));
	send('impatient', {timeoutMs: 4000});
	await until(() => timedOut.length > 0, 'the first timeout');
	expect(timedOut).toEqual(['impatient']);
	await Promise.all([cluster.stop(0), cluster.stop(2)]);
	await until(() => timedOut.length === 4, 'the other timeouts');
});
