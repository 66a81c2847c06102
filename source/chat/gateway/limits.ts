import type {QueueLimits} from './client-connection.ts';
import type {SubscriptionLimits} from './subscriptions.ts';

/** What connections may cost the replica. */
export type GatewayLimits = QueueLimits &
	SubscriptionLimits & {
		/** Maximum size of a received packet. */
		readonly packetBytes: number;
		/** From the connection to the hello. */
		readonly helloTimeoutMs: number;
		/** Invalid events before the connection is closed. */
		readonly protocolErrors: number;
		/** Clients that a connection has attached. */
		readonly clientsPerConnection: number;
		/** Requests of one connection without a result. */
		readonly requestsPerConnection: number;
		/** Part of the log that is searched for one answer: about as much as takes a fifth of a second. */
		readonly searchedBytes: number;
		/** Interval between checks for slow and silent connections. */
		readonly sweepIntervalMs: number;
	};

export const defaultGatewayLimits: GatewayLimits = {
	packetBytes: 1_048_576,
	helloTimeoutMs: 5000,
	protocolErrors: 10,
	clientsPerConnection: 4096,
	requestsPerConnection: 8192,
	searchedBytes: 16_777_216,
	sweepIntervalMs: 1000,
	softPackets: 256,
	softBytes: 1_048_576,
	hardPackets: 1000,
	hardBytes: 4_194_304,
	stallMs: 10_000,
	pageMessages: 200,
	pageBytes: 262_144,
	// Takes about two milliseconds.
	connectionsPerTurn: 64,
};

/** Lists that strangers can make long are sent to everybody seldom enough that each kind takes no more than this. */
export const maxListCharactersPerMs = 10_000;
