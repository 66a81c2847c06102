import {createServer, type RequestListener, type Server} from 'node:http';
import {createServer as createEncryptedServer} from 'node:https';
import type {Socket} from 'node:net';

const timeouts = {headersTimeout: 5000, requestTimeout: 10_000, connectionsCheckingInterval: 1000};

/**
 * Creates an HTTP server that strangers may reach, with TLS if a certificate is given. A connection has
 * seconds to send its only request, so it can neither linger nor have its credentials checked repeatedly.
 */
export function createGuardedHttpServer(
	respond: RequestListener,
	certificate?: {readonly key: string | Buffer; readonly cert: string | Buffer},
): Server {
	const served = new WeakSet<Socket>();
	// Node dispatches pipelined requests despite `connection: close`, and `maxRequestsPerSocket` ignores HTTP/1.0.
	const respondOnce: RequestListener = (request, response) => {
		if (served.has(request.socket)) request.socket.destroy();
		else {
			served.add(request.socket);
			respond(request, response.setHeader('connection', 'close'));
		}
	};
	if (!certificate) return createServer(timeouts, respondOnce);
	const {key, cert} = certificate;
	return createEncryptedServer(
		{...timeouts, key, cert, minVersion: 'TLSv1.3', handshakeTimeout: timeouts.headersTimeout},
		respondOnce,
	);
}
