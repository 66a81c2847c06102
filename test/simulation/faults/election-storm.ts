import type {ReplicaId} from '../../../source/consensus/index.ts';
import {unitsPerTick} from '../../../source/simulation/event-queue.ts';
import type {Simulation} from '../simulation.ts';
import {scheduleFault} from './fault-schedule.ts';

/**
 * Makes a candidate choose among votes from three or four views for one slot (rule R4), which random faults
 * almost never do:
 *
 * 1. A minority of the replicas lead one after the other. Their proposals are lost, and they are deposed and
 *    silenced, so each of them is alone with its vote.
 * 2. The next leader's proposals reach only its successor, and then it is deposed as well.
 * 3. That successor hears only from the leaders of step 1.
 *
 * Returns false if a storm is in progress, or if the leader still has undecided proposals.
 */
export function startElectionStorm(simulation: Simulation): boolean {
	const {ids, links, machines} = simulation;
	const hasProposals = (id: ReplicaId) => machines[id]!.core!.proposer.inFlight.size > 0;
	const first = simulation.leader;
	if (links.proposalReceivers || first === undefined || hasProposals(first)) return false;
	const minority = Math.floor(ids.length / 2);
	const successorOf = (id: ReplicaId) => (id + 1) % ids.length;
	const silenced: ReplicaId[] = [];

	const waitForProposal = () => {
		const {leader} = simulation;
		if (leader === undefined || silenced.includes(leader) || !hasProposals(leader))
			scheduleFault(simulation, 1, waitForProposal);
		// Leave time for the proposal to arrive.
		else scheduleFault(simulation, 2 * unitsPerTick, () => depose(leader));
	};

	const depose = (leader: ReplicaId) => {
		links.cut([leader], ids);
		for (const {currentRun} of machines) currentRun?.handle(({faults}) => faults.disconnected(leader));
		if (silenced.length < minority) {
			silenced.push(leader);
			if (silenced.length === minority) links.proposalReceivers = [successorOf(successorOf(leader))];
			waitForProposal();
			return;
		}

		const others = ids.filter(id => !silenced.includes(id));
		links.proposalReceivers = undefined;
		links.restore(silenced, ids);
		links.cut(others, [successorOf(leader)]);
		scheduleFault(simulation, 10 * unitsPerTick, () => links.restore(others, ids));
	};

	links.proposalReceivers = [];
	waitForProposal();
	return true;
}
