import type {Socket} from 'socket.io-client';
import type {ReplicaAddress} from '../../chat/cluster.ts';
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
import {noAnswer} from '../../common/sockets/address.ts';
import {causeOf, certificateProblem, describeDialError, dial} from '../../common/sockets/dial.ts';
import {filterFrames} from '../../common/sockets/frame-filter.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {type Handshake, isValidProof, proofOf} from '../wire/authentication.ts';
import type {PacketCodec} from '../wire/packet-codec.ts';
import {
	decodePeerChallenge,
	decodePeerReport,
	decodePeerWelcome,
	type HandshakeError,
	identityMismatch,
	idMismatch,
	invalidProof,
	type JournalLengths,
	malformedMessage,
	olderCopy,
} from './handshake.ts';

/** From the dial to the welcome. */
const handshakeTimeoutMs = 5000;
/** Delays between attempts: none at first, then doubling. Up to half of each is randomly taken off. */
const minReconnectMs = 20;
const maxReconnectMs = 500;
/** Only a connection that lasted this long resets the delay. */
const stableConnectionMs = 100;
/** Peers report once a second. One that has sent nothing for this long may have lost its power. */
const aliveMs = 2000;
/** Malformed packets before the connection is closed. */
const maxProtocolErrors = 3;

type PeerSocket = Socket<ServerToPeer, PeerToServer>;

/** What replicas tell each other besides the messages of the protocol. */
export type OtherEvents = {
	/** For a peer that has connected. */
	greeting(): ReadonlyArray<readonly [event: string, data: unknown]>;
	/** Returns false if this is no such event, or if its data, which is untrusted, is malformed. */
	receive(peer: ReplicaId, event: unknown, data: unknown): boolean;
	/** The peer is not connected. */
	onGone(peer: ReplicaId): void;
};

type PeerConnectionOptions<Message> = {
	readonly packets: PacketCodec<Message>;
	readonly peer: ReplicaAddress;
	readonly self: ReplicaId;
	/** Where this replica is reached. */
	readonly address: Pick<ReplicaAddress, 'host' | 'port'>;
	readonly identity: ClusterIdentity;
	logVersion(): LogVersion;
	storage(): StorageClaim;
	readonly secret: Buffer;
	readonly journalLengths: JournalLengths;
	/** The peer has proved that it knows more of this storage than there is now. */
	onStorageLost(): void;
	onMessages(messages: readonly Message[]): void;
	/** Whether the peer's disk has free space; called for every report. */
	onReport(report: PeerReport): void;
	readonly otherEvents?: OtherEvents | undefined;
	/** `isConnected` or `isRefused` changed. */
	onChange(): void;
	/** The handshake failed for a reason that an administrator has to remove. */
	onHandshakeError(error: HandshakeError): void;
};

/** The storage of a peer, and the version of the protocol that it uses with this replica. */
export type Sender = StorageClaim & {readonly version: number};

/**
 * Receives the messages of one peer: a connection to its server, redialed whenever it breaks. Only `hello` is
 * sent on it, so nothing queues up while the peer is away.
 */
export class PeerConnection<Message> {
	/** The peer is authenticated, and its messages are received. */
	isConnected = false;
	/** The connection was refused: the process of the peer has ended. */
	isRefused = false;
	/** Why the last attempt to connect has failed. */
	problem = noAnswer;

	readonly #options: PeerConnectionOptions<Message>;
	#sender: Sender | undefined;
	/** When the peer has last sent something. */
	#heardAtMs = 0;
	#socket: PeerSocket | undefined;
	/** Deadline of the handshake while connecting; otherwise the next attempt. */
	#timer: NodeJS.Timeout | undefined;
	#attempts = 0;
	#connectedAt = 0;
	#isClosed = false;

	constructor(options: PeerConnectionOptions<Message>) {
		this.#options = options;
	}

	/** Undefined while the peer is not connected. */
	get sender(): Sender | undefined {
		return this.isConnected ? this.#sender : undefined;
	}

	/** Whether another process than this one is connected, and sends messages. */
	isWithOther(run: string): boolean {
		const isAlive = performance.now() - this.#heardAtMs < aliveMs;
		return this.sender !== undefined && this.sender.run !== run && isAlive;
	}

	start() {
		this.#dial();
	}

	/** Skips the delay before the next attempt, because the peer seems to be reachable. */
	retryNow() {
		if (this.#isClosed || this.#socket !== undefined || this.#timer === undefined) return;
		this.isRefused = false;
		this.#dial();
	}

	close() {
		this.#isClosed = true;
		clearTimeout(this.#timer);
		const socket = this.#socket;
		this.#socket = undefined;
		this.isConnected = false;
		socket?.disconnect();
	}

	#dial() {
		const socket: PeerSocket = dial(this.#options.peer, paths.peers);
		this.#socket = socket;
		clearTimeout(this.#timer);
		this.#timer = setTimeout(() => {
			this.problem = noAnswer;
			this.#disconnect(socket);
		}, handshakeTimeoutMs);
		socket.on('connect', () => {
			this.isRefused = false;
		});
		socket.on('connect_error', error => {
			if (this.#socket === socket) this.isRefused = isConnectionRefused(error);
			this.problem = describeDialError(error);
			const text = certificateProblem(causeOf(error)?.code);
			if (text === undefined) this.#disconnect(socket);
			else this.#fail(socket, {kind: 'certificate', text});
		});
		socket.on('disconnect', () => this.#disconnect(socket));
		filterFrames(socket, () => this.#fail(socket, malformedMessage(undefined)));
		this.#listen(socket);
	}

	/** Handles all events in one place, whatever their names. */
	#listen(socket: PeerSocket) {
		let handshake: Handshake | undefined;
		let protocolErrors = 0;
		socket.onAny((event: unknown, ...args: unknown[]) => {
			if (this.#socket !== socket) return;
			const data = args.length === 1 ? args[0] : undefined;
			if (this.isConnected) {
				this.#heardAtMs = performance.now();
				if (!this.#onEvent(event, data) && ++protocolErrors >= maxProtocolErrors)
					this.#fail(socket, malformedMessage(undefined));
			} else if (event === 'challenge' && handshake === undefined) {
				const result = this.#createHandshake(data);
				if ('kind' in result) return this.#fail(socket, result);
				handshake = result;
				this.#sendHello(socket, result);
			} else if (event === 'welcome' && handshake !== undefined) {
				const peerStorage = this.#verifyStorageProof('server', handshake, data);
				if (peerStorage === undefined) return this.#fail(socket, invalidProof);
				if (this.#options.journalLengths.isCurrent(peerStorage)) this.#onConnected(peerStorage, handshake);
				else this.#fail(socket, olderCopy(this.#options.peer.id));
			} else if (event === 'storageLost' && handshake !== undefined) {
				const peerStorage = this.#verifyStorageProof('witness', handshake, data);
				const ownStorage = this.#options.storage();
				const isProven =
					peerStorage?.storageId === ownStorage.storageId &&
					peerStorage.durableRecords > ownStorage.durableRecords + 1;
				this.#fail(socket, isProven ? ownStorageLost : invalidProof);
				if (isProven) this.#options.onStorageLost();
			} else if (event === 'refused') {
				this.#fail(socket, {kind: 'refused', text: `refuses this replica: it ${printable(data)}`});
			} else {
				this.#fail(socket, malformedMessage(data));
			}
		});
	}

	/** Handles an event of a connected peer. Returns false if it is malformed. */
	#onEvent(event: unknown, data: unknown): boolean {
		const {packets, onMessages, otherEvents, peer} = this.#options;
		const messages = event === 'message' ? packets.decode(data) : undefined;
		const report = event === 'peerReport' ? decodePeerReport(data) : undefined;
		if (messages) onMessages(messages);
		if (report) this.#onPeerReport(report);
		return Boolean(messages ?? report ?? otherEvents?.receive(peer.id, event, data));
	}

	#sendHello(socket: PeerSocket, handshake: Handshake) {
		const {host, port} = this.#options.address;
		const storage = this.#options.storage();
		socket.emit('hello', {
			role: 'replica',
			version: handshake.version,
			...this.#options.identity,
			id: this.#options.self,
			host,
			port,
			...storage,
			nonce: handshake.dialerNonce,
			proof: proofOf(this.#options.secret, 'dialer', {...handshake, storage}),
		});
	}

	/** The storage that the server names, if the server is the expected peer and its proof is valid. */
	#verifyStorageProof(
		prover: 'server' | 'witness',
		handshake: Handshake,
		data: unknown,
	): StorageClaim | undefined {
		const welcome = decodePeerWelcome(data);
		if (welcome?.id !== this.#options.peer.id) return undefined;
		const {storageId, durableRecords, run, proof} = welcome;
		const storage = {storageId, durableRecords, run};
		return isValidProof(proof, this.#options.secret, prover, {...handshake, storage}) ? storage : undefined;
	}

	#createHandshake(data: unknown): Handshake | HandshakeError {
		const challenge = decodePeerChallenge(data);
		if (challenge === undefined) return malformedMessage(data);
		const error = identityMismatch(this.#options.identity, challenge, this.#options.logVersion());
		if (error) return error;
		if (challenge.id !== this.#options.peer.id) return idMismatch(this.#options.peer.id, challenge.id);
		return {
			...this.#options.identity,
			version: challenge.version,
			role: 'replica',
			server: challenge.id,
			serverNonce: challenge.nonce,
			dialer: this.#options.self,
			dialerNonce: newNonce(),
		};
	}

	#onConnected(peerStorage: StorageClaim, {version}: Handshake) {
		clearTimeout(this.#timer);
		this.#sender = {...peerStorage, version};
		this.#updateKnownPeer(peerStorage.durableRecords);
		this.isConnected = true;
		this.#connectedAt = performance.now();
		this.#heardAtMs = this.#connectedAt;
		this.#options.onChange();
	}

	#onPeerReport(report: PeerReport) {
		this.#updateKnownPeer(report.durableRecords);
		this.#options.onReport(report);
	}

	#updateKnownPeer(durableRecords: number) {
		if (this.#sender) this.#options.journalLengths.update({...this.#sender, durableRecords});
	}

	/** Waits for the longest delay, because the cause will not go away by itself. */
	#fail(socket: PeerSocket, error: HandshakeError) {
		if (this.#socket !== socket) return;
		this.#disconnect(socket, maxReconnectMs);
		this.#options.onHandshakeError(error);
	}

	#disconnect(socket: PeerSocket, minDelayMs = 0) {
		if (this.#socket !== socket) return;
		clearTimeout(this.#timer);
		this.#socket = undefined;
		socket.disconnect();
		if (this.isConnected && performance.now() - this.#connectedAt >= stableConnectionMs) this.#attempts = 0;
		this.isConnected = false;
		this.#scheduleReconnect(minDelayMs);
		this.#options.onChange();
	}

	#scheduleReconnect(minDelayMs: number) {
		const backoffMs = this.#attempts === 0 ? 0 : minReconnectMs * 2 ** (this.#attempts - 1);
		const delayMs = Math.max(minDelayMs, Math.min(backoffMs, maxReconnectMs));
		this.#attempts++;
		if (delayMs === 0) this.#dial();
		else this.#timer = setTimeout(() => this.#dial(), delayMs * (1 - Math.random() / 2));
	}
}

const ownStorageLost: HandshakeError = {
	kind: 'storage',
	text: 'knows more of the storage of this replica',
};

function isConnectionRefused(error: unknown): boolean {
	const cause = causeOf(error);
	// A host name with several addresses counts as refused if all of them refuse.
	if (Array.isArray(cause?.errors))
		return cause.errors.every(({code}: {code?: unknown}) => code === 'ECONNREFUSED');
	return cause?.code === 'ECONNREFUSED';
}

/** Text of an unauthenticated server, made safe for the log. */
const printable = (data: unknown): string =>
	typeof data === 'string' ? data.slice(0, 200).replaceAll(/[^\x20-\x7e]/g, '?') : 'gives no reason';
