import type {Server, Socket} from 'socket.io';
import {networksOf} from '../../common/local-address.ts';
import type {ClientToServer, ResultRow, ServerToClient} from '../protocol/events.ts';
import {chooseVersion} from '../protocol/versions.ts';
import type {Members} from '../state/members.ts';
import type {ChatMessage} from '../state/types.ts';
import type {Admission, Visitor} from './admission.ts';

export type ClientServer = Server<ClientToServer, ServerToClient>;
export type ClientSocket = Socket<ClientToServer, ServerToClient>;
/** The engine.io connection underlying a socket.io socket. */
export type EngineConnection = ClientSocket['conn'];

/**
 * Limits on one connection's send queue. Above a soft limit the connection counts as slow and gets no
 * broadcast messages until the queue drains. It is closed above a hard limit, or if the queue makes no
 * progress for `stallMs`.
 */
export type QueueLimits = {
	readonly softPackets: number;
	readonly softBytes: number;
	readonly hardPackets: number;
	readonly hardBytes: number;
	readonly stallMs: number;
};

/** Answers questions about a connection's additional people from the current replicated state. */
type People = Pick<Members, 'devicesOf'> & Pick<Admission, 'hasAccess'>;

/** Bytes of memory per unit of weight in the connection quota, which weighs connections by memory use. */
const bytesPerWeight = 32_768;
/** Estimated memory used by one attached client. */
const clientBytes = 600;
/** Estimated memory overhead of each buffered chunk of a partially received packet. */
const partBytes = 400;

/** How long a connection may take to close gracefully before its socket is destroyed. */
const closeTimeoutMs = 1000;

/**
 * A connection from a client, monitor or administrator, with accounting for its send queue. The queue is
 * measured in engine.io: when the remote end stops reading, megabytes pile up there while the TCP socket
 * looks idle.
 */
export class ClientConnection {
	/** The authenticated visitor; null until the hello is accepted. */
	visitor: Visitor | null = null;
	readonly nonce: string;
	/** The negotiated protocol version. */
	readonly version: number;
	readonly address: string;
	/** The networks that contain the remote address, widest first. */
	readonly networks: readonly string[];
	/** Additional people on this connection, keyed by device id. */
	readonly others = new Map<string, Visitor>();
	/** Owners of the sessions that do not belong to the visitor, keyed by session id. */
	readonly #owners = new Map<string, Visitor>();
	/** Age of the connection, as accumulated by `advanceTime`. */
	ageMs = 0;
	protocolErrors = 0;
	/** The fair-share path that this connection's resource use is charged to; see `shareOf`. */
	sharePath: readonly string[];
	/** Whether the connection may multiplex any number of people. */
	isGateway = false;
	/** Cancels this monitor's pending linearizable read, if any. */
	cancelConfirm = () => {};
	/** Two-way mapping between the ids of attached clients and their indexes on the wire. */
	readonly sessionIds = new Map<number, string>();
	readonly sessionIndexes = new Map<string, number>();
	/** Total number of attachments so far, and thus the next session index. Indexes are never reused. */
	attachmentCount = 0;
	/** Number of requests that are still waiting for a result. */
	pendingRequestCount = 0;
	/** Estimated memory used by this connection's presence list. */
	presenceBytes = 0;
	/** Cache of the additional people's verified signatures, each prefixed with its public key. */
	readonly signatures = new Set<string>();
	/** Results collected for the next `results` event. */
	queuedResults: ResultRow[] = [];
	/** Whether an administrative command from this connection is in progress. */
	isExecutingCommand = false;
	/** Whether the connection is closed or closing. Incoming events are then ignored. */
	isClosed = false;
	/** Reading is paused until this `performance.now()` time. Does not apply to trusted connections. */
	pausedUntil = 0;

	readonly socket: ClientSocket;
	readonly #limits: QueueLimits;
	/** Packets and bytes in engine.io's buffer, and bytes handed to the socket but not yet sent. */
	#queuedPackets = 0;
	#queuedBytes = 0;
	#inFlightBytes = 0;
	/**
	 * Broadcast bytes queued in the current and the previous `advanceTime` interval. They do not count against
	 * the connection quota yet: most receivers read them promptly, and otherwise every long message would evict
	 * hundreds of connections.
	 */
	readonly #broadcastBytes = {recent: 0, earlier: 0};
	/** How long the send queue has been non-empty without making progress. */
	#stalledMs = 0;
	#onDrained: (() => void) | undefined;
	/** Upper bound on the memory held for a partially received packet. */
	#partialBytes = 0;
	#weight = 1;
	readonly #onRefused: (reason: string) => void;
	readonly #onResized: (weight: number) => void;
	readonly #people: People;

	/**
	 * `onResized` is called whenever the connection's memory use changes its weight in the quota.
	 */
	constructor(
		socket: ClientSocket,
		nonce: string,
		limits: QueueLimits,
		onRefused: (reason: string) => void,
		onResized: (weight: number) => void,
		people: People,
	) {
		this.#people = people;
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
		// The last chunk may also contain the start of the next packet, so keep counting it.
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

	/** Returns the person who owns this client's session. */
	visitorOf(client: string): Visitor {
		return this.#owners.get(client) ?? this.visitor!;
	}

	/** Records the owner of a client's session. Null means the connection's own visitor. */
	setOwner(client: string, owner: Visitor | null): void {
		if (owner) this.#owners.set(client, owner);
		else this.#owners.delete(client);
	}

	/** Removes the additional people who no longer own a session on this connection. */
	forgetAbsentPeople(): void {
		const present = new Set(Array.from(this.#owners.values(), ({device}) => device));
		for (const device of this.others.keys()) if (!present.has(device)) this.others.delete(device);
	}

	/** Whether the person uses this connection, either as its visitor or as an additional user with access. */
	hasPerson(person: string): boolean {
		if (person === this.visitor!.person) return person !== '';
		if (this.others.size === 0) return false;
		const {devicesOf, hasAccess} = this.#people;
		return devicesOf(person).some(({id}) => this.others.has(id) && hasAccess(this.others.get(id)!));
	}

	/**
	 * Whether this connection may see a message. Even trusted connections see only their own private messages.
	 */
	mayRead({target}: ChatMessage): boolean {
		return target?.readers === undefined || target.readers.some(person => this.hasPerson(person));
	}

	/** Whether the send queue exceeds a soft limit. */
	get isSlow(): boolean {
		const {softBytes, softPackets} = this.#limits;
		return this.#queuedBytes + this.#inFlightBytes > softBytes || this.#queuedPackets > softPackets;
	}

	/** Calls `callback` once, when the send queue next drains. A later call replaces the callback. */
	whenDrained(callback: () => void): void {
		this.#onDrained = callback;
	}

	/** Sends the reason in a `refused` event, then closes the connection. */
	refuse(reason: string): void {
		if (this.isClosed) return;
		this.#onRefused(reason);
		this.socket.emit('refused', reason);
		this.isClosed = true;
		this.socket.disconnect(true);
		void closeEngineConnection(this.socket.conn);
	}

	/**
	 * Closes the connection immediately and discards its send queue. Used when the remote end stops reading.
	 */
	destroy(): void {
		this.isClosed = true;
		this.socket.conn.request.socket.destroy();
	}

	/**
	 * Advances the connection's timers. The caller passes a fixed interval rather than reading a clock, so
	 * connections do not time out just because this process was suspended.
	 */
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
		const bytes = unreadBytes + this.#partialBytes + this.presenceBytes + clientBytes * this.sessionIds.size;
		const weight = 1 + Math.floor(bytes / bytesPerWeight);
		if (weight === this.#weight || this.isClosed) return;
		this.#weight = weight;
		this.#onResized(weight);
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

/** Waits for a connection to close and destroys it after `closeTimeoutMs`; `ws` alone would wait 30 s. */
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
