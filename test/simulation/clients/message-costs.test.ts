import {expect, jest, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import {defaultSettings, toCoreOptions} from '../../../source/replication/settings.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {clusterSecret} from '../founding.ts';
import {Simulation} from '../simulation.ts';

/**
 * Connects clients to the leader of three replicas, and has each send `rounds` messages, one at a time.
 * Returns the work of the whole cluster per message.
 */
async function measureCosts(clients: number, rounds: number) {
	const delay = [1, 1] as const;
	const faults = {...noFaults, messageDelay: delay, controlDelay: delay, writeDelay: delay};
	const options = {...toCoreOptions(defaultSettings), checksClients: false};
	const simulation = new Simulation(1, 3, faults, options).start();
	const {clientNetwork, cluster, links, machines} = simulation;
	await simulation.advance(200);

	const host = clientNetwork.addHost('amy');
	const credentials = {identity: host.newIdentity(), secret: clusterSecret};
	const sessions = Array.from({length: clients}, () =>
		new Client({cluster, credentials, environment: host.environment, subscribeFrom: null}).session('amy'),
	);
	for (const session of sessions) void session.open();
	await simulation.advance(200);

	const spies = {
		clientEvents: [jest.spyOn(host, 'onSent'), jest.spyOn(host, 'onReceived')],
		peerPackets: [jest.spyOn(links, 'onArrival')],
		diskSteps: machines.map(({disk}) => jest.spyOn(disk, 'onStep')),
		syncs: machines.map(({disk}) => jest.spyOn(disk, 'onSynced')),
	};
	const statuses: string[] = [];
	for (const session of sessions)
		for (let round = 0; round < rounds; round++)
			session.submitUntracked('x'.repeat(100), ({status}) => statuses.push(status));
	const messages = clients * rounds;
	for (let step = 0; step < 1000 && statuses.length < messages; step++) await simulation.advance(5);
	expect(statuses).toEqual(Array(messages).fill('ok'));

	return Object.entries(spies).map(([name, list]) => ({
		name: name as keyof typeof spies,
		cost: list.reduce((sum, {mock}) => sum + mock.calls.length, 0) / messages,
	}));
}

// The budgets are the measured values plus a few percent. Disk steps include writes and syncs, and are more
// frequent than in production, because the simulated journal has tiny segments.
test.each([
	{clients: 1, rounds: 100, budgets: {clientEvents: 2.12, peerPackets: 5.6, diskSteps: 24, syncs: 3.4}},
	{clients: 64, rounds: 20, budgets: {clientEvents: 2.15, peerPackets: 0.51, diskSteps: 3.3, syncs: 0.38}},
])(
	'the work per message stays within its budget with $clients sending',
	async ({clients, rounds, budgets}) => {
		const costs = await measureCosts(clients, rounds);
		expect(costs.filter(({name, cost}) => cost === 0 || cost > budgets[name])).toEqual([]);
	},
);
