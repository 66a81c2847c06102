import {once} from 'node:events';
import {request} from 'node:http';
import type {Socket} from 'node:net';
import {urlToHttpOptions} from 'node:url';
import {getProxyForUrl} from 'proxy-from-env';
import {messageOf} from '../errors.ts';
import {isLoopback} from '../local-address.ts';
import {codeOf} from '../system-errors.ts';
import {type Address, formatAddress} from './address.ts';
import {type ConnectControl, connectDirectly, firstToConnect, startTls} from './connect.ts';
import type {ConnectStep} from './connect-steps.ts';

/** The proxy's head start over a direct connection. */
const directDelayMs = 500;

/**
 * Connects through the proxy that `HTTPS_PROXY` and `NO_PROXY` select, if any. If the proxy refuses or is slow,
 * a direct connection is tried too, because a proxy meant for the web may not reach the local network. If both
 * fail, rejects with the error of the direct connection; the last step has the proxy's problem.
 */
export async function connectWithProxy(address: Address, control: ConnectControl): Promise<Socket> {
	const proxy = proxyFor(address);
	if (!proxy) return connectDirectly(address, control);
	let proxyProblem: string | undefined;
	let directStep: ConnectStep | undefined;
	// The steps of the direct connection count only once the proxy has failed.
	const onDirectStep = (step: ConnectStep) => {
		directStep = step;
		if (proxyProblem !== undefined) control.onStep({...step, proxyProblem});
	};
	const onProxyStep = ({name}: ConnectStep) => control.onStep({name: name === 'lookup' ? name : 'proxy'});
	const viaProxy = (signal: AbortSignal) =>
		openTunnel(proxy, address, {signal, onStep: onProxyStep}).catch((error: unknown) => {
			proxyProblem = `proxy: ${codeOf(error) ?? messageOf(error)}`;
			if (directStep && !signal.aborted) onDirectStep(directStep);
			throw error;
		});
	const direct = (signal: AbortSignal) => connectDirectly(address, {signal, onStep: onDirectStep});
	return firstToConnect([viaProxy, direct], directDelayMs, control.signal).catch(
		({errors}: AggregateError) => {
			throw errors.at(-1);
		},
	);
}

function proxyFor(address: Address): URL | null {
	if (isLoopback(address.host)) return null;
	const proxy = getProxyForUrl(`https://${formatAddress(address)}`);
	// The library adds https:// to a value without a scheme, but other programs take that to mean http://.
	const hasScheme = Object.values(process.env).includes(proxy);
	return URL.parse(hasScheme ? proxy : proxy.replace('https:', 'http:'));
}

/** Asks a proxy for a tunnel with CONNECT (RFC 9110, section 9.3.6). */
async function openTunnel(proxy: URL, target: Address, control: ConnectControl): Promise<Socket> {
	const {protocol, hostname, port, auth} = urlToHttpOptions(proxy);
	const isEncrypted = protocol === 'https:';
	if (!isEncrypted && protocol !== 'http:') throw new Error('only http and https are supported');
	const address = {host: hostname!, port: Number(port ?? (isEncrypted ? 443 : 80))};
	const tcp = await connectDirectly(address, control);
	const socket = isEncrypted ? await startTls(tcp, address.host, {}, control) : tcp;
	const path = formatAddress(target);
	const headers = {
		host: path,
		connection: 'keep-alive',
		...(auth && {'proxy-authorization': `Basic ${Buffer.from(auth).toString('base64')}`}),
	};
	try {
		control.onStep({name: 'proxy'});
		const tunnel = request({method: 'CONNECT', path, headers, createConnection: () => socket});
		// Abandoning the request makes it fail after `once` has stopped listening.
		tunnel.on('error', () => {}).end();
		const [{statusCode}] = await once(tunnel, 'connect', {signal: control.signal});
		if (statusCode < 200 || statusCode >= 300) throw new Error(`status ${statusCode}`);
		return socket;
	} catch (error) {
		socket.destroy();
		throw error;
	}
}
