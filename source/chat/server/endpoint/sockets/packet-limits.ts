import * as ws from 'ws';
import {UsageError} from '../../../../common/errors.ts';
import {networksOf} from '../../../../common/sockets/local-address.ts';
import {type EngineConnection, maxPartsOf} from '../../../../common/sockets/socket-server.ts';
import type {ConnectionUsage, SocketListener} from '../client-network.ts';
import type {WorkScheduler} from '../work-scheduler.ts';

/** Maximum packet size until the hello has been accepted. */
const helloPacketBytes = 16_384;
/** Bytes parsed per connection and scheduler turn. As tiny packets, they take milliseconds. */
const turnBytes = 4096;
/**
 * Maximum JSON nesting depth. Valid events are nearly flat, and deeply nested arrays are very slow to parse.
 */
const maxDepth = 20;

/** The private members of the `ws` frame receiver that this module relies on. */
type Receiver = {
	_maxPayload: number;
	_maxBufferedChunks: number;
	_write(data: Buffer, encoding: string, onHandled: (error?: Error | null) => void): void;
};

/** The exports of `ws` that `checkWsInternals` inspects. Its type declarations leave them out. */
type WsExports = {
	readonly Receiver: new (options: {maxPayload: number; maxBufferedChunks: number}) => Partial<Receiver>;
	readonly WebSocket: new (address: null, protocols: undefined, options: object) => object;
};

/**
 * Throws a UserError if the installed `ws` lacks the private members that this module relies on. Without the
 * check, another version could turn the limits off unnoticed. See docs/dependencies.md.
 */
export function checkWsInternals({Receiver, WebSocket} = ws as unknown as WsExports): void {
	const receiver = new Receiver({maxPayload: 1, maxBufferedChunks: 2});
	const hasLimits = receiver._maxPayload === 1 && receiver._maxBufferedChunks === 2;
	// Without an address, this is a server's socket, which connects to nothing.
	const socket = new WebSocket(null, undefined, {});
	if (hasLimits && Object.hasOwn(Receiver.prototype, '_write') && '_receiver' in socket) return;
	throw new UsageError(
		'the installed version of the package ws does not let a replica limit what strangers send; reinstall paxos-chat with the version of ws that its package.json names',
	);
}

/**
 * Makes a new connection reject oversized, binary or deeply nested packets before they are buffered or
 * parsed. `listenerOf` returns undefined until the connection has joined the namespace.
 */
export function limitPackets(conn: EngineConnection, listenerOf: () => SocketListener | undefined): void {
	setMaxPacketBytes(conn, helloPacketBytes);
	conn.on('packet', (packet: {type: string; data?: unknown}) => {
		const {data = ''} = packet;
		const isTrusted = listenerOf()?.usage.isTrusted === true;
		// The protocol uses neither binary packets nor additional namespaces.
		if (typeof data === 'string' && !data.startsWith('0/') && (isTrusted || !isDeep(data))) return;
		// engine.io keeps processing this packet object after the listener returns, so neutralize it.
		packet.type = 'noop';
		listenerOf()?.onLimit('sent an invalid packet');
		conn.request.socket.destroy();
	});
}

/**
 * Parses an untrusted connection's input in small slices through the scheduler. While a slice is queued,
 * backpressure stops the socket from reading much more.
 */
export function scheduleReads(
	conn: EngineConnection,
	scheduler: Pick<WorkScheduler, 'add'>,
	usageOf: () => ConnectionUsage | undefined,
): void {
	const receiver = receiverOf(conn);
	const write = receiver._write.bind(receiver);
	const networks = networksOf(conn.remoteAddress);
	receiver._write = (data, encoding, onHandled) => {
		const usage = usageOf();
		if (usage?.isTrusted) {
			// The send queue drains only between turns, and a gateway that reconnects gets a packet for each of its
			// users.
			if (usage.isSlow) setImmediate(write, data, encoding, onHandled);
			else write(data, encoding, onHandled);
			return;
		}

		const pauseMs = (usage?.pausedUntil ?? 0) - performance.now();
		if (pauseMs > 0) {
			setTimeout(() => receiver._write(data, encoding, onHandled), pauseMs).unref();
			return;
		}

		scheduler.add(usage?.sharePath ?? networks, () => {
			const rest = data.subarray(turnBytes);
			write(data.subarray(0, turnBytes), encoding, error => {
				if (error || rest.length === 0) onHandled(error);
				else receiver._write(rest, encoding, onHandled);
			});
		});
	};
}

const receiverOf = ({transport}: EngineConnection): Receiver =>
	(transport as unknown as {readonly socket: {readonly _receiver: Receiver}}).socket._receiver;

/**
 * Sets one connection's maximum packet size. `ws` has only a server-wide option, but stores it per
 * connection.
 */
export function setMaxPacketBytes(conn: EngineConnection, bytes: number): void {
	const receiver = receiverOf(conn);
	receiver._maxPayload = bytes;
	receiver._maxBufferedChunks = maxPartsOf(bytes);
}

function isDeep(json: string): boolean {
	let depth = 0;
	for (let index = 0; index < json.length && depth <= maxDepth; index++) {
		const character = json[index];
		if (character === '"') index = endOfString(json, index);
		else if (character === '[' || character === '{') depth++;
		else if (character === ']' || character === '}') depth--;
	}

	return depth > maxDepth;
}

/** Returns the index of the closing quote of the JSON string that opens at `start`. */
function endOfString(json: string, start: number): number {
	for (let end = json.indexOf('"', start + 1); end !== -1; end = json.indexOf('"', end + 1)) {
		let first = end;
		while (json[first - 1] === '\\') first--;
		if ((end - first) % 2 === 0) return end;
	}

	return json.length;
}
