import {randomBytes} from 'node:crypto';
import {uptime} from 'node:os';
import {systemDisk} from './disk/system-disk.ts';
import type {Clock, Environment, Host} from './environment.ts';
import type {SocketNetworkOptions} from './wire/socket-network.ts';

const clock: Clock = {
	now: () => performance.now(),
	time: () => Date.now(),
	schedule(run, ms) {
		const timer = setTimeout(run, ms).unref();
		return () => clearTimeout(timer);
	},
	defer: run => void setImmediate(run),
};

/** The real clock, randomness and disk. */
export const systemHost: Host = {clock, random: Math.random, randomBytes, disk: systemDisk};

/** The real `ReplicaSetup.sleptMs`. Unlike the monotonic clock, the uptime includes suspensions. */
export const systemSleptMs = (): number => 1000 * uptime() - performance.now();

/** The socket module, loaded lazily because clients also import this library and need no socket.io server. */
let socketNetworkModule: Promise<typeof import('./wire/socket-network.ts')> | undefined;

/** Creates the production environment: the real clock and disk, and socket.io on the given HTTP server. */
export async function createSystemEnvironment(options: SocketNetworkOptions): Promise<Environment> {
	socketNetworkModule ??= import('./wire/socket-network.ts');
	const {SocketNetwork} = await socketNetworkModule;
	return {...systemHost, network: new SocketNetwork(options)};
}
