import {createServer, type Server as HttpServer} from 'node:http';
import {Server, type Socket} from 'socket.io';
import {
	decodeRequests,
	encodeMessagePage,
	encodeResult,
} from '../../../source/chat/model/protocol/client-codec.ts';
import {
	type Challenge,
	type ClientToServer,
	type Hello,
	type KnownReplicas,
	type NumberedRead,
	paths,
	protocolVersion,
	type Rejection,
	type ServerToClient,
	type ServiceState,
	type Status,
} from '../../../source/chat/model/protocol/events.ts';
import {newNonce, sessionIdOf} from '../../../source/chat/model/protocol/nonce.ts';
import type {
	ChatMessage,
	ClientMessage,
	ClientRequest,
	RequestResult,
} from '../../../source/chat/model/state/types.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {rangeOf} from '../../support/message-range.ts';
import {readFrom} from '../../support/message-reader.ts';
import {pollUntil} from '../../support/wait.ts';
import {clusterAt, messageAt} from './fixtures.ts';

type Subscribe = Parameters<ClientToServer['subscribe']>[0];

export type FakeSocket = Socket<ClientToServer, ServerToClient>;
/** A request result that identifies its client by id rather than by index. */
export type FakeResult = RequestResult | Rejection;

export const healthyState: ServiceState = {
	view: 0,
	leader: 0,
	position: 0,
	appliedSlot: 0,
	hasQuorum: true,
	hole: null,
	isHoleSkipped: false,
	role: 'follower',
	voters: [0, 1, 2],
	activeVoters: [0, 1, 2],
	isStarting: false,
	replicasToStart: null,
	slotsBehind: 0,
	fullDisks: [],
	slowDisks: [],
};

export const okOf = ({client, session, sequence}: ClientMessage, position = 1) =>
	({status: 'ok', client, session, sequence, position, slot: position}) as const;

export const refusedOf = ({client, session, sequence}: ClientMessage, reason: string) =>
	({status: 'refused', client, session, sequence, reason}) as const;

/** The chat state shared by all fake replicas of a test, in place of consensus. */
export class FakeChat {
	readonly messages: ChatMessage[] = [];
	slot = 0;
	/** The `unknownThrough` slot reported for requests of expired sessions. */
	unknownThrough = 0;
	readonly #sessions = new Map<string, {session: number; sequence: number; ok: FakeResult | null}>();

	apply(request: ClientRequest): FakeResult | undefined {
		const {client, nick} = request;
		const stored = this.#sessions.get(client);
		this.slot++;
		if (request.type !== 'message') {
			const open = stored ?? {session: this.slot, sequence: 0, ok: null};
			this.#sessions.set(client, open);
			return {status: 'opened', client, nonce: request.nonce, session: open.session, sequence: open.sequence};
		}

		const {session, sequence, text} = request;
		const {unknownThrough} = this;
		if (stored?.session !== session) return {status: 'expired', client, session, sequence, unknownThrough};
		if (sequence > stored.sequence + 1) return {status: 'gap', client, session, sequence};
		if (sequence < stored.sequence) return undefined;
		if (sequence === stored.sequence) return stored.ok ?? undefined;
		const {slot} = this;
		const position = this.add(nick, text, client, sequence);
		stored.sequence = sequence;
		stored.ok = {status: 'ok', client, session, sequence, position, slot};
		return stored.ok;
	}

	/** Adds a message; returns its position. */
	add(nick: string, text: string, client = sessionIdOf(nick), sequence = this.messages.length + 1): number {
		const position = this.messages.length + 1;
		this.messages.push(messageAt(position, {slot: Math.max(1, this.slot), client, sequence, nick, text}));
		return position;
	}

	/** Removes the session from the session table. */
	expire(client: string): void {
		this.#sessions.delete(client);
	}

	setSequence(client: string, sequence: number): void {
		this.#sessions.get(client)!.sequence = sequence;
	}
}

/** Overrides for a fake replica's default behavior. */
export type FakeBehavior = {
	/** Handles submitted requests. By default, the shared chat applies them. */
	submit?: (requests: readonly ClientRequest[], socket: FakeSocket) => void;
	subscribe?: (request: Subscribe, socket: FakeSocket) => void;
	read?: (request: NumberedRead, socket: FakeSocket) => void;
	/** The replica has a port, but refuses connections until it is started. */
	isDown?: true;
	/** If false, the replica accepts connections but sends nothing, like a suspended process. */
	sendsChallenge?: boolean;
	/** The protocol version that the replica announces. */
	version?: number;
	/** Replaces the handshake challenge, for example with a recorded one. */
	challenge?: (socket: FakeSocket) => Promise<Challenge>;
	challengeDelayMs?: number;
	/** If false, the replica sends no hashes, confirmations or status reports. */
	answersRequests?: boolean;
	hash?: (slot: number) => string | null;
	/** Returns the slot for a linearizable read, or null to never respond. Defaults to the applied slot. */
	confirm?: () => number | null;
	/** Returns the replica's last message position. Defaults to the end of the shared chat. */
	lastPosition?: () => number;
	/** See `Welcome.mayLag`. */
	mayLag?: true;
	/** The replica list that follows the welcome. */
	list?: KnownReplicas;
};

/** A scripted replica behind a real socket.io server, without consensus. */
export class FakeReplica {
	readonly id: ReplicaId;
	readonly chat: FakeChat;
	readonly behavior: FakeBehavior;
	serviceState = healthyState;
	status: Status;
	readonly hellos: Hello[] = [];
	readonly submissions: Array<readonly ClientRequest[]> = [];
	readonly subscriptions: number[] = [];
	readonly sockets = new Set<FakeSocket>();
	/** Session ids of each connection, by session index. */
	readonly #clients = new Map<FakeSocket, string[]>();
	pageMessages = 10;
	port = 0;
	readonly #replicas: number;
	readonly #identity: string;
	#http: HttpServer | null = null;
	#server: Server<ClientToServer, ServerToClient> | null = null;

	constructor(
		id: ReplicaId,
		replicas: number,
		chat: FakeChat,
		behavior: FakeBehavior = {},
		identity = 'fake',
	) {
		this.#identity = identity;
		this.id = id;
		this.#replicas = replicas;
		this.chat = chat;
		this.behavior = behavior;
		this.status = statusOf(id);
	}

	/** Starts listening. A restarted replica reuses its port. */
	async start(): Promise<void> {
		this.port ||= (await freePorts(1))[0]!;
		const http = createServer();
		const server = new Server<ClientToServer, ServerToClient>(http, {
			path: paths.clients,
			transports: ['websocket'],
			serveClient: false,
		});
		server.on('connection', socket => this.#onConnection(socket));
		await new Promise<void>(resolve => http.listen(this.port, '127.0.0.1', resolve));
		this.#http = http;
		this.#server = server;
	}

	/** Closes all connections and refuses new ones, like a killed process. */
	async stop(): Promise<void> {
		const http = this.#http;
		if (http === null) return;
		this.#http = null;
		for (const socket of this.sockets) socket.conn.request.socket.destroy();
		http.closeAllConnections();
		await this.#server?.close();
	}

	get lastPosition(): number {
		return this.behavior.lastPosition?.() ?? this.chat.messages.length;
	}

	setServiceState(change: Partial<ServiceState>): void {
		this.serviceState = {...this.serviceState, ...change};
		for (const socket of this.sockets) socket.emit('serviceState', this.serviceState);
	}

	/** Sends new messages to all connections. */
	publish(messages: readonly ChatMessage[]): void {
		for (const socket of this.sockets)
			socket.emit('messages', encodeMessagePage({...rangeOf(messages), isLive: true}));
	}

	/** Adds a message from bob to the chat, and sends it to all connections. */
	say(text: string): void {
		this.chat.add('bob', text);
		this.publish(this.chat.messages.slice(-1));
	}

	/** All received requests that carry a chat message, excluding those that open a session. */
	get messageRequests(): readonly ClientMessage[] {
		return this.submissions.flat().filter(request => request.type === 'message');
	}

	/** Opens sessions as usual, and calls `handle` for each message. */
	onMessage(handle: (request: ClientMessage, socket: FakeSocket) => void): void {
		this.behavior.submit = (requests, socket) => {
			for (const request of requests) {
				if (request.type !== 'message') this.applyRequests([request], socket);
				else handle(request, socket);
			}
		};
	}

	setStatus(change: Partial<Status>): void {
		this.status = {...this.status, ...change};
	}

	#onConnection(socket: FakeSocket): void {
		this.sockets.add(socket);
		socket.on('disconnect', () => this.sockets.delete(socket));
		if (this.behavior.sendsChallenge === false) return;
		const identity = {cluster: this.#identity, replicas: this.#replicas, rules: 'fake'};
		const sendChallenge = () =>
			socket.emit('challenge', {
				...identity,
				version: this.behavior.version ?? protocolVersion,
				id: this.id,
				nonce: newNonce(),
			});
		const {challenge, challengeDelayMs} = this.behavior;
		if (challenge) void challenge(socket).then(forged => socket.emit('challenge', forged));
		else if (challengeDelayMs === undefined) sendChallenge();
		else setTimeout(sendChallenge, challengeDelayMs);
		socket.on('hello', hello => {
			this.hellos.push(hello);
			this.serviceState = {...this.serviceState, position: this.lastPosition, appliedSlot: this.chat.slot};
			socket.emit('welcome', {
				id: this.id,
				proof: null,
				serviceState: this.serviceState,
				hasFaultInjection: true,
				time: Date.now(),
				foundings: [],
				...(this.behavior.mayLag && {mayLag: true}),
			});
			if (hello.role === 'client') socket.emit('roster', {slot: 0, people: [], members: []});
			if (this.behavior.list) socket.emit('replicas', this.behavior.list);
			if (hello.role === 'monitor') this.#startStatusReports(socket);
		});
		const clients: string[] = [];
		this.#clients.set(socket, clients);
		socket.on('attachSessions', ({secrets}) => void clients.push(...secrets.map(sessionIdOf)));
		socket.on('submit', rows => {
			const requests = decodeRequests(rows, new Map(clients.entries())) as readonly ClientRequest[];
			this.submissions.push(requests);
			if (this.behavior.submit) this.behavior.submit(requests, socket);
			else this.applyRequests(requests, socket);
		});
		socket.on('subscribe', request => {
			this.subscriptions.push(request.after);
			if (this.behavior.subscribe) this.behavior.subscribe(request, socket);
			else this.sendPage(request, socket);
		});
		socket.on('read', request => {
			if (this.behavior.read) this.behavior.read(request, socket);
			else this.answerRead(request, socket);
		});
		socket.on('hash', ({slot}) => {
			if (this.behavior.answersRequests === false) return;
			const isKnown = slot <= this.status.appliedSlot;
			const hash = this.behavior.hash ? this.behavior.hash(slot) : isKnown ? 'a'.repeat(64) : null;
			const {appliedSlot} = this.status;
			socket.emit('hash', {slot, hash, appliedSlot, position: this.lastPosition});
		});
		socket.on('confirm', ({round}) => {
			if (this.behavior.answersRequests === false) return;
			const slot = this.behavior.confirm ? this.behavior.confirm() : this.status.appliedSlot;
			if (slot !== null) socket.emit('confirmed', {round, slot});
		});
	}

	#startStatusReports(socket: FakeSocket): void {
		const sendStatus = () =>
			void (this.behavior.answersRequests !== false && socket.emit('status', this.status));
		sendStatus();
		const timer = setInterval(sendStatus, 100);
		socket.on('disconnect', () => clearInterval(timer));
	}

	/** Applies requests to the shared chat, and sends all results in one event. */
	applyRequests(requests: readonly ClientRequest[], socket: FakeSocket): void {
		const results = requests.flatMap(request => this.chat.apply(request) ?? []);
		this.sendResults(socket, results);
	}

	hasClient(client: string): boolean {
		return [...this.#clients.values()].some(clients => clients.includes(client));
	}

	/** Sends results on a connection. Clients that are not attached to it get an unused index. */
	sendResults(socket: FakeSocket, results: readonly FakeResult[]): void {
		const clients = this.#clients.get(socket)!;
		const indexOf = (client: string) => (clients.includes(client) ? clients.lastIndexOf(client) : 4000);
		socket.emit(
			'results',
			results.map(result => encodeResult(indexOf(result.client), result)),
		);
	}

	answerRead({id, ...request}: NumberedRead, socket: FakeSocket): void {
		const range = readFrom(this.chat.messages.slice(0, this.lastPosition), request);
		socket.emit('read', {...encodeMessagePage({...range, isLive: false}), id});
	}

	sendPage({after}: Subscribe, socket: FakeSocket): void {
		const messages = this.chat.messages.slice(after, Math.min(this.lastPosition, after + this.pageMessages));
		socket.emit(
			'messages',
			encodeMessagePage({...rangeOf(messages, after), isLive: after + messages.length >= this.lastPosition}),
		);
	}
}

/** Starts fake replicas on free ports, and returns the matching configuration. */
export async function startFakeCluster(
	count: number,
	behaviors: readonly FakeBehavior[] = [],
	identity = 'fake',
) {
	const chat = new FakeChat();
	const replicas = Array.from(
		{length: count},
		(_, id) => new FakeReplica(id, count, chat, behaviors[id], identity),
	);
	onCleanup(() => Promise.all(replicas.map(replica => replica.stop())));
	await Promise.all(replicas.map(replica => replica.start()));
	await Promise.all(replicas.map(replica => replica.behavior.isDown && replica.stop()));
	const cluster = clusterAt(...replicas.map(({port}) => port));
	return {cluster, replicas, r0: replicas[0]!, r1: replicas[1]!, chat};
}

export function statusOf(id: ReplicaId, change: Partial<Status> = {}): Status {
	const {position, ...state} = healthyState;
	return {
		...state,
		role: id === 0 ? 'leader' : 'follower',
		isSuspecting: false,
		accepted: 0,
		decided: 0,
		delivered: 0,
		holes: [],
		waiting: 0,
		skips: [],
		skippedSlot: null,
		isDiskLow: false,
		logVersion: {version: protocolVersion, slot: 1, latest: protocolVersion},
		id,
		now: 1_790_000_000_000,
		messages: position,
		hash: '0'.repeat(64),
		hashSlot: 0,
		compactedThrough: 0,
		clients: 0,
		connectedPeers: [],
		faults: null,
		counts: {retriesAnswered: 0, viewsEntered: 0, noOps: 0},
		...change,
	};
}

export const until = (description: string, condition: () => boolean) => pollUntil(condition, description);
