import {once} from 'node:events';
import {type AddressInfo, connect, createServer, type Server, type Socket} from 'node:net';
import type {ReplicaAddress} from '../../../source/chat/model/configuration/cluster.ts';
import {monotonicMs} from '../../../source/common/monotonic.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import type {Proxies} from '../../../source/demo/harness/cluster-files.ts';

export type LinkDirection = readonly [sender: ReplicaId, receiver: ReplicaId];

/**
 * A proxy for the protocol messages in one direction. Each replica dials its peers in order to receive from
 * them.
 */
type TcpProxy = {
	readonly server: Server;
	readonly sockets: Set<Socket>;
	/** The time that data spends on the link, in each direction of the connection. */
	readonly delayMs: number;
	isCut: boolean;
	/** The rate limit for each direction of the connection; null if unlimited. */
	bytesPerSecond: number | null;
};

/** How often a slow link forwards data. */
const forwardIntervalMs = 10;
/**
 * Caps the burst after a late timer: a slow link forwards at most this many milliseconds' worth of data at
 * once.
 */
const maxForwardIntervalMs = 50;

/**
 * Two TCP proxies for each pair of replicas, one per direction. A cut link stays open but forwards nothing,
 * as under total packet loss, so data sent in the meantime arrives late or never. A slow link forwards
 * everything in order. The sender cannot see the backlog, because the operating system buffers it.
 */
export class TcpProxies implements Proxies {
	readonly #proxies = new Map<string, TcpProxy>();
	readonly #delayMs: number;
	#forwardTimer: NodeJS.Timeout | undefined;
	#lastForwardedAt = monotonicMs();

	/** `delayMs` is the one-way delay of every link, as between distant sites. */
	constructor({delayMs = 0} = {}) {
		this.#delayMs = delayMs;
	}

	/** Starts the proxies. May be called again after `close`. */
	async open(replicas: readonly ReplicaAddress[]): Promise<void> {
		this.#forwardTimer = setInterval(() => this.#forwardLimited(), forwardIntervalMs);
		for (const {id: receiver} of replicas)
			for (const {id: sender, host, port} of replicas)
				if (sender !== receiver) await this.#open(sender, receiver, host, port);
	}

	/** Returns the proxy port that `receiver` dials instead of the real port of `sender`. */
	port(sender: ReplicaId, receiver: ReplicaId): number {
		return (this.#proxies.get(`${sender} ${receiver}`)!.server.address() as AddressInfo).port;
	}

	/** Cuts these links and heals all others. */
	cut(links: readonly LinkDirection[]): void {
		const names = new Set(links.map(link => link.join(' ')));
		for (const [name, proxy] of this.#proxies) {
			proxy.isCut = names.has(name);
			updateFlow(proxy);
		}
	}

	/** Limits the rate of these links and lifts the limits of all others. */
	limitRate(links: readonly LinkDirection[], bytesPerSecond: number): void {
		const names = new Set(links.map(link => link.join(' ')));
		for (const [name, proxy] of this.#proxies) {
			proxy.bytesPerSecond = names.has(name) ? bytesPerSecond : null;
			updateFlow(proxy);
		}
	}

	close(): void {
		clearInterval(this.#forwardTimer);
		for (const {server, sockets} of this.#proxies.values()) {
			server.close();
			for (const socket of sockets) socket.destroy();
		}
	}

	async #open(sender: ReplicaId, receiver: ReplicaId, host: string, port: number): Promise<void> {
		const server = createServer({pauseOnConnect: true, noDelay: true});
		const proxy: TcpProxy = {
			server,
			sockets: new Set(),
			delayMs: this.#delayMs,
			isCut: false,
			bytesPerSecond: null,
		};
		this.#proxies.set(`${sender} ${receiver}`, proxy);
		server.on('connection', incoming => {
			const outgoing = connect({host, port, noDelay: true});
			forward(proxy, incoming, outgoing);
			forward(proxy, outgoing, incoming);
		});
		server.listen(0, '127.0.0.1');
		await once(server, 'listening');
	}

	#forwardLimited(): void {
		const now = monotonicMs();
		const passedMs = Math.min(now - this.#lastForwardedAt, maxForwardIntervalMs);
		this.#lastForwardedAt = now;
		for (const {isCut, bytesPerSecond, sockets} of this.#proxies.values()) {
			if (isCut || bytesPerSecond === null) continue;
			const maxBytes = Math.ceil((bytesPerSecond * passedMs) / 1000);
			// `read` on a paused socket emits `data`, which `forward` handles.
			for (const socket of sockets) socket.read(Math.min(maxBytes, socket.readableLength));
		}
	}
}

const isUnrestricted = ({isCut, bytesPerSecond}: TcpProxy): boolean => !isCut && bytesPerSecond === null;

function updateFlow(proxy: TcpProxy): void {
	for (const socket of proxy.sockets) {
		if (isUnrestricted(proxy)) socket.resume();
		else socket.pause();
	}
}

function forward(proxy: TcpProxy, from: Socket, to: Socket): void {
	proxy.sockets.add(from);
	// Timers of equal duration fire in the order of their creation, so delayed data stays in order.
	const afterDelay = (action: () => void) =>
		proxy.delayMs > 0 ? setTimeout(action, proxy.delayMs) : action();
	from.on('data', data =>
		afterDelay(() => {
			if (!to.write(data)) from.pause();
		}),
	);
	to.on('drain', () => {
		if (isUnrestricted(proxy)) from.resume();
	});
	// `close` follows every error.
	from.on('error', () => {});
	from.on('close', () => {
		proxy.sockets.delete(from);
		afterDelay(() => to.end());
	});
	if (isUnrestricted(proxy)) from.resume();
	else from.pause();
}
