import type {Server as HttpServer} from 'node:http';
import type {Socket as TcpSocket} from 'node:net';
import type {Server, Socket} from 'socket.io';
import {causeOf, certificateProblem, describeDialError, dial} from '../../common/sockets/dial.ts';
import {filterFrames, maxPingTimeoutMs} from '../../common/sockets/frame-filter.ts';
import {
	admitStream,
	closeEngineConnection,
	createSocketServer,
	type EngineConnection,
	isAdmitted,
	PinglessWebSocketServer,
} from '../../common/sockets/socket-server.ts';
import {limitTlsRecords} from '../../common/sockets/tls-records.ts';
import type {
	ConnectionListener,
	DialError,
	DialListener,
	IncomingConnection,
	Network,
	OutgoingConnection,
	PeerAddress,
} from './network.ts';
import {peersPath} from './peer-events.ts';

export type SocketNetworkOptions = {
	/** The HTTP server to attach to, which may also serve other paths. Closing the network closes it. */
	readonly httpServer: HttpServer;
	/** Starts `httpServer` listening. Omit it if the server is already listening. */
	listen?(): Promise<void>;
	/** Called when a connection has proved that it belongs to a peer. */
	onAdmitted?(socket: TcpSocket): void;
	/** The certificate to expect at addresses that have none of their own. */
	readonly certificate?: string;
	/** Parameters to add to the URL of every dial. */
	readonly query?: Readonly<Record<string, string>>;
};

/**
 * The frame size limit for dialers, which send only a hello. A longer frame closes the connection unparsed.
 */
const maxHelloBytes = 16_384;
const maxFrameBytes = 16_777_216;
/** A slow peer whose send queue exceeds one of these limits is disconnected, and may reconnect. */
const maxQueuedPackets = 10_000;
const minBacklogLimitBytes = 33_554_432;

/** The send queue of a connection inside socket.io, before the data reaches the TCP socket. */
type SendQueue = {packets: number; characters: number};

/** The production `Network`: socket.io over WebSockets, with TLS if the HTTP server has it. */
export class SocketNetwork implements Network {
	readonly #options: SocketNetworkOptions;
	readonly #admitted = new Map<Socket, SendQueue>();
	#server: Server | undefined;
	#maxBacklogBytes = minBacklogLimitBytes;

	constructor(options: SocketNetworkOptions) {
		this.#options = options;
	}

	async listen(
		accept: (connection: IncomingConnection) => ConnectionListener,
		maxBurstBytes: number,
	): Promise<void> {
		this.#maxBacklogBytes = Math.max(minBacklogLimitBytes, maxBurstBytes);
		this.#server = createSocketServer(this.#options.httpServer, {
			path: peersPath,
			wsEngine: PinglessWebSocketServer,
			maxHttpBufferSize: maxHelloBytes,
			// A ping would wait behind a large frame. `PeerConnection` watches the arriving bytes instead.
			pingTimeout: maxPingTimeoutMs,
		});
		this.#server.engine.on('connection', expectHandshake);
		this.#server.on('connection', socket => this.#serve(socket, accept));
		await this.#options.listen?.();
	}

	publish(room: string, event: string, data: unknown): void {
		if (!this.#server?.sockets.adapter.rooms.has(room)) return;
		this.#server.to(room).emit(event, data);
		for (const [socket, {packets, characters}] of this.#admitted) {
			const backlogBytes = characters + socket.request.socket.writableLength;
			if (packets > maxQueuedPackets || backlogBytes > this.#maxBacklogBytes) destroy(socket);
		}
	}

	dial(address: PeerAddress, version: number, listener: DialListener): OutgoingConnection {
		const {certificate, query} = this.#options;
		const target = {...(certificate !== undefined && {certificate}), ...address};
		const socket = dial(target, {
			path: peersPath,
			query: {...query, version},
			maxFrameBytes,
			onStep: listener.onStep,
			onConnected: stream => stream.on('data', (chunk: Buffer) => listener.onBytes(chunk.length)),
		});
		socket.on('connect', () => listener.onOpen());
		socket.on('connect_error', error => listener.onError(toDialError(error)));
		socket.on('disconnect', () => listener.onClose());
		filterFrames(socket, () => listener.onError({kind: 'malformed', text: 'sent an invalid frame'}));
		socket.onAny((event: unknown, ...args: unknown[]) => listener.onEvent(event, onlyArgument(args)));
		return {send: (event, data) => void socket.emit(event, data), close: () => void socket.disconnect()};
	}

	async close(): Promise<void> {
		const {httpServer} = this.#options;
		httpServer.close();
		const closed = Array.from(this.#server?.sockets.sockets.values() ?? [], close);
		this.#server?.engine.close();
		await Promise.all(closed);
		httpServer.closeAllConnections();
	}

	#serve(socket: Socket, accept: (connection: IncomingConnection) => ConnectionListener): void {
		const queue = watchSendQueue(socket);
		const listener = accept({
			remoteAddress: socket.handshake.address,
			version: socket.handshake.query.version,
			send: (event, data) => void socket.emit(event, data),
			admit: rooms => {
				this.#admitted.set(socket, queue);
				const {socket: tcp} = socket.request;
				admitStream(tcp);
				limitTlsRecords(tcp);
				this.#options.onAdmitted?.(tcp);
				void socket.join([...rooms]);
			},
			close: () => void close(socket),
			destroy: () => destroy(socket),
		});
		// The middleware never calls `next`, so untrusted events never reach socket.io's own listeners.
		socket.use(([event, ...args]) => listener.onEvent(event, onlyArgument(args)));
		socket.on('disconnect', () => {
			this.#admitted.delete(socket);
			listener.onClose();
		});
	}
}

/**
 * Hangs up on a dialer that sends anything but CONNECT, one hello and answers to our pings before it is
 * admitted. This watches the transport, which keeps reading while a refused connection closes.
 */
function expectHandshake(conn: EngineConnection): void {
	const {socket} = conn.request;
	let messages = 2;
	let pongs = 0;
	conn.on('packetCreate', ({type}: {type: string}) => {
		if (type === 'ping') pongs++;
	});
	conn.transport.on('packet', ({type}: {type: string}) => {
		const isExpected = type === 'pong' ? pongs-- > 0 : type === 'message' && messages-- > 0;
		if (!isExpected && !isAdmitted(socket)) socket.destroy();
		// Otherwise engine.io would still handle the rest of this read.
		if (socket.destroyed) conn.close(true);
	});
}

const onlyArgument = (args: readonly unknown[]): unknown => (args.length === 1 ? args[0] : undefined);

function watchSendQueue({conn}: Socket): SendQueue {
	const queue = {packets: 0, characters: 0};
	conn.on('packetCreate', ({data}: {data?: string}) => {
		queue.packets++;
		queue.characters += data?.length ?? 0;
	});
	conn.on('flush', () => {
		queue.packets = 0;
		queue.characters = 0;
	});
	return queue;
}

function close(socket: Socket): Promise<void> {
	socket.disconnect(true);
	return closeEngineConnection(socket.conn);
}

function destroy(socket: Socket): void {
	socket.disconnect(true);
	socket.request.socket.destroy();
}

function toDialError(error: unknown): DialError {
	const cause = causeOf(error);
	const text = describeDialError(error);
	if (certificateProblem(cause?.code) !== undefined) return {kind: 'certificate', text};
	return {kind: cause?.code === 'ECONNREFUSED' ? 'refused' : 'unreachable', text};
}
