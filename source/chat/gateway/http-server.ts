import {createServer, type IncomingMessage, type RequestListener, type Server} from 'node:http';
import {createServer as createEncryptedServer, Server as EncryptedServer} from 'node:https';
import type {Socket} from 'node:net';
import type {AccessLog} from '../../common/access-log.ts';
import {networksOf} from '../../common/local-address.ts';
import {SharedPlaces} from '../../common/shared-places.ts';
import type {ConnectionLimits} from './connection-limits.ts';
import type {SharedTime} from './shared-time.ts';

const timeouts = {headersTimeout: 5000, requestTimeout: 10_000, connectionsCheckingInterval: 1000};

/**
 * About how long it takes to encrypt a connection. With more, a thousand clients whose replica has died would wait for the
 * next one.
 */
const handshakeMs = 0.25;

export type ReplicaHttpServer = {
	readonly httpServer: Server;
	/** The places of all connections but those that have proved the cluster secret. */
	readonly places: SharedPlaces;
};

/** An answer in plain text to a request that is no WebSocket. */
export type PlainAnswer = {readonly status: number; readonly text: string};

/**
 * The HTTP server of a replica, for WebSockets and few plain requests, encrypted if there is a certificate. `answer`:
 * undefined if there is nothing at this address.
 */
export function createReplicaHttpServer(
	{places: maxPlaces, total}: ConnectionLimits,
	certificate?: {readonly key: string; readonly cert: string},
	accessLog?: AccessLog,
	answer: (request: IncomingMessage) => PlainAnswer | undefined = () => undefined,
): ReplicaHttpServer {
	const respond: RequestListener = (request, response) => {
		const {status, text} = answer(request) ?? {status: 404, text: ''};
		// Without `close`, a client that repeats its request would keep its connection for ever.
		const headers = {
			connection: 'close',
			'content-type': 'text/plain; version=0.0.4; charset=utf-8',
			...(status === 401 && {'www-authenticate': 'Bearer'}),
		};
		response.writeHead(status, headers).end(text);
	};
	const httpServer =
		certificate === undefined
			? createServer(timeouts, respond)
			: createEncryptedServer(
					{...timeouts, ...certificate, minVersion: 'TLSv1.3', handshakeTimeout: timeouts.headersTimeout},
					respond,
				);
	httpServer.maxConnections = total;
	const places = new SharedPlaces(maxPlaces, address =>
		accessLog?.refuse(address, 'has most connections, and others need a place'),
	);
	httpServer.on('connection', socket => places.add(socket));
	return {httpServer, places};
}

/** The networks take turns for the handshakes of their connections. Those that are closed before cost nothing. */
export function acceptInTurns(httpServer: Server, time: SharedTime): void {
	const [accept] = httpServer.listeners('connection');
	const laterMs = httpServer instanceof EncryptedServer ? handshakeMs : 0;
	httpServer.off('connection', accept as () => void).prependListener('connection', (socket: Socket) => {
		// Until the library handles them.
		socket.on('error', () => {});
		const start = () => {
			if (!httpServer.listening) socket.destroy();
			if (!socket.destroyed) accept!.call(httpServer, socket);
		};
		time.add(networksOf(socket.remoteAddress), start, laterMs);
	});
}

/** With the id of an open connection, the engine would accept an upgrade without calling allowRequest. */
export const refuseUpgrade = (
	{url = ''}: IncomingMessage,
	_response: unknown,
	next: (error?: Error) => void,
): void =>
	next(
		URL.parse(url, 'ws://replica')?.searchParams.has('sid') !== false ? new Error('no upgrades') : undefined,
	);
