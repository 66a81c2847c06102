import {once} from 'node:events';
import type {AddressInfo} from 'node:net';
import {WebSocket, WebSocketServer} from 'ws';
import {type Challenge, paths, protocolVersion} from '../../../source/chat/model/protocol/events.ts';
import {newNonce} from '../../../source/chat/model/protocol/nonce.ts';
import {type Handshake, proofOf} from '../../../source/replication/wire/authentication.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {identity, secret, storageClaimOf} from './fixtures.ts';

/** A WebSocket client that sends raw frames, including ones that no library would produce. */
export class RawPeer {
	readonly socket: WebSocket;
	readonly events: unknown[][] = [];
	bytes = 0;
	#wake = () => {};

	constructor(port: number, options: {origin?: string; path?: string; query?: string} = {}) {
		const {path = paths.peers, origin, query = `&version=${protocolVersion}`} = options;
		const url = `ws://127.0.0.1:${port}${path}?EIO=4&transport=websocket${query}`;
		this.socket = new WebSocket(url, origin === undefined ? {} : {origin});
		this.socket.on('error', () => {});
		this.socket.on('message', data => {
			const frame = data.toString();
			this.bytes += frame.length;
			if (frame === '2') this.socket.send('3');
			if (frame.startsWith('42')) this.events.push(JSON.parse(frame.slice(2)) as unknown[]);
			this.#wake();
		});
		this.socket.on('close', () => this.#wake());
	}

	/** Connects and waits for the challenge. */
	static async connect(port: number, query?: string): Promise<{peer: RawPeer; challenge: Challenge}> {
		const peer = new RawPeer(port, query === undefined ? {} : {query});
		await once(peer.socket, 'open');
		peer.socket.send('40');
		const challenge = (await peer.event('challenge')) as Challenge;
		return {peer, challenge};
	}

	/** Connects and completes the handshake as replica `id`. */
	static async authenticate(
		port: number,
		id: number,
		query?: string,
	): Promise<{peer: RawPeer; hello: object}> {
		const {peer, challenge} = await RawPeer.connect(port, query);
		const hello = helloTo(challenge, id);
		peer.send('hello', hello);
		await peer.event('welcome');
		return {peer, hello};
	}

	send(...event: unknown[]) {
		this.socket.send(`42${JSON.stringify(event)}`);
	}

	/** Resolves with the payload of the first event with this name. Rejects if the connection closes first. */
	async event(name: string): Promise<unknown> {
		for (;;) {
			const found = this.events.find(([event]) => event === name);
			if (found) return found[1];
			if (this.isClosed) throw new Error(`closed without ${name}, after ${JSON.stringify(this.events)}`);
			await new Promise<void>(resolve => {
				this.#wake = resolve;
			});
		}
	}

	get isClosed(): boolean {
		return this.socket.readyState === WebSocket.CLOSED;
	}

	async closed(): Promise<void> {
		if (!this.isClosed) await new Promise(resolve => this.socket.once('close', resolve));
	}
}

/** Builds a valid hello, for tests to modify. */
export function helloTo(challenge: Challenge, id: number, storage = storageClaimOf(id)) {
	const nonce = newNonce();
	const handshake: Handshake = {
		...identity,
		version: challenge.version,
		role: 'replica',
		server: challenge.id,
		serverNonce: challenge.nonce,
		dialer: id,
		dialerNonce: nonce,
		storage,
	};
	return {
		...identity,
		role: 'replica',
		version: challenge.version,
		id,
		host: '127.0.0.1',
		port: 1,
		founding: null,
		...storage,
		nonce,
		proof: proofOf(secret, 'dialer', handshake),
	};
}

/** Starts a WebSocket server that impersonates a peer by sending raw frames. */
export async function rawServer(onConnection: (socket: WebSocket, path: string) => void) {
	const listener = new WebSocketServer({port: 0, host: '127.0.0.1'});
	onCleanup(() => {
		for (const client of listener.clients) client.terminate();
		return new Promise(resolve => listener.close(resolve));
	});
	await once(listener, 'listening');
	const server = {port: (listener.address() as AddressInfo).port, connectionCount: 0};
	listener.on('connection', (socket, request) => {
		server.connectionCount++;
		socket.on('error', () => {});
		onConnection(socket, request.url!);
	});
	return server;
}

export const openFrame = `0${JSON.stringify({sid: 'x', upgrades: [], pingInterval: 5000, pingTimeout: 5000, maxPayload: 1000})}`;
