import {once} from 'node:events';
import {createConnection, isIP, type Socket} from 'node:net';
import {type ConnectionOptions, connect as connectTls, type TLSSocket} from 'node:tls';
import {codeOf} from '../system-errors.ts';
import type {Address} from './address.ts';
import {type ConnectStep, describeStall, lookupTimeoutMs} from './connect-steps.ts';
import {lookUp} from './lookup.ts';

/** The caller's control over a connection attempt, which has no timeout of its own. */
export type ConnectControl = {
	/** Abandons the attempt. It has no effect on an established connection. */
	readonly signal: AbortSignal;
	/** Called when a step begins. */
	onStep(step: ConnectStep): void;
};

/** The head start of each address over the next one (RFC 8305, section 5). */
const addressDelayMs = 250;
/** These errors mean that this machine cannot use an address, and say nothing about the server. */
const noRouteCodes = new Set<unknown>(['ENETUNREACH', 'EADDRNOTAVAIL', 'EAFNOSUPPORT']);

/**
 * Opens a TCP connection to whichever address of a host answers first. Node's `autoSelectFamily` would
 * abandon each address when it tries the next, and so never reach a distant host. Rejects with a system
 * error, which is ECONNREFUSED only if all usable addresses refuse.
 */
export async function connectDirectly(
	{host, port}: Address,
	{signal, onStep}: ConnectControl,
): Promise<Socket> {
	if (!isIP(host)) onStep({name: 'lookup'});
	const addresses = isIP(host) ? [host] : await addressesOf(host);
	signal.throwIfAborted();
	onStep({name: 'tcp'});
	const attempts = addresses.map(
		address => (signal: AbortSignal) =>
			untilReady(createConnection({host: address, port, noDelay: true}), 'connect', signal),
	);
	return firstToConnect(attempts, addressDelayMs, signal).catch(({errors}: AggregateError) => {
		const routed = errors.filter(error => !noRouteCodes.has(codeOf(error)));
		throw routed.find(error => codeOf(error) !== 'ECONNREFUSED') ?? routed[0] ?? errors[0];
	});
}

/** Returns a host's addresses, alternating between IPv6 and IPv4. */
async function addressesOf(host: string): Promise<string[]> {
	const families = Map.groupBy(await lookUp(host), ({family}) => family);
	return [...families.values()]
		.flatMap(family => family.map(({address}, rank) => ({address, rank})))
		.sort((one, other) => one.rank - other.rank)
		.map(({address}) => address);
}

/**
 * Starts each attempt when the previous one has failed or has run for `delayMs`. Resolves with the first
 * connection and abandons the others, or rejects like `Promise.any`.
 */
export async function firstToConnect(
	attempts: ReadonlyArray<(signal: AbortSignal) => Promise<Socket>>,
	delayMs: number,
	signal: AbortSignal,
): Promise<Socket> {
	const race = new AbortController();
	const abandon = () => race.abort();
	signal.addEventListener('abort', abandon);
	const turns = attempts.map(() => Promise.withResolvers<void>());
	turns[0]?.resolve();
	const sockets = attempts.map(async (attempt, index) => {
		await turns[index]!.promise;
		const startNext = () => turns[index + 1]?.resolve();
		const timer = setTimeout(startNext, delayMs);
		try {
			race.signal.throwIfAborted();
			const socket = await attempt(race.signal);
			if (race.signal.aborted) socket.destroy();
			race.signal.throwIfAborted();
			abandon();
			return socket;
		} finally {
			clearTimeout(timer);
			startNext();
		}
	});
	return Promise.any(sockets).finally(() => signal.removeEventListener('abort', abandon));
}

/** Runs the TLS handshake on a connection to `host`. Closes the connection if it fails. */
export function startTls(
	socket: Socket,
	host: string,
	options: ConnectionOptions,
	{signal, onStep}: ConnectControl,
): Promise<TLSSocket> {
	onStep({name: 'tls'});
	const servername = isIP(host) ? undefined : host;
	return untilReady(connectTls({...options, socket, host, servername}), 'secureConnect', signal);
}

async function untilReady<Stream extends Socket>(
	socket: Stream,
	event: string,
	signal: AbortSignal,
): Promise<Stream> {
	// An error must not go unhandled while the socket passes from one owner to the next.
	socket.on('error', () => {});
	try {
		await once(socket, event, {signal});
		return socket;
	} catch (error) {
		socket.destroy();
		throw error;
	}
}

/**
 * Runs a connection attempt with `timeoutMs` for each step other than the lookup. If a step times out,
 * rejects with an ETIMEDOUT error that names it.
 */
export function withStepTimeout(
	timeoutMs: number,
	attempt: (control: ConnectControl) => Promise<Socket>,
): Promise<Socket> {
	const controller = new AbortController();
	let timer: NodeJS.Timeout | undefined;
	return new Promise<Socket>((resolve, reject) => {
		const timeOut = (step: ConnectStep) => {
			reject(Object.assign(new Error(describeStall(step)), {code: 'ETIMEDOUT'}));
			controller.abort();
		};
		const onStep = (step: ConnectStep) => {
			clearTimeout(timer);
			timer = setTimeout(timeOut, step.name === 'lookup' ? lookupTimeoutMs : timeoutMs, step);
		};
		attempt({signal: controller.signal, onStep}).then(resolve, reject);
	}).finally(() => clearTimeout(timer));
}
