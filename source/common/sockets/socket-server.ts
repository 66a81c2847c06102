import type {Server as HttpServer} from 'node:http';
import {Server, type ServerOptions as SocketServerOptions} from 'socket.io';
import {type ServerOptions, WebSocketServer} from 'ws';
import {parser} from './packet-parser.ts';

/** The minimum average size of the chunks in which a message may arrive. */
const minPartBytes = 256;

/** Returns the maximum number of chunks in which a message of up to `bytes` may arrive. */
export const maxPartsOf = (bytes: number): number => Math.ceil(bytes / minPartBytes);

/**
 * A WebSocket server that limits fragmentation. `ws` counts only the payload of an incomplete message, but
 * buffering a one-byte chunk costs hundreds of bytes. Our clients never fragment messages. Unread pongs are
 * already limited by default.
 */
class LimitedWebSocketServer extends WebSocketServer {
	constructor(options: ServerOptions) {
		super({
			...options,
			maxFragments: 16,
			maxBufferedChunks: maxPartsOf(options.maxPayload!),
		});
	}
}

/** The options shared by all socket.io servers of a replica. */
const commonOptions = {
	parser,
	transports: ['websocket' as const],
	wsEngine: LimitedWebSocketServer,
	allowUpgrades: false,
	// `refuseOtherPaths` handles stray upgrades. With this option on, engine.io would start a timer for every
	// connection to another server on the same port.
	destroyUpgrade: false,
	serveClient: false,
	perMessageDeflate: false,
	httpCompression: false,
	// Pings keep bytes flowing on an idle connection, so that silence shows that it has broken.
	pingInterval: 5000,
};

const servedPaths = new WeakMap<HttpServer, readonly string[]>();

/**
 * Closes upgrade requests for paths that no server on this port serves. engine.io ignores them, so they would
 * leak.
 */
function refuseOtherPaths(httpServer: HttpServer, path: string): void {
	if (!servedPaths.has(httpServer))
		httpServer.on('upgrade', ({url = ''}, socket) => {
			if (!servedPaths.get(httpServer)!.some(served => url.startsWith(served))) socket.destroy();
		});
	servedPaths.set(httpServer, [...(servedPaths.get(httpServer) ?? []), path]);
}

/** Attaches a socket.io server to an HTTP server, which may host others at different paths. */
export function createSocketServer(
	httpServer: HttpServer,
	options: Partial<SocketServerOptions> & {readonly path: string},
): Server {
	const server = new Server(httpServer, {...commonOptions, ...options});
	refuseOtherPaths(httpServer, options.path);
	return server;
}
