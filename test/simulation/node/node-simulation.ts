import type {Settings as LibrarySettings} from '../../../source/replication/settings.ts';
import {unitsPerTick} from '../../../source/simulation/event-queue.ts';
import {type FaultProfile, noFaults} from '../fault-kinds.ts';
import {InvariantViolation} from '../invariant-checker.ts';
import {type Settings, toLibrarySettings} from '../simulation.ts';
import {World} from '../world.ts';
import {History} from './history.ts';
import {JoinNetwork} from './join-channel.ts';
import {addressOfMachine, NodeHost} from './node-host.ts';

const faults: FaultProfile = {
	...noFaults,
	loss: 0.03,
	duplicate: 0.03,
	late: 0.03,
	writeDelay: [0, 10],
	drift: 0.1,
};
/** Probability of a sudden fault per event. */
const faultChance = 0.004;
/** The time within which a healed cluster must serve: timeouts may have grown, and a join is retried slowly. */
const healingUnits = 12_000;

export type NodeSimulationOptions = {
	readonly settings: Settings;
	/** The number of nodes at the start. */
	readonly members: number;
	/** The number of further machines, each of which takes the place of a member during the run. */
	readonly moves: number;
};

/** A cluster of the generic node under faults: founding, joining, snapshots, reads and removal, from one seed. */
export class NodeSimulation extends World {
	readonly history = new History();
	readonly joinNetwork = new JoinNetwork();
	readonly settings: LibrarySettings;
	readonly snapshotBytes: number;
	readonly hosts: readonly NodeHost[];
	/** The longest wait for a result after the healing, in ticks. */
	slowestTicks = 0;
	readonly #options: NodeSimulationOptions;
	/** The calls of `submit` that have not returned, each with the machine whose process waits for it. */
	readonly #pending = new Map<string, {readonly host: NodeHost; readonly node: unknown}>();
	#commandCount = 0;
	#isHealed = false;

	constructor(seed: number, options: NodeSimulationOptions) {
		super(seed, options.members + options.moves, faults);
		this.#options = options;
		this.settings = toLibrarySettings(options.settings);
		this.snapshotBytes = this.random.pick([600, 2000, 5000]);
		this.hosts = this.ids.map(id => new NodeHost(this, id));
	}

	/** Runs a phase with faults until `events` have happened, heals everything, and requires progress. */
	async run(events: number): Promise<void> {
		const {members, moves} = this.#options;
		for (const host of this.hosts.slice(0, members)) this.#add(host);
		for (let client = 0; client < 3; client++) this.#callForever();
		const injector = {onEvent: () => this.random.chance(faultChance) && this.#injectFault()};
		for (let phase = 0; phase <= moves; phase++) {
			if (phase > 0) this.#move(this.hosts[members + phase - 1]!);
			// A cluster that has died produces no events.
			const end = this.eventQueue.now + 10 * events;
			while (this.eventCount < (events * (phase + 1)) / (moves + 1) && this.eventQueue.now < end)
				await this.advance(100, injector);
		}

		this.#heal();
		await this.#requireProgress();
	}

	/** Runs a check in a place where a process would catch its exception. */
	check(run: () => void): void {
		try {
			run();
		} catch (error) {
			this.fail(error as Error);
		}
	}

	get #members(): readonly NodeHost[] {
		return this.hosts.filter(({isMember}) => isMember);
	}

	#add(host: NodeHost): void {
		host.isMember = true;
		host.start();
	}

	/** Replaces a member as docs/node.md says: starts the new node, and then removes the old one. */
	#move(newcomer: NodeHost): void {
		const leaver = this.random.pick(this.#members);
		this.#add(newcomer);
		const remove = () => {
			if (this.#isHealed) return;
			if (!newcomer.node) {
				this.eventQueue.schedule(100, remove);
				return;
			}

			// The outcome stays unknown if the newcomer crashes, so the leaver is no longer required to serve.
			leaver.isMember = false;
			newcomer.process?.dispatch(
				() => void newcomer.node?.remove(addressOfMachine(leaver.id)).catch(() => {}),
			);
		};
		remove();
	}

	#callForever(): void {
		if (this.#isHealed) return;
		const host = this.random.pick(this.hosts);
		host.process?.dispatch(() => (this.random.chance(0.3) ? this.#read(host) : this.#submit(host)));
		this.eventQueue.schedule(1 + this.random.below(150), () => this.#callForever());
	}

	#submit(host: NodeHost): void {
		const {history} = this;
		const {node} = host;
		if (!node) return;
		const command = `command ${++this.#commandCount}`;
		const {observedLength} = history;
		this.eventCount++;
		history.onSubmitted(command);
		this.#pending.set(command, {host, node});
		node
			.submit(command)
			.then(
				index => this.check(() => history.onAcknowledged(command, index, observedLength)),
				(error: Error) => host.isMember && this.fail(error),
			)
			.finally(() => this.#pending.delete(command));
	}

	#read(host: NodeHost): void {
		const {history} = this;
		const {observedLength} = history;
		host.node
			?.read(() => host.list.length)
			.then(
				length => this.check(() => history.onRead(length, observedLength)),
				() => this.cover('a read timed out'),
			);
	}

	#injectFault(): true {
		const {ids, links, random} = this;
		const host = random.pick(this.hosts);
		const later = (run: () => void) =>
			this.eventQueue.schedule(random.between(20, 600), () => this.#isHealed || run());
		const crash = (victim: NodeHost | undefined) => {
			if (!victim?.process) return;
			victim.crash({isNoticed: random.chance(0.5), isPowerCut: random.chance(0.5)});
			later(() => victim.start());
		};
		const actions: Readonly<Record<string, () => void>> = {
			crash: () => crash(host),
			'crash in a write': () => crash(this.hosts.find(({isWriting}) => isWriting)),
			'crash in a compaction': () => this.#crashAfterSnapshot(host, crash),
			pause() {
				host.pause();
				later(() => host.unpause());
			},
			cut() {
				links.isolate(host.id);
				later(() => links.rejoin(host.id));
			},
			'narrow link'() {
				for (const peer of ids) links.bandwidths.set(`${peer}>${host.id}`, 50);
				later(() => links.bandwidths.clear());
			},
			reset: () => host.resetConnections(),
		};
		const [name, inject] = random.pick(Object.entries(actions));
		inject();
		this.eventCount++;
		this.cover(`fault: ${name}`);
		return true;
	}

	/** Crashes a node soon after it has synced its next snapshot, while it replaces the older one. */
	#crashAfterSnapshot(host: NodeHost, crash: (victim: NodeHost) => void): void {
		host.disk.onSynced = path => {
			if (!path.includes('snapshot')) return;
			this.eventQueue.schedule(this.random.below(3 * unitsPerTick), () => this.#isHealed || crash(host));
		};
	}

	#heal(): void {
		this.#isHealed = true;
		this.faults = noFaults;
		this.links.heal();
		for (const host of this.hosts) host.repair();
		// Nodes that were removed run until they say so. Those that never joined stay off.
		for (const host of this.hosts) host.start();
	}

	/** Every member must start, answer what it was asked and one more command, and reach the same state. */
	async #requireProgress(): Promise<void> {
		const members = this.#members;
		await this.#waitUntilNone('does not start', () => members.find(({node}) => !node));
		const startedAt = this.eventQueue.now;
		for (const host of members) this.#submit(host);
		await this.#waitUntilNone(
			'has no result',
			() => [...this.#pending.values()].find(({host, node}) => host.isMember && host.node === node)?.host,
		);
		this.slowestTicks = (this.eventQueue.now - startedAt) / unitsPerTick;
		await this.#waitUntilNone('does not catch up', () =>
			members.find(({list}) => list.length < this.history.commands.length),
		);
	}

	async #waitUntilNone(problem: string, find: () => NodeHost | undefined): Promise<void> {
		const end = this.eventQueue.now + healingUnits;
		while (find() && this.eventQueue.now < end) await this.advance(20);
		const host = find();
		if (host) throw new InvariantViolation('liveness', `n${host.id} ${problem} after the healing`);
	}
}
