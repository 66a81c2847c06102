import {on, once} from 'node:events';
import type {AddressInfo, Socket} from 'node:net';
import {io} from 'socket.io-client';
import {WebSocket} from 'ws';
import {type Credentials, helloOf, newCredentials} from '../../../../source/chat/model/people/credentials.ts';
import {clusterIdOf} from '../../../../source/chat/model/protocol/authentication.ts';
import {ChangeReceiver} from '../../../../source/chat/model/protocol/changes.ts';
import {decodeMessagePage, decodeResults} from '../../../../source/chat/model/protocol/client-codec.ts';
import type {
	Challenge,
	MessagePage,
	MessageRange,
	Rejection,
	ServerToClient,
} from '../../../../source/chat/model/protocol/events.ts';
import {paths, protocolVersion} from '../../../../source/chat/model/protocol/events.ts';
import {deviceIdOf} from '../../../../source/chat/model/protocol/identity.ts';
import {newNonce, sessionIdOf} from '../../../../source/chat/model/protocol/nonce.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import {encodeRequest} from '../../../../source/chat/model/state/request-codec.ts';
import type {
	ChatMessage,
	ClientRequest,
	MessageRequest,
	RequestResult,
	SubmittedRequest,
} from '../../../../source/chat/model/state/types.ts';
import {
	ClientEndpoint,
	type EndpointHandlers,
	type EndpointOptions,
} from '../../../../source/chat/server/endpoint/client-endpoint.ts';
import {createReplicaHttpServer} from '../../../../source/chat/server/endpoint/sockets/http-server.ts';
import {SocketClientNetwork} from '../../../../source/chat/server/endpoint/sockets/socket-client-network.ts';
import type {ClusterIdentity} from '../../../../source/replication/index.ts';
import {systemHost} from '../../../../source/replication/index.ts';
import {proofOf} from '../../../../source/replication/wire/authentication.ts';
import {closeAfterTest, onCleanup} from '../../../support/cleanup.ts';
import {rangeOf} from '../../../support/message-range.ts';
import {readNoSlot, sectionOf} from '../../../support/message-reader.ts';
import {waitTimeoutMs} from '../../../support/wait.ts';
import {healthyState, statusOf} from '../../client/fake-replica.ts';
import {messageAt} from '../../client/fixtures.ts';

/** The cluster secret of the endpoints that `startEndpoint` creates. */

export const secret = Buffer.alloc(32, 7);
export const identity: ClusterIdentity = {
	cluster: clusterIdOf(secret),
	rules: 'r'.repeat(64),
};

/** An in-memory chat log that simulates a slow disk. */
class SlowLog {
	readonly messages: ChatMessage[] = [];
	/** Called before each read returns. Tests replace it to delay or fail reads. */
	beforeRead: () => Promise<void> = () => new Promise(resolve => setImmediate(resolve));
	reads = 0;
	/** The texts of edited messages by position. Sections hold the original texts. */
	readonly currentTexts = new Map<number, string>();

	read = async (after: number, limit: number, bytes: number): Promise<MessageRange> => {
		this.reads++;
		await this.beforeRead();
		const page = this.messages
			.slice(after, after + limit)
			.map(each => ({...each, text: this.currentTexts.get(each.position) ?? each.text}));
		let size = 0;
		const last = page.findIndex(({text}) => {
			size += text.length;
			return size >= bytes;
		});
		return rangeOf(last === -1 ? page : page.slice(0, last + 1), after);
	};

	/** Reads a section of the log. Each section holds 100 messages. */
	readSection = async (position: number) => {
		await this.beforeRead();
		const last = Math.min(position, this.messages.length);
		const after = 100 * Math.max(0, Math.ceil(last / 100) - 1);
		return sectionOf(this.messages.slice(after, after + 100), after);
	};

	/** Appends messages and returns them. */
	write(count: number, text = '你好'): readonly ChatMessage[] {
		const first = this.messages.length + 1;
		const messages = Array.from({length: count}, (_, index) =>
			messageAt(first + index, {text, at: first + index}),
		);
		this.messages.push(...messages);
		return messages;
	}
}

export type EndpointFixture = Awaited<ReturnType<typeof startEndpoint>>;

type EndpointFixtureOptions = Partial<Omit<EndpointOptions, 'handlers'>> & {
	readonly handlers?: Partial<EndpointHandlers>;
	readonly connections?: number;
};

export async function startEndpoint({connections = 1000, handlers, ...options}: EndpointFixtureOptions = {}) {
	const {httpServer, quota} = createReplicaHttpServer({untrusted: connections, total: 2000});
	const log = new SlowLog();
	const chat = new ReplicatedState({sessions: 1});
	const received: SubmittedRequest[] = [];
	/** Errors reported by the endpoint. The test fails unless it clears them. */
	const errors: unknown[] = [];
	const endpoint = new ClientEndpoint({
		id: 1,
		identity,
		secret,
		isOpen: true,
		hasFaultInjection: true,
		host: systemHost,
		network: new SocketClientNetwork(httpServer, quota),
		...options,
		limits: {sweepIntervalMs: 20, helloTimeoutMs: waitTimeoutMs, ...options.limits},
		handlers: {
			submit: requests => received.push(...requests),
			readMessages: log.read,
			readSection: log.readSection,
			skipTo: (_, position) => position,
			lastEditOf: () => undefined,
			readSlot: readNoSlot,
			lastPosition: () => log.messages.length,
			hash: slot => ({slot, hash: null, appliedSlot: log.messages.length, position: 0}),
			confirm: done => {
				const timer = setImmediate(done, 0);
				return () => clearImmediate(timer);
			},
			clusterTime: () => 1000,
			readDenial: () => undefined,
			isUpToDate: () => true,
			foundings: () => [],
			sendToPeers: () => {},
			saveReadMarks: async () => {},
			chat: () => chat,
			executeCommand: () => Promise.resolve({ok: true}),
			status: () => statusOf(0),
			serviceState: () => healthyState,
			onError: error => errors.push(error),
			onPrivacyViolation: line => errors.push(new Error(line)),
			...handlers,
		},
	});
	httpServer.listen(0, '127.0.0.1');
	await once(httpServer, 'listening');
	const close = async () => {
		await endpoint.close();
		httpServer.close();
		httpServer.closeAllConnections();
		await once(httpServer, 'close');
	};
	onCleanup(async () => {
		await close();
		if (errors.length > 0) throw errors[0];
	});
	const {port} = httpServer.address() as AddressInfo;
	return {endpoint, log, requests: received, errors, httpServer, port, close};
}

/** Starts an endpoint and connects an authenticated client to it. */
export async function startWithClient(options?: EndpointFixtureOptions) {
	const fixture = await startEndpoint(options);
	return {...fixture, client: await connectClient(fixture.port)};
}

type ReceivedEvents = Omit<
	{[Event in keyof ServerToClient]: Parameters<ServerToClient[Event]>[0]},
	'results' | 'messages' | 'read'
> & {
	results: ReadonlyArray<RequestResult | Rejection>;
	messages: MessagePage;
	read: MessagePage;
};

/** A socket.io client for tests. Received events are queued until a test asks for them. */
export class TestClient {
	readonly socket;
	readonly #received = new Map<string, unknown[]>();
	readonly #waiting = new Map<string, (value: unknown) => void>();
	/** Ids of the attached clients, by index. */
	readonly #clients: string[] = [];
	readonly closed: Promise<string>;
	readonly failed: Promise<Error>;

	constructor(port: number, options: object = {}) {
		this.socket = io(`http://127.0.0.1:${port}`, {
			path: paths.clients,
			query: {version: protocolVersion},
			transports: ['websocket'],
			reconnection: false,
			forceNew: true,
			...options,
		});
		closeAfterTest(this);
		this.closed = new Promise(resolve => this.socket.on('disconnect', resolve));
		this.failed = new Promise(resolve => this.socket.on('connect_error', resolve));
		const changes = new ChangeReceiver();
		this.socket.onAny((name: string, payload: unknown) => {
			const [event, data] = changes.receive(name, payload);
			const value = this.#decode(event, data);
			const waiting = this.#waiting.get(event);
			this.#waiting.delete(event);
			if (waiting) waiting(value);
			else this.#received.set(event, [...(this.#received.get(event) ?? []), value]);
		});
	}

	attachSessions(...names: readonly string[]): void {
		const secrets = names.map(secretOf);
		this.#clients.push(...secrets.map(sessionIdOf));
		this.socket.emit('attachSessions', {secrets});
	}

	submit(...requests: readonly ClientRequest[]): void {
		this.socket.emit(
			'submit',
			requests.map(request => encodeRequest(this.#clients.lastIndexOf(request.client), request)),
		);
	}

	/** Decodes rows, so that tests see messages and results. */
	#decode(event: string, data: unknown): unknown {
		if (event === 'messages' || event === 'read') return decodeMessagePage(data);
		if (event !== 'results') return data;
		return decodeResults(data)?.map(({sessionIndex, ...result}) => ({
			...result,
			client: this.#clients[sessionIndex],
		}));
	}

	next<Event extends keyof ReceivedEvents>(event: Event): Promise<ReceivedEvents[Event]> {
		const [first, ...rest] = this.#received.get(event) ?? [];
		if (first === undefined) return new Promise(resolve => this.#waiting.set(event, resolve as () => void));
		this.#received.set(event, rest);
		return Promise.resolve(first as ReceivedEvents[Event]);
	}

	/** Number of queued events with this name. */
	unreadCount(event: keyof ReceivedEvents): number {
		return this.#received.get(event)?.length ?? 0;
	}

	/** Resolves when the server has handled all earlier events. */
	async waitForServer(): Promise<void> {
		this.socket.emit('hash', {slot: 0});
		await this.next('hash');
	}

	async hello(role: 'client' | 'monitor', credentials = newCredentials()): Promise<this> {
		this.socket.emit('hello', helloOf(role, credentials, await this.next('challenge')));
		await this.next('welcome');
		return this;
	}

	close(): void {
		this.socket.disconnect();
	}
}

export const connectClient = (port: number, credentials?: Credentials): Promise<TestClient> =>
	new TestClient(port).hello('client', credentials);

/** Connects a new person, and returns a target that only that person may read. */
export async function connectReader(port: number) {
	const credentials = newCredentials();
	const target = {room: '@bob', readers: [deviceIdOf(credentials.identity.publicKey)]};
	return {client: await connectClient(port, credentials), target};
}

export const connectMonitor = (port: number): Promise<TestClient> => new TestClient(port).hello('monitor');

/**
 * Answers the challenge with the given hello, and returns the refusal reason once the connection has closed.
 */
export async function refusalOf(port: number, helloFor: (challenge: Challenge) => object): Promise<string> {
	const client = new TestClient(port);
	client.socket.emit('hello', helloFor(await client.next('challenge')));
	const answer = await Promise.race([client.next('refused'), client.next('welcome')]);
	if (typeof answer !== 'string') throw new Error('the hello was accepted');
	await client.closed;
	return answer;
}

/**
 * Creates an administrator's hello for the secret `key`, along with the proof that the server must return.
 */
export function administratorHello({id, version, nonce: serverNonce, ...identity}: Challenge, key = secret) {
	const dialerNonce = newNonce();
	const handshake = {
		...identity,
		version,
		role: 'administrator',
		server: id,
		serverNonce,
		dialer: null,
		dialerNonce,
	} as const;
	return {
		hello: {
			role: 'administrator',
			version,
			nonce: dialerNonce,
			proof: proofOf(key, 'dialer', handshake),
		},
		answer: proofOf(key, 'server', handshake),
	};
}

export async function connectAdministrator(port: number): Promise<TestClient> {
	const client = new TestClient(port);
	client.socket.emit('hello', administratorHello(await client.next('challenge')).hello);
	await client.next('welcome');
	return client;
}

export const enginePath = `${paths.clients}?EIO=4&transport=websocket&version=${protocolVersion}`;

/** Opens a plain WebSocket for sending raw frames. */
export async function openRawSocket(port: number): Promise<WebSocket> {
	const socket = new WebSocket(`ws://127.0.0.1:${port}${enginePath}`);
	socket.on('error', () => {});
	onCleanup(() => socket.terminate());
	await once(socket, 'message');
	return socket;
}

/** Opens a plain WebSocket for sending raw frames, and completes the handshake on it. */
export async function openRawClient(port: number, role: 'client' | 'monitor' = 'client'): Promise<WebSocket> {
	const socket = await openRawSocket(port);
	socket.send('40');
	for await (const [data] of on(socket, 'message', {close: ['close']})) {
		const frame = String(data);
		if (frame.startsWith('42["challenge"')) {
			const [, challenge] = JSON.parse(frame.slice(2)) as [string, Challenge];
			socket.send(`42${JSON.stringify(['hello', helloOf(role, newCredentials(), challenge)])}`);
		}

		if (frame.startsWith('42["welcome"')) return socket;
	}

	throw new Error('no welcome');
}

export const waitForClose = (socket: WebSocket): Promise<void> =>
	new Promise(resolve => {
		if (socket.readyState === WebSocket.CLOSED) resolve();
		socket.on('error', () => {});
		socket.on('close', () => resolve());
	});

/** Returns a WebSocket's TCP socket, which tests pause to stop reading. */
export const tcpOf = (socket: WebSocket): Socket => (socket as unknown as {_socket: Socket})._socket;

export const secretOf = (name: string): string => name.padEnd(32, '.');
export const createRequest = (name: string, sequence: number, text = '你好'): MessageRequest => ({
	type: 'message',
	client: sessionIdOf(secretOf(name)),
	session: 1,
	sequence,
	nick: 'alïce',
	text,
});
export const createOpenRequest = (name: string, nick = 'alïce') =>
	({
		type: 'openSession',
		client: sessionIdOf(secretOf(name)),
		nonce: 'ab'.repeat(16),
		nick,
		claimsName: true,
	}) as const;
