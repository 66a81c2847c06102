import {expect, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import type {Presence} from '../../../source/chat/model/protocol/events.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {clusterSecret} from '../founding.ts';
import {Simulation} from '../simulation.ts';
import {msPerUnit} from '../time-units.ts';

const crowdOf = (count: number): readonly Presence[] =>
	Array.from({length: count}, (_, index) => ({nick: `person${index}`, rooms: ['#main'], away: null}));

test('one arrival among 300 costs one entry on the links of the gateway and of its replica', async () => {
	const simulation = new Simulation(1, 3, noFaults, {checksClients: false}).start();
	const {clientNetwork, cluster} = simulation;
	const wait = (ms: number) => simulation.advance(ms / msPerUnit);
	const sizes = {gateway: [] as number[], peers: [] as number[]};
	const connect = (id: number) => {
		const host = clientNetwork.addHost(`host${id}`);
		host.cut([0, 1, 2].filter(other => other !== id));
		return new Client({
			cluster,
			subscribeFrom: 'now',
			credentials: {identity: host.newIdentity(), secret: clusterSecret},
			environment: {
				...host.environment,
				dial(...parameters) {
					const channel = host.environment.dial(...parameters);
					const send = channel.send.bind(channel);
					channel.send = (name, value) => {
						if (name.startsWith('presence')) sizes.gateway.push(JSON.stringify(value).length);
						send(name, value);
					};
					return channel;
				},
			},
		});
	};
	await wait(1000);
	for (const server of simulation.network.servers.values()) {
		const {onPublished} = server;
		server.onPublished = (room, event, data) => {
			if (event.startsWith('people')) sizes.peers.push(JSON.stringify(data).length);
			onPublished(room, event, data);
		};
	}

	const clients = [0, 1, 2].map(connect);
	const announce = async (count: number, ms: number) => {
		clients[0]!.setPresence(crowdOf(count));
		await wait(ms);
		expect(clients.map(({store}) => store.getSnapshot().people?.length)).toEqual([count, count, count]);
	};
	await announce(300, 15_000);
	Object.assign(sizes, {gateway: [], peers: []});
	await announce(301, 4000);
	expect([sizes.gateway.length, sizes.peers.length]).toEqual([1, 2]);
	expect([...sizes.gateway, ...sizes.peers].filter(size => size > 100)).toEqual([]);
	await announce(299, 4000);
});
