import type {ConnectStep} from '../../common/sockets/connect-steps.ts';
import type {ReplicaId} from '../../consensus/index.ts';

/** The address at which a replica accepts connections. */
export type PeerAddress = {
	readonly id: ReplicaId;
	readonly host: string;
	readonly port: number;
	/** A certificate in PEM. If present, connections are encrypted, and the replica must present it. */
	readonly certificate?: string;
};

/**
 * Connections between replicas, modeled on socket.io: they carry named events with JSON data, and a server
 * sends to rooms of connections. Authentication, keep-alive and reconnection are left to `PeerTransport`.
 */
export type Network = {
	/**
	 * Starts to accept connections. An admitted connection is closed if its send queue grows beyond a limit of
	 * at least `maxBurstBytes`. Rejects if the address cannot be used.
	 */
	listen(
		accept: (connection: IncomingConnection) => ConnectionListener,
		maxBurstBytes: number,
	): Promise<void>;
	/** Sends an event to the connections in a room. Nothing is queued for peers that are not connected. */
	publish(room: string, event: string, data: unknown): void;
	/** Opens a connection that announces a protocol version. It never reconnects. */
	dial(address: PeerAddress, version: number, listener: DialListener): OutgoingConnection;
	/** Stops listening, and closes all incoming connections. */
	close(): Promise<void>;
};

export type ConnectionListener = {
	/** Called for each received event. Both arguments are untrusted. */
	onEvent(event: unknown, data: unknown): void;
	onClose(): void;
};

export type IncomingConnection = {
	readonly remoteAddress: string;
	/** The protocol version that the dialer has announced. Untrusted. */
	readonly version: unknown;
	send(event: string, data: unknown): void;
	/** Marks the connection as authenticated, and adds it to these rooms. */
	admit(rooms: readonly string[]): void;
	/** Closes the connection gracefully, allowing time for sent events to arrive. */
	close(): void;
	/** Closes the connection immediately, without waiting for sent events to arrive. */
	destroy(): void;
};

export type DialListener = ConnectionListener & {
	/** Called when a step of opening the connection begins. */
	onStep(step: ConnectStep): void;
	onOpen(): void;
	/** Called whenever data arrives on the open connection, before any event that it completes. */
	onBytes(count: number): void;
	/** Called if the connection could not be opened, or the server sent an invalid frame. */
	onError(error: DialError): void;
};

/**
 * A failure to connect. `refused` means that the host is up but no process is listening. `text` is phrased to
 * follow the peer's name.
 */
export type DialError = {
	readonly kind: 'refused' | 'unreachable' | 'certificate' | 'malformed';
	readonly text: string;
};

export type OutgoingConnection = {
	send(event: string, data: unknown): void;
	close(): void;
};
