import {singleClusterScenario} from '../harness/scenario.ts';
import type {ScenarioCluster} from '../harness/scenario-cluster.ts';
import {summaryOf} from '../scenario-names.ts';

/** The number of messages that must be acknowledged while packets are being dropped. */
const messages = 300;

export const messageLoss = singleClusterScenario<ScenarioCluster>({
	...summaryOf('message-loss'),

	async run(cluster, percent) {
		cluster.startClients();
		await cluster.explain({
			now: `Every replica drops ${percent}% of all packets from the other replicas, at random.`,
			look: 'A replica that missed a packet may have a hole (○). The others have that chat message, and send it.',
			proves: 'Lost packets are resent. Packet loss costs time, but never a chat message.',
		});
		await cluster.setLoss(percent / 100);
		await cluster.waitForMessages(messages);
		const dropped = () => cluster.alive.map(id => cluster.status(id)?.faults?.dropped ?? 0);
		await cluster.waitUntil('every replica has dropped a packet', () => Math.min(...dropped()) > 0);
		return `the replicas dropped ${dropped().join(', ')} packets, and at least ${messages} messages were acknowledged`;
	},
});
