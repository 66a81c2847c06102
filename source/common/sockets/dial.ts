import {Agent as HttpAgent} from 'node:http';
import {Agent as HttpsAgent} from 'node:https';
import {io, type ManagerOptions, type Socket, type SocketOptions} from 'socket.io-client';
import {paths, protocolVersion} from '../../chat/protocol/events.ts';
import {type Address, formatAddress, noAnswer} from './address.ts';
import {parser} from './packet-parser.ts';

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
		transports: ['websocket'],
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
	return io(`${certificate === undefined ? 'ws' : 'wss'}://${formatAddress(address)}`, options);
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
