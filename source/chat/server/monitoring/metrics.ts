import {X509Certificate} from 'node:crypto';
import type {IncomingMessage} from 'node:http';
import {isLoopback} from '../../../common/sockets/local-address.ts';
import type {ReplicaId} from '../../../consensus/index.ts';
import type {Durations, ReplicaLatency} from '../../../replication/index.ts';
import {isMetricsToken} from '../../model/protocol/authentication.ts';
import type {Diagnosis} from '../../model/protocol/diagnosis.ts';
import {describeOutage, describeWarning} from '../../model/protocol/diagnosis-text.ts';
import type {Status} from '../../model/protocol/events.ts';
import type {PlainAnswer} from '../endpoint/sockets/http-server.ts';

/** The input for metrics and health checks. It contains no user names or message texts. */
export type HealthSnapshot = {
	readonly status: Status;
	/** The diagnosis from this replica's own facts. */
	readonly diagnosis: Diagnosis;
	/** The reason for refusing new messages if the replica is about to stop. */
	readonly shutdownReason: string | undefined;
	/** The number of slots by which the replica trails its most advanced peer. */
	readonly lag: number;
	readonly latency: ReplicaLatency;
	readonly clockDifferenceMs: number;
	/** The replica's TLS certificate in PEM format, if any. */
	readonly certificate: string | undefined;
};

/** Returns why the replica is not ready (stopping, not voting, lagging, or in an outage), or undefined. */
function problemOf({diagnosis: {outage, warnings}, shutdownReason}: HealthSnapshot): string | undefined {
	if (shutdownReason !== undefined) return shutdownReason;
	if (outage) return describeOutage(outage);
	const warning = warnings.find(({code}) => code === 'noVote' || code === 'catchingUp');
	return warning && describeWarning(warning);
}

/** A metric's value: a number, a histogram, or a number for each peer. Undefined omits the metric. */
type Reading =
	| number
	| boolean
	| Durations
	| ReadonlyArray<readonly [peer: ReplicaId, value: number]>
	| undefined;

/** The Prometheus metrics by name. Those that end in `_total` are counters. */
export const metrics: Readonly<
	Record<string, readonly [help: string, read: (health: HealthSnapshot) => Reading]>
> = {
	paxos_chat_healthy: [
		'Whether this replica votes and is up to date, and messages are decided; if not, /healthz says why.',
		health => problemOf(health) === undefined,
	],
	paxos_chat_has_quorum: [
		'Whether this replica reaches a majority of the voters.',
		({status}) => status.hasQuorum,
	],
	paxos_chat_voters: ['Replicas that have a vote.', ({status}) => status.voters.length],
	paxos_chat_voters_reached: [
		'Voters that this replica reaches, including itself.',
		({status}) => status.activeVoters.length,
	],
	paxos_chat_leading: [
		'Whether this replica is the leader and reaches a majority.',
		({status}) => status.role === 'leader' && status.hasQuorum,
	],
	paxos_chat_views_total: [
		'Views entered since this replica started; each new leader begins one.',
		({status}) => status.counts.viewsEntered,
	],
	paxos_chat_slots_behind: ['Slots by which this replica trails its most advanced peer.', ({lag}) => lag],
	paxos_chat_messages_total: ['Messages in the log of this replica.', ({status}) => status.messages],
	paxos_chat_clients: ['Clients that are connected to this replica.', ({status}) => status.clients],
	paxos_chat_disk_low: [
		'Whether the disk has less free space than twice reserveBytes.',
		({status}) => status.isDiskLow,
	],
	paxos_chat_disk_slow: [
		'Whether the latest journal sync took 0.5 seconds or more, or the running one has.',
		({status}) => status.slowDisks.some(({replica}) => replica === status.id),
	],
	paxos_chat_journal_sync_duration_seconds: [
		'Time to write and sync a journal record.',
		({latency}) => latency.syncs,
	],
	paxos_chat_decision_duration_seconds: [
		'Time from proposing a request on this replica to its decision.',
		({latency}) => latency.decisions,
	],
	paxos_chat_peer_round_trip_seconds: [
		'The latest round-trip time to each connected peer.',
		({latency}) => Array.from(latency.roundTripsMs, ([peer, ms]) => [peer, ms / 1000] as const),
	],
	paxos_chat_clock_difference_seconds: [
		'Offset of this clock from the median of all replicas; 0 if within 10 seconds.',
		({clockDifferenceMs}) => clockDifferenceMs / 1000,
	],
	paxos_chat_certificate_expiry_timestamp_seconds: [
		'When the certificate expires, in Unix time.',
		({certificate}) =>
			certificate === undefined ? undefined : Date.parse(new X509Certificate(certificate).validTo) / 1000,
	],
};

/** Renders the metrics in the Prometheus text format. */
const formatMetrics = (health: HealthSnapshot): string =>
	Object.entries(metrics)
		.flatMap(([name, [help, read]]) => {
			const reading = read(health);
			if (reading === undefined) return [];
			const isHistogram = typeof reading === 'object' && 'buckets' in reading;
			const type = isHistogram ? 'histogram' : name.endsWith('_total') ? 'counter' : 'gauge';
			const samples = samplesOf(reading).map(sample => `${name}${sample}\n`);
			return [`# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`, ...samples];
		})
		.join('');

/** Returns the lines of a metric, without its name at their start. */
function samplesOf(reading: NonNullable<Reading>): readonly string[] {
	if (typeof reading !== 'object') return [` ${Number(reading)}`];
	if (!('buckets' in reading)) return reading.map(([peer, value]) => `{peer="${peer}"} ${value}`);
	return [
		...reading.buckets.map(({upToMs, count}) => `_bucket{le="${upToMs / 1000}"} ${count}`),
		`_bucket{le="+Inf"} ${reading.count}`,
		`_sum ${reading.sumMs / 1000}`,
		`_count ${reading.count}`,
	];
}

/**
 * Whether a request may read the metrics: it has the bearer token or comes from a local program. Web pages in
 * a local browser are rejected, even with DNS rebinding.
 *
 * A reverse proxy on this machine counts as a local program, and so exposes the metrics.
 */
function mayReadMetrics({headers, socket}: IncomingMessage, secret: Buffer): boolean {
	const {authorization, host = '', origin, 'sec-fetch-site': site = 'none'} = headers;
	if (authorization) return isMetricsToken(/^Bearer (\w+)$/i.exec(authorization)?.[1], secret);
	const [, name = ''] = /^\[?(.*?)\]?(?::\d+)?$/.exec(host) ?? [];
	return isLoopback(socket.remoteAddress ?? '') && isLoopback(name) && !origin && site === 'none';
}

/**
 * Answers the health probes and `/metrics`. `/livez` reports only that the process responds, because a
 * restart would not restore a quorum. `/readyz` and `/healthz` give anyone the status code, since
 * orchestrators send no token, but give the reason only to callers who may read the metrics.
 */
export function answerMonitoringRequest(
	request: IncomingMessage,
	secret: Buffer,
	health: () => HealthSnapshot,
): PlainAnswer | undefined {
	const ok = {status: 200, text: 'ok\n'};
	switch (request.url?.split('?', 1)[0]) {
		case '/livez':
			return ok;
		case '/readyz':
		case '/healthz': {
			const problem = problemOf(health());
			if (problem === undefined) return ok;
			return {status: 503, text: `${mayReadMetrics(request, secret) ? problem : 'not ready'}\n`};
		}
		case '/metrics':
			return mayReadMetrics(request, secret)
				? {status: 200, text: formatMetrics(health())}
				: {status: 401, text: 'needs the token that `paxos-chat secret --metrics` prints\n'};
		default:
			return undefined;
	}
}
