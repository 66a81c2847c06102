import {expect, test} from '@jest/globals';
import {Random} from '../../../source/simulation/random.ts';
import {textOfBytes} from '../../support/text-of-bytes.ts';
import {PeopleSimulation} from './people-simulation.ts';

test('guests stop writing once every replica has closed the chat, and members go on', async () => {
	const simulation = new PeopleSimulation(1, 3, {open: true}, new Random(1)).start();
	await simulation.perform(simulation.community.gather());
	await expect(simulation.closeChat()).resolves.toBeUndefined();
	expect(simulation.coverage.has('a reader was refused in a session from before the chat was closed')).toBe(
		true,
	);
});

test('a message that a busy replica still holds is not reported as failed when another refuses it', async () => {
	const [busy, lagging] = [0, 2];
	const options = {open: false, writeBytesPerSecond: 1000, endpointLimits: {writeBurstSeconds: 1}};
	const simulation = new PeopleSimulation(1, 3, options, new Random(1)).start();
	const {community, links} = simulation;
	await simulation.perform(community.join('zoë'));
	const seat = community.seats[0]!;
	const {terminal} = seat;
	terminal.host.restrictTo([busy]);
	await simulation.perform(terminal.say(seat, {kind: 'public', room: '#main'}, 'hello'));
	links.isolate(lagging);
	await simulation.perform(community.join('王小明'));

	// The first message overdraws the write budget, so the second is answered with `busy` and stays queued.
	await simulation.perform(terminal.say(seat, {kind: 'public', room: '#main'}, textOfBytes(4000)));
	simulation.coverage.clear();
	const result = terminal.say(seat, {kind: 'private', nick: '王小明', known: undefined}, '你好');
	community.start(result);
	await simulation.until(() => simulation.coverage.has('a person exhausted their write budget'));

	// The busy replica does not notice that the client has left, and the lagging one does not know the recipient.
	terminal.host.cut([busy]);
	terminal.host.restrictTo([busy, lagging]);
	terminal.client.moveTo(lagging);
	await simulation.perform(result);
	await simulation.until(() => community.transcript.entries.length === 3);
	expect(await result).toMatchObject({status: 'unknown', denial: 'nameUnknown'});
});
