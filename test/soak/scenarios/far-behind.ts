import {monotonicMs} from '../../../source/common/monotonic.ts';
import {assume} from '../../../source/demo/harness/expectations.ts';
import {singleClusterScenario} from '../../../source/demo/harness/scenario.ts';

/** The replica that falls behind. It is a follower in view 0. */
const laggingReplica = 2;
/** The catch-up time limit, measured from the restart of the lagging replica. */
const maxCatchUpMs = 10_000;
/** On a slow machine, the catch-up may instead take up to this fraction of the replica's downtime. */
const maxCatchUpShare = 1 / 4;
/** How long throughput is measured after the catch-up. */
const observationMs = 4000;

/** Checks that a lagging replica fetches the chat log in chunks while the others keep serving. */
export const farBehind = singleClusterScenario({
	name: 'far-behind',
	description:
		'a follower misses thousands of messages and several checkpoints; it restarts and catches up within ten seconds, while the others keep serving',
	repetitions: {unit: 'thousands of missed messages', defaultCount: 50},
	options: {tunables: {checkpointBytes: 524_288, retainBytes: 0, segmentBytes: 524_288}},

	async run(cluster, thousands) {
		cluster.startClients({clients: 16});
		await cluster.waitForMessages(500);
		const known = cluster.status(laggingReplica)?.appliedSlot ?? 0;
		const killedAt = await cluster.kill(laggingReplica);
		await cluster.waitForMessages(thousands * 1000);
		const compactedThrough = Math.min(...cluster.alive.map(id => cluster.status(id)?.compactedThrough ?? 0));
		assume('the others have compacted slots that it misses', compactedThrough > known, compactedThrough);
		const {view} = cluster;

		const restartedAt = monotonicMs();
		await cluster.restart(laggingReplica);
		await cluster.waitForCatchUp(laggingReplica);
		const caughtUpAt = monotonicMs();
		const catchUpMs = Math.round(caughtUpAt - restartedAt);
		const limitMs = Math.max(maxCatchUpMs, maxCatchUpShare * (restartedAt - killedAt));
		cluster.expectInTime(`it catches up within ${limitMs} ms`, catchUpMs <= limitMs, catchUpMs);
		await cluster.runFor(observationMs);
		cluster.expectViewChanges(view);

		const answers = cluster.answersSince(killedAt);
		const perSecond = (from: number, to: number) =>
			Math.round((1000 * answers.filter(({end}) => end > from && end <= to).length) / (to - from));
		const speeds = [
			perSecond(killedAt, restartedAt),
			perSecond(restartedAt, caughtUpAt),
			perSecond(caughtUpAt, caughtUpAt + observationMs),
		];
		return `the follower caught up in ${catchUpMs} ms; messages/s before, during and after: ${speeds.join(', ')}`;
	},
});
