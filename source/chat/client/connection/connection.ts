import {type ConnectStep, describeStall, lookupTimeoutMs} from '../../../common/sockets/connect-steps.ts';
import {isLoopback} from '../../../common/sockets/local-address.ts';
import {type Cancel, isValidProof, proofOf, randomId} from '../../../replication/index.ts';
import type {ReplicaAddress} from '../../model/configuration/cluster.ts';
import {accountKeyPath} from '../../model/configuration/replica-path.ts';
import {type Credentials, signedPersonOf, unprovenSecret} from '../../model/people/credentials.ts';
import {challengeHandshake, clusterIdOf} from '../../model/protocol/authentication.ts';
import {ChangeReceiver, changesBetween, decodeIdleChanges} from '../../model/protocol/changes.ts';
import {serverDecoders} from '../../model/protocol/client-codec.ts';
import {denialIn, describeDenial, describeDifferentSecret} from '../../model/protocol/event-text.ts';
import {
	type Challenge,
	type ClientToServer,
	type Hello,
	protocolVersion,
	type SignedPerson,
	type Status,
	secretDiffers,
	type Welcome,
} from '../../model/protocol/events.ts';
import {Receipts} from '../../model/protocol/slow-links.ts';
import {describeMismatch, isSupported} from '../../model/protocol/versions.ts';
import type {EncodedRequest} from '../../model/state/request-codec.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import type {Channel, ClientEnvironment} from '../client-environment.ts';
import {systemClientEnvironment} from '../system-client-environment.ts';
import type {ConnectionFailure} from './connection-failure.ts';
import {unprovenAccount} from './own-account.ts';
import {PageSize} from './page-size.ts';

type Decoders = typeof serverDecoders;
type DecodedEvent = {
	[Name in keyof Decoders]: {readonly name: Name; readonly data: NonNullable<ReturnType<Decoders[Name]>>};
}[keyof Decoders];
/** A validated and decoded event that a replica sends after its welcome. */
export type ServerEvent = Exclude<
	DecodedEvent,
	{name: 'challenge' | 'welcome' | 'refused' | 'received' | 'pageFollows'}
>;

export type ReplicaConnectionOptions = {
	/** Default: the system's. */
	readonly environment?: ClientEnvironment;
	readonly address: ReplicaAddress;
	/** The timeout for each step after the lookup: TCP, TLS, and each reply in the handshake. */
	readonly connectTimeoutMs: number;
	/**
	 * How long to wait for the lookup, which continues for later attempts. Default: as long as DNS may take.
	 */
	readonly lookupTimeoutMs?: number;
	/** The cluster secret. Without TLS, the replica must prove it before the hello is sent. */
	readonly secret?: Buffer | undefined;
	/** Whether the replica must prove that this account runs it before the hello is sent. */
	readonly needsOwnAccount?: boolean;
	/** Builds the hello that answers the replica's challenge. */
	readonly hello: (challenge: Challenge) => Hello;
	/** Returns a reason to reject the replica, if any. Called after the challenge and after the welcome. */
	readonly validateReplica?: (challenge: Challenge, welcome: Welcome | null) => string | undefined;
	readonly onWelcome: (welcome: Welcome) => void;
	readonly onServerEvent: (event: ServerEvent) => void;
	/** Called whenever data arrives after the welcome, even if it completes no event. */
	readonly onBytes?: (count: number) => void;
	/** Called once when the connection fails or ends, but not after `close`. */
	readonly onClosed: (failure: ConnectionFailure) => void;
};

/** The approximate size limit of one `submit` event, and the estimated JSON overhead per request. */
const maxSubmitBytes = 131_072;
const requestOverheadBytes = 160;

const otherSecret: ConnectionFailure = {
	kind: 'otherSecret',
	reason: 'is running, but has a different secret',
};

const maxConnectTimeoutMs = 4000;
/** Replaces `maxConnectTimeoutMs` for a proxy, which needs time for a lookup of its own. */
const maxProxyTimeoutMs = 15_000;

/**
 * Returns the timeout for each handshake step, in milliseconds. It grows with the number of failures, because
 * clients that give up early and redial would keep an overloaded replica overloaded.
 */
export const connectTimeoutAfter = (failures: number): number =>
	Math.min(maxConnectTimeoutMs, 1000 * 2 ** failures);

/** A connection to one replica. It ignores unknown events, ends on a malformed one, and never reconnects. */
export class ReplicaConnection {
	readonly id: number;
	challenge: Challenge | null = null;
	/** Number of valid events received. */
	eventCount = 0;
	/** The bytes known to have arrived at either end since the welcome. */
	carriedBytes = 0;
	/** Whether the connection has ended with a refusal or a malformed event, rather than by an outage. */
	hasReplicaFailed = false;
	/**
	 * The cluster's Unix time minus the client's monotonic time, known from the welcome on. It errs on the high
	 * side, by the time that the hello took.
	 */
	clockOffsetMs = 0;
	readonly pageSize = new PageSize();
	/** When `pageFollows` arrived, if it was the latest event. */
	#announcedAt: number | undefined;
	readonly #receipts = new Receipts();
	readonly #changes = new ChangeReceiver();
	#status: Status | undefined;
	#sentPresence: unknown;
	readonly #options: ReplicaConnectionOptions;
	readonly #environment: ClientEnvironment;
	#channel: Channel;
	/** The address to try next, until it has been dialed. */
	#fallback: ReplicaAddress['fallback'];
	/** The secret that the replica must prove. Undefined with TLS, where the certificate is the proof. */
	readonly #secret: Buffer | undefined;
	readonly #nonce: string;
	/** Set once the replica has proved that it knows this key, and so that this account runs it. */
	#accountKey: Buffer | undefined;
	#step: ConnectStep = {name: 'tcp'};
	/** Cancels the handshake timeout. */
	#cancelTimer: Cancel | undefined;
	/**
	 * When the hello was sent. Until then a welcome is ignored, because the replica may not be authenticated
	 * yet.
	 */
	#helloSentAt: number | null = null;
	#state: 'dialing' | 'open' | 'closed' = 'dialing';

	constructor(options: ReplicaConnectionOptions) {
		this.#options = options;
		this.#environment = options.environment ?? systemClientEnvironment;
		this.#nonce = randomId(this.#environment);
		this.id = options.address.id;
		this.#secret = options.address.certificate === undefined ? options.secret : undefined;
		this.#fallback = options.address.fallback;
		this.#channel = this.#dial(options.address);
	}

	/** Whether the client has a secret, and the replica has announced the cluster of another one. */
	get hasOtherSecret(): boolean {
		const {secret} = this.#options;
		return secret !== undefined && this.challenge !== null && this.challenge.cluster !== clusterIdOf(secret);
	}

	/** Whether the replica has proved that this account runs it. */
	get isOwnAccount(): boolean {
		return this.#accountKey !== undefined;
	}

	/** Adapts `pageSize` to the page that has just arrived, `elapsedMs` after it was requested. */
	timePage(messages: readonly ChatMessage[], elapsedMs: number): void {
		const now = this.#environment.clock.now();
		this.pageSize.onPage(
			messages,
			elapsedMs,
			this.#announcedAt === undefined ? undefined : now - this.#announcedAt,
		);
	}

	#dial(address: ReplicaAddress): Channel {
		const nonce = (this.#secret || isLoopback(address.host)) && this.#nonce;
		const fallback = this.#fallback;
		const isCurrent = () => fallback === this.#fallback;
		this.#step = {name: 'tcp'};
		const channel = this.#environment.dial(
			address,
			{version: protocolVersion, ...(nonce && {nonce})},
			{
				onProgress: step => isCurrent() && this.#beginStep(step),
				onBytes: count => this.#onBytes(count),
				onEvent: (name, value) => isCurrent() && this.#onEvent(name, value),
				onClosed: failure => isCurrent() && this.#onFailure(failure),
			},
		);
		this.#beginStep(this.#step);
		return channel;
	}

	/** Dials the fallback address if no replica has answered yet, and otherwise fails. */
	#onFailure({reason, kind}: ConnectionFailure): void {
		const fallback = this.#fallback;
		if (fallback && this.#state === 'dialing' && this.challenge === null) {
			this.#fallback = undefined;
			this.#channel.close();
			this.#channel = this.#dial({...this.#options.address, ...fallback});
		} else this.fail(reason, kind);
	}

	/** Attaches sessions. With `credentials`, they belong to that user instead of the connection's. */
	attachSessions(secrets: readonly string[], credentials?: Credentials): void {
		if (!credentials) {
			this.emit('attachSessions', {secrets});
			return;
		}

		const person = signedPersonOf(credentials, this.challenge!, this.#options.address.certificate);
		this.emit('attachSessions', {
			secrets,
			person: credentials.isForeign ? person : this.#withAccount(person),
		});
	}

	/** Vouches that a person belongs to this account, but only to a replica that has proved the same. */
	#withAccount<Person extends SignedPerson>(person: Person): Person {
		if (!this.#accountKey) return person;
		const handshake = challengeHandshake(this.challenge!, person.publicKey);
		return {...person, account: proofOf(this.#accountKey, 'dialer', handshake)};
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
		value: Parameters<ClientToServer[Name]>[0],
	): boolean {
		if (this.#state !== 'open') return false;
		if (name === 'presence') this.#sendPresence(value);
		else this.#channel.send(name, value);
		if (name === 'submit') this.#receipts.postpone();
		return true;
	}

	#sendPresence(people: unknown): void {
		const before = this.#sentPresence;
		this.#sentPresence = people;
		if (before) this.#channel.send('presenceChanges', changesBetween(before, people));
		else this.#channel.send('presence', people);
	}

	/**
	 * Requests a linearizable read, which is answered with the event `confirmed` unless the connection ends.
	 */
	confirm(): void {
		this.emit('confirm', {round: 0});
	}

	close(): void {
		this.#state = 'closed';
		this.#cancelTimer?.();
		this.#channel.close();
	}

	/** Gives up on connecting, and reports the step that has stalled through `onClosed`. */
	timeOut(): void {
		this.#end(this.#stall);
	}

	get #stall(): ConnectionFailure {
		return {
			reason: describeStall(this.#step),
			kind: this.#step.name === 'lookup' ? 'slowLookup' : 'noAnswer',
		};
	}

	#beginStep(step: ConnectStep): void {
		if (this.#state !== 'dialing') return;
		this.#step = step;
		this.#cancelTimer?.();
		this.#cancelTimer = this.#environment.clock.schedule(
			() => this.#onFailure(this.#stall),
			this.#timeoutOf(step),
		);
	}

	#timeoutOf({name}: ConnectStep): number {
		const {connectTimeoutMs} = this.#options;
		if (name === 'lookup') return this.#options.lookupTimeoutMs ?? lookupTimeoutMs;
		return name === 'proxy' && connectTimeoutMs >= maxConnectTimeoutMs ? maxProxyTimeoutMs : connectTimeoutMs;
	}

	#onChallenge(challenge: Challenge): void {
		const {address} = this.#options;
		if (this.challenge !== null) return;
		this.challenge = challenge;
		this.#beginStep({name: 'handshake'});
		this.#accountKey = this.#provenAccountKey(challenge);
		const {id, version} = challenge;
		if (!isSupported(version)) this.fail(`replica ${id} ${describeMismatch(version)}`, 'otherVersion');
		else if (id !== address.id) this.fail(`replica ${id} answers at this address`);
		else if (this.#secret) this.#authenticate(challenge, this.#secret);
		else if (this.#options.needsOwnAccount && !this.isOwnAccount) this.#end(unprovenAccount(address.port));
		else this.#sendHello(challenge);
	}

	/** Reads the key anew for each challenge, since the replica may only just have made it. */
	#provenAccountKey(challenge: Challenge): Buffer | undefined {
		const {account, directory, id} = challenge;
		if (account === undefined || directory === undefined) return undefined;
		const key = this.#channel.accountKey?.(accountKeyPath(directory, id));
		return key && isValidProof(account, key, 'server', challengeHandshake(challenge, this.#nonce))
			? key
			: undefined;
	}

	#authenticate(challenge: Challenge, secret: Buffer): void {
		// The advice for another secret is to use or stop that chat, which only its own account can do.
		if (this.hasOtherSecret && challenge.account && !this.isOwnAccount)
			this.#end(unprovenAccount(this.#options.address.port));
		else if (this.hasOtherSecret) this.#end(otherSecret);
		else if (isValidProof(challenge.proof, secret, 'server', challengeHandshake(challenge, this.#nonce)))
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

		this.#helloSentAt = this.#environment.clock.now();
		const answer = hello(challenge);
		this.#channel.send(
			'hello',
			'publicKey' in answer ? {...this.#withAccount(answer), takesRuns: true} : answer,
		);
	}

	#onWelcome(welcome: Welcome): void {
		if (this.#state !== 'dialing' || this.#helloSentAt === null) return;
		const reason = this.#options.validateReplica?.(this.challenge!, welcome);
		if (reason !== undefined) {
			this.fail(reason);
			return;
		}

		this.clockOffsetMs = welcome.time - this.#helloSentAt;
		this.#state = 'open';
		this.#cancelTimer?.();
		this.#options.onWelcome(welcome);
	}

	#onRefused(reason: string): void {
		this.hasReplicaFailed = true;
		const denial = denialIn(reason);
		if (reason === secretDiffers) this.fail(`rejected: ${describeDifferentSecret(this.id)}`, 'otherSecret');
		// A closed chat with TLS treats a client with the wrong secret as a non-member.
		else if (denial && this.hasOtherSecret) this.#end(otherSecret);
		else if (denial) this.#end({kind: 'denied', reason: describeDenial(denial), denial});
		else this.fail(`rejected: ${reason}`);
	}

	#onBytes(count: number): void {
		if (this.#state !== 'open') return;
		this.carriedBytes += count;
		const bytes = this.#receipts.add(count, this.#environment.clock.now());
		if (bytes !== undefined) this.emit('received', {bytes});
		this.#options.onBytes?.(count);
	}

	#onEvent(receivedName: string, payload: unknown): void {
		const [name, value] = this.#changes.receive(receivedName, payload);
		if (this.#state === 'closed' || !Object.hasOwn(serverDecoders, name)) return;
		// Validating each status in full would be the largest cost of an idle monitor.
		const idle = receivedName === 'statusChanges' && this.#status && decodeIdleChanges(payload);
		const data = idle ? {...this.#status, ...idle} : serverDecoders[name as keyof Decoders](value);
		if (data === undefined) {
			this.hasReplicaFailed = true;
			this.fail(`sent a malformed ${name} event`);
			return;
		}

		this.eventCount++;
		const event = {name, data} as DecodedEvent;
		if (event.name === 'hash') this.#receipts.reset();
		if (event.name === 'status') this.#status = event.data;
		if (event.name === 'challenge') this.#onChallenge(event.data);
		else if (event.name === 'welcome') this.#onWelcome(event.data);
		else if (event.name === 'refused') this.#onRefused(event.data);
		else if (event.name === 'received') this.carriedBytes += event.data.bytes;
		else if (event.name !== 'pageFollows' && this.#state === 'open') this.#options.onServerEvent(event);
		this.#announcedAt = event.name === 'pageFollows' ? this.#environment.clock.now() : undefined;
	}

	/** Closes the connection and reports it through `onClosed`. */
	fail(reason: string, kind: ConnectionFailure['kind'] = 'other'): void {
		this.#end({kind, reason});
	}

	#end(failure: ConnectionFailure): void {
		if (this.#state === 'closed') return;
		this.close();
		this.#options.onClosed(failure);
	}
}
