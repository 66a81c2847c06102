import type {ServerToClient} from '../../model/protocol/events.ts';
import type {WorkScheduler} from './work-scheduler.ts';

export type PayloadOf<Event extends keyof ServerToClient> = Parameters<ServerToClient[Event]>[0];

/**
 * Connections from clients, modeled on socket.io: they carry named events with JSON data, in order, and the
 * replica sends to rooms of connections. Production uses `SocketClientNetwork`; the simulator has its own.
 */
export type ClientNetwork = {
	/**
	 * Starts to accept connections. Handshakes and the parsing of untrusted input take turns in `scheduler`.
	 */
	listen(
		accept: (socket: ClientSocket) => SocketListener,
		scheduler: Pick<WorkScheduler, 'add'>,
		limits: NetworkLimits,
	): void;
	/**
	 * Encodes an event once, and sends it to each socket that is in any of `rooms` and whose id is not in
	 * `except`. Every socket is in the room named by its id.
	 */
	publish<Event extends keyof ServerToClient>(
		rooms: readonly string[],
		event: Event,
		data: PayloadOf<Event>,
		except?: readonly string[],
	): void;
	isOccupied(room: string): boolean;
	/** Resolves once the events that have been parsed so far have reached their listeners. */
	dispatched(): Promise<void>;
	/** Closes all connections and refuses new ones. */
	close(): Promise<void>;
};

/** The replica's end of one connection. It leaves all rooms when it closes. */
export type ClientSocket = {
	readonly id: string;
	/** The remote IP address. */
	readonly address: string;
	/** The protocol version and the nonce that the dialer has announced, as strings. Untrusted. */
	readonly query: {readonly version?: unknown; readonly nonce?: unknown};
	/** Whether the connection is closed or closing. */
	readonly isClosed: boolean;
	/** Whether the send queue exceeds a soft limit. */
	readonly isSlow: boolean;
	/** Sends an event. It is discarded if the connection has closed. */
	emit<Event extends keyof ServerToClient>(event: Event, data: PayloadOf<Event>): void;
	join(room: string): void;
	leave(room: string): void;
	/** Calls `callback` once, when the send queue next drains. A later call replaces the callback. */
	whenDrained(callback: () => void): void;
	/**
	 * Applies the limits of an authenticated connection. Called again periodically, as its usage may change.
	 */
	admit(): void;
	/** Advances the timers, and destroys the connection if it is silent or its send queue has stalled. */
	advanceTime(elapsedMs: number): void;
	/** Calls `onClose`, and closes the connection gracefully, allowing time for sent events to arrive. */
	close(): void;
};

export type SocketListener = {
	readonly usage: ConnectionUsage;
	/** Called whenever data arrives, even if it completes no event. */
	onBytes(count: number): void;
	/** Called for each received event. Both arguments are untrusted. */
	onEvent(event: unknown, data: unknown): void;
	/** Called if the connection has exceeded a limit. The listener sends the reason and closes the socket. */
	onLimit(reason: string): void;
	/** Called once, whichever side has closed the connection. */
	onClose(): void;
};

/** A live view of what the network needs to know about a connection in order to limit it. */
export type ConnectionUsage = {
	/**
	 * Whether the principal has proved the cluster secret, and is thus exempt from scheduling and the quota.
	 */
	readonly isTrusted: boolean;
	/** See `ClientSocket.isSlow`. */
	readonly isSlow: boolean;
	/** Whether the connection may multiplex any number of people, and thus send large packets. */
	readonly isGateway: boolean;
	/** The fair-share path that the connection is charged to; see `shareOf`. Replaced when it changes. */
	readonly sharePath: readonly string[];
	/** Unless the connection is trusted, it is not read from until this time on the replica's `Clock.now`. */
	readonly pausedUntil: number;
	/** Estimated memory that the endpoint holds for the connection. */
	readonly stateBytes: number;
};

/**
 * Limits on one connection's send queue. Above a soft limit the connection counts as slow and gets no
 * broadcast messages until the queue drains. It is closed above a hard limit, or if the queue makes no
 * progress for `stallMs`.
 */
type QueueLimits = {
	readonly softPackets: number;
	readonly softBytes: number;
	readonly hardPackets: number;
	readonly hardBytes: number;
	readonly stallMs: number;
};

export type NetworkLimits = QueueLimits & {
	/** Maximum size of a received packet. */
	readonly packetBytes: number;
	/** Time allowed between opening a connection and sending the hello. */
	readonly helloTimeoutMs: number;
};
