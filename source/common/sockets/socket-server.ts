import type {Server as HttpServer} from 'node:http';
import {Server, type ServerOptions as SocketServerOptions} from 'socket.io';
import {type ServerOptions, WebSocketServer} from 'ws';
import {parser} from './packet-parser.ts';

/** The least average length of the parts in which a message may arrive. */
const minPartBytes = 256;

/** How many parts a message may have that is no longer than this. */
export const maxPartsOf = (bytes: number): number => Math.ceil(bytes / minPartBytes);

/**
 * The library counts the bytes of a message that has not arrived completely, but a part of one byte takes hundreds. No
 * client divides messages itself. Answers to pings that nobody reads are limited by default.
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

/** What the socket.io servers of a replica have in common. */
const commonOptions = {
	parser,
	transports: ['websocket' as const],
	wsEngine: LimitedWebSocketServer,
	allowUpgrades: false,
	// See `refuseOtherPaths`. The library would start a timer for each connection to another server on the same port.
	destroyUpgrade: false,
	serveClient: false,
	perMessageDeflate: false,
	httpCompression: false,
	// Detects connections that broke silently. A failed leader is suspected earlier, by its heartbeats.
	pingInterval: 5000,
	pingTimeout: 5000,
};

const servedPaths = new WeakMap<HttpServer, readonly string[]>();

/** Closes connections to a path that no server on this port has. engine.io ignores them, so they would stay open. */
function refuseOtherPaths(httpServer: HttpServer, path: string): void {
	if (!servedPaths.has(httpServer))
		httpServer.on('upgrade', ({url = ''}, socket) => {
			if (!servedPaths.get(httpServer)!.some(served => url.startsWith(served))) socket.destroy();
		});
	servedPaths.set(httpServer, [...(servedPaths.get(httpServer) ?? []), path]);
}

/** A socket.io server on this HTTP server, which may have other ones at other paths. */
export function createSocketServer(
	httpServer: HttpServer,
	options: Partial<SocketServerOptions> & {readonly path: string},
): Server {
	const server = new Server(httpServer, {...commonOptions, ...options});
	refuseOtherPaths(httpServer, options.path);
	return server;
}
