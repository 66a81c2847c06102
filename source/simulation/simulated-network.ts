import type {
	ConnectionListener,
	DialListener,
	IncomingConnection,
	Network,
	OutgoingConnection,
	PeerAddress,
} from '../replication/index.ts';
import type {Timeline} from './timeline.ts';

/** As in TCP, an unanswered connection request is retransmitted after this long. */
const connectRetryMs = 1000;

/** The links between hosts, which determine latency and loss. */
export type Links = {
	/** Carries data that TCP would retransmit: calls `arrive` exactly once, as soon as the link allows. */
	transmit(from: string, to: string, bytes: number, arrive: () => void): void;
	/**
	 * Carries a packet of protocol messages, as JSON. The protocol must tolerate worse than TCP, so `arrive`
	 * may be called any number of times, in any order, and with parts of the packet. A slow link calls
	 * `onBytes` while the packet is arriving.
	 */
	carry(
		from: string,
		to: string,
		packet: string,
		arrive: (packet: string) => void,
		onBytes: (count: number) => void,
	): void;
};

/** Runs a callback in a process: later if the process is paused, and never if it has exited. */
type Dispatch = (run: () => void) => void;

/** Connects the processes of a simulation. Each host runs at most one process at a time. */
export class SimulatedNetwork {
	readonly timeline: Timeline;
	readonly links: Links;
	/** The hosts on which a process listens. */
	readonly servers = new Map<string, NetworkInterface>();
	/** Hosts without power, each with its last process. They neither accept nor refuse a connection. */
	readonly silentHosts = new Map<string, NetworkInterface>();

	constructor(timeline: Timeline, links: Links) {
		this.timeline = timeline;
		this.links = links;
	}

	/** Returns the `Network` of a new process on this host. */
	attach(host: string, dispatch: Dispatch): NetworkInterface {
		// A rebooted host resets the connections of its previous process.
		this.silentHosts.get(host)?.shutDown(true);
		this.silentHosts.delete(host);
		return new NetworkInterface(this, host, dispatch);
	}
}

/** The `Network` of one simulated process. Data is copied through JSON, as on a real connection. */
export class NetworkInterface implements Network {
	readonly network: SimulatedNetwork;
	readonly host: string;
	readonly dispatch: Dispatch;
	readonly sockets = new Set<Socket>();
	/** Called with every event that the process publishes, even if no peer is connected. */
	onPublished: (room: string, event: string, data: unknown) => void = () => {};
	#accept: ((connection: IncomingConnection) => ConnectionListener) | undefined;
	#isShutDown = false;

	constructor(network: SimulatedNetwork, host: string, dispatch: Dispatch) {
		this.network = network;
		this.host = host;
		this.dispatch = dispatch;
	}

	async listen(accept: (connection: IncomingConnection) => ConnectionListener): Promise<void> {
		if (this.#isShutDown) return;
		this.#accept = accept;
		this.network.servers.set(this.host, this);
	}

	publish(room: string, event: string, data: unknown): void {
		this.onPublished(room, event, data);
		const json = JSON.stringify(data);
		for (const socket of this.sockets) if (socket.rooms.includes(room)) socket.send(event, json);
	}

	dial({host}: PeerAddress, version: number, listener: DialListener): OutgoingConnection {
		const socket = new Socket(this, host);
		socket.listener = listener;
		this.#connect(socket, version, listener);
		return {send: (event, data) => socket.send(event, JSON.stringify(data)), close: () => socket.close()};
	}

	async close(): Promise<void> {
		this.shutDown(true);
	}

	/** Ends all connections. Unless `isNoticed`, the host has lost power, and its peers have to time out. */
	shutDown(isNoticed: boolean): void {
		const {servers, silentHosts} = this.network;
		this.#isShutDown = true;
		if (servers.get(this.host) === this) servers.delete(this.host);
		if (isNoticed) for (const socket of [...this.sockets]) socket.close();
		else silentHosts.set(this.host, this);
	}

	#connect(socket: Socket, version: number, listener: DialListener): void {
		const {servers, silentHosts, timeline} = this.network;
		socket.transmit(0, () => {
			const server = servers.get(socket.remoteHost);
			if (server) server.#serve(socket, version, listener);
			else if (!silentHosts.has(socket.remoteHost)) this.#refuse(socket, listener);
			else
				timeline.after(connectRetryMs, () => socket.ifOpen(() => this.#connect(socket, version, listener)));
		});
	}

	#refuse(socket: Socket, listener: DialListener): void {
		this.network.links.transmit(socket.remoteHost, this.host, 0, () =>
			socket.ifOpen(() => listener.onError({kind: 'refused', text: 'connection refused'})),
		);
	}

	#serve(dialer: Socket, version: number, listener: DialListener): void {
		const socket = new Socket(this, dialer.owner.host);
		socket.peer = dialer;
		dialer.peer = socket;
		socket.ifOpen(() => {
			socket.transmit(0, () => dialer.ifOpen(() => listener.onOpen()));
			socket.listener = this.#accept?.({
				remoteAddress: socket.remoteHost,
				version: String(version),
				send: (event, data) => socket.send(event, JSON.stringify(data)),
				admit: rooms => {
					socket.rooms = rooms;
				},
				close: () => socket.close(),
				destroy: () => socket.close(),
			});
		});
	}
}

/** Data in transit. `run` is called once it and all earlier data have arrived. */
type Segment = {readonly run: () => void; hasArrived: boolean};

/** One end of a connection. */
class Socket {
	readonly owner: NetworkInterface;
	readonly remoteHost: string;
	peer: Socket | undefined;
	listener: (ConnectionListener & Partial<DialListener>) | undefined;
	rooms: readonly string[] = [];
	readonly #inFlight: Segment[] = [];

	constructor(owner: NetworkInterface, remoteHost: string) {
		this.owner = owner;
		this.remoteHost = remoteHost;
		owner.sockets.add(this);
	}

	get #isOpen(): boolean {
		return this.owner.sockets.has(this);
	}

	send(event: string, json: string): void {
		if (!this.#isOpen) return;
		let earlyBytes = 0;
		const onBytes = (count: number) => {
			const {peer} = this;
			earlyBytes += count;
			peer?.ifOpen(() => peer.listener?.onBytes?.(count));
		};
		const deliver = (data: string) => {
			const {peer} = this;
			const lastBytes = Math.max(1, data.length - earlyBytes);
			peer?.ifOpen(() => {
				peer.listener?.onBytes?.(lastBytes);
				peer.listener?.onEvent(event, JSON.parse(data));
			});
		};
		if (event === 'message') {
			// A message may overtake other messages, but not the handshake.
			const before = this.#inFlight.at(-1);
			const arrive = (packet: string) => {
				if (before && this.#inFlight.includes(before)) this.#enqueue(() => deliver(packet)).hasArrived = true;
				else deliver(packet);
			};
			this.owner.network.links.carry(this.owner.host, this.remoteHost, json, arrive, onBytes);
		} else this.transmit(json.length, () => deliver(json));
	}

	/** Calls `run` when `bytes` have reached the other end, after everything that was transmitted before. */
	transmit(bytes: number, run: () => void): void {
		const segment = this.#enqueue(run);
		this.owner.network.links.transmit(this.owner.host, this.remoteHost, bytes, () => {
			segment.hasArrived = true;
			while (this.#inFlight[0]?.hasArrived) this.#inFlight.shift()!.run();
		});
	}

	/** Runs a callback in the process that owns this end, unless the end has been closed by then. */
	ifOpen(run: () => void): void {
		this.owner.dispatch(() => {
			if (this.#isOpen) run();
		});
	}

	close(): void {
		if (!this.owner.sockets.delete(this)) return;
		this.transmit(0, () => this.peer?.onClosed());
		this.owner.network.timeline.after(0, () => this.owner.dispatch(() => this.listener?.onClose()));
	}

	/** Called when the other end has closed the connection. */
	onClosed(): void {
		this.ifOpen(() => {
			this.owner.sockets.delete(this);
			this.listener?.onClose();
		});
	}

	#enqueue(run: () => void): Segment {
		const segment = {run, hasArrived: false};
		this.#inFlight.push(segment);
		return segment;
	}
}
