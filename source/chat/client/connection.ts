import type {Socket} from 'socket.io-client';
import {noAnswer, notEncrypted, otherCertificate} from '../../common/sockets/address.ts';
import {causeOf, describeDialError, dial} from '../../common/sockets/dial.ts';
import {filterFrames} from '../../common/sockets/frame-filter.ts';
import {isValidProof} from '../../replication/index.ts';
import {explainDialProblem} from '../advice.ts';
import type {ReplicaAddress} from '../cluster.ts';
import {challengeHandshake, clusterIdOf} from '../protocol/authentication.ts';
import {
	decodeChallenge,
	decodeCommandResult,
	decodeConfirmResponse,
	decodeEvents,
	decodeHashResponse,
	decodeMessagePage,
	decodePeopleDenied,
	decodeProfile,
	decodeRedactions,
	decodeRefused,
	decodeReplicas,
	decodeResults,
	decodeRooms,
	decodeRoster,
	decodeServiceState,
	decodeStatus,
	decodeWelcome,
} from '../protocol/client-codec.ts';
import {describeDenial, describeDifferentSecret, isDenial} from '../protocol/event-text.ts';
import {
	type Challenge,
	type ClientToServer,
	type Hello,
	paths,
	protocolVersion,
	secretDiffers,
	type Welcome,
} from '../protocol/events.ts';
import {newNonce} from '../protocol/nonce.ts';
import {decodePeople} from '../protocol/presence-codec.ts';
import {decodeReadMarks} from '../protocol/read-marks-codec.ts';
import {decodeReadAnswer} from '../protocol/reading-codec.ts';
import {describeMismatch, isSupported} from '../protocol/versions.ts';
import type {EncodedRequest} from '../state/requests.ts';
import {type ConnectionFailure, notRunning} from './connection-failure.ts';
import {type Credentials, signedPersonOf, unprovenSecret} from './credentials.ts';

/** Decoders for the events that a replica sends after its welcome. */
const decoders = {
	results: decodeResults,
	messages: decodeMessagePage,
	read: decodeReadAnswer,
	people: decodePeople,
	serviceState: decodeServiceState,
	peopleDenied: decodePeopleDenied,
	profile: decodeProfile,
	roster: decodeRoster,
	readMarks: decodeReadMarks,
	rooms: decodeRooms,
	redacted: decodeRedactions,
	replicas: decodeReplicas,
	status: decodeStatus,
	events: decodeEvents,
	hash: decodeHashResponse,
	confirmed: decodeConfirmResponse,
	commandResult: decodeCommandResult,
};
type Decoders = typeof decoders;

/** A validated and decoded event from a replica. */
export type ServerEvent = {
	[Name in keyof Decoders]: {readonly name: Name; readonly data: NonNullable<ReturnType<Decoders[Name]>>};
}[keyof Decoders];

const dialFailureKinds: Readonly<Record<string, ConnectionFailure['kind']>> = {
	[noAnswer]: 'noAnswer',
	[otherCertificate]: 'otherCertificate',
	[notEncrypted]: 'notEncrypted',
};

function dialFailureOf(error: unknown): ConnectionFailure {
	if (causeOf(error)?.code === 'ECONNREFUSED') return notRunning;
	const problem = describeDialError(error);
	return {kind: dialFailureKinds[problem] ?? 'other', reason: explainDialProblem(problem)};
}

export type ReplicaConnectionOptions = {
	readonly address: ReplicaAddress;
	/**
	 * The timeout for each step of the handshake: reaching the host, opening the connection, and each reply.
	 */
	readonly connectTimeoutMs: number;
	/**
	 * The cluster secret. Without TLS, the replica must prove that it knows the secret before the hello is
	 * sent.
	 */
	readonly secret?: Buffer | undefined;
	/** Builds the hello that answers the replica's challenge. */
	readonly hello: (challenge: Challenge) => Hello;
	/**
	 * Returns a reason to reject the replica, or undefined. Called after the challenge and again after the
	 * welcome.
	 */
	readonly validateReplica?: (challenge: Challenge, welcome: Welcome | null) => string | undefined;
	readonly onWelcome: (welcome: Welcome) => void;
	readonly onServerEvent: (event: ServerEvent) => void;
	/** Called once when the connection fails or ends, but not after `close`. */
	readonly onClosed: (failure: ConnectionFailure) => void;
};

/** The approximate size limit of one `submit` event, and the estimated JSON overhead per request. */
const maxSubmitBytes = 131_072;
const requestOverheadBytes = 160;

/**
 * Returns the timeout for each handshake step, in milliseconds. It grows with the number of failures, because
 * clients that give up early and redial would keep an overloaded replica overloaded.
 */
export const connectTimeoutAfter = (failures: number): number => Math.min(4000, 1000 * 2 ** failures);

/**
 * The largest frame accepted from a replica. This exceeds what a replica ever queues for a client
 * (`hardBytes`).
 */
const maxFrameBytes = 4_194_304;

/**
 * A single connection to one replica. It never reconnects, and drops events that do not match their schema.
 */
export class ReplicaConnection {
	readonly id: number;
	challenge: Challenge | null = null;
	/** Number of valid events received. */
	eventCount = 0;
	readonly #options: ReplicaConnectionOptions;
	readonly #socket: Socket<Record<string, (value: unknown) => void>, ClientToServer>;
	/**
	 * The secret that the replica must prove it knows. Undefined with TLS, where the certificate authenticates
	 * it.
	 */
	readonly #secret: Buffer | undefined;
	readonly #nonce = newNonce();
	/** The handshake timeout, cleared when the welcome arrives. */
	#timer: NodeJS.Timeout | undefined;
	/** A welcome is ignored until the hello has been sent, because the replica may not be authenticated yet. */
	#hasSentHello = false;
	#state: 'dialing' | 'open' | 'closed' = 'dialing';

	constructor(options: ReplicaConnectionOptions) {
		this.#options = options;
		this.id = options.address.id;
		this.#secret = options.address.certificate === undefined ? options.secret : undefined;
		const nonce = this.#secret && this.#nonce;
		this.#socket = dial(options.address, {
			path: paths.clients,
			// Sending a nonce makes the replica prove in its challenge that it knows the cluster secret.
			query: {version: protocolVersion, ...(nonce && {nonce})},
			maxFrameBytes,
			onReached: () => this.#restartTimer(),
		});
		filterFrames(this.#socket, () => this.fail('sent an invalid frame'));
		this.#restartTimer();
		this.#socket.io.on('open', () => this.#restartTimer());
		this.#socket.on('connect_error', error => {
			const {reason, kind} = dialFailureOf(error);
			this.fail(reason, kind);
		});
		this.#socket.on('disconnect', () => this.fail('connection lost'));
		this.#listen('challenge', decodeChallenge, challenge => this.#onChallenge(challenge));
		this.#listen('welcome', decodeWelcome, welcome => this.#onWelcome(welcome));
		this.#listen('refused', decodeRefused, reason => {
			if (isDenial(reason)) this.fail(describeDenial(reason), 'denied');
			else if (reason === secretDiffers)
				this.fail(`rejected: ${describeDifferentSecret(this.id)}`, 'otherSecret');
			else this.fail(`rejected: ${reason}`);
		});
		for (const [name, decode] of Object.entries(decoders))
			this.#listen<unknown>(name, decode, data => {
				if (this.#state === 'open') options.onServerEvent({name, data} as ServerEvent);
			});
	}

	/**
	 * Attaches sessions to this connection. With `credentials`, they belong to that user instead of the
	 * connection's.
	 */
	attachSessions(secrets: readonly string[], credentials?: Credentials): void {
		const person =
			credentials && signedPersonOf(credentials, this.challenge!, this.#options.address.certificate);
		this.emit('attachSessions', person ? {secrets, person} : {secrets});
	}

	/** Sends requests, split into events of bounded size. */
	submit(rows: ReadonlyArray<EncodedRequest<number>>): void {
		let start = 0;
		let bytes = 0;
		for (const [index, row] of rows.entries()) {
			const size = requestOverheadBytes + (Array.isArray(row) ? 3 * row[4].length : 0);
			if (bytes + size > maxSubmitBytes && index > start) {
				this.emit('submit', rows.slice(start, index));
				start = index;
				bytes = 0;
			}

			bytes += size;
		}

		if (start < rows.length) this.emit('submit', start === 0 ? rows : rows.slice(start));
	}

	/**
	 * Sends an event, and returns whether it was sent. Nothing is buffered while the connection is not open.
	 */
	emit<Name extends Exclude<keyof ClientToServer, 'hello'>>(
		name: Name,
		...values: Parameters<ClientToServer[Name]>
	): boolean {
		if (this.#state !== 'open' || !this.#socket.connected) return false;
		this.#socket.emit(name, ...values);
		return true;
	}

	close(): void {
		this.#state = 'closed';
		clearTimeout(this.#timer);
		this.#socket.disconnect();
	}

	/**
	 * Restarts the handshake timeout. Each step gets the full time, so that high latency alone causes no
	 * failure.
	 */
	#restartTimer(): void {
		if (this.#state !== 'dialing') return;
		clearTimeout(this.#timer);
		this.#timer = setTimeout(() => this.fail(noAnswer, 'noAnswer'), this.#options.connectTimeoutMs);
	}

	#onChallenge(challenge: Challenge): void {
		const {address} = this.#options;
		if (this.challenge !== null) return;
		this.challenge = challenge;
		this.#restartTimer();
		const {id, version} = challenge;
		if (!isSupported(version)) this.fail(`replica ${id} ${describeMismatch(version)}`, 'otherVersion');
		else if (id !== address.id) this.fail(`replica ${id} answers at this address`);
		else if (this.#secret) this.#authenticate(challenge, this.#secret);
		else this.#sendHello(challenge);
	}

	#authenticate(challenge: Challenge, secret: Buffer): void {
		const {cluster, proof} = challenge;
		if (cluster !== clusterIdOf(secret))
			this.fail('it belongs to a different cluster than the secret in --data');
		else if (isValidProof(proof, secret, 'server', challengeHandshake(challenge, this.#nonce)))
			this.#sendHello(challenge);
		else this.fail(unprovenSecret, 'otherSecret');
	}

	#sendHello(challenge: Challenge): void {
		const {hello, validateReplica} = this.#options;
		const reason = validateReplica?.(challenge, null);
		if (reason !== undefined) {
			this.fail(reason);
			return;
		}

		this.#hasSentHello = true;
		this.#socket.emit('hello', hello(challenge));
	}

	#onWelcome(welcome: Welcome): void {
		if (this.#state !== 'dialing' || !this.#hasSentHello) return;
		const reason = this.#options.validateReplica?.(this.challenge!, welcome);
		if (reason !== undefined) {
			this.fail(reason);
			return;
		}

		this.#state = 'open';
		clearTimeout(this.#timer);
		this.#options.onWelcome(welcome);
	}

	#listen<T>(name: string, decode: (value: unknown) => T | undefined, handle: (value: T) => void): void {
		this.#socket.on(name, value => {
			if (this.#state === 'closed') return;
			const decoded = decode(value);
			if (decoded === undefined) return;
			this.eventCount++;
			handle(decoded);
		});
	}

	/** Closes the connection and reports it through `onClosed`. */
	fail(reason: string, kind: ConnectionFailure['kind'] = 'other'): void {
		if (this.#state === 'closed') return;
		this.close();
		this.#options.onClosed({kind, reason});
	}
}
