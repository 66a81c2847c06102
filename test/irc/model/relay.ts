import {once} from 'node:events';
import {type AddressInfo, connect, createServer, type Socket} from 'node:net';
import {setTimeout as sleep} from 'node:timers/promises';
import {closeAfterTest} from '../../support/cleanup.ts';

/** A TCP relay that delays data, passes half-closes on, and breaks with data in flight. */
export class Relay {
	/** The delay in each direction. */
	delayMs = 0;
	/** The longest time that any data has taken so far. */
	longestDelayMs = 0;
	/** Whether new connections are reset. */
	isDown = false;
	/** Called with the server's data before it is delayed or lost. */
	onReply: (text: string) => void = () => {};
	readonly #server = createServer({allowHalfOpen: true, noDelay: true});
	readonly #sockets = new Set<Socket>();
	readonly #silenced = new WeakSet<Socket>();

	/** Starts a relay to the local port that `target` returns for each connection. */
	static async start(target: () => number): Promise<Relay> {
		const relay = closeAfterTest(new Relay());
		relay.#server.on('connection', client => relay.#accept(client, target()));
		await once(relay.#server.listen(0, '127.0.0.1'), 'listening');
		return relay;
	}

	get port(): number {
		return (this.#server.address() as AddressInfo).port;
	}

	/** Makes the current connections lose everything from now on, without telling either end. */
	silence(): void {
		for (const socket of this.#sockets) this.#silenced.add(socket);
	}

	/** Resets the current connections at both ends. */
	break(): void {
		for (const socket of this.#sockets) reset(socket);
	}

	close(): void {
		this.#server.close();
		this.break();
	}

	#accept(client: Socket, port: number): void {
		if (this.isDown) {
			reset(client);
			return;
		}

		const server = connect({host: '127.0.0.1', port, allowHalfOpen: true, noDelay: true});
		server.on('data', data => this.onReply(data.toString()));
		this.#forward(client, server);
		this.#forward(server, client);
	}

	#forward(from: Socket, to: Socket): void {
		let queue: Promise<unknown> = Promise.resolve();
		const later = (deliver: () => void) => {
			const sentAt = Date.now();
			queue = Promise.all([queue, sleep(this.delayMs)]).then(() => {
				this.longestDelayMs = Math.max(this.longestDelayMs, Date.now() - sentAt);
				if (!this.#silenced.has(to) && !to.destroyed) deliver();
			});
		};
		this.#sockets.add(from);
		from.on('data', data => later(() => to.write(data)));
		from.on('end', () => later(() => to.end()));
		from.on('error', () => later(() => reset(to)));
		from.on('close', () => this.#sockets.delete(from));
	}
}

/**
 * Resets a connection. Node cannot do that while it is connecting or shutting down, so it is then just
 * closed.
 */
export function reset(socket: Socket): void {
	if (socket.connecting || !socket.writable) socket.destroy();
	else socket.resetAndDestroy();
}
