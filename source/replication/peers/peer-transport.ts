import {once} from 'node:events';
import type {Server as HttpServer} from 'node:http';
import type {Server, Socket} from 'socket.io';
import type {ClusterConfig, ReplicaAddress} from '../../chat/cluster.ts';
import {
	type ClusterIdentity,
	type PeerReport,
	type PeerToServer,
	paths,
	type ServerToPeer,
} from '../../chat/protocol/events.ts';
import type {StorageClaim} from '../../chat/protocol/messages.ts';
import {newNonce} from '../../chat/protocol/nonce.ts';
import type {LogVersion} from '../../chat/state/log-version.ts';
import type {LogLevel} from '../../common/logger.ts';
import {createSocketServer} from '../../common/sockets/socket-server.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {type Handshake, isValidProof, proofOf} from '../wire/authentication.ts';
import type {PacketCodec} from '../wire/packet-codec.ts';
import {chooseVersion} from '../wire/versions.ts';
import {
	decodePeerHello,
	type HandshakeError,
	identityMismatch,
	invalidProof,
	type JournalLengths,
	malformedMessage,
	olderCopy,
	otherProcess,
	type PeerHello,
	unknownPeer,
} from './handshake.ts';
import {type OtherEvents, PeerConnection, type Sender} from './peer-connection.ts';
import type {Transport} from './transport.ts';

/** Peers send only `hello` to this server. Longer frames close the connection before they are parsed. */
const maxHelloBytes = 16_384;
/** From the connection to a valid hello. */
const handshakeTimeoutMs = 5000;
/** A peer that is away for longer is reported in the log. A restart takes less. */
const absenceMs = 10_000;
/** Time for a refused peer to receive the reason. */
const closeDelayMs = 1000;
/** Limits of the queue to a slow peer. Above them the connection is closed; the peer may connect again. */
const maxQueuedPackets = 10_000;
const minBacklogLimitBytes = 33_554_432;
/** How long a replica that leaves the cluster stays connected. */
const farewellMs = 10_000;
/** Events that an authenticated peer may send by mistake before its connection is closed. */
const maxProtocolErrors = 3;

type PeerSocket = Socket<PeerToServer, ServerToPeer>;
/** A connection on which a peer receives, and its send queue above the kernel's buffer. */
type Receiver = {readonly socket: PeerSocket; queuedPackets: number; queuedCharacters: number};

/** Another replica: the connection on which it sends, and the one on which it receives. */
type Peer<Message> = {
	readonly id: ReplicaId;
	/** With the address, for the log. */
	readonly name: string;
	readonly connection: PeerConnection<Message>;
	receiver: Receiver | undefined;
	/** Was authenticated since it was last reported as disconnected. */
	wasConnected: boolean;
	/** Runs while the peer is away. */
	absenceTimer: NodeJS.Timeout | undefined;
	/** Kinds of errors logged since the last connection to the peer. */
	readonly loggedErrors: Set<HandshakeError['kind']>;
};

type AuthenticatedPeer<Message> = {
	readonly peer: Peer<Message>;
	readonly hello: PeerHello;
	readonly handshake: Handshake;
};

export type SocketTransportOptions<Message> = {
	readonly id: ReplicaId;
	readonly packets: PacketCodec<Message>;
	/** `replicas`: those to begin with. */
	readonly cluster: Pick<ClusterConfig, 'replicas' | 'windowSlots' | 'batchBytes'>;
	readonly identity: ClusterIdentity;
	/** Peers that cannot read the log are refused. */
	logVersion(): LogVersion;
	/** The storage of this replica. */
	readonly storageId: string;
	/** How many records of the journal are durable. */
	durableRecords(): number;
	/** Of the disk: see DiskSpace. */
	freeReserves(): number;
	readonly journalLengths: JournalLengths;
	readonly secret: Buffer;
	/** Owned by the caller, which listens and closes. Only requests to `paths.peers` are handled. */
	readonly httpServer: HttpServer;
	onMessages(from: ReplicaId, messages: readonly Message[]): void;
	/** Called for every report of a peer. */
	onReport(peer: ReplicaId, report: PeerReport): void;
	readonly otherEvents?: OtherEvents | undefined;
	/** The peer's process has ended: all connections are closed, and a new one is refused. */
	onDisconnected(peer: ReplicaId): void;
	/** See `PeerConnection`. This replica must not vote any more. */
	onStorageLost(peer: ReplicaId): void;
	/** A connection has proved that it is a peer's. */
	onIdentified?(socket: PeerSocket['request']['socket']): void;
	/** A connection from this address was refused; the reason follows `it`. */
	onRefused?(address: string, reason: string): void;
	/** `connectedPeers` may have changed. */
	onConnectionChange?(): void;
	/** Logs a failed handshake, once for each kind, and for a peer again after it was connected. */
	log?(text: string, level?: LogLevel, error?: HandshakeError & {readonly peer: string}): void;
};

/**
 * The transport between replicas. Each replica runs a server and dials all the others. It sends to the
 * socket.io rooms of its own server (`replicas`, `replica:ID`), which peers join after the handshake, and
 * receives on the connections that it dialed. Messages are sent in the same turn of the event loop.
 *
 * Nothing is queued for peers that are away, and a broken connection may lose messages; the protocol
 * tolerates both. Received messages were validated by peer-codec.ts. An exception in a callback is a bug and
 * is not caught.
 */
export class SocketTransport<Message> implements Transport<Message> {
	readonly #options: SocketTransportOptions<Message>;
	readonly #maxBacklogBytes: number;
	readonly #server: Server<PeerToServer, ServerToPeer>;
	readonly #peers = new Map<ReplicaId, Peer<Message>>();
	/** Peers whose first connection is still being opened. */
	readonly #untried = new Set<Peer<Message>>();
	readonly #allTried = Promise.withResolvers<void>();
	readonly #run = newNonce();
	#replicas: readonly ReplicaAddress[];
	/** No replica has had this id, or a higher one, as far as this one knows. */
	#nextId: ReplicaId;
	#isStarted = false;
	#isClosed = false;

	constructor(options: SocketTransportOptions<Message>) {
		const {id, cluster} = options;
		this.#options = options;
		this.#replicas = cluster.replicas;
		this.#nextId = Math.max(...cluster.replicas.map(replica => replica.id + 1));
		// A new leader proposes a whole window in one step. That must not look like a peer that does not read.
		this.#maxBacklogBytes = Math.max(minBacklogLimitBytes, 4 * cluster.windowSlots * cluster.batchBytes);
		for (const address of cluster.replicas) if (address.id !== id) this.#addPeer(address);
		this.#server = createSocketServer(options.httpServer, {
			path: paths.peers,
			maxHttpBufferSize: maxHelloBytes,
			connectTimeout: handshakeTimeoutMs,
			allowRequest: ({headers}, done) => {
				// Browsers send an origin; replicas do not.
				done('replicas only', headers.origin === undefined);
			},
		});
		this.#server.engine.on('connection', (conn: PeerSocket['conn']) => {
			// A WebSocket would wait 30 s for the other side to close it, too.
			conn.once('close', () => destroyAfter(conn.request.socket, closeDelayMs));
		});
		this.#server.on('connection', socket => this.#onConnection(socket));
	}

	/** Authenticated peers whose messages are received, in order of id. */
	get connectedPeers(): readonly ReplicaId[] {
		return [...this.#peers.values()].filter(({connection}) => connection.isConnected).map(({id}) => id);
	}

	/** With what the peer sends its messages; undefined while none are received. */
	senderOf(peer: ReplicaId): Sender | undefined {
		return this.#peers.get(peer)?.connection.sender;
	}

	/** Starts to dial. */
	start() {
		this.#isStarted = true;
		for (const peer of this.#peers.values()) {
			this.#untried.add(peer);
			this.#dial(peer);
		}

		if (this.#untried.size === 0) this.#allTried.resolve();
	}

	/** Machines have come or gone. Those that leave stay connected for a moment, so that they learn of it. */
	setReplicas(replicas: readonly ReplicaAddress[], nextId: ReplicaId) {
		this.#nextId = Math.max(this.#nextId, nextId);
		for (const address of replicas) {
			const known = this.#peers.get(address.id);
			if (address.id === this.#options.id || known?.name === nameOf(address)) continue;
			if (known) this.#removePeer(known);
			const peer = this.#addPeer(address);
			if (this.#isStarted) this.#dial(peer);
		}

		this.#replicas = replicas;
		for (const peer of this.#peers.values()) {
			const isReplica = () => this.#replicas.some(({id}) => id === peer.id);
			if (!isReplica()) setTimeout(() => isReplica() || this.#removePeer(peer), farewellMs).unref();
		}
	}

	#addPeer(address: ReplicaAddress): Peer<Message> {
		const options = this.#options;
		const {id: self} = options;
		const {id} = address;
		const connection = new PeerConnection({
			...options,
			peer: address,
			self,
			address: this.#options.cluster.replicas.find(replica => replica.id === self)!,
			storage: () => this.#storage,
			onStorageLost: () => options.onStorageLost(id),
			onMessages: messages => options.onMessages(id, messages),
			onReport: report => options.onReport(id, report),
			onChange: () => this.#onConnectionChange(peer),
			onHandshakeError: error => this.#logError(peer, error),
		});
		const peer: Peer<Message> = {
			id,
			name: nameOf(address),
			connection,
			receiver: undefined,
			wasConnected: false,
			absenceTimer: undefined,
			loggedErrors: new Set(),
		};
		this.#peers.set(id, peer);
		return peer;
	}

	/** It came while this replica was away. All others that this one knows may have left, and the log is with those that came. */
	#meet({id, host, port}: PeerHello): Peer<Message> {
		const peer = this.#addPeer({...this.#replicas[0]!, id, host, port});
		if (this.#isStarted) this.#dial(peer);
		return peer;
	}

	#removePeer(peer: Peer<Message>) {
		if (this.#peers.get(peer.id) !== peer) return;
		this.#peers.delete(peer.id);
		clearTimeout(peer.absenceTimer);
		peer.connection.close();
		if (peer.receiver) closeSocket(peer.receiver.socket, 0);
		this.#options.otherEvents?.onGone(peer.id);
	}

	#dial(peer: Peer<Message>) {
		this.#expectConnection(peer);
		peer.connection.start();
	}

	/** Resolves when every peer has accepted or refused this replica, or was not reached. */
	get allTried(): Promise<void> {
		return this.#allTried.promise;
	}

	/** Closes all connections. No callback is called any more. Resolves when the sockets are closed. */
	async close(): Promise<void> {
		this.#isClosed = true;
		for (const {connection, absenceTimer} of this.#peers.values()) {
			connection.close();
			clearTimeout(absenceTimer);
		}

		const closed = [...this.#server.sockets.sockets.values()].map(socket => {
			const {socket: tcp} = socket.request;
			const closeEvent = tcp.closed ? undefined : once(tcp, 'close');
			closeSocket(socket, closeDelayMs);
			return closeEvent;
		});
		this.#server.engine.close();
		await Promise.allSettled(closed);
	}

	broadcast(messages: readonly Message[]) {
		this.#sendToRoom('replicas', messages);
	}

	send(to: ReplicaId, messages: readonly Message[]) {
		this.#sendToRoom(`replica:${to}`, messages);
	}

	/** Reports free space, the clock, and durable records, by which peers recognize an older copy of this storage. */
	sendReport() {
		this.#server.to('replicas').emit('peerReport', this.#report);
	}

	/** Sends all peers an event of `otherEvents`. */
	sendEvent(event: string, data: unknown) {
		(this.#server as Server).to('replicas').emit(event, data);
	}

	get #storage(): StorageClaim {
		const {storageId, durableRecords} = this.#options;
		return {storageId, durableRecords: durableRecords(), run: this.#run};
	}

	get #report(): PeerReport {
		return {
			durableRecords: this.#storage.durableRecords,
			freeReserves: this.#options.freeReserves(),
			time: Date.now(),
		};
	}

	#sendToRoom(room: string, messages: readonly Message[]) {
		if (messages.length === 0 || !this.#server.sockets.adapter.rooms.has(room)) return;
		for (const packet of this.#options.packets.split(messages))
			this.#server.to(room).emit('message', this.#options.packets.encode(packet));
		for (const {receiver} of this.#peers.values()) {
			if (receiver && this.#isSlow(receiver)) closeSocket(receiver.socket, 0);
		}
	}

	/** Adds what socket.io has handed to the socket and the kernel has not accepted yet. */
	#isSlow({socket, queuedPackets, queuedCharacters}: Receiver): boolean {
		const backlog = queuedCharacters + socket.request.socket.writableLength;
		return queuedPackets > maxQueuedPackets || backlog > this.#maxBacklogBytes;
	}

	/** The server's side of the handshake; see events.ts. */
	#onConnection(socket: PeerSocket) {
		const nonce = newNonce();
		const receiver: Receiver = {socket, queuedPackets: 0, queuedCharacters: 0};
		const refuse = (reason: string) => this.#options.onRefused?.(socket.handshake.address, reason);
		const deadline = setTimeout(() => {
			refuse(`did not say who it is within ${handshakeTimeoutMs / 1000} s`);
			closeSocket(socket, 0);
		}, handshakeTimeoutMs);
		let peer: Peer<Message> | undefined;
		let protocolErrors = 0;
		// Handles all events here; none is passed on to listeners.
		socket.use(([event, ...args]) => {
			if (peer !== undefined) {
				if (++protocolErrors >= maxProtocolErrors) closeSocket(socket, closeDelayMs);
				return;
			}
			const result = this.#authenticate(event, args, nonce);
			if ('error' in result) {
				refuse(result.error.text);
				socket.emit('refused', result.error.text);
				closeSocket(socket, closeDelayMs);
				return;
			}
			peer = result.peer;
			clearTimeout(deadline);
			this.#answerHello(result, receiver);
		});
		socket.on('disconnect', () => {
			clearTimeout(deadline);
			if (peer?.receiver === receiver) this.#removeReceiver(peer);
			// It could join again and again, and get a challenge each time.
			socket.conn.close();
		});
		socket.conn.on('packetCreate', ({data}: {data?: string}) => {
			receiver.queuedPackets++;
			receiver.queuedCharacters += data?.length ?? 0;
		});
		socket.conn.on('flush', () => {
			receiver.queuedPackets = 0;
			receiver.queuedCharacters = 0;
		});
		socket.emit('challenge', {
			...this.#options.identity,
			version: chooseVersion(socket.handshake.query.version),
			id: this.#options.id,
			nonce,
		});
	}

	/** Accepts a peer, or proves to it that its storage is an older copy. */
	#answerHello({peer, hello, handshake}: AuthenticatedPeer<Message>, receiver: Receiver) {
		const {id, secret, journalLengths} = this.#options;
		const {socket} = receiver;
		const {storageId, run} = hello;
		const isCurrent = journalLengths.isCurrent(hello);
		const storage = isCurrent
			? this.#storage
			: {storageId, durableRecords: journalLengths.of(storageId), run};
		const proof = proofOf(secret, isCurrent ? 'server' : 'witness', {...handshake, storage});
		socket.emit(isCurrent ? 'welcome' : 'storageLost', {id, ...storage, proof});
		if (isCurrent) return this.#addReceiver(peer, receiver);
		this.#logError(peer, olderCopy(peer.id));
		closeSocket(socket, closeDelayMs);
	}

	/** The peer that the first event of a connection authenticates, or why it fails. */
	#authenticate(
		event: unknown,
		args: readonly unknown[],
		nonce: string,
	): AuthenticatedPeer<Message> | {error: HandshakeError} {
		const data = event === 'hello' && args.length === 1 ? args[0] : undefined;
		const hello = decodePeerHello(data);
		if (hello === undefined) return {error: malformedMessage(data)};
		const known = this.#peers.get(hello.id);
		const error = identityMismatch(this.#options.identity, hello, this.#options.logVersion());
		if (error) return {error};
		if (!known && hello.id < this.#nextId) return {error: unknownPeer(hello.id)};
		const handshake: Handshake = {
			...this.#options.identity,
			version: hello.version,
			role: 'replica',
			server: this.#options.id,
			serverNonce: nonce,
			dialer: hello.id,
			dialerNonce: hello.nonce,
		};
		const isProven = isValidProof(hello.proof, this.#options.secret, 'dialer', {
			...handshake,
			storage: hello,
		});
		if (!isProven) return {error: invalidProof};
		const peer = known ?? this.#meet(hello);
		return peer.connection.isWithOther(hello.run) ? {error: otherProcess(peer.id)} : {peer, hello, handshake};
	}

	#addReceiver(peer: Peer<Message>, receiver: Receiver) {
		const previous = peer.receiver;
		peer.receiver = receiver;
		// The end of the old connection may not be noticed yet. Only one of the two may receive.
		if (previous) closeSocket(previous.socket, 0);
		this.#options.onIdentified?.(receiver.socket.request.socket);
		void receiver.socket.join(['replicas', `replica:${peer.id}`]);
		receiver.socket.emit('peerReport', this.#report);
		for (const event of this.#options.otherEvents?.greeting() ?? [])
			(receiver.socket as Socket).emit(...event);
		peer.wasConnected = true;
		peer.connection.retryNow();
	}

	#removeReceiver(peer: Peer<Message>) {
		peer.receiver = undefined;
		if (this.#isClosed) return;
		peer.connection.retryNow();
		this.#reportIfDisconnected(peer);
	}

	#onConnectionChange(peer: Peer<Message>) {
		if (this.#isClosed) return;
		if (this.#untried.delete(peer) && this.#untried.size === 0) this.#allTried.resolve();
		if (peer.connection.isConnected) this.#onConnected(peer);
		else {
			this.#expectConnection(peer);
			this.#options.otherEvents?.onGone(peer.id);
		}

		this.#options.onConnectionChange?.();
		this.#reportIfDisconnected(peer);
	}

	#onConnected(peer: Peer<Message>) {
		peer.wasConnected = true;
		clearTimeout(peer.absenceTimer);
		peer.absenceTimer = undefined;
		if (peer.loggedErrors.size > 0) this.#options.log?.(`${peer.name} is connected`);
		peer.loggedErrors.clear();
	}

	/** Logs later that the peer is away, unless the log already says what is wrong with it. */
	#expectConnection(peer: Peer<Message>) {
		peer.absenceTimer ??= setTimeout(() => {
			const text = `cannot be reached: ${peer.connection.problem}`;
			if (peer.loggedErrors.size === 0) this.#logError(peer, {kind: 'absent', text});
		}, absenceMs).unref();
	}

	#reportIfDisconnected(peer: Peer<Message>) {
		const {receiver, connection, wasConnected} = peer;
		if (!wasConnected || receiver !== undefined || connection.isConnected || !connection.isRefused) return;
		peer.wasConnected = false;
		this.#options.onDisconnected(peer.id);
	}

	#logError({loggedErrors, name}: Peer<Message>, {kind, text}: HandshakeError) {
		if (this.#isClosed || loggedErrors.has(kind)) return;
		loggedErrors.add(kind);
		this.#options.log?.(`${name} ${text}`, 'warn', {kind, text, peer: name});
	}
}

const nameOf = ({id, host, port}: ReplicaAddress) => `replica ${id} at ${host}:${port}`;

/** Closes a connection, at once or when the last events had time to arrive. */
function closeSocket(socket: PeerSocket, afterMs: number) {
	const {socket: tcp} = socket.request;
	socket.disconnect(true);
	if (afterMs === 0) tcp.destroy();
	else destroyAfter(tcp, afterMs);
}

const destroyAfter = (tcp: PeerSocket['request']['socket'], afterMs: number) =>
	void setTimeout(() => tcp.destroy(), afterMs).unref();
