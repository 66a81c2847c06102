import {networksOf} from '../../common/local-address.ts';
import {maxPartsOf} from '../../common/sockets/socket-server.ts';
import type {ClientConnection, EngineConnection} from './client-connection.ts';
import type {SharedTime} from './shared-time.ts';

/** Longest packet before the hello is accepted, and the hello itself. */
const helloPacketBytes = 16_384;
/** Longest packet of somebody who does not know the cluster secret, and is no gateway. Clients send several shorter ones. */
export const strangerPacketBytes = 262_144;
/** What a connection may send in one turn: as tiny packets, it takes milliseconds. */
const turnBytes = 4096;
/** Events are nearly flat. To parse thousands of nested lists takes very long. */
const maxDepth = 20;

/** The part of the library that decodes what a connection receives. */
type Receiver = {
	_maxPayload: number;
	_maxBufferedChunks: number;
	_write(data: Buffer, encoding: string, onHandled: (error?: Error | null) => void): void;
};

/**
 * Refuses packets of a new connection that would take much memory or time, before they are received or parsed.
 * `connectionOf`: undefined until it has joined the namespace.
 */
export function limitPackets(conn: EngineConnection, connectionOf: () => ClientConnection | undefined): void {
	setMaxPacketBytes(conn, helloPacketBytes);
	conn.on('packet', (packet: {type: string; data?: unknown}) => {
		const {data = ''} = packet;
		const isTrusted = connectionOf()?.visitor?.isTrusted === true;
		// Nothing is binary, and there are no other namespaces.
		if (typeof data === 'string' && !data.startsWith('0/') && (isTrusted || !isDeep(data))) return;
		// The engine goes on with this object.
		packet.type = 'noop';
		connectionOf()?.refuse('sent an invalid packet');
		conn.request.socket.destroy();
	});
}

/**
 * Handles what a connection sends in turns with others, unless it knows the cluster secret. Meanwhile little more is read.
 */
export function readInTurns(
	conn: EngineConnection,
	time: SharedTime,
	connectionOf: () => ClientConnection | undefined,
): void {
	const receiver = receiverOf(conn);
	const write = receiver._write.bind(receiver);
	const networks = networksOf(conn.remoteAddress);
	receiver._write = (data, encoding, onHandled) => {
		const connection = connectionOf();
		if (connection?.visitor?.isTrusted) {
			// It stays so.
			receiver._write = write;
			write(data, encoding, onHandled);
			return;
		}

		const pauseMs = (connection?.readsAt ?? 0) - performance.now();
		if (pauseMs > 0) {
			setTimeout(() => receiver._write(data, encoding, onHandled), pauseMs).unref();
			return;
		}

		time.add(connection?.sharePath ?? networks, () => {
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

/** The library has one limit for all connections of a server, but checks that of each. */
export function setMaxPacketBytes(conn: EngineConnection, bytes: number): void {
	const receiver = receiverOf(conn);
	receiver._maxPayload = bytes;
	receiver._maxBufferedChunks = maxPartsOf(bytes);
}

function isDeep(json: string): boolean {
	let depth = 0;
	for (let index = 0; index < json.length && depth <= maxDepth; index++) {
		const character = json[index];
		if (character === '"') index = endOfText(json, index);
		else if (character === '[' || character === '{') depth++;
		else if (character === ']' || character === '}') depth--;
	}

	return depth > maxDepth;
}

/** The index of the quote that ends the text which begins at `start`. */
function endOfText(json: string, start: number): number {
	for (let end = json.indexOf('"', start + 1); end !== -1; end = json.indexOf('"', end + 1)) {
		let first = end;
		while (json[first - 1] === '\\') first--;
		if ((end - first) % 2 === 0) return end;
	}

	return json.length;
}
