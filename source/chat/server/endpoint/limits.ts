import {maxReaders, maxSessionsPerConnection} from '../../model/protocol/limits.ts';
import type {NetworkLimits} from './client-network.ts';
import type {SubscriptionLimits} from './subscriptions.ts';

const ownLimits = {
	/** Number of events that the connection's role may not send, after which it is closed. */
	protocolErrors: 10,
	clientsPerConnection: maxSessionsPerConnection,
	/** Maximum number of pending requests per connection. */
	requestsPerConnection: 8192,
	/** Maximum number of log bytes scanned for one read request. The default takes about 200 ms. */
	searchedBytes: 16_777_216,
	/** Interval between checks for slow and silent connections. */
	sweepIntervalMs: 1000,
	/** Capacity of a write budget, in seconds of refill. It allows bursts such as a pasted file. */
	writeBurstSeconds: 1024,
	/** Bandwidth for each broadcast list that strangers can inflate. Updates are delayed to stay within it. */
	listCharactersPerMs: 10_000,
	/** Maximum number of devices whose read marks are kept. Peers accept no more than the default. */
	readers: maxReaders,
};

/** Limits on the resources that client connections may consume. */
export type EndpointLimits = Readonly<typeof ownLimits> & NetworkLimits & SubscriptionLimits;

export const defaultEndpointLimits: EndpointLimits = {
	...ownLimits,
	packetBytes: 1_048_576,
	helloTimeoutMs: 5000,
	softPackets: 256,
	softBytes: 1_048_576,
	hardPackets: 1000,
	hardBytes: 4_194_304,
	stallMs: 10_000,
	pageMessages: 1000,
	smallPageMessages: 200,
	pageBytes: 262_144,
	minBurstBytes: 16_384,
	bufferedMessages: 4096,
	// Broadcasting to this many connections takes about 2 ms.
	connectionsPerTurn: 64,
	packetsPerMs: 5,
	maxRestMs: 100,
};
