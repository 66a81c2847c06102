import {expect, test} from '@jest/globals';
import {storagePath} from '../../source/node/node-directory.ts';
import {ReconfigurationSimulation} from '../simulation/reconfiguration/reconfiguration-simulation.ts';
import {defaultSettings} from '../simulation/simulation.ts';

test('a node makes its storage durable if the process that created it died before the last sync', async () => {
	const simulation = new ReconfigurationSimulation(1, {
		application: 'node',
		settings: defaultSettings,
		replicas: 1,
		moves: [],
	});
	// Every sync takes longer than one step of the loop below, so that none is missed.
	simulation.faults = {...simulation.faults, writeDelay: [2, 3]};
	const host = simulation.hosts[0]!;
	const findStoredFile = () =>
		[...host.disk.contents().keys()].find(path => path.startsWith(`${storagePath('/node')}/`));
	host.install();
	while (!(findStoredFile() && host.syncing.includes('/node'))) await simulation.advance(1);
	host.crash();
	const file = findStoredFile()!;
	expect(host.disk.durableContentOf(file)).toBeUndefined();

	host.start();
	while (!host.status) await simulation.advance(1);
	expect(host.disk.durableContentOf(file)).toBeDefined();
});
