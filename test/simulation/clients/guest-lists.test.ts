import {expect, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {Simulation} from '../simulation.ts';
import {msPerUnit} from '../time-units.ts';

test('a new guest costs a roster only to the clients that list the guests, and a rename to all', async () => {
	const simulation = new Simulation(1, 3, noFaults, {checksClients: false}).start();
	const {clientNetwork, cluster} = simulation;
	const settle = () => simulation.advance(3000 / msPerUnit);
	const connect = (nick: string, options = {}) => {
		const host = clientNetwork.addHost(nick);
		const credentials = {identity: host.newIdentity()};
		const client = new Client({cluster, credentials, environment: host.environment, ...options});
		const person = {store: client.store, session: client.session(nick), rosters: 0};
		host.onReceived = event => event.startsWith('roster') && person.rosters++;
		return person;
	};
	await settle();
	const ann = connect('ann');
	await simulation.result(ann.session.open());
	const bot = connect('bot');
	const screen = connect('screen', {withGuests: true});
	await settle();
	expect(bot.store.getSnapshot()).toMatchObject({guests: [], hasAllNicks: false});

	await simulation.result(connect('bob').session.open());
	await settle();
	expect([bot.rosters, screen.rosters]).toEqual([1, 2]);
	expect(screen.store.getSnapshot()).toMatchObject({guests: ['ann', 'bob'], hasAllNicks: true});

	await simulation.result(ann.session.rename('anna'));
	await settle();
	expect([bot, screen].map(({store}) => store.renames.nickOf('ann'))).toEqual(['anna', 'anna']);
});
