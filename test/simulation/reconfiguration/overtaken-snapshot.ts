import {unitsPerTick} from '../../../source/simulation/event-queue.ts';
import type {NodeHost} from './node-host.ts';
import type {ReconfigurationSimulation} from './reconfiguration-simulation.ts';

/** The number of large commands within which a node is expected to take a checkpoint. */
const maxCommands = 12;

/**
 * Makes a node apply commands on top of a fetched snapshot before it can store that snapshot, and then makes
 * the cluster depend on what the node recovers from its checkpoint. Gives up if the run takes another course.
 * The caller must end all faults afterwards.
 */
export async function overtakeFetchedSnapshot(
	simulation: ReconfigurationSimulation,
	nodes: readonly NodeHost[],
	submit: (host: NodeHost, isLarge?: boolean) => Promise<void>,
): Promise<void> {
	const {links, random} = simulation;
	if (!(await simulation.reaches(() => nodes.some(({isLeader}) => isLeader)))) return;
	const leader = nodes.find(({isLeader}) => isLeader)!;
	const followers = nodes.filter(node => node !== leader);
	const drawFollower = () => followers.splice(random.below(followers.length), 1)[0]!;
	const victim = drawFollower();
	const minority = Array.from({length: Math.floor(nodes.length / 2)}, drawFollower);
	const write = (host: NodeHost, isLarge = false) => {
		let isAnswered = false;
		void submit(host, isLarge).then(() => (isAnswered = true));
		return simulation.reaches(() => isAnswered);
	};
	const writeUntil = async (condition: () => boolean) => {
		for (let count = 0; count < maxCommands && !condition(); count++) {
			if (!(await write(leader, true))) return false;
			await simulation.advance(random.between(2, 10) * unitsPerTick);
		}

		return condition();
	};

	// While a checkpoint of the victim hangs, the log reaches it so late that it fetches a snapshot.
	victim.stallDisk('snapshot');
	if (!(await writeUntil(() => victim.syncingSnapshot !== undefined))) return;
	links.effectOf = ([type], _from, to) =>
		to === victim.id && (type === 'accept' || type === 'logEntries') ? 'held' : undefined;
	if (!(await writeUntil(() => victim.hasUnstoredSnapshot))) return;
	links.heal();
	links.release();

	// It belongs to the bare majority that decides the next commands, and then completes its checkpoints.
	for (const {id} of minority) links.isolate(id);
	for (let count = random.between(1, 3); count > 0; count--) if (!(await write(victim))) return;
	victim.resumeDisk();
	await simulation.advance(random.between(2, 20) * unitsPerTick);

	// After a restart, it is the only member of the next majority that has seen those commands.
	victim.crash({isPowerCut: random.chance(0.5)});
	links.heal();
	for (const {id} of [leader, ...followers]) links.isolate(id);
	victim.start();
	await write(random.pick(minority));
}
