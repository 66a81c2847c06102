import {type ReplicaId, type Slot, viewName} from '../../consensus/index.ts';
import {expect} from '../harness/expectations.ts';
import {type Scenario, singleClusterScenario} from '../harness/scenario.ts';
import type {ScenarioCluster} from '../harness/scenario-cluster.ts';
import {summaryOf} from '../scenario-names.ts';

/** The number of statuses in which each replica must report the hole. */
const minHoleStatuses = 3;

/** Checks that the next leader fills a skipped slot with a no-op, since nothing was proposed in that slot. */
export const skipSlot = singleClusterScenario<ScenarioCluster>({
	...summaryOf('skip-slot'),
	// Keep the hole open until the leader is killed, however long the presenter talks.
	options: {tunables: {skipHoldMs: 3_600_000}},

	async run(cluster, repetitions) {
		let seen = '';
		cluster.startClients();
		for (let round = 1; round <= repetitions; round++) {
			await cluster.restartAll();
			// A replica that is still catching up would not report the hole.
			await cluster.waitForMessages(200);
			for (const id of cluster.alive) await cluster.waitForCatchUp(id);
			await cluster.explain({
				now: 'The leader puts messages into the slots of the log. It will now deliberately leave one slot empty and use the next ones.',
				look: 'Soon the empty slot shows up in the log as a hole: ○.',
				proves: 'A leader that dies before its proposal reaches another replica leaves the same hole.',
			});
			const leader = await cluster.waitForLeader();
			const slot = await cluster.skip(leader);
			await waitForHole(cluster, slot);
			await cluster.explain(
				{
					now: `Slot ${slot} is empty, and later slots are decided: a majority has accepted them. In a moment the leader, r${leader}, is killed.`,
					look: `APPLIED, the last slot in the chat, is stuck at ${slot - 1}. The decided slots (▓) have to wait.`,
					proves: 'A slot is applied only after all earlier ones, so the order is the same everywhere.',
				},
				{pausesClients: true},
			);
			// Explain the election beforehand, because it follows the kill within milliseconds.
			await cluster.explain(
				{
					now: `Once r${leader} is dead, may the next leader simply leave out slot ${slot}? No: it sees only its own log.`,
					look: `You see all logs. For all the next leader knows, the other two have decided a message in slot ${slot}.`,
					proves: 'It must ask first, or the chats could differ: "May I lead, and what have you accepted?"',
				},
				{pausesClients: true},
			);
			await cluster.explain(
				{
					now: 'Each replica will answer with a promise: "I have accepted these slots, and I will refuse earlier leaders."',
					look: `Two promises are needed. The latest value that they report for slot ${slot} must be proposed again.`,
					proves:
						'A decided value was accepted by two of three replicas, so one of any two promises reports it.',
				},
				{pausesClients: true},
			);
			await cluster.kill(leader);
			seen = await expectNoOp(cluster, leader, slot);
			await cluster.explain({
				now: `No promise had slot ${slot}. So nothing was decided there, and r${leader} can never get a majority for it.`,
				look: 'The new leader was free to choose, and chose a no-op (∅), which does nothing. APPLIED has moved on.',
				proves:
					'It is final: a majority has accepted the no-op, so every later leader finds it in a promise.',
			});
			await cluster.waitForMessages(200);
		}

		return seen;
	},
});

export const abandonedHole: Scenario = {
	...summaryOf('abandoned-hole'),

	async run(runPhase, repetitions) {
		// A short hold time, so that the view changes soon.
		const tunables = {skipHoldMs: 3000};
		const skipAndWait = async (cluster: ScenarioCluster) => {
			let seen = '';
			for (let round = 1; round <= repetitions; round++) {
				await cluster.waitForMessages(200);
				const leader = await cluster.waitForLeader();
				const slot = await cluster.skip(leader);
				await waitForHole(cluster, slot);
				seen = await expectNoOp(cluster, leader, slot);
			}

			await cluster.waitForMessages(200);
			return seen;
		};
		const seen = await runPhase({title: 'all replicas run', f: 1, tunables}, async cluster => {
			cluster.startClients();
			return skipAndWait(cluster);
		});
		await runPhase({title: 'one follower is down', f: 1, tunables}, async cluster => {
			cluster.startClients();
			await cluster.waitForMessages(200);
			await cluster.kill(2);
			return skipAndWait(cluster);
		});
		return `${seen}; the same with a follower down`;
	},
};

/** Waits until every replica repeatedly reports slots that are decided beyond the hole but not applied. */
async function waitForHole(cluster: ScenarioCluster, slot: Slot): Promise<void> {
	const statusTimes = new Map(cluster.alive.map(id => [id, new Set<number>()]));
	await cluster.waitUntil(`every replica shows the hole ${slot}, and waits behind it`, () => {
		for (const [id, times] of statusTimes) {
			const status = cluster.status(id);
			if (status?.holes[0] !== slot) continue;
			const {appliedSlot, decided, now} = status;
			expect(`replica ${id} applies nothing behind the hole ${slot}`, appliedSlot < slot, appliedSlot);
			if (decided > slot) times.add(now);
		}

		return [...statusTimes.values()].every(({size}) => size >= minHoleStatuses);
	});
}

/** Waits until every log has a no-op in the skipped slot, and asserts that a different leader proposed it. */
async function expectNoOp(cluster: ScenarioCluster, skippedBy: ReplicaId, slot: Slot): Promise<string> {
	await cluster.waitUntil(`every replica has a no-op in slot ${slot}`, () =>
		cluster.alive.every(id => cluster.chatLog(id).includes(`"slot":${slot},"noOp":true}`)),
	);
	const {replica, view} = await cluster.waitUntil(`a replica reports the no-op in slot ${slot}`, () =>
		cluster.events.find(
			event => event.type === 'noOpProposed' && event.slot <= slot && (event.lastSlot ?? event.slot) >= slot,
		),
	);
	expect(`a leader other than replica ${skippedBy} fills slot ${slot}`, replica !== skippedBy, replica);
	return `r${skippedBy} skipped slot ${slot}, and r${replica} filled it with a no-op in view ${viewName(view)}`;
}
