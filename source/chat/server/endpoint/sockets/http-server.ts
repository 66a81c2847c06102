import type {IncomingMessage, RequestListener, Server} from 'node:http';
import {Server as EncryptedServer} from 'node:https';
import type {Socket} from 'node:net';
import type {AccessLog} from '../../../../common/sockets/access-log.ts';
import {ConnectionQuota} from '../../../../common/sockets/connection-quota.ts';
import {createGuardedHttpServer} from '../../../../common/sockets/guarded-http-server.ts';
import {networksOf} from '../../../../common/sockets/local-address.ts';
import type {WorkScheduler} from '../work-scheduler.ts';
import type {ConnectionLimits} from './connection-limits.ts';

/**
 * CPU time charged for one TLS handshake. The estimate is deliberately low, so that a thousand clients
 * failing over from a dead replica are not throttled.
 */
const handshakeMs = 0.25;

/** A plain-text response to an ordinary (non-WebSocket) HTTP request. */
export type PlainAnswer = {readonly status: number; readonly text: string};

/**
 * Creates a replica's HTTP server, using TLS if a certificate is given. `answer` serves ordinary HTTP
 * requests and returns undefined for a 404. The quota covers all connections that have not proved the cluster
 * secret.
 */
export function createReplicaHttpServer(
	{untrusted, total}: ConnectionLimits,
	certificate?: {readonly key: string; readonly cert: string},
	accessLog?: AccessLog,
	answer: (request: IncomingMessage) => PlainAnswer | undefined = () => undefined,
): {readonly httpServer: Server; readonly quota: ConnectionQuota} {
	const respond: RequestListener = (request, response) => {
		const {status, text} = answer(request) ?? {status: 404, text: ''};
		const headers = {
			'content-type': 'text/plain; version=0.0.4; charset=utf-8',
			...(status === 401 && {'www-authenticate': 'Bearer'}),
		};
		response.writeHead(status, headers).end(text);
	};
	const quota = new ConnectionQuota(untrusted, address =>
		accessLog?.refuse(address, 'evicted: holds the most connections and the quota is full'),
	);
	const httpServer = createGuardedHttpServer(respond, quota, certificate);
	httpServer.maxConnections = total;
	return {httpServer, quota};
}

/** Schedules handshakes fairly across networks, and skips sockets that close while queued. */
export function scheduleHandshakes(httpServer: Server, scheduler: Pick<WorkScheduler, 'add'>): void {
	const [accept] = httpServer.listeners('connection');
	const deferredMs = httpServer instanceof EncryptedServer ? handshakeMs : 0;
	httpServer.off('connection', accept as () => void).prependListener('connection', (socket: Socket) => {
		// Ignore socket errors until the HTTP server has attached its own handler.
		socket.on('error', () => {});
		const start = () => {
			if (!httpServer.listening) socket.destroy();
			if (!socket.destroyed) accept!.call(httpServer, socket);
		};
		scheduler.add(networksOf(socket.remoteAddress), start, deferredMs);
	});
}
