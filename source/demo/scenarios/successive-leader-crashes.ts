import type {ReplicaId} from '../../consensus/index.ts';
import type {Scenario} from '../harness/scenario.ts';
import type {ScenarioCluster} from '../harness/scenario-cluster.ts';
import {summaryOf} from '../scenario-names.ts';

/** Kills as many leaders as the cluster tolerates, each shortly after it took over. */
export const successiveLeaderCrashes: Scenario<ScenarioCluster> = {
	...summaryOf('successive-leader-crashes'),

	run: (runPhase, f) =>
		runPhase({f}, async cluster => {
			const {replicaCount} = cluster;
			const killed: ReplicaId[] = [];
			const outagesMs: number[] = [];
			cluster.startClients();
			while (killed.length < f) {
				await cluster.waitForMessages(100);
				const leader = await cluster.waitForLeader();
				await cluster.explain({
					now:
						killed.length === 0
							? `This time there are ${replicaCount} replicas. In a moment the leader, r${leader}, is killed.`
							: `r${leader} has taken over. In a moment it is killed too.`,
					look: 'The next replica becomes the leader. The cluster can now tolerate one failure fewer.',
					proves: `A decided message is on at least ${(replicaCount + 1) / 2} of ${replicaCount} replicas. If ${f} die, at least one copy survives.`,
				});
				await cluster.waitForMessages(100);
				killed.push(await cluster.waitForLeader());
				outagesMs.push(await cluster.outageAfter(await cluster.kill(killed.at(-1)!)));
			}

			const leader = await cluster.waitForLeader();
			await cluster.waitForMessages(200);
			const names = killed.map(id => `r${id}`).join(', ');
			return `${names} were killed; service resumed after ${outagesMs.join(', ')} ms; r${leader} leads ${cluster.alive.length} of ${replicaCount}`;
		}),
};
