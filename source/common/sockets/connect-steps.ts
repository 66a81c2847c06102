import {noAnswer} from './address.ts';

/** A step of opening a connection. Each has its own timeout, so that latency alone causes no failure. */
export type ConnectStep = {
	readonly name: keyof typeof stalls;
	/** Says that this and all later steps go through the configured proxy, or why they bypass it. */
	readonly proxyNote?: string | undefined;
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

/** How long a connection may take to close gracefully before its socket is destroyed. */
export const closeTimeoutMs = 1000;

/** Describes a step that has timed out, phrased to follow the replica's name. */
export const describeStall = ({name, proxyNote}: ConnectStep): string =>
	withProxyNote(`${noAnswer} ${stalls[name]}`, proxyNote);

/** Adds a step's `proxyNote`, if any, to the reason for a failure. */
export const withProxyNote = (reason: string, proxyNote: string | undefined): string =>
	proxyNote === undefined ? reason : `${reason} (${proxyNote})`;
