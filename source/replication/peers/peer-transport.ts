import type {Logger} from '../../common/logger.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {type Cancel, randomId} from '../environment.ts';
import type {KnownLengths} from '../journal/journal-lengths.ts';
import type {ReplicaSet} from '../state-machine.ts';
import {type Handshake, isValidProof, type Prover, proofOf} from '../wire/authentication.ts';
import type {ConnectionListener, IncomingConnection, PeerAddress} from '../wire/network.ts';
import type {
	Founding,
	PeerChallenge,
	PeerHello,
	PeerReport,
	PeerWelcome,
	ReportedTimings,
	StorageClaim,
} from '../wire/peer-events.ts';
import {negotiateVersions} from '../wire/versions.ts';
import type {HandshakeError} from './handshake.ts';
import {
	decodePeerHello,
	duplicateReplica,
	foundingMismatch,
	helloTimedOut,
	identityMismatch,
	invalidProof,
	malformedMessage,
	olderCopy,
	ownId,
} from './handshake.ts';
import {type ConnectionOptions, PeerConnection, type Sender} from './peer-connection.ts';
import type {Transport} from './transport.ts';

/** The time allowed for an incoming connection to send a valid hello. */
const handshakeTimeoutMs = 5000;
/** A peer that is unreachable for longer than this is reported. A normal restart is faster. */
const absenceMs = 10_000;
/** An authenticated dialer is disconnected after this many unexpected events. */
const maxProtocolErrors = 3;

/** Another replica, with the connection on which it sends and the one on which it receives. */
type Peer<Message> = {
	readonly id: ReplicaId;
	/** The peer's id and address, for log lines. */
	readonly name: string;
	readonly connection: PeerConnection<Message>;
	receiver: IncomingConnection | undefined;
	/** True if the peer has been authenticated since it was last reported as disconnected. */
	wasConnected: boolean;
	/** Cancels the timer that reports the peer as absent. Set while the peer is disconnected. */
	cancelAbsenceTimer: Cancel | undefined;
	/** The kinds of problems reported since the peer was last connected. */
	readonly reportedProblems: Set<HandshakeError['kind']>;
};

type AuthenticatedHello = {readonly hello: PeerHello; readonly handshake: Handshake};

type Replicas = Pick<ReplicaSet, 'peers' | 'nextId'>;

/** Events that an application exchanges between replicas without replicating them. */
export type SideChannel = {
	/** Returns the events to send to a peer that has just connected. */
	greeting(peer: ReplicaId): ReadonlyArray<readonly [event: string, data: unknown]>;
	/** Returns false if the event is unknown, or if its untrusted data is malformed. */
	receive(peer: ReplicaId, event: unknown, data: unknown): boolean;
	/** Called when the peer is no longer connected. */
	onGone(peer: ReplicaId): void;
};

type PeerTransportOptions<Message> = ConnectionOptions<Message> & {
	readonly id: ReplicaId;
	readonly storageId: string;
	/** The initial replica addresses, including this replica's own. */
	readonly peers: readonly PeerAddress[];
	/** See `Versioning.supportedVersion`. */
	readonly supportedVersion: number;
	/** See `Network.listen`. */
	readonly maxBurstBytes: number;
	/** Returns the number of durable records in this replica's journal. */
	durableRecords(): number;
	/** Returns the timings for a report that is sent now. */
	timings(): ReportedTimings;
	/** Called when data arrives from a running, authenticated peer, before any event that it completes. */
	onBytes(peer: ReplicaId, count: number): void;
	/** Called when an event for the side channel has arrived. */
	onSideEvent(peer: ReplicaId): void;
	/** Called when a peer's process has exited: both connections are closed, and a new one is refused. */
	onDisconnected(peer: ReplicaId): void;
	/** See `ReplicaSetup.onPeerProblem`. */
	onProblem(peer: string, problem: HandshakeError): void;
	readonly onRefused?: ((address: string, problem: HandshakeError) => void) | undefined;
	readonly log: Logger;
};

/**
 * The transport between replicas. Each replica runs a server and dials all the others. It sends to the rooms
 * of its own server, which peers join after the handshake, and receives on the connections that it has
 * dialed.
 *
 * Nothing is queued for a disconnected peer, and a broken connection may lose messages; the protocol
 * tolerates both. Received messages have been validated by the packet codec.
 */
export class PeerTransport<Message> implements Transport<Message> {
	/** Set by an application that exchanges events of its own; see `sendEvent`. */
	sideChannel: SideChannel | undefined;
	readonly #options: PeerTransportOptions<Message>;
	readonly #peers = new Map<ReplicaId, Peer<Message>>();
	/** Peers whose first connection attempt has not ended yet. */
	readonly #untried = new Set<Peer<Message>>();
	readonly #allTried = Promise.withResolvers<void>();
	readonly #run: string;
	readonly #ownAddress: PeerAddress;
	#replicas: Replicas = {peers: [], nextId: 0};
	#freeReserves = 0;
	/** The founding that all connected peers have been told. */
	#reportedFounding: Founding = null;
	#isStarted = false;
	#isClosed = false;

	constructor(options: PeerTransportOptions<Message>) {
		const {environment, id, peers} = options;
		this.#options = options;
		this.#run = randomId(environment);
		this.#ownAddress = peers.find(peer => peer.id === id)!;
		this.introduce(peers);
	}

	/** Resolves when every peer has accepted or refused this replica, or could not be reached. */
	get allTried(): Promise<void> {
		return this.#allTried.promise;
	}

	/** The ids of all peers, whether or not they are connected. */
	get ids(): readonly ReplicaId[] {
		return [...this.#peers.keys()];
	}

	/** Returns the storage and the protocol version of a peer; undefined while it is not connected. */
	senderOf(peer: ReplicaId): Sender | undefined {
		return this.#peers.get(peer)?.connection.sender;
	}

	/** Returns the state machine version that a peer has reported on its current connection, if any. */
	supportedVersionOf(peer: ReplicaId): number | undefined {
		return this.#peers.get(peer)?.connection.supportedVersion;
	}

	listen(): Promise<void> {
		const {environment, founding, maxBurstBytes} = this.#options;
		this.#reportedFounding = founding();
		return environment.network.listen(connection => this.#accept(connection), maxBurstBytes);
	}

	start(): void {
		this.#isStarted = true;
		for (const peer of this.#peers.values()) {
			this.#untried.add(peer);
			this.#dial(peer);
		}

		if (this.#untried.size === 0) this.#allTried.resolve();
	}

	/**
	 * Connects to the replicas that the log names, and disconnects from those that it has released. Peers that
	 * are not in the log yet are kept, because a replica with an outdated log needs them to catch up.
	 */
	setReplicas(replicas: Replicas): void {
		this.#replicas = replicas;
		for (const address of replicas.peers) {
			const known = this.#peers.get(address.id);
			if (address.id === this.#options.id || known?.name === nameOf(address)) continue;
			if (known) this.#removePeer(known);
			this.#addPeer(address);
		}

		for (const peer of this.#peers.values()) if (this.isReleased(peer.id)) this.#removePeer(peer);
	}

	/** Connects to replicas learned from outside the log, skipping those that are already known or released. */
	introduce(addresses: readonly PeerAddress[]): void {
		for (const address of addresses) {
			const {id} = address;
			if (id !== this.#options.id && !this.#peers.has(id) && !this.isReleased(id)) this.#addPeer(address);
		}
	}

	/** Returns true if the log has released this replica. That is permanent, because ids are never reused. */
	isReleased(id: ReplicaId): boolean {
		const {peers, nextId} = this.#replicas;
		return id < nextId && !peers.some(peer => peer.id === id);
	}

	/** Closes all connections, after which no callback is called. Resolves when the sockets are closed. */
	close(): Promise<void> {
		this.#isClosed = true;
		for (const {connection, cancelAbsenceTimer} of this.#peers.values()) {
			connection.close();
			cancelAbsenceTimer?.();
		}

		return this.#options.environment.network.close();
	}

	broadcast(messages: readonly Message[]): void {
		this.#publish('replicas', messages);
	}

	send(to: ReplicaId, messages: readonly Message[]): void {
		this.#publish(`replica:${to}`, messages);
	}

	sendReport(): void {
		this.#reportedFounding = this.#options.founding();
		this.sendEvent('peerReport', this.#report);
	}

	/** Sets the free disk space in this replica's reports, and notifies the peers immediately. */
	setFreeReserves(freeReserves: number): void {
		this.#freeReserves = freeReserves;
		this.sendReport();
	}

	/** Sends an event to the side channel of one peer, or by default of all. */
	sendEvent(event: string, data: unknown, to?: ReplicaId): void {
		this.#options.environment.network.publish(to === undefined ? 'replicas' : `replica:${to}`, event, data);
	}

	get #storage(): StorageClaim {
		const {storageId, durableRecords} = this.#options;
		return {storageId, durableRecords: durableRecords(), run: this.#run};
	}

	get #report(): PeerReport {
		const {durableRecords, environment, founding, supportedVersion, timings} = this.#options;
		return {
			durableRecords: durableRecords(),
			freeReserves: this.#freeReserves,
			time: environment.clock.time(),
			supportedVersion,
			founding: founding(),
			timings: timings(),
		};
	}

	#schedule(run: () => void, ms: number): Cancel {
		return this.#options.environment.clock.schedule(() => this.#isClosed || run(), ms);
	}

	#publish(room: string, messages: readonly Message[]): void {
		if (messages.length === 0) return;
		const {environment, founding, packets} = this.#options;
		// Peers must know which log these messages are about before they receive them.
		if (founding() !== this.#reportedFounding) this.sendReport();
		for (const packet of packets.split(messages))
			environment.network.publish(room, 'message', packets.encode(packet));
	}

	#addPeer(address: PeerAddress): Peer<Message> {
		const options = this.#options;
		const {id} = address;
		const connection = new PeerConnection(options, {
			peer: address,
			self: this.#ownAddress,
			storage: () => this.#storage,
			onOtherEvent: (event, data) => {
				options.onSideEvent(id);
				return this.sideChannel?.receive(id, event, data) ?? false;
			},
			onBytes: count => {
				// The kernel keeps sending what a killed process has left in its buffers, but closes its idle
				// connection.
				if (peer.receiver) options.onBytes(id, count);
			},
			onChange: () => this.#onConnectionChange(peer),
			onProblem: problem => this.#reportProblem(peer, problem),
		});
		const peer: Peer<Message> = {
			id,
			name: nameOf(address),
			connection,
			receiver: undefined,
			wasConnected: false,
			cancelAbsenceTimer: undefined,
			reportedProblems: new Set(),
		};
		this.#peers.set(id, peer);
		if (this.#isStarted) this.#dial(peer);
		return peer;
	}

	#removePeer(peer: Peer<Message>): void {
		this.#peers.delete(peer.id);
		this.#markTried(peer);
		peer.cancelAbsenceTimer?.();
		peer.connection.close();
		peer.receiver?.destroy();
		this.sideChannel?.onGone(peer.id);
	}

	#dial(peer: Peer<Message>): void {
		this.#expectConnection(peer);
		peer.connection.dial();
	}

	/** Runs the server's side of the handshake; see peer-events.ts. */
	#accept(connection: IncomingConnection): ConnectionListener {
		const {cluster, environment, id, journalLengths, onRefused, version} = this.#options;
		const nonce = randomId(environment);
		const lengthsAtChallenge = journalLengths.snapshot();
		const cancelDeadline = this.#schedule(() => {
			onRefused?.(connection.remoteAddress, helloTimedOut(handshakeTimeoutMs));
			connection.destroy();
		}, handshakeTimeoutMs);
		let peer: Peer<Message> | undefined;
		let protocolErrors = 0;
		const chosenVersion = negotiateVersions(version).chooseVersion(connection.version);
		connection.send('challenge', {...cluster, version: chosenVersion, id, nonce} satisfies PeerChallenge);
		return {
			onEvent: (event, data) => {
				if (peer !== undefined) {
					if (++protocolErrors >= maxProtocolErrors) connection.close();
					return;
				}

				const result = this.#authenticate(event === 'hello' ? data : undefined, nonce);
				if ('kind' in result) {
					onRefused?.(connection.remoteAddress, result);
					connection.send('refused', result.text);
				} else peer = this.#answerHello(result, connection, lengthsAtChallenge);
				cancelDeadline();
				if (peer === undefined) connection.close();
			},
			onClose: () => {
				cancelDeadline();
				if (peer?.receiver === connection) this.#removeReceiver(peer);
			},
		};
	}

	/** Authenticates an untrusted hello. Returns it with its handshake, or the reason for refusing it. */
	#authenticate(data: unknown, nonce: string): AuthenticatedHello | HandshakeError {
		const options = this.#options;
		const hello = decodePeerHello(data);
		if (hello === undefined) return malformedMessage(data, options);
		const mismatch = identityMismatch(options, hello);
		if (mismatch) return mismatch;
		if (hello.id === options.id) return ownId(hello.id);
		const handshake: Handshake = {
			...options.cluster,
			version: hello.version,
			role: 'replica',
			server: options.id,
			serverNonce: nonce,
			dialer: hello.id,
			dialerNonce: hello.nonce,
		};
		if (!isValidProof(hello.proof, options.secret, 'dialer', {...handshake, storage: hello}))
			return invalidProof;
		const otherFounding = foundingMismatch(options.founding(), hello.founding);
		if (otherFounding) return otherFounding;
		const isDuplicate = this.#peers.get(hello.id)?.connection.isConnectedToOtherRun(hello.run);
		return isDuplicate ? duplicateReplica(hello.id) : {hello, handshake};
	}

	/**
	 * Admits the dialer and returns it as a peer. If the dialer has been released or runs on an older copy of
	 * its storage, sends it proof of that instead.
	 */
	#answerHello(
		{hello, handshake}: AuthenticatedHello,
		connection: IncomingConnection,
		lengthsAtChallenge: KnownLengths,
	): Peer<Message> | undefined {
		const {id: self, secret, journalLengths} = this.#options;
		const {id, host, port, storageId, run} = hello;
		const answer = (event: string, prover: Prover, storage: StorageClaim) => {
			const proof = proofOf(secret, prover, {...handshake, storage});
			connection.send(event, {id: self, ...storage, proof} satisfies PeerWelcome);
		};
		if (this.isReleased(id)) {
			answer('released', 'releaser', this.#storage);
			return undefined;
		}

		// An unknown dialer joined while this replica was down, and may be the only one that still has the log.
		const peer = this.#peers.get(id) ?? this.#addPeer({...this.#ownAddress, id, host, port});
		// The dialer's reports travel on the other connection, and may have overtaken its hello. So what the same
		// process has reported since the challenge is no evidence against it.
		const known = peer.connection.lastRun === run ? lengthsAtChallenge : undefined;
		if (!journalLengths.isCurrent(hello, known)) {
			answer('storageLost', 'witness', {storageId, durableRecords: journalLengths.of(storageId), run});
			this.#reportProblem(peer, olderCopy(id));
			return undefined;
		}

		answer('welcome', 'server', this.#storage);
		this.#addReceiver(peer, connection);
		return peer;
	}

	#addReceiver(peer: Peer<Message>, receiver: IncomingConnection): void {
		const previous = peer.receiver;
		peer.receiver = receiver;
		// Only one incoming connection is allowed per peer, and the old one may be dead but not yet closed.
		previous?.destroy();
		receiver.admit(['replicas', `replica:${peer.id}`]);
		receiver.send('peerReport', this.#report);
		for (const [event, data] of this.sideChannel?.greeting(peer.id) ?? []) receiver.send(event, data);
		peer.wasConnected = true;
		peer.connection.retryNow();
	}

	#removeReceiver(peer: Peer<Message>): void {
		peer.receiver = undefined;
		if (this.#isClosed || this.#peers.get(peer.id) !== peer) return;
		peer.connection.retryNow();
		this.#reportIfDisconnected(peer);
	}

	#onConnectionChange(peer: Peer<Message>): void {
		if (this.#isClosed) return;
		this.#markTried(peer);
		if (peer.connection.isConnected) this.#onConnected(peer);
		else {
			this.#expectConnection(peer);
			this.sideChannel?.onGone(peer.id);
		}

		this.#reportIfDisconnected(peer);
	}

	#markTried(peer: Peer<Message>): void {
		if (this.#untried.delete(peer) && this.#untried.size === 0) this.#allTried.resolve();
	}

	#onConnected(peer: Peer<Message>): void {
		peer.wasConnected = true;
		peer.cancelAbsenceTimer?.();
		peer.cancelAbsenceTimer = undefined;
		if (peer.reportedProblems.size > 0) this.#options.log(`${peer.name} is connected`);
		peer.reportedProblems.clear();
	}

	/** Reports the peer as absent after `absenceMs`, unless another problem with it has been reported. */
	#expectConnection(peer: Peer<Message>): void {
		peer.cancelAbsenceTimer ??= this.#schedule(() => {
			const text = `cannot be reached: ${peer.connection.problem}`;
			if (peer.reportedProblems.size === 0) this.#reportProblem(peer, {kind: 'absent', text});
		}, absenceMs);
	}

	#reportIfDisconnected(peer: Peer<Message>): void {
		const {receiver, connection, wasConnected} = peer;
		if (!wasConnected || receiver !== undefined || connection.isConnected || !connection.isRefused) return;
		peer.wasConnected = false;
		this.#options.onDisconnected(peer.id);
	}

	#reportProblem({reportedProblems, name}: Peer<Message>, problem: HandshakeError): void {
		if (this.#isClosed || reportedProblems.has(problem.kind)) return;
		reportedProblems.add(problem.kind);
		this.#options.onProblem(name, problem);
	}
}

const nameOf = ({id, host, port}: PeerAddress): string => `replica ${id} at ${host}:${port}`;
