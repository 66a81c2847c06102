import {ChatClients} from '../../../source/chat/server/chat-clients.ts';
import {
	type ChatReplica,
	type ChatReplicaOptions,
	startChatReplica,
} from '../../../source/chat/server/chat-replica.ts';
import type {EndpointLimits} from '../../../source/chat/server/endpoint/limits.ts';
import {loadReadMarks} from '../../../source/chat/storage/directory/read-marks-file.ts';
import type {ReplicaDirectory} from '../../../source/chat/storage/directory/replica-directory.ts';
import type {Logger} from '../../../source/common/logger.ts';
import {AccessLog} from '../../../source/common/sockets/access-log.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import type {SimulatedProcess} from '../../../source/simulation/simulated-process.ts';
import {InvariantViolation} from '../checkers/invariant-checker.ts';
import type {World} from '../world.ts';
import {ClientHost} from './client-host.ts';
import {ClientPort} from './client-port.ts';
import type {SimulatedConnection} from './simulated-connection.ts';

/**
 * Connects production clients to production endpoints, in place of socket.io. Unlike the links between
 * replicas it is no worse than TCP, because the client protocol relies on order within a connection.
 */
export class SimulatedClientNetwork {
	readonly connections = new Set<SimulatedConnection>();
	readonly #world: World;
	readonly #ports = new Map<ReplicaId, ClientPort>();
	/** Machines without power, which neither accept nor refuse anything. */
	readonly #silent = new Set<ReplicaId>();

	constructor(world: World) {
		this.#world = world;
	}

	addHost(address: string): ClientHost {
		return new ClientHost(this.#world, address);
	}

	/** Starts a chat replica in `process` and serves its clients, as `startServer` does on real sockets. */
	async startServer(
		process: SimulatedProcess,
		directory: ReplicaDirectory,
		options: ChatReplicaOptions,
		limits: Partial<EndpointLimits> = {},
	): Promise<{readonly chat: ChatReplica; readonly clients: ChatClients}> {
		const {cluster, id} = options;
		const log: Logger = (line, level) => {
			options.log(line, level);
			if (level === 'error') this.#world.fail(new InvariantViolation('no logged error', `r${id}: ${line}`));
		};
		const host = process.environment;
		const readMarks = await loadReadMarks(directory.readMarks, host.disk);
		const chat = await startChatReplica(host, directory, options);
		const network = new ClientPort(process);
		if (process.isAlive) this.#ports.set(id, network);
		const accessLog = new AccessLog(log, host.clock);
		const clients = new ChatClients(
			{cluster, id, hasFaultInjection: false, log},
			{chat, directory, host, network, accessLog, readMarks, limits, kill: () => process.kill()},
		);
		return {chat, clients};
	}

	portOf(replica: ReplicaId): ClientPort | undefined {
		return this.#ports.get(replica);
	}

	isSilent(replica: ReplicaId): boolean {
		return this.#silent.has(replica);
	}

	/** Called when a replica's process has ended. Unless that `isNoticed`, its clients have to time out. */
	onCrash(replica: ReplicaId, isNoticed: boolean): void {
		if (isNoticed) void this.portOf(replica)?.close();
		else this.#silent.add(replica);
	}

	/** Called when a machine starts a process, which resets the connections of the previous one. */
	onBoot(replica: ReplicaId): void {
		if (!this.#silent.delete(replica)) return;
		void this.portOf(replica)?.close();
		for (const connection of this.connections) if (connection.replica === replica) connection.resume();
	}
}
