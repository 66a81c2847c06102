import type {Server as HttpServer} from 'node:http';
import type {Server} from 'socket.io';
import type {ConnectionQuota} from '../../../../common/sockets/connection-quota.ts';
import {
	closeEngineConnection,
	createSocketServer,
	type EngineConnection,
} from '../../../../common/sockets/socket-server.ts';
import {paths, type ServerToClient} from '../../../model/protocol/events.ts';
import {maxBacklogMs} from '../../../model/protocol/slow-links.ts';
import type {
	ClientNetwork,
	ClientSocket,
	NetworkLimits,
	PayloadOf,
	SocketListener,
} from '../client-network.ts';
import type {WorkScheduler} from '../work-scheduler.ts';
import {scheduleHandshakes} from './http-server.ts';
import {MeteredSocket} from './metered-socket.ts';
import {limitPackets, scheduleReads} from './packet-limits.ts';

/** The real `ClientNetwork`: a socket.io server that handles only its own path of a shared HTTP server. */
export class SocketClientNetwork implements ClientNetwork {
	readonly #httpServer: HttpServer;
	readonly #quota: ConnectionQuota;
	#server: Server | undefined;
	/** All open connections, including those that have not joined the namespace. */
	readonly #engineConnections = new Set<EngineConnection>();
	/** The listeners of the connections that are in the namespace. */
	readonly #listeners = new Map<EngineConnection, SocketListener>();
	#isClosed = false;

	/** `quota` is the connection quota of `httpServer`. */
	constructor(httpServer: HttpServer, quota: ConnectionQuota) {
		this.#httpServer = httpServer;
		this.#quota = quota;
	}

	listen(
		accept: (socket: ClientSocket) => SocketListener,
		scheduler: Pick<WorkScheduler, 'add'>,
		limits: NetworkLimits,
	): void {
		this.#server = createSocketServer(this.#httpServer, {
			path: paths.clients,
			maxHttpBufferSize: limits.packetBytes,
			connectTimeout: limits.helloTimeoutMs,
			// A ping may wait behind other data, so `MeteredSocket` detects silence instead.
			pingTimeout: maxBacklogMs,
			allowRequest: (_request, decide) => decide('this replica is stopping', !this.#isClosed),
		});
		this.#restrictEngine(this.#server, scheduler);
		this.#server.on('connection', socket => {
			if (this.#isClosed) {
				socket.disconnect(true);
				return;
			}

			const metered = new MeteredSocket(socket, this.#quota, limits);
			const listener = accept(metered);
			this.#listeners.set(socket.conn, listener);
			socket.on('disconnect', () => this.#listeners.delete(socket.conn));
			metered.start(listener);
		});
	}

	publish<Event extends keyof ServerToClient>(
		rooms: readonly string[],
		event: Event,
		data: PayloadOf<Event>,
		except: readonly string[] = [],
	): void {
		// Given no rooms, socket.io would send to every socket, authenticated or not.
		if (rooms.length === 0) return;
		this.#server
			?.to([...rooms])
			.except([...except])
			.emit<string>(event, data);
	}

	isOccupied(room: string): boolean {
		return this.#server?.sockets.adapter.rooms.has(room) ?? false;
	}

	dispatched(): Promise<void> {
		// socket.io dispatches a packet on the next tick.
		return new Promise(resolve => process.nextTick(resolve));
	}

	async close(): Promise<void> {
		this.#isClosed = true;
		await Promise.all(
			Array.from(this.#engineConnections, conn => {
				conn.close(true);
				return closeEngineConnection(conn);
			}),
		);
	}

	/** Limits packet sizes, and schedules handshakes and reads fairly. */
	#restrictEngine({engine}: Server, scheduler: Pick<WorkScheduler, 'add'>): void {
		scheduleHandshakes(this.#httpServer, scheduler);
		engine.on('connection', (conn: EngineConnection) => {
			this.#engineConnections.add(conn);
			limitPackets(conn, () => this.#listeners.get(conn));
			scheduleReads(conn, scheduler, () => this.#listeners.get(conn)?.usage);
			conn.once('close', () => this.#engineConnections.delete(conn));
		});
	}
}
