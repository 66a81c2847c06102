import type {Socket} from 'node:net';
import {readTcpTable} from '../common/sockets/tcp-table.ts';

type Connection = {
	readonly socket: Socket;
	/** Bytes of output still buffered in this process. */
	readonly unreadBytes: number;
};

const intervalMs = 100;

/**
 * Detects when all output has reached a client's machine, by polling until the kernel's TCP send queue is
 * empty. Works only on Linux, which exposes the queues in /proc; elsewhere the callbacks never run.
 */
export class DeliveryReceipts {
	readonly #unconfirmed = new Map<Connection, () => void>();
	#timer: NodeJS.Timeout | undefined;

	/**
	 * Calls `onReceived` once the connection's output has been acknowledged. A later call replaces the
	 * callback.
	 */
	wait(connection: Connection, onReceived: () => void): void {
		this.#unconfirmed.set(connection, onReceived);
		this.#timer ??= setInterval(() => this.#check(), intervalMs).unref();
	}

	#check(): void {
		const sockets = Array.from(this.#unconfirmed.keys(), ({socket}) => socket);
		const queues = readSendQueues(new Set(sockets.flatMap(({localFamily}) => localFamily ?? [])));
		for (const [connection, onReceived] of this.#unconfirmed) {
			const {destroyed, localPort, remotePort} = connection.socket;
			const isReceived = connection.unreadBytes === 0 && queues.get(keyOf(localPort, remotePort)) === 0;
			if (isReceived || destroyed || queues.size === 0) this.#unconfirmed.delete(connection);
			if (isReceived) onReceived();
		}

		if (this.#unconfirmed.size > 0) return;
		clearInterval(this.#timer);
		this.#timer = undefined;
	}
}

const keyOf = (localPort = 0, remotePort = 0): string => `${localPort} ${remotePort}`;

/**
 * Returns the unacknowledged bytes of each TCP connection, keyed by port pair. If several connections have
 * the same ports, the largest value wins.
 */
function readSendQueues(families: Iterable<string>): ReadonlyMap<string, number> {
	const queues = new Map<string, number>();
	for (const {localPort, remotePort, unacknowledgedBytes} of readTcpTable(families)) {
		const key = keyOf(localPort, remotePort);
		queues.set(key, Math.max(queues.get(key) ?? 0, unacknowledgedBytes));
	}

	return queues;
}
