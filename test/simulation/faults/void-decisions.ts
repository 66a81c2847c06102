import {firstViewOf, majorityOf} from '../../../source/consensus/views.ts';
import {unitsPerTick} from '../../../source/simulation/event-queue.ts';
import type {ReplicaMachine} from '../replica-machine.ts';
import type {Simulation} from '../simulation.ts';

/** The smallest window that leaves room for several epochs below a void slot. */
export const minWindowSlots = 8;

/**
 * Leaves a replica with decisions beyond the end of its epoch, which are void (rule R12), and with only a
 * snapshot to catch up from. That takes three leaders in a row, so independent faults almost never do it.
 * Gives up if the run takes another course. The caller must heal the links afterwards.
 */
export async function leaveVoidDecisions(simulation: Simulation): Promise<void> {
	const {clients, ids, links, machines, options, random} = simulation;
	const leaderAfter = async (view: number) => {
		const isElected = () => simulation.highestView > view && simulation.leader !== undefined;
		return (await simulation.reaches(isElected)) ? machines[simulation.leader!] : undefined;
	};
	const depose = ({id, core}: ReplicaMachine) => {
		const {view} = core!;
		for (const {currentRun} of machines) currentRun!.handle(({faults}) => faults.disconnected(id));
		return leaderAfter(view);
	};

	// Otherwise the chat fills slots with stale votes so quickly that a snapshot seldom ends below them.
	for (const {currentRun} of machines) currentRun!.chat.replica.voters.pause();

	// The first leader is alone with its vote for a slot far ahead.
	const first = await leaderAfter(simulation.highestView - 1);
	if (!first) return;
	const hole = first.core!.proposer.nextFreeSlot;
	const farSlot = hole + random.between(minWindowSlots, Math.min(options.windowSlots, 16)) - 1;
	links.effectOf = ([type]) => (type === 'accept' ? 'lost' : undefined);
	for (let slot = hole; slot < farSlot; slot++) first.currentRun!.handle(replica => replica.skip(slot));
	random.pick(clients).submit();
	if (!(await simulation.reaches(() => first.core!.acceptor.accepted.has(farSlot)))) return;

	// The second one does not hear of that vote, and proposes to end the epoch in an earlier slot.
	links.effectOf = ([type], from) => (from === first.id || type === 'accepted' ? 'lost' : undefined);
	const second = await depose(first);
	if (!second) return;
	endEpoch(second, first);
	await simulation.advance(random.between(2, 6) * unitsPerTick);

	// The third one proposes both again. The second learns the later decisions, but cannot deliver them.
	links.effectOf = ([type, , slot], from, to) => {
		// Losing these promises makes every majority include the first leader.
		const unheard = ids
			.filter(id => ![first.id, second.id, to].includes(id))
			.slice(majorityOf(ids.length) - 2);
		if (from === second.id || (type === 'promise' && unheard.includes(from))) return 'lost';
		const fillsHole = type === 'logEntries' || type === 'compacted' || (type === 'accept' && slot === hole);
		return to === second.id && fillsHole ? 'lost' : undefined;
	};
	const {epoch} = second.core!.voters;
	const lastEpoch = epoch + random.pick([1, 2, 2, 3]);
	await depose(second);
	for (let next = epoch + 1; next <= lastEpoch; next++) {
		const leader = await leaderAfter(firstViewOf(next) - 1);
		if (!leader) return;
		if (next < lastEpoch) endEpoch(leader, leader);
	}

	for (const {currentRun} of machines) currentRun!.handle(replica => replica.requestCheckpoint());
	await simulation.advance(random.between(5, 10) * unitsPerTick);
}

/** Makes a leader propose another epoch with the same voters, in which `successor` leads first. */
export function endEpoch({core, currentRun}: ReplicaMachine, successor: ReplicaMachine): void {
	const {id} = successor;
	const {epoch, voters} = core!.voters.configuration;
	const ordered = voters.toSorted((one, other) => Number(other.id === id) - Number(one.id === id));
	currentRun!.handle(replica => replica.changeVoters({epoch: epoch + 1, voters: ordered}));
}
