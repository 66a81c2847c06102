import type {Scenario} from '../../../source/demo/harness/scenario.ts';

/** Each round delays the crashes by this much more, so that they hit a different stage of the removal. */
const delayStepMs = 300;

/**
 * Isolates one of five replicas, kills three and removes the other two, in quick succession. This sequence
 * has made other systems lose acknowledged messages: https://github.com/nats-io/nats-server/issues/7545.
 */
export const removalAmidCrashes: Scenario = {
	name: 'removal-amid-crashes',
	description:
		'one of five replicas is cut off, three are killed, and the other two are removed: nothing is lost',
	repetitions: {unit: 'times', defaultCount: 1},

	run: (runPhase, repetitions) =>
		runPhase({f: 2}, async cluster => {
			cluster.startClients({clients: 8});
			cluster.allowRelease([3, 4]);
			for (let round = 0; round < repetitions; round++) {
				await cluster.waitForMessages(100);
				await cluster.isolate(0);
				await cluster.waitForMessages(100);
				const removal = cluster.changeMachines('remove', '3', '4').then(
					() => true,
					() => false,
				);
				await cluster.runFor(delayStepMs * round);
				await Promise.all([0, 1, 2].map(id => cluster.kill(id)));
				// The removal is either refused for lack of a quorum, or waits for the killed replicas.
				await Promise.race([removal, cluster.runFor(2 * cluster.cluster.electionTimeoutMs)]);
				await Promise.all([0, 1, 2].map(id => cluster.restart(id)));
				await cluster.waitForLeader();
				await cluster.waitForMessages(100);
				if (!(await removal)) continue;
				await cluster.waitUntil('the removed replicas exit', () => cluster.alive.length === 3);
				await cluster.waitForMessages(100);
				return 'two replicas were removed while the other three crashed, and nothing was lost';
			}

			return 'the removal was refused without a quorum, and nothing was lost';
		}),
};
