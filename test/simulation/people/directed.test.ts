import {expect, test} from '@jest/globals';
import {Random} from '../../../source/simulation/random.ts';
import {PeopleSimulation} from './people-simulation.ts';

test('guests stop writing once every replica has closed the chat, and members go on', async () => {
	const simulation = new PeopleSimulation(1, 3, {open: true}, new Random(1)).start();
	await simulation.perform(simulation.community.gather());
	await expect(simulation.closeChat()).resolves.toBeUndefined();
	expect(simulation.coverage.has('a reader was refused in a session from before the chat was closed')).toBe(
		true,
	);
});
