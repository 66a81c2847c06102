import {expect, test} from '@jest/globals';
import {noFaults} from '../faults/fault-kinds.ts';
import {hostOf} from '../faults/faulty-links.ts';
import {SimulatedClient} from '../simulated-client.ts';
import {Simulation} from '../simulation.ts';
import {msPerUnit} from '../time-units.ts';

const second = 1000 / msPerUnit;
/** Of the events of a handshake and the reports, only a hello is longer than this. */
const helloBytes = 350;

test('a replica whose reports overtake its hello is not taken for an older copy', async () => {
	const simulation = new Simulation(1, 3, noFaults).start();
	const {eventQueue, links, machines} = simulation;
	const client = new SimulatedClient(simulation, 'ann', [0]);
	await simulation.advance(second);
	client.chat(Number.POSITIVE_INFINITY, second / 10);
	simulation.crash(2);
	await simulation.advance(second);

	// Replica 2 hears the leader, and so keeps voting and reporting, while its hello to replica 1 is under way.
	const transmit = links.transmit.bind(links);
	let delayedCount = 0;
	links.transmit = (from, to, bytes, arrive) => {
		if (from !== hostOf(2) || to !== hostOf(1) || bytes < helloBytes)
			return transmit(from, to, bytes, arrive);
		delayedCount++;
		eventQueue.schedule(3 * second, arrive);
	};
	const warnings: string[] = [];
	simulation.onLogLine = (id, line, level) => {
		if (level === 'warn' || level === 'error') warnings.push(`r${id}: ${line}`);
	};
	machines[2]!.start();
	await simulation.advance(4 * second);

	expect(warnings).toEqual([]);
	expect(delayedCount).toBe(1);
	expect(machines[2]!.currentRun!.replica.peers.senderOf(1)).toBeDefined();
});
