import {noAnswer} from '../../common/sockets/address.ts';
import {describeStall} from '../../common/sockets/connect-steps.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {type Cancel, type Clock, type Environment, randomId} from '../environment.ts';
import type {JournalLengths} from '../journal/journal-lengths.ts';
import type {Guard} from '../state-machine.ts';
import {type Handshake, isValidProof, type Prover, proofOf} from '../wire/authentication.ts';
import type {DialError, OutgoingConnection, PeerAddress} from '../wire/network.ts';
import type {PacketCodec} from '../wire/packet-codec.ts';
import type {ClusterIdentity, Founding, PeerHello, PeerReport, StorageClaim} from '../wire/peer-events.ts';
import type {LogVersion} from '../wire/versions.ts';
import type {HandshakeError} from './handshake.ts';
import {
	decodePeerChallenge,
	decodePeerReport,
	decodePeerWelcome,
	foundingMismatch,
	identityMismatch,
	idMismatch,
	invalidProof,
	malformedMessage,
	notAPeer,
	olderCopy,
} from './handshake.ts';

/** The time allowed for each step of connecting. A slower lookup continues, and serves the next attempt. */
const stepTimeoutMs = 5000;
/** Reconnect backoff: the first retry is immediate, then the delay doubles, with up to 50% jitter. */
const minReconnectMs = 20;
const maxReconnectMs = 500;
/** Only a connection that has lasted this long resets the backoff. */
const stableConnectionMs = 100;
/** How long a silent peer still counts as alive. After that, it may have lost power. */
const aliveMs = 2000;
/**
 * A connection is closed after 10 s without a byte; peers report at least every 5 s. The silence is counted
 * in checks, so that a pause of this process does not close it.
 */
const silenceCheckMs = 2500;
const maxSilentChecks = 4;
/** The connection is closed after this many malformed events. */
const maxProtocolErrors = 3;

/** The options that all connections of a replica share. */
export type ConnectionOptions<Message> = {
	readonly environment: Omit<Environment, 'disk'>;
	readonly cluster: ClusterIdentity;
	readonly secret: Buffer;
	/** The protocol version of this program, and the one that the log requires. */
	readonly version: number;
	logVersion(): LogVersion;
	/** See `Protocol.oldestVersion`. */
	readonly oldestVersion?: number | undefined;
	founding(): Founding;
	readonly packets: PacketCodec<Message>;
	readonly journalLengths: Pick<JournalLengths, 'of' | 'isCurrent' | 'snapshot' | 'update'>;
	onMessages(from: ReplicaId, messages: readonly Message[]): void;
	onReport(peer: ReplicaId, report: PeerReport): void;
	/** Called when a peer proves that this replica's storage is an older copy, which must not vote. */
	onStorageLost(peer: ReplicaId): void;
	/** Called when a peer proves that the cluster has released this replica. */
	onReleased(): void;
};

/** The two ends of one connection, and the callbacks of its owner. */
type Link = {
	readonly peer: PeerAddress;
	readonly self: PeerAddress;
	storage(): StorageClaim;
	/** Handles an event that is not part of the library's protocol. Returns false if it is malformed. */
	onOtherEvent(event: unknown, data: unknown): boolean;
	/** Called whenever data arrives from the authenticated peer. */
	onBytes(count: number): void;
	/** Called when `isConnected` or `isRefused` may have changed. */
	onChange(): void;
	/** Called when the handshake has failed for a reason that an operator has to fix. */
	onProblem(problem: HandshakeError): void;
};

/** A connected peer's storage, and the protocol version that it uses with this replica. */
export type Sender = StorageClaim & {readonly version: number};

/**
 * Receives one peer's messages over a connection to its server, and reconnects whenever the connection
 * breaks. Only the hello is sent in this direction, so nothing queues up while the peer is down.
 */
export class PeerConnection<Message> {
	/** True if the last attempt was refused, which means that the peer's process has ended. */
	isRefused = false;
	/** The reason why the last connection attempt failed. */
	problem = noAnswer;
	/** The peer's storage and protocol version; undefined until the peer is authenticated. */
	sender: Sender | undefined;
	/** The peer's process at the last successful handshake. It is kept when the connection closes. */
	lastRun: string | undefined;
	/** The state machine version that the peer has reported on this connection; undefined until it has. */
	supportedVersion: number | undefined;

	readonly #options: ConnectionOptions<Message>;
	readonly #link: Link;
	readonly #clock: Clock;
	#connection: OutgoingConnection | undefined;
	/** The handshake in progress; undefined until the challenge has arrived. */
	#handshake: Handshake | undefined;
	/** Cancels the pending timer: the handshake deadline, the next check for silence, or the next reconnect. */
	#cancelTimer: Cancel | undefined;
	/** The founding that the peer has last reported on this connection. */
	#founding: Founding = null;
	#attempts = 0;
	#protocolErrors = 0;
	#connectedAtMs = 0;
	#heardAtMs = 0;
	#silentChecks = 0;
	#isClosed = false;

	constructor(options: ConnectionOptions<Message>, link: Link) {
		this.#options = options;
		this.#link = link;
		this.#clock = options.environment.clock;
	}

	get isConnected(): boolean {
		return this.sender !== undefined;
	}

	/** Returns whether the peer is connected and still sending from a process other than `run`. */
	isConnectedToOtherRun(run: string): boolean {
		const isAlive = this.#clock.now() - this.#heardAtMs < aliveMs;
		return this.sender !== undefined && this.sender.run !== run && isAlive;
	}

	/** Skips the backoff, because the peer appears to be reachable. */
	retryNow(): void {
		if (this.#isClosed || this.#connection !== undefined || this.#cancelTimer === undefined) return;
		this.isRefused = false;
		this.dial();
	}

	close(): void {
		this.#isClosed = true;
		this.#hangUp();
	}

	dial(): void {
		const {environment, version} = this.#options;
		// Closing a connection may still produce callbacks, which must not affect its successor.
		const ifCurrent: Guard =
			run =>
			(...args) => {
				if (this.#connection === connection) run(...args);
			};
		const connection: OutgoingConnection = environment.network.dial(this.#link.peer, version, {
			onStep: ifCurrent(step => this.#startDeadline(describeStall(step))),
			onOpen: ifCurrent(() => {
				this.isRefused = false;
			}),
			onBytes: ifCurrent(count => this.#onBytes(count)),
			onEvent: ifCurrent((event, data) => this.#onEvent(event, data)),
			onError: ifCurrent(error => this.#onError(error)),
			onClose: ifCurrent(() => this.#reconnect()),
		});
		this.#connection = connection;
		this.#handshake = undefined;
		this.#founding = null;
		this.#protocolErrors = 0;
		this.#startDeadline(noAnswer);
	}

	#startDeadline(problem: string): void {
		this.#cancelTimer?.();
		this.#cancelTimer = this.#clock.schedule(() => {
			this.problem = problem;
			this.#reconnect();
		}, stepTimeoutMs);
	}

	#onError({kind, text}: DialError): void {
		if (kind === 'malformed') {
			this.#fail(notAPeer);
			return;
		}

		this.isRefused = kind === 'refused';
		this.problem = text;
		if (kind === 'certificate') this.#fail({kind, text});
		else this.#reconnect();
	}

	#onBytes(count: number): void {
		if (!this.isConnected) return;
		this.#heardAtMs = this.#clock.now();
		this.#silentChecks = 0;
		this.#link.onBytes(count);
	}

	#checkForSilence(): void {
		if (this.#silentChecks++ < maxSilentChecks)
			this.#cancelTimer = this.#clock.schedule(() => this.#checkForSilence(), silenceCheckMs);
		else this.#reconnect();
	}

	#onEvent(event: unknown, data: unknown): void {
		const handshake = this.#handshake;
		if (this.sender) {
			if (!this.#receive(this.sender, event, data) && ++this.#protocolErrors >= maxProtocolErrors)
				this.#fail(notAPeer);
		} else if (event === 'challenge' && !handshake) this.#onChallenge(data);
		else if (event === 'welcome' && handshake) this.#onWelcome(handshake, data);
		else if (event === 'storageLost' && handshake) this.#onStorageLost(handshake, data);
		else if (event === 'released' && handshake) this.#onReleased(handshake, data);
		else if (event === 'refused')
			this.#fail({kind: 'refused', text: `refuses this replica: it ${printable(data)}`});
		else this.#fail(malformedMessage(data, this.#options));
	}

	/** Handles an event of the authenticated peer. Returns false if it is malformed. */
	#receive(sender: Sender, event: unknown, data: unknown): boolean {
		const {journalLengths, onMessages, onReport, packets} = this.#options;
		const {id} = this.#link.peer;
		const report = event === 'peerReport' ? decodePeerReport(data) : undefined;
		if (report) this.#founding = report.founding;
		// Checked at every event, because either end may have got its first slot since the handshake.
		const mismatch = foundingMismatch(this.#options.founding(), this.#founding);
		if (mismatch) {
			this.#fail(mismatch);
			return true;
		}

		if (event === 'message') {
			const messages = packets.decode(data);
			if (messages) onMessages(id, messages);
			return messages !== undefined;
		}

		if (event !== 'peerReport') return this.#link.onOtherEvent(event, data);
		if (!report) return false;
		journalLengths.update({storageId: sender.storageId, durableRecords: report.durableRecords});
		this.supportedVersion = report.supportedVersion;
		onReport(id, report);
		return true;
	}

	#onChallenge(data: unknown): void {
		const {cluster, secret} = this.#options;
		const handshake = this.#createHandshake(data);
		if ('kind' in handshake) {
			this.#fail(handshake);
			return;
		}

		this.#handshake = handshake;
		const {id, host, port} = this.#link.self;
		const storage = this.#link.storage();
		this.#connection!.send('hello', {
			role: 'replica',
			version: handshake.version,
			...cluster,
			id,
			host,
			port,
			founding: this.#options.founding(),
			...storage,
			nonce: handshake.dialerNonce,
			proof: proofOf(secret, 'dialer', {...handshake, storage}),
		} satisfies PeerHello);
	}

	#createHandshake(data: unknown): Handshake | HandshakeError {
		const options = this.#options;
		const {peer, self} = this.#link;
		const challenge = decodePeerChallenge(data);
		if (challenge === undefined) return malformedMessage(data, options);
		const mismatch = identityMismatch(options, challenge);
		if (mismatch) return mismatch;
		if (challenge.id !== peer.id) return idMismatch(peer.id, challenge.id);
		return {
			...options.cluster,
			version: challenge.version,
			role: 'replica',
			server: challenge.id,
			serverNonce: challenge.nonce,
			dialer: self.id,
			dialerNonce: randomId(options.environment),
		};
	}

	#onWelcome(handshake: Handshake, data: unknown): void {
		const {journalLengths} = this.#options;
		const storage = this.#verifyClaim('server', handshake, data);
		if (storage === undefined) this.#fail(invalidProof);
		else if (!journalLengths.isCurrent(storage)) this.#fail(olderCopy(this.#link.peer.id));
		else {
			this.#cancelTimer?.();
			journalLengths.update(storage);
			this.sender = {...storage, version: handshake.version};
			this.lastRun = storage.run;
			this.#connectedAtMs = this.#clock.now();
			this.#heardAtMs = this.#connectedAtMs;
			this.#silentChecks = 0;
			this.#checkForSilence();
			this.#link.onChange();
		}
	}

	#onStorageLost(handshake: Handshake, data: unknown): void {
		const known = this.#verifyClaim('witness', handshake, data);
		const own = this.#link.storage();
		const isProven = known?.storageId === own.storageId && known.durableRecords > own.durableRecords + 1;
		this.#fail(isProven ? ownStorageLost : invalidProof);
		if (isProven) this.#options.onStorageLost(this.#link.peer.id);
	}

	#onReleased(handshake: Handshake, data: unknown): void {
		if (this.#verifyClaim('releaser', handshake, data) === undefined) this.#fail(invalidProof);
		else {
			this.#reconnect(maxReconnectMs);
			this.#options.onReleased();
		}
	}

	/** Returns the storage claim if the server is the expected peer and its proof is valid. */
	#verifyClaim(prover: Prover, handshake: Handshake, data: unknown): StorageClaim | undefined {
		const welcome = decodePeerWelcome(data);
		if (welcome?.id !== this.#link.peer.id) return undefined;
		const {storageId, durableRecords, run, proof} = welcome;
		const storage = {storageId, durableRecords, run};
		return isValidProof(proof, this.#options.secret, prover, {...handshake, storage}) ? storage : undefined;
	}

	/**
	 * Reports a failed handshake and reconnects with the maximum backoff, because a quick retry would fail too.
	 */
	#fail(problem: HandshakeError): void {
		this.#reconnect(maxReconnectMs);
		this.#link.onProblem(problem);
	}

	#reconnect(minDelayMs = 0): void {
		if (this.isConnected && this.#clock.now() - this.#connectedAtMs >= stableConnectionMs) this.#attempts = 0;
		this.#hangUp();
		const backoffMs = this.#attempts === 0 ? 0 : minReconnectMs * 2 ** (this.#attempts - 1);
		const delayMs = Math.max(minDelayMs, Math.min(backoffMs, maxReconnectMs));
		this.#attempts++;
		if (delayMs === 0) this.dial();
		else {
			const jitter = 1 - this.#options.environment.random() / 2;
			this.#cancelTimer = this.#clock.schedule(() => this.dial(), delayMs * jitter);
		}

		this.#link.onChange();
	}

	#hangUp(): void {
		const connection = this.#connection;
		this.#cancelTimer?.();
		this.#connection = undefined;
		this.sender = undefined;
		this.supportedVersion = undefined;
		connection?.close();
	}
}

const ownStorageLost: HandshakeError = {
	kind: 'ownStorage',
	text: 'has proved that this replica runs on an older copy of its storage',
};

/** Sanitizes text from an unauthenticated server for the log. */
const printable = (data: unknown): string =>
	typeof data === 'string' ? data.slice(0, 200).replaceAll(/[^\x20-\x7e]/g, '?') : 'gives no reason';
