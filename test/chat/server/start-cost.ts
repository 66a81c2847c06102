import {readConfig} from '../../../source/chat/model/configuration/config.ts';
import {startServer} from '../../../source/chat/server/server.ts';

/**
 * Starts replica 0 and prints the startup cost as JSON: CPU time in milliseconds, and memory in use in bytes.
 * Arguments: the paths of cluster.json and the data directory.
 */
const [config, dataDirectory] = process.argv.slice(2) as [string, string];
const usageBefore = process.cpuUsage();
const server = await startServer({
	cluster: readConfig(config),
	id: 0,
	dataDirectory,
	skipSlots: [],
	loss: 0,
	hasFaultInjection: false,
	log: () => {},
	onFatal: error => {
		throw error;
	},
});
const ms = process.cpuUsage(usageBefore).user / 1000;
globalThis.gc!();
const {heapUsed, external, arrayBuffers} = process.memoryUsage();
process.stdout.write(
	JSON.stringify({ms, bytes: heapUsed + external + arrayBuffers, appliedSlot: server.appliedSlot}),
);
await server.stop();
