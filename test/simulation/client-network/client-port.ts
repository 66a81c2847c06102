import type {DialQuery} from '../../../source/chat/client/client-environment.ts';
import type {
	ClientNetwork,
	ClientSocket,
	NetworkLimits,
	SocketListener,
} from '../../../source/chat/server/endpoint/client-network.ts';
import {defaultEndpointLimits} from '../../../source/chat/server/endpoint/limits.ts';
import type {SimulatedProcess} from '../../../source/simulation/simulated-process.ts';
import type {SimulatedConnection} from './simulated-connection.ts';
import {SimulatedSocket} from './simulated-socket.ts';

/** The `ClientNetwork` of one simulated replica process. */
export class ClientPort implements ClientNetwork {
	readonly process: SimulatedProcess;
	readonly sockets = new Set<SimulatedSocket>();
	limits: NetworkLimits = defaultEndpointLimits;
	#accept: ((socket: ClientSocket) => SocketListener) | undefined;
	#socketCount = 0;

	constructor(process: SimulatedProcess) {
		this.process = process;
	}

	listen(accept: (socket: ClientSocket) => SocketListener, _scheduler: unknown, limits: NetworkLimits): void {
		this.#accept = accept;
		this.limits = limits;
	}

	/** Returns the replica's end of a new connection, or undefined if the port is closed. */
	accept(connection: SimulatedConnection, query: DialQuery): SimulatedSocket | undefined {
		const accept = this.#accept;
		if (!accept) return undefined;
		const socket = new SimulatedSocket(`socket ${++this.#socketCount}`, this, connection, query);
		this.sockets.add(socket);
		this.process.dispatch(() => {
			if (!socket.isClosed) socket.start(accept(socket));
		});
		return socket;
	}

	publish(rooms: readonly string[], event: string, data: unknown, except: readonly string[] = []): void {
		for (const socket of this.sockets)
			if (rooms.some(room => socket.rooms.has(room)) && !except.includes(socket.id)) socket.emit(event, data);
	}

	isOccupied(room: string): boolean {
		return [...this.sockets].some(({rooms}) => rooms.has(room));
	}

	dispatched(): Promise<void> {
		return Promise.resolve();
	}

	async close(): Promise<void> {
		this.#accept = undefined;
		for (const socket of this.sockets) socket.close();
	}
}
