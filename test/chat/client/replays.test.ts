/** @stall-free-clock */
import {describe, expect, test} from '@jest/globals';
import {WebSocket} from 'ws';
import {AdminClient} from '../../../source/chat/admin/monitor/admin-client.ts';
import {Monitor} from '../../../source/chat/admin/monitor/monitor.ts';
import type {ClusterConfig} from '../../../source/chat/model/configuration/cluster.ts';
import {newCredentials} from '../../../source/chat/model/people/credentials.ts';
import {rawServer} from '../../replication/peers/raw-peer.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {pollUntil} from '../../support/wait.ts';
import {secret, startEndpoint} from '../server/endpoint/fixtures.ts';
import {clusterAt, createClient} from './fixtures.ts';

/**
 * Starts a server that relays a connection to a real endpoint until the welcome, and then hangs up. It
 * answers later connections with the frames that it has recorded.
 */
async function startEavesdropper() {
	const {port} = await startEndpoint({id: 0});
	/** The endpoint's frames, by the number of frames that the dialer had sent before them. */
	let recording: readonly string[][] | undefined;
	/** The names of the events that the dialer has sent during replays. */
	const events: string[] = [];
	let hasReplayed = false;

	function record(dialer: WebSocket, path: string): void {
		const answers: string[][] = [[]];
		const endpoint = new WebSocket(`ws://127.0.0.1:${port}${path}`).on('error', () => {});
		dialer.on('close', () => endpoint.terminate());
		dialer.on('message', data => {
			answers.push([]);
			endpoint.send(String(data));
		});
		endpoint.on('message', data => {
			const frame = String(data);
			answers.at(-1)!.push(frame);
			dialer.send(frame);
			if (!frame.startsWith('42["welcome"')) return;
			recording = structuredClone(answers);
			dialer.close();
		});
	}

	function replay(dialer: WebSocket, answers: string[][]): void {
		const answer = () => {
			if (answers.length === 0) dialer.close();
			for (const frame of answers.shift() ?? []) dialer.send(frame);
		};
		answer();
		dialer.on('message', data => {
			const frame = String(data);
			if (frame.startsWith('42')) events.push(JSON.parse(frame.slice(2))[0]);
			answer();
		});
		dialer.on('close', () => {
			hasReplayed = true;
		});
	}

	const server = await rawServer((dialer, path) =>
		recording ? replay(dialer, [...recording]) : record(dialer, path),
	);
	return {cluster: clusterAt(server.port), events, hasReplayed: () => hasReplayed};
}

describe("an eavesdropper who replays a replica's handshake to the same dialer", () => {
	const credentials = {...newCredentials(), secret};

	test.each<[string, (cluster: ClusterConfig) => unknown]>([
		['client', cluster => createClient({cluster, credentials})],
		['monitor', cluster => closeAfterTest(new Monitor({cluster, credentials}))],
	])('gets nothing from a %s with the secret', async (_, connect) => {
		const {cluster, events, hasReplayed} = await startEavesdropper();
		connect(cluster);
		await pollUntil(() => hasReplayed() || events.length > 0, 'a replay');
		expect(events).toEqual([]);
	});

	test('gets no command from an administrator', async () => {
		const {cluster, events} = await startEavesdropper();
		const client = closeAfterTest(new AdminClient({cluster, secret, nick: () => 'ta'}));
		expect(await client.execute(0, {kind: 'heal'})).toMatchObject({isReached: true});
		const {isReached} = await client.execute(0, {kind: 'heal'});
		expect({isReached, events}).toEqual({isReached: false, events: ['hello']});
	});
});
