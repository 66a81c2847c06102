import {assume, expect} from '../../../source/demo/harness/expectations.ts';
import {singleClusterScenario} from '../../../source/demo/harness/scenario.ts';
import {slowLinks} from '../harness/link-faults.ts';
import {isHeartbeatTimeout, isSuspicion} from '../harness/replica-log.ts';
import {type LinkDirection, TcpProxies} from '../harness/tcp-proxies.ts';

/** Two followers in view 0. While the second one is down, every decision needs the vote of the first. */
const laggingReplica = 2;
const killedReplica = 1;
/** The bandwidth of the slow links: 1 Mbit/s. */
const bytesPerSecond = 125_000;
const links: readonly LinkDirection[] = [0, 1].flatMap((other): LinkDirection[] => [
	[other, laggingReplica],
	[laggingReplica, other],
]);
/** Large messages, so that the lagging replica quickly falls far behind. */
const missedMessageBytes = 3000;
const missedPerRepetition = 100;
/**
 * Longest time without an answer during the catch-up. Each answer waits for a vote, which waits behind the
 * current page of catch-up data. A page is sized for 50 ms, so this leaves room for slow machines. A page of
 * 256 KiB would take two seconds.
 */
const maxSilenceMs = 1500;

const proxies = new TcpProxies();

/** Catch-up data shares the link with heartbeats and proposals, and must not delay them for long. */
export const slowLink = singleClusterScenario({
	name: 'slow-link',
	description:
		'a follower on a 1 Mbit/s link is far behind when its votes are needed: it catches up, no replica suspects the leader, and no client waits long',
	repetitions: {unit: 'hundreds of large missed messages', defaultCount: 4},
	options: {
		proxies,
		tunables: {checkpointBytes: 131_072, retainBytes: 131_072, segmentBytes: 524_288},
	},

	async run(cluster, repetitions) {
		const missed = repetitions * missedPerRepetition;
		cluster.startClients();
		await cluster.waitForMessages(100);
		const known = cluster.status(laggingReplica)?.appliedSlot ?? 0;
		await cluster.kill(laggingReplica);
		const load = cluster.startClients({processes: 1, clients: 2, size: missedMessageBytes});
		const acknowledged = () => load.answersSince(0).length;
		await cluster.waitUntil(`${missed} long messages are acknowledged`, () => acknowledged() >= missed, {
			progress: acknowledged,
		});
		await load.stop();
		const compactedThrough = cluster.status(0)?.compactedThrough ?? 0;
		assume('the leader has compacted slots that it misses', compactedThrough > known, compactedThrough);

		const {view, messages} = cluster;
		const heal = slowLinks(cluster, proxies, links, bytesPerSecond);
		await cluster.restart(laggingReplica);
		await cluster.waitUntil(
			'the lagging replica follows the leader',
			() => cluster.status(laggingReplica)?.leader === 0,
		);
		// Otherwise the leader would briefly lack a quorum, and its clients would move to the lagging replica.
		await cluster.waitUntil(
			'the leader hears from the lagging replica',
			() => cluster.status(0)?.activeVoters.includes(laggingReplica) === true,
		);
		const neededSince = await cluster.kill(killedReplica);
		const own = cluster.status(laggingReplica)?.messages ?? 0;
		assume('it is still behind when its votes are needed', own < messages, own);
		await cluster.waitForCatchUp(laggingReplica, 20 + (2 * missed * missedMessageBytes) / bytesPerSecond);
		await cluster.waitForMessages(20);

		cluster.expectViewChanges(view);
		const timeout = cluster.alive
			.flatMap(id => cluster.linesOf(id))
			.find(line => isSuspicion(line) && isHeartbeatTimeout(line));
		expect('no heartbeat is late', timeout === undefined, timeout ?? '');
		const answerTimes = cluster.answersSince(neededSince).map(({end}) => end);
		const silenceMs = longestGapMs([neededSince, ...answerTimes.sort((a, b) => a - b)]);
		cluster.expectInTime(`an answer every ${maxSilenceMs} ms`, silenceMs <= maxSilenceMs, silenceMs);
		heal();
		await cluster.restart(killedReplica);
		await cluster.waitForMessages(100);
		return `the follower caught up over 1 Mbit/s, no replica suspected the leader, and the longest gap was ${silenceMs} ms`;
	},
});

const longestGapMs = (moments: readonly number[]): number =>
	Math.round(
		moments.reduce((most, moment, index) => Math.max(most, moment - (moments[index - 1] ?? moment)), 0),
	);
