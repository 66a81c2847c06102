import {monotonicMs} from '../../common/monotonic.ts';
import {expect} from '../harness/expectations.ts';
import {singleClusterScenario} from '../harness/scenario.ts';
import type {ScenarioCluster} from '../harness/scenario-cluster.ts';
import {summaryOf} from '../scenario-names.ts';

const processes = 16;

export const normalOperation = singleClusterScenario<ScenarioCluster>({
	...summaryOf('normal-operation'),

	async run(cluster, messagesOfEach) {
		await cluster.explain({
			now: `Three replicas run the chat. ${processes} clients start now, and all write at once, in a room of their own.`,
			look: 'APPLIED is the last slot that a replica has added to its chat. A slot can hold several messages.',
			proves: 'Every client gets its replies, and no replica is left behind.',
		});
		const load = cluster.startClients({processes, clients: 1, size: 'readable'});
		// Sixteen processes start at once, possibly on two cores.
		await cluster.waitUntil('every client has an answer', () => load.answeredClients() === processes, {
			seconds: 60,
		});
		const since = monotonicMs();
		await cluster.waitForMessages(processes * messagesOfEach);
		await cluster.waitUntil(
			'every client has further answers',
			() => load.answeredClients(since) === processes,
		);
		const operations = await cluster.stopClients();
		const open = operations.filter(({status}) => status !== 'ok').length;
		expect('every message is acknowledged, as there was no fault', open === 0, `${open} are not`);
		await cluster.explain({
			now: 'The clients have stopped. Next, the logs of all replicas are compared, byte for byte.',
			look: 'APPLIED and HASH, a fingerprint of the log, are the same on every replica.',
			proves: 'All of them applied the same messages in the same order.',
		});
		return `${processes} clients sent ${operations.length} messages at once, and all replicas have the same log`;
	},
});
