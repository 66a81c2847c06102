import type {Server, Socket} from 'socket.io';
import {networksOf} from '../../common/local-address.ts';
import type {ClientToServer, ResultRow, ServerToClient} from '../protocol/events.ts';
import {chooseVersion} from '../protocol/versions.ts';
import type {ChatMessage} from '../state/types.ts';
import type {Visitor} from './admission.ts';

export type ClientServer = Server<ClientToServer, ServerToClient>;
export type ClientSocket = Socket<ClientToServer, ServerToClient>;
/** The engine.io connection below the socket. */
export type EngineConnection = ClientSocket['conn'];

/**
 * Limits of the send queue of one connection, and of what it sends itself. Above the soft limits it is slow: until the
 * queue is empty it receives only what it requests. Above the hard limits, or if nothing is sent for `stallMs`, it is
 * closed.
 */
export type QueueLimits = {
	readonly softPackets: number;
	readonly softBytes: number;
	readonly hardPackets: number;
	readonly hardBytes: number;
	readonly stallMs: number;
};

/** What a connection keeps in memory without data. With more it takes several places. */
const placeBytes = 32_768;
/** What an attached client takes. */
const clientBytes = 600;
/** What each part of a packet that has not arrived completely takes besides its bytes. */
const partBytes = 400;

/** How long a connection may take to close properly. */
const closeTimeoutMs = 1000;

/**
 * A connection of a client, monitor or administrator, with its send queue. The queue is measured in the
 * engine: if the other side does not read, megabytes wait there while the socket below looks empty.
 */
export class ClientConnection {
	/** Who it is. Null until the hello is accepted. */
	visitor: Visitor | null = null;
	readonly nonce: string;
	/** Version of the protocol. */
	readonly version: number;
	readonly address: string;
	/** From the largest to the smallest. */
	readonly networks: readonly string[];
	/** Other people at this end, who may read the chat, by their ids. */
	readonly others = new Map<string, Visitor>();
	/** To whom sessions belong, by client id, if not to the visitor. */
	readonly #owners = new Map<string, Visitor>();
	/** Time since it was opened, as counted by `advanceTime`. */
	ageMs = 0;
	protocolErrors = 0;
	/** With whom it shares; see `shareOf`. */
	sharePath: readonly string[];
	/** It may bring many people. */
	isGateway = false;
	/** Cancels the linearizable read for which this monitor waits, if there is one. */
	cancelConfirm = () => {};
	/** Attached clients by index, and the index of each. */
	readonly clientIds = new Map<number, string>();
	readonly clientIndexes = new Map<string, number>();
	/** Secrets received so far, also of clients that were detached. An index never stands for another client. */
	attachmentCount = 0;
	/** Requests without a result. */
	pendingRequestCount = 0;
	/** What the names and rooms of its people take. */
	presenceBytes = 0;
	/** Those of other people that were checked and are valid. */
	readonly signatures = new Set<string>();
	/** Results to be sent together. */
	queuedResults: ResultRow[] = [];
	/** A fault command of this connection is running. */
	isExecutingCommand = false;
	/** Nothing is sent or received any more. */
	isClosed = false;
	/** When its next packets are handled, by `performance.now()`, unless it knows the cluster secret. */
	readsAt = 0;

	readonly socket: ClientSocket;
	readonly #limits: QueueLimits;
	/** Packets and bytes in the engine's buffer, and bytes passed to the socket but not sent yet. */
	#queuedPackets = 0;
	#queuedBytes = 0;
	#inFlightBytes = 0;
	/**
	 * Bytes that went to many connections at once, since the last call of `advanceTime` and in the interval before. They take
	 * no places yet: most receivers read them soon, and otherwise each long message would close hundreds of connections.
	 */
	readonly #broadcastBytes = {recent: 0, earlier: 0};
	/** How long packets have been waiting without any being sent. */
	#stalledMs = 0;
	#onDrained: (() => void) | undefined;
	/** Bytes that are kept at most for a packet that has not arrived completely. */
	#partialBytes = 0;
	#places = 1;
	readonly #onRefused: (reason: string) => void;
	readonly #onResized: (places: number) => void;

	/** `onResized`: it keeps more or less in memory than before. */
	constructor(
		socket: ClientSocket,
		nonce: string,
		limits: QueueLimits,
		onRefused: (reason: string) => void,
		onResized: (places: number) => void,
	) {
		this.#onRefused = onRefused;
		this.#onResized = onResized;
		this.socket = socket;
		this.nonce = nonce;
		this.version = chooseVersion(socket.handshake.query.version);
		this.address = socket.handshake.address;
		this.networks = networksOf(this.address);
		this.sharePath = this.networks;
		this.#limits = limits;
		const {conn} = socket;
		let lastBytes = 0;
		conn.request.socket.on('data', ({length}: Buffer) => {
			lastBytes = length + partBytes;
			this.#partialBytes += lastBytes;
			this.#resize();
		});
		// Another one may begin in the last part.
		conn.on('packet', () => {
			this.#partialBytes = lastBytes;
		});
		conn.on('packetCreate', ({data, options}: {data?: unknown; options: {preEncoded?: boolean}}) =>
			this.#onQueued(data, options.preEncoded === true),
		);
		conn.on('flush', () => this.#onFlushed());
		conn.transport.on('drain', () => this.#onSent());
		socket.on('disconnect', () => {
			this.isClosed = true;
		});
	}

	get network(): string {
		return this.networks[0]!;
	}

	get role(): Visitor['role'] | null {
		return this.visitor?.role ?? null;
	}

	/** Who writes in the session of this client. */
	visitorOf(client: string): Visitor {
		return this.#owners.get(client) ?? this.visitor!;
	}

	/** Null: whoever has said hello. */
	setOwner(client: string, owner: Visitor | null): void {
		if (owner) this.#owners.set(client, owner);
		else this.#owners.delete(client);
	}

	/** Other people have left when they have no session here. */
	forgetAbsentPeople(): void {
		const present = new Set(Array.from(this.#owners.values(), ({person}) => person));
		for (const person of this.others.keys()) if (!present.has(person)) this.others.delete(person);
	}

	/** Whether this person is at the other end. */
	hasPerson(person: string): boolean {
		return person === this.visitor!.person || this.others.has(person);
	}

	/** Private messages are for the two people only, however much else somebody may do. */
	mayRead({target}: ChatMessage): boolean {
		return target?.readers === undefined || target.readers.some(person => this.hasPerson(person));
	}

	/** The send queue exceeds a soft limit. */
	get isSlow(): boolean {
		const {softBytes, softPackets} = this.#limits;
		return this.#queuedBytes + this.#inFlightBytes > softBytes || this.#queuedPackets > softPackets;
	}

	/** Calls back once when the queue is empty. A later call replaces the callback. */
	whenDrained(callback: () => void): void {
		this.#onDrained = callback;
	}

	/** Sends the reason, then closes the connection. */
	refuse(reason: string): void {
		if (this.isClosed) return;
		this.#onRefused(reason);
		this.socket.emit('refused', reason);
		this.isClosed = true;
		this.socket.disconnect(true);
		void closeEngineConnection(this.socket.conn);
	}

	/** Closes the connection at once and drops its queue: the other side does not read. */
	destroy(): void {
		this.isClosed = true;
		this.socket.conn.request.socket.destroy();
	}

	/** Counts time without a clock, so that connections do not look overdue after this process was suspended. */
	advanceTime(elapsedMs: number): void {
		this.ageMs += elapsedMs;
		this.#stalledMs = this.#queuedPackets > 0 ? this.#stalledMs + elapsedMs : 0;
		if (this.#stalledMs > this.#limits.stallMs) this.destroy();
		this.#broadcastBytes.earlier = this.#broadcastBytes.recent;
		this.#broadcastBytes.recent = 0;
		this.#resize();
	}

	#resize(): void {
		const {recent, earlier} = this.#broadcastBytes;
		const unreadBytes = Math.max(0, this.#queuedBytes + this.#inFlightBytes - recent - earlier);
		const bytes = unreadBytes + this.#partialBytes + this.presenceBytes + clientBytes * this.clientIds.size;
		const places = 1 + Math.floor(bytes / placeBytes);
		if (places === this.#places || this.isClosed) return;
		this.#places = places;
		this.#onResized(places);
	}

	#onQueued(data: unknown, isBroadcast: boolean): void {
		const {length} = typeof data === 'string' ? data : '';
		this.#queuedPackets++;
		this.#queuedBytes += length;
		if (isBroadcast) this.#broadcastBytes.recent += length;
		const {hardBytes, hardPackets} = this.#limits;
		if (this.#queuedBytes + this.#inFlightBytes > hardBytes || this.#queuedPackets > hardPackets)
			this.destroy();
		else this.#resize();
	}

	#onFlushed(): void {
		this.#inFlightBytes = this.#queuedBytes;
		this.#queuedBytes = 0;
		this.#queuedPackets = 0;
		this.#stalledMs = 0;
	}

	#onSent(): void {
		this.#inFlightBytes = 0;
		if (this.#queuedPackets === 0) {
			this.#broadcastBytes.earlier = 0;
			this.#broadcastBytes.recent = 0;
		}

		this.#resize();
		if (this.#queuedPackets > 0 || this.#onDrained === undefined) return;
		const callback = this.#onDrained;
		this.#onDrained = undefined;
		callback();
	}
}

/** Closes a connection with a deadline. A WebSocket would wait 30 s for the other side. */
export function closeEngineConnection({request: {socket}}: EngineConnection): Promise<void> {
	if (socket.destroyed) return Promise.resolve();
	return new Promise(resolve => {
		const timer = setTimeout(() => socket.destroy(), closeTimeoutMs);
		socket.once('close', () => {
			clearTimeout(timer);
			resolve();
		});
	});
}
