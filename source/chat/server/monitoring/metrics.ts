import {X509Certificate} from 'node:crypto';
import type {IncomingMessage} from 'node:http';
import {isLoopback} from '../../../common/local-address.ts';
import type {ReplicaId, Slot} from '../../../consensus/index.ts';
import type {PlainAnswer} from '../../endpoint/http-server.ts';
import {isMetricsToken} from '../../protocol/authentication.ts';
import type {ServiceState, Status} from '../../protocol/events.ts';

/** The input for metrics and health checks. It contains no user names or message texts. */
export type HealthSnapshot = {
	readonly status: Status;
	readonly serviceState: ServiceState;
	/** The reason new messages are being refused, if they are. */
	readonly refusalReason: string | undefined;
	/** The reachable voters, including this replica. */
	readonly activeVoters: readonly ReplicaId[];
	/** The last delivered slot of each reachable peer. */
	readonly deliveredSlots: readonly Slot[];
	readonly windowSlots: number;
	readonly clockDifferenceMs: number;
	/** The replica's TLS certificate in PEM format, if any. */
	readonly certificate: string | undefined;
};

const slotsBehind = ({status, deliveredSlots}: HealthSnapshot): number =>
	Math.max(0, ...deliveredSlots.map(slot => slot - status.appliedSlot));

/** Returns why the replica is unhealthy (not voting, lagging, or unable to decide messages), or undefined. */
function problemOf(health: HealthSnapshot): string | undefined {
	const {status, serviceState, refusalReason, activeVoters, windowSlots} = health;
	const {id, role, voters, leader, isSuspecting} = status;
	const {hasQuorum, hole} = serviceState;
	if (refusalReason !== undefined) return refusalReason;
	if (role === 'nonVoting') return `r${id} has no vote: see its log or the leader's for the reason`;
	if (!hasQuorum)
		return `no quorum: r${id} reaches ${activeVoters.length} of ${voters.length} voters, including itself`;
	if (leader === null || isSuspecting) return 'no leader: the replicas are about to elect one';
	if (hole !== null) return `hole in the log: all messages are blocked until slot ${hole} is decided`;
	const missing = slotsBehind(health);
	return missing > windowSlots ? `r${id} is catching up: ${missing} slots behind` : undefined;
}

/**
 * The Prometheus metrics by name, each with its help text and a reader that returns undefined to omit it.
 * Names ending in `_total` are counters; the rest are gauges.
 */
export const metrics: Readonly<
	Record<string, readonly [help: string, read: (health: HealthSnapshot) => number | boolean | undefined]>
> = {
	paxos_chat_healthy: [
		'Whether this replica votes and is up to date, and messages are decided; if not, /healthz says why.',
		health => problemOf(health) === undefined,
	],
	paxos_chat_has_quorum: [
		'Whether this replica reaches a majority of the voters.',
		({serviceState}) => serviceState.hasQuorum,
	],
	paxos_chat_voters: ['Replicas that have a vote.', ({status}) => status.voters.length],
	paxos_chat_voters_reached: [
		'Voters that this replica reaches, including itself.',
		({activeVoters}) => activeVoters.length,
	],
	paxos_chat_leading: [
		'Whether this replica is the leader and reaches a majority.',
		({status, serviceState}) => status.role === 'leader' && serviceState.hasQuorum,
	],
	paxos_chat_views_total: [
		'Views entered since this replica started; each new leader begins one.',
		({status}) => status.counts.viewsEntered,
	],
	paxos_chat_slots_behind: ['Slots by which this replica trails its most advanced peer.', slotsBehind],
	paxos_chat_messages_total: ['Messages in the log of this replica.', ({status}) => status.messages],
	paxos_chat_clients: ['Clients that are connected to this replica.', ({status}) => status.clients],
	paxos_chat_disk_low: [
		'Whether the disk has less free space than twice reserveBytes.',
		({status}) => status.isDiskLow,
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
			const value = read(health);
			const type = name.endsWith('_total') ? 'counter' : 'gauge';
			return value === undefined
				? []
				: `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${name} ${Number(value)}\n`;
		})
		.join('');

/**
 * Whether a request may read the metrics: it has the bearer token or comes from a local program. Web pages in
 * a local browser are rejected, even with DNS rebinding.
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
