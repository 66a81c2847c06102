import {maxReaders, maxSessionsPerConnection} from '../../model/protocol/limits.ts';
import type {NetworkLimits} from './client-network.ts';
import type {SubscriptionLimits} from './subscriptions.ts';

/** Limits on the resources that client connections may consume. */
export type EndpointLimits = NetworkLimits &
	SubscriptionLimits & {
		/** Number of events that the connection's role may not send, after which it is closed. */
		readonly protocolErrors: number;
		/** Maximum number of clients attached to one connection. */
		readonly clientsPerConnection: number;
		/** Maximum number of pending requests per connection. */
		readonly requestsPerConnection: number;
		/** Maximum number of log bytes scanned for one read request. The default takes about 200 ms. */
		readonly searchedBytes: number;
		/** Interval between checks for slow and silent connections. */
		readonly sweepIntervalMs: number;
		/** Capacity of a write budget, in seconds of refill. It allows bursts such as a pasted file. */
		readonly writeBurstSeconds: number;
		/** Bandwidth for each broadcast list that strangers can inflate. Updates are delayed to stay within it. */
		readonly listCharactersPerMs: number;
		/** Maximum number of devices whose read marks are kept. Peers accept no more than the default. */
		readonly readers: number;
	};

export const defaultEndpointLimits: EndpointLimits = {
	packetBytes: 1_048_576,
	helloTimeoutMs: 5000,
	protocolErrors: 10,
	clientsPerConnection: maxSessionsPerConnection,
	requestsPerConnection: 8192,
	searchedBytes: 16_777_216,
	sweepIntervalMs: 1000,
	writeBurstSeconds: 1024,
	listCharactersPerMs: 10_000,
	readers: maxReaders,
	softPackets: 256,
	softBytes: 1_048_576,
	hardPackets: 1000,
	hardBytes: 4_194_304,
	stallMs: 10_000,
	pageMessages: 200,
	pageBytes: 262_144,
	minBurstBytes: 16_384,
	bufferedMessages: 4096,
	// Broadcasting to this many connections takes about 2 ms.
	connectionsPerTurn: 64,
};
