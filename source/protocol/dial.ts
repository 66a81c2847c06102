import {Agent as HttpAgent} from 'node:http';
import {Agent as HttpsAgent} from 'node:https';
import {io, type ManagerOptions, NodeWebSocket, type Socket, type SocketOptions} from 'socket.io-client';
import {type Address, formatAddress, noAnswer} from './address.ts';
import {paths, protocolVersion} from './events.ts';
import {decodePacket, encodePacket, type Packet, parser} from './packet-parser.ts';
import {senderOf, textFrame} from './text-frame.ts';

export type DialAddress = Address & {
	/** In PEM. The connection is encrypted, and refused if the server has another certificate. */
	readonly certificate?: string;
	/** Asks the replica to prove the cluster secret in its challenge. */
	readonly nonce?: string | undefined;
};

/** Longest frame accepted from a replica. More than a replica queues for a client: see `hardBytes`. */
const maxFrameBytes: Readonly<Record<string, number>> = {
	[paths.clients]: 4_194_304,
	[paths.peers]: 16_777_216,
};

/** Writes each text as one buffer, and reads without the events that browsers have. */
class TextTransport extends NodeWebSocket {
	/** Gets each text first. True: the library does not get it. */
	takeText: (text: string) => boolean = () => false;

	override doOpen(): this {
		super.doOpen();
		this.ws?.removeAllListeners('message').on('message', (data: Buffer, isBinary: boolean) => {
			const text = isBinary ? undefined : data.toString();
			if (text === undefined || !this.takeText(text)) this.onData(text ?? data);
		});
		return this;
	}

	override doWrite(_packet: unknown, text: string): void {
		if (this.ws.readyState === this.ws.OPEN) senderOf(this.ws).sendFrame([textFrame(text, 'client')]);
	}
}

/**
 * Opens a connection to a replica. It never reconnects. `onReached` is called when the machine has accepted the
 * connection, and the replica has to answer.
 */
export function dial(
	{certificate, nonce, ...address}: DialAddress,
	path: string,
	onReached?: () => void,
): Socket {
	const agent = certificate === undefined ? new HttpAgent() : new HttpsAgent();
	const {createConnection} = agent;
	agent.createConnection = (...given) =>
		createConnection.apply(agent, given)?.once('connect', () => onReached?.());
	const options = {
		path,
		query: {version: protocolVersion, ...(nonce && {nonce})},
		agent,
		transports: [TextTransport],
		parser,
		reconnection: false,
		forceNew: true,
		// The types allow neither `false` here nor `maxPayload`.
		perMessageDeflate: false,
		maxPayload: maxFrameBytes[path],
		// An unfinished closing handshake must not keep this process alive.
		autoUnref: true,
		// The certificate alone says who the server is, whatever its name or address.
		...(certificate !== undefined && {ca: [certificate], checkServerIdentity: () => undefined}),
	} as unknown as Partial<ManagerOptions & SocketOptions>;
	const socket = io(`${certificate === undefined ? 'ws' : 'wss'}://${formatAddress(address)}`, options);
	socket.once('connect', () => passEventsDirectly(socket));
	return socket;
}

/** The methods of a socket that receive and send a packet. Its types hide them. */
type PacketMethods = Record<'onevent' | 'packet', (packet: Packet) => void>;

/**
 * Lets events go straight between the socket and its transport. The layers between them emit several events of their own for each,
 * which is a seventh of the time of a load. They still get everything else: the handshake, pings, errors and the end.
 */
function passEventsDirectly(socket: Socket): void {
	const {engine} = socket.io;
	const transport = engine.transport as TextTransport;
	const methods = socket as unknown as PacketMethods;
	transport.takeText = text => {
		const packet = socket.connected && text.startsWith('42[') ? decodePacket(text.slice(1)) : undefined;
		if (packet) methods.onevent(packet);
		return packet !== undefined;
	};
	const send = methods.packet.bind(socket);
	methods.packet = packet => {
		// Nothing may pass what the library still holds.
		if (engine.readyState === 'open' && engine.writeBuffer.length === 0)
			transport.doWrite(packet, `4${encodePacket(packet)}`);
		else send(packet);
	};
}

/** The system's error behind a `connect_error`. socket.io wraps it in an event, and that in another error. */
export const causeOf = (error: unknown): {readonly code?: unknown; readonly errors?: unknown} | undefined =>
	(error as {description?: {error?: {code?: unknown; errors?: unknown}}}).description?.error;

export const otherCertificate =
	'has another certificate than the one in cluster.json: use the same cluster.json everywhere';

const dialErrors: Readonly<Record<string, string>> = {
	ECONNREFUSED: 'refused',
	ECONNRESET: 'connection lost',
	EHOSTUNREACH: 'unreachable',
	ENETUNREACH: 'unreachable',
	ENOTFOUND: 'no such host',
	EAI_AGAIN: 'no such host',
	ETIMEDOUT: noAnswer,
};

/** Why a connection failed; it follows the name of the replica. */
export function describeDialError(error: unknown): string {
	const code = causeOf(error)?.code;
	const message = error instanceof Error ? error.message : 'failed';
	// The answer was no HTTP, or none to a WebSocket.
	if (String(code).startsWith('HPE_') || (code === undefined && message === 'websocket error'))
		return 'is another program';
	if (typeof code === 'string') return dialErrors[code] ?? certificateProblem(code) ?? code;
	return message === 'timeout' ? noAnswer : message;
}

/** The same, if certificates are the reason. */
export function certificateProblem(errorCode: unknown): string | undefined {
	switch (errorCode) {
		case 'CERT_NOT_YET_VALID':
			return `has a certificate that is not valid yet, as the clock of this machine is wrong: it shows ${today()}`;
		case 'CERT_HAS_EXPIRED':
			return `has a certificate that has expired, or the clock of this machine is wrong: it shows ${today()}`;
		case 'DEPTH_ZERO_SELF_SIGNED_CERT':
		case 'SELF_SIGNED_CERT_IN_CHAIN':
		case 'UNABLE_TO_VERIFY_LEAF_SIGNATURE':
		case 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY':
		case 'CERT_SIGNATURE_FAILURE':
			return otherCertificate;
		case 'EPROTO':
		case 'ERR_SSL_WRONG_VERSION_NUMBER':
		case 'ERR_SSL_PACKET_LENGTH_TOO_LONG':
			return 'does not encrypt: use the same cluster.json everywhere';
		default:
			return undefined;
	}
}

const today = (): string => new Date().toISOString().slice(0, 10);
