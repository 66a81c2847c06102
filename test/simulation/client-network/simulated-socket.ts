import type {DialQuery} from '../../../source/chat/client/client-environment.ts';
import type {ClientSocket, SocketListener} from '../../../source/chat/server/endpoint/client-network.ts';
import type {ClientPort} from './client-port.ts';
import type {SimulatedConnection} from './simulated-connection.ts';

/** The replica's end of a `SimulatedConnection`. Its send queue is all that the client has not read yet. */
export class SimulatedSocket implements ClientSocket {
	readonly id: string;
	readonly address: string;
	readonly query: ClientSocket['query'];
	readonly rooms = new Set<string>();
	isClosed = false;
	readonly #port: ClientPort;
	readonly #connection: SimulatedConnection;
	#listener: SocketListener | undefined;
	#isConnected = true;
	#onDrained: (() => void) | undefined;

	constructor(id: string, port: ClientPort, connection: SimulatedConnection, query: DialQuery) {
		this.id = id;
		this.address = connection.host.address;
		this.query = {...query, version: String(query.version)};
		this.#port = port;
		this.#connection = connection;
		this.join(id);
	}

	/** Starts to pass received events to the listener. */
	start(listener: SocketListener): void {
		this.#listener = listener;
	}

	get isSlow(): boolean {
		const {bytes, length} = this.#connection.toClient;
		return bytes > this.#port.limits.softBytes || length > this.#port.limits.softPackets;
	}

	emit(event: string, data: unknown): void {
		const {limits, process} = this.#port;
		if (this.isClosed || !this.#isConnected || !process.isAlive) return;
		this.#connection.sendFromReplica(event, JSON.stringify(data));
		const {bytes, length} = this.#connection.toClient;
		if (bytes > limits.hardBytes || length > limits.hardPackets) this.#connection.break();
	}

	join(room: string): void {
		this.rooms.add(room);
	}

	leave(room: string): void {
		this.rooms.delete(room);
	}

	whenDrained(callback: () => void): void {
		this.#onDrained = callback;
	}

	/** Does nothing, because quotas and packet sizes are not simulated. */
	admit(): void {}

	/** Does nothing, because the keep-alive of `Pipe` ends a stalled connection. */
	advanceTime(): void {}

	close(): void {
		if (!this.isClosed && this.#isConnected) this.#connection.closeFromReplica();
		this.#end();
	}

	/** Makes the socket lose everything that it sends, before the replica learns that its connection broke. */
	disconnect(): void {
		this.#isConnected = false;
	}

	onBytes(count: number): void {
		this.#ifOpen(() => this.#listener!.onBytes(count));
	}

	onEvent(event: string, data: unknown): void {
		this.#ifOpen(() => this.#listener!.onEvent(event, data));
	}

	onDrained(): void {
		const callback = this.#onDrained;
		this.#onDrained = undefined;
		if (callback) this.#ifOpen(callback);
	}

	onClosed(): void {
		this.#ifOpen(() => this.#end());
	}

	#ifOpen(run: () => void): void {
		this.#port.process.dispatch(() => {
			if (!this.isClosed) run();
		});
	}

	#end(): void {
		if (this.isClosed) return;
		this.isClosed = true;
		this.#port.sockets.delete(this);
		if (this.#port.process.isAlive) this.#listener?.onClose();
	}
}
