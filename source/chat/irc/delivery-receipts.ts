import {readFileSync} from 'node:fs';
import type {Socket} from 'node:net';

type Connection = {
	readonly socket: Socket;
	/** What waits in this process. */
	readonly unreadBytes: number;
};

const intervalMs = 100;

/**
 * Tells when everything that was sent has arrived at the machine of a client: then it has confirmed the segments of TCP, and the
 * send queue of the system is empty. Linux shows the queues as files. Elsewhere nobody is told.
 */
export class DeliveryReceipts {
	readonly #unconfirmed = new Map<Connection, () => void>();
	#timer: NodeJS.Timeout | undefined;

	/** Calls back once, a little later. */
	wait(connection: Connection, onReceived: () => void): void {
		this.#unconfirmed.set(connection, onReceived);
		this.#timer ??= setInterval(() => this.#check(), intervalMs).unref();
	}

	#check(): void {
		const queues = readSendQueues();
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

/** Bytes that are not confirmed, by the ports of each connection; the most, if several have the same ports. See proc(5). */
function readSendQueues(): ReadonlyMap<string, number> {
	const queues = new Map<string, number>();
	for (const path of ['/proc/self/net/tcp', '/proc/self/net/tcp6']) {
		try {
			const line = /^ *\d+: \w+:(\w{4}) \w+:(\w{4}) \w\w (\w{8}):/gm;
			for (const [, local, remote, queue] of readFileSync(path, 'latin1').matchAll(line)) {
				const key = keyOf(Number.parseInt(local!, 16), Number.parseInt(remote!, 16));
				queues.set(key, Math.max(queues.get(key) ?? 0, Number.parseInt(queue!, 16)));
			}
		} catch {}
	}

	return queues;
}
