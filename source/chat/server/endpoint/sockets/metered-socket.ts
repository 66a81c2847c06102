import type {Socket} from 'socket.io';
import type {ConnectionQuota} from '../../../../common/sockets/connection-quota.ts';
import {admitStream, closeEngineConnection} from '../../../../common/sockets/socket-server.ts';
import {limitTlsRecords} from '../../../../common/sockets/tls-records.ts';
import type {ServerToClient} from '../../../model/protocol/events.ts';
import {strangerPacketBytes} from '../../../model/protocol/limits.ts';
import {keepAliveMs, minBytesPerMs} from '../../../model/protocol/slow-links.ts';
import type {ClientSocket, NetworkLimits, PayloadOf, SocketListener} from '../client-network.ts';
import {setMaxPacketBytes} from './packet-limits.ts';

/** Bytes of memory per unit of weight in the connection quota, which weighs connections by memory use. */
const bytesPerWeight = 32_768;
/** Estimated memory overhead of each buffered chunk of a partially received packet. */
const partBytes = 400;

/**
 * A socket.io socket whose buffers are limited and charged to the connection quota. The send queue is
 * measured in engine.io: when the remote end stops reading, megabytes pile up there while the TCP socket
 * looks idle.
 */
export class MeteredSocket implements ClientSocket {
	readonly id: string;
	readonly address: string;
	readonly query: ClientSocket['query'];
	isClosed = false;
	readonly #socket: Socket;
	readonly #quota: ConnectionQuota;
	readonly #limits: NetworkLimits;
	#listener: SocketListener | undefined;
	/** The share of the quota that the connection was last assigned to. */
	#sharePath: readonly string[] | undefined;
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
	/** The time since the last packet, less the time that the bytes since then take at the minimum rate. */
	#silentMs = 0;
	#onDrained: (() => void) | undefined;
	/** Upper bound on the memory held for a partially received packet. */
	#partialBytes = 0;
	#weight = 1;

	constructor(socket: Socket, quota: ConnectionQuota, limits: NetworkLimits) {
		this.id = socket.id;
		this.address = socket.handshake.address;
		this.query = socket.handshake.query;
		this.#socket = socket;
		this.#quota = quota;
		this.#limits = limits;
		const {conn} = socket;
		limitTlsRecords(conn.request.socket);
		let lastBytes = 0;
		conn.request.socket.on('data', ({length}: Buffer) => {
			lastBytes = length + partBytes;
			this.#partialBytes += lastBytes;
			this.#silentMs = Math.max(0, this.#silentMs - length / minBytesPerMs);
			this.#resize();
			this.#listener?.onBytes(length);
		});
		// The last chunk may also contain the start of the next packet, so keep counting it.
		conn.on('packet', () => {
			this.#partialBytes = lastBytes;
			this.#silentMs = 0;
		});
		conn.on('packetCreate', ({data, options}: {data?: unknown; options: {preEncoded?: boolean}}) =>
			this.#onQueued(data, options.preEncoded === true),
		);
		conn.on('flush', () => this.#onFlushed());
		conn.transport.on('drain', () => this.#onSent());
	}

	start(listener: SocketListener): void {
		this.#listener = listener;
		// This middleware handles every event and never calls `next`, so socket.io's listeners see nothing.
		this.#socket.use(([event, data]: readonly unknown[]) => listener.onEvent(event, data));
		this.#socket.on('disconnect', () => {
			this.isClosed = true;
			listener.onClose();
		});
	}

	get isSlow(): boolean {
		const {softBytes, softPackets} = this.#limits;
		return this.#queuedBytes + this.#inFlightBytes > softBytes || this.#queuedPackets > softPackets;
	}

	emit<Event extends keyof ServerToClient>(event: Event, data: PayloadOf<Event>): void {
		this.#socket.emit<string>(event, data);
	}

	join(room: string): void {
		void this.#socket.join(room);
	}

	leave(room: string): void {
		void this.#socket.leave(room);
	}

	whenDrained(callback: () => void): void {
		this.#onDrained = callback;
	}

	admit(): void {
		const {conn} = this.#socket;
		const {usage, onLimit} = this.#listener!;
		admitStream(conn.request.socket);
		setMaxPacketBytes(conn, usage.isGateway ? this.#limits.packetBytes : strangerPacketBytes);
		if (usage.sharePath === this.#sharePath) return;
		this.#sharePath = usage.sharePath;
		if (usage.isTrusted) this.#quota.free(conn.request.socket);
		else this.#quota.assign(conn.request.socket, usage.sharePath, onLimit);
	}

	advanceTime(elapsedMs: number): void {
		this.#stalledMs = this.#queuedPackets > 0 ? this.#stalledMs + elapsedMs : 0;
		this.#silentMs += elapsedMs;
		if (this.#stalledMs > this.#limits.stallMs || this.#silentMs >= keepAliveMs) this.#destroy();
		this.#broadcastBytes.earlier = this.#broadcastBytes.recent;
		this.#broadcastBytes.recent = 0;
		this.#resize();
	}

	close(): void {
		this.isClosed = true;
		this.#socket.disconnect(true);
		void closeEngineConnection(this.#socket.conn);
	}

	/** Closes at once and discards the send queue, for a remote end that has stopped reading. */
	#destroy(): void {
		this.isClosed = true;
		this.#socket.conn.request.socket.destroy();
	}

	#resize(): void {
		const {recent, earlier} = this.#broadcastBytes;
		const unreadBytes = Math.max(0, this.#queuedBytes + this.#inFlightBytes - recent - earlier);
		const bytes = unreadBytes + this.#partialBytes + (this.#listener?.usage.stateBytes ?? 0);
		const weight = 1 + Math.floor(bytes / bytesPerWeight);
		if (weight === this.#weight || this.isClosed) return;
		this.#weight = weight;
		this.#quota.resize(this.#socket.conn.request.socket, weight);
	}

	#onQueued(data: unknown, isBroadcast: boolean): void {
		const {length} = typeof data === 'string' ? data : '';
		this.#queuedPackets++;
		this.#queuedBytes += length;
		if (isBroadcast) this.#broadcastBytes.recent += length;
		const {hardBytes, hardPackets} = this.#limits;
		if (this.#queuedBytes + this.#inFlightBytes > hardBytes || this.#queuedPackets > hardPackets)
			this.#destroy();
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
