import {noAnswer} from './address.ts';

/** A step of opening a connection. Each has its own timeout, so that latency alone causes no failure. */
export type ConnectStep = {
	readonly name: keyof typeof stalls;
	/** Why the connection bypasses the configured proxy, if it does. */
	readonly proxyProblem?: string | undefined;
};

const stalls = {
	lookup: 'from DNS',
	tcp: 'over TCP',
	proxy: 'through the proxy',
	tls: 'to the TLS handshake',
	handshake: 'to the handshake',
};

/** The time allowed for a lookup. By default, the resolver tries up to three servers twice, for 5 s each. */
export const lookupTimeoutMs = 30_000;

/** Describes a step that has timed out, phrased to follow the replica's name. */
export const describeStall = ({name, proxyProblem}: ConnectStep): string =>
	withProxyProblem(`${noAnswer} ${stalls[name]}`, proxyProblem);

/** Adds the proxy's failure, if any, to that of the direct connection. */
export const withProxyProblem = (reason: string, proxyProblem: string | undefined): string =>
	proxyProblem === undefined ? reason : `${reason} (${proxyProblem})`;
