import {once} from 'node:events';
import type {RequestOptions} from 'node:http';
import type {Socket} from 'node:net';
import {urlToHttpOptions} from 'node:url';
import {getProxyForUrl} from 'proxy-from-env';
import {messageOf} from '../errors.ts';
import {attempt, codeOf} from '../system-errors.ts';
import {type Address, formatAddress} from './address.ts';
import {type ConnectControl, connectDirectly, firstToConnect, startTls} from './connect.ts';
import type {ConnectStep} from './connect-steps.ts';
import {request} from './http-client.cjs';
import {isLoopback} from './local-address.ts';

/** The proxy's head start over a direct connection. */
const directDelayMs = 500;
/** The variables that name a proxy, in the order in which `getProxyForUrl` consults them. */
const proxyVariables = ['https_proxy', 'HTTPS_PROXY', 'all_proxy', 'ALL_PROXY'];

/**
 * Connects through the proxy that `HTTPS_PROXY` and `NO_PROXY` select, if any. If the proxy refuses or is
 * slow, a direct connection is tried too, because a proxy meant for the web may not reach the local network.
 * If both fail, rejects with the error of the direct connection; the last step has the proxy's problem.
 */
export async function connectWithProxy(address: Address, control: ConnectControl): Promise<Socket> {
	const proxy = proxyFor(address);
	if (!proxy) return connectDirectly(address, control);
	let proxyNote: string | undefined;
	let directStep: ConnectStep | undefined;
	// The steps of the direct connection count only once the proxy has failed.
	const onDirectStep = (step: ConnectStep) => {
		directStep = step;
		if (proxyNote !== undefined) control.onStep({...step, proxyNote});
	};
	const onProxyStep = ({name}: ConnectStep) => control.onStep({name: name === 'lookup' ? name : 'proxy'});
	const viaProxy = async (signal: AbortSignal) => {
		try {
			const socket = await openTunnel(parseProxyUrl(proxy.url), address, {signal, onStep: onProxyStep});
			if (!signal.aborted) control.onStep({name: 'proxy', proxyNote: `through ${proxy.variable}`});
			return socket;
		} catch (error) {
			proxyNote = `${proxy.variable}: ${codeOf(error) ?? messageOf(error)}`;
			if (directStep && !signal.aborted) onDirectStep(directStep);
			throw error;
		}
	};
	const direct = (signal: AbortSignal) => connectDirectly(address, {signal, onStep: onDirectStep});
	return firstToConnect([viaProxy, direct], directDelayMs, control.signal).catch(
		({errors}: AggregateError) => {
			throw errors.at(-1);
		},
	);
}

function proxyFor(address: Address): {readonly variable: string; readonly url: string} | undefined {
	if (isLoopback(address.host) || !getProxyForUrl(`https://${formatAddress(address)}`)) return undefined;
	const variable = proxyVariables.find(name => process.env[name])!;
	const value = process.env[variable]!;
	// The library adds https:// to a value without a scheme, but other programs take that to mean http://.
	return {variable, url: value.includes('://') ? value : `http://${value}`};
}

/** Throws an error that does not quote the URL, because it may contain a password. */
function parseProxyUrl(text: string): RequestOptions {
	const url = URL.parse(text);
	// An unescaped \, /, ? or # in the login ends the host early, so that the user's name would be dialed.
	const isIntact = url && !`${url.pathname}${url.search}${url.hash}`.includes('@');
	const options = isIntact && attempt(() => urlToHttpOptions(url));
	if (!options) throw new Error('invalid URL; percent-encode any login, with %5C for \\ and %25 for %');
	return options;
}

/** Asks a proxy for a tunnel with CONNECT (RFC 9110, section 9.3.6). */
async function openTunnel(proxy: RequestOptions, target: Address, control: ConnectControl): Promise<Socket> {
	const {protocol, hostname, port, auth} = proxy;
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
