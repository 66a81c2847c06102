import {describe, expect, test} from '@jest/globals';
import {noFaults} from '../faults/fault-kinds.ts';
import {SimulatedClient} from '../simulated-client.ts';
import {Simulation} from '../simulation.ts';
import {msPerUnit} from '../time-units.ts';

/** Starts r0 and r1, and announces a stop to both. r2 has not been admitted yet. */
async function announceStop() {
	const simulation = new Simulation(1, 3, noFaults, {founders: 2});
	const resumed: number[] = [];
	simulation.onLogLine = (id, line) => {
		if (line.startsWith('accepts requests again')) resumed.push(id);
	};
	const machines = simulation.machines.slice(0, 2);
	for (const machine of machines) machine.start();
	await simulation.until(() => simulation.leader !== undefined);
	const runs = machines.map(({currentRun}) => currentRun!);
	for (const run of runs) run.quiesce();
	return {simulation, runs, resumed};
}

describe('a replica that expects a stop', () => {
	test('accepts messages and admits voters again five seconds after the last announcement', async () => {
		const {simulation, runs, resumed} = await announceStop();
		const {voters} = runs[0]!.core;
		const client = new SimulatedClient(simulation, 'ada', [0]);
		client.submit();
		simulation.machines[2]!.start();
		await simulation.advance(3000 / msPerUnit);
		for (const run of runs) run.quiesce();
		await simulation.advance(4500 / msPerUnit);
		expect([client.answeredCount, voters.has(2), resumed]).toEqual([0, false, []]);
		await simulation.advance(3000 / msPerUnit);
		expect([client.answeredCount, voters.has(2), resumed.sort()]).toEqual([1, true, [0, 1]]);
	});

	test('does not resume once its shutdown has begun, even after a late announcement', async () => {
		const {simulation, runs, resumed} = await announceStop();
		void runs[0]!.replica.stop();
		await simulation.advance(100 / msPerUnit);
		runs[0]!.quiesce();
		await simulation.advance(6000 / msPerUnit);
		expect(resumed).toEqual([1]);
	});
});
