/** @stall-free-clock */
import {describe, expect, test} from '@jest/globals';
import {io} from 'socket.io-client';
import {Monitor} from '../../../../source/chat/admin/monitor/monitor.ts';
import {clusterIdOf} from '../../../../source/chat/model/protocol/authentication.ts';
import {type Challenge, paths, protocolVersion} from '../../../../source/chat/model/protocol/events.ts';
import {newNonce} from '../../../../source/chat/model/protocol/nonce.ts';
import {TestProcess, waitUntil} from '../../../cli/test-process.ts';
import {closeAfterTest, onCleanup} from '../../../support/cleanup.ts';
import {type InProcessCluster, startCluster} from '../../server/test-cluster.ts';
import {type FakeBehavior, FakeChat, FakeReplica, healthyState} from '../fake-replica.ts';

/** Fetches the challenge that a real replica sends for this connection query. */
function challengeOf(cluster: InProcessCluster, id: number, query: object): Promise<Challenge> {
	const url = `ws://127.0.0.1:${cluster.config.replicas[id]!.port}`;
	const socket = io(url, {path: paths.clients, transports: ['websocket'], forceNew: true, query: {...query}});
	return new Promise<Challenge>(resolve => socket.once('challenge', resolve)).finally(() => socket.close());
}

/**
 * A way for an impostor on replica 0's port to forge its challenge. `recorded` came from the real replica.
 */
type Forgery = (cluster: InProcessCluster, recorded: Challenge) => NonNullable<FakeBehavior['challenge']>;

const withoutProof = ({cluster, id, nonce, rules, version}: Challenge) => ({
	cluster,
	id,
	nonce,
	rules,
	version,
});
const replay: Forgery = (_, recorded) => async () => recorded;
const forgeries: Readonly<Record<string, Forgery>> = {
	'sends no proof': (_, recorded) => async () => withoutProof(recorded),
	'replays a proof': replay,
	'relays the proof of another replica': cluster => async socket => ({
		...(await challengeOf(cluster, 1, socket.handshake.query)),
		id: 0,
	}),
	'claims another cluster': (_, recorded) => async () => ({
		...recorded,
		cluster: clusterIdOf(Buffer.alloc(32)),
	}),
	'omits the proof': (_, recorded) => async () => withoutProof(recorded),
};

/** Starts three replicas without TLS, then gives the port of replica 0 to an impostor. */
async function startWithImpostor(forgery: Forgery) {
	const cluster = await startCluster(1);
	const recorded = await challengeOf(cluster, 0, {version: protocolVersion, nonce: newNonce()});
	await cluster.stop(0);
	const impostor = new FakeReplica(0, 3, new FakeChat(), {challenge: forgery(cluster, recorded)});
	impostor.port = cluster.config.replicas[0]!.port;
	await impostor.start();
	onCleanup(() => impostor.stop());
	/** Returns the hellos that identify a user. An administrator's hello contains only a nonce and a proof. */
	const personalHellos = () => impostor.hellos.filter(({role}) => role !== 'administrator');
	return {cluster, impostor, personalHellos};
}

describe("an impostor on a replica's port, without TLS", () => {
	test.each(Object.entries(forgeries))(
		'gets nothing from a client with the secret if it %s',
		async (_, forgery) => {
			const {cluster, personalHellos} = await startWithImpostor(forgery);
			const client = cluster.connect({credentials: await cluster.operator(), via: 0});
			expect(await client.session('alice').submit('confidential')).toMatchObject({status: 'ok'});
			expect(personalHellos()).toEqual([]);
		},
	);

	test('cannot skip the check by sending its welcome early', async () => {
		const {cluster, impostor} = await startWithImpostor((_, recorded) => async socket => {
			socket.emit('challenge', withoutProof(recorded));
			socket.emit('welcome', {
				id: 0,
				proof: null,
				serviceState: healthyState,
				hasFaultInjection: false,
				time: 0,
				foundings: [],
			});
			// The second challenge is ignored.
			return recorded;
		});
		const client = cluster.connect({credentials: await cluster.operator(), via: 0});
		expect(await client.session('alice').submit('confidential')).toMatchObject({status: 'ok'});
		expect(impostor.submissions).toEqual([]);
	});

	test('is not shown as a replica by a monitor with the secret', async () => {
		const {cluster, personalHellos} = await startWithImpostor(replay);
		const monitor = closeAfterTest(
			new Monitor({cluster: cluster.config, credentials: await cluster.operator()}),
		);
		const states = () => monitor.store.getSnapshot().replicas.map(({state}) => state);
		await waitUntil(() => states().join() === 'down,up,up' || personalHellos().length > 0, 'all replicas');
		expect(personalHellos()).toEqual([]);
	});

	test('gets nothing from `paxos-chat web` on a machine with the secret', async () => {
		const {cluster, personalHellos} = await startWithImpostor(replay);
		const paths = ['--config', cluster.configPath, '--data', cluster.dataDirectory(0)];
		const web = new TestProcess(['web', '--listen', '127.0.0.1:0', '--via', '0', ...paths], {
			cwd: cluster.path,
		});
		onCleanup(() => web.stop('SIGKILL'));
		const monitor = closeAfterTest(
			new Monitor({cluster: cluster.config, credentials: await cluster.operator()}),
		);
		const hasClient = () =>
			monitor.store.getSnapshot().replicas.some(({status}) => (status?.clients ?? 0) > 0);
		await waitUntil(() => hasClient() || personalHellos().length > 0, 'a connection of the web server');
		expect(personalHellos()).toEqual([]);
	});
});
