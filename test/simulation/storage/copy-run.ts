import type {ReplicaId} from '../../../source/consensus/index.ts';
import {endEpoch} from '../faults/void-decisions.ts';
import {SimulatedClient} from '../simulated-client.ts';
import type {Simulation} from '../simulation.ts';

const rounds = 3;

/**
 * Takes a quiet chat through changes of its leader and its voters, and calls `check` while its last slots are
 * contested. Only the end of a log is hard to copy, and in a busy chat, a contested slot seldom stays there.
 */
export async function contestLastSlots(simulation: Simulation, check: () => Promise<void>): Promise<void> {
	const {clients, ids, links, machines, random} = simulation;
	simulation.start();
	const clientsAt = ids.map(id => ['a', 'b'].map(name => new SimulatedClient(simulation, name + id, [id])));
	for (const client of clients) client.submit();
	if (simulation.founders < ids.length) {
		// The other replicas are being admitted, so the last slot may change the set of voters.
		const founder = machines[0]!;
		await simulation.until(() => (founder.core?.acceptor.highestAcceptedSlot ?? 0) > 1);
		await simulation.advance(random.below(30));
		await check();
	}

	const propose = async (id: ReplicaId) => {
		const machine = machines[id]!;
		const own = clientsAt[id]!;
		if (random.chance(0.25) && machine.core?.proposer.phase === 'leading') endEpoch(machine, machine);
		else if (random.chance(0.15)) random.pick(own).deleteLastMessage();
		else for (const client of own.slice(random.below(2))) client.submit(undefined, {room: '#ops'});
		await simulation.advance(random.below(40));
	};
	const isSettled = () =>
		simulation.leader !== undefined &&
		clients.every(({isWaiting}) => !isWaiting) &&
		machines.every(({core}) => core?.voters.configuration.voters.length === ids.length);
	for (let round = 0; round < rounds; round++) {
		await simulation.until(isSettled);
		const absent = random.chance(0.8) ? simulation.leader! : random.pick(ids);
		links.isolate(absent);
		for (let count = random.between(1, 3); count > 0; count--) await propose(absent);
		if (random.chance(0.5)) simulation.crash(absent, {isPowerCut: random.chance(0.5)});

		await simulation.until(() => (simulation.leader ?? absent) !== absent);
		for (let count = random.between(1, 2); count > 0; count--) await propose(simulation.leader ?? absent);
		for (const {currentRun} of machines)
			if (random.chance(0.7)) currentRun?.handle(replica => replica.requestCheckpoint());
		await simulation.advance(random.below(60));
		await check();

		// While the replica catches up, its log is ahead of its own lost votes.
		links.heal();
		const machine = machines[absent]!;
		machine.start();
		const logBytes = () => machine.disk.contentOf(machine.paths.chatLog).length;
		const before = logBytes();
		await simulation.reaches(() => logBytes() > before);
		await check();
	}
}
