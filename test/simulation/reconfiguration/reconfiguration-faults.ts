import type {Configuration} from '../../../source/consensus/index.ts';
import {unitsPerTick} from '../../../source/simulation/event-queue.ts';
import type {ReconfigurationSimulation} from './reconfiguration-simulation.ts';
import type {ReplicaHost} from './replica-host.ts';

/** Probability of a sudden fault per event. */
const faultChance = 0.004;
/** Probability that a change of voters, a join request or a read triggers a targeted fault. */
const aimedChance = 0.3;

/** Injects the sudden faults of a `ReconfigurationSimulation`. All of them end when the cluster is healed. */
export class ReconfigurationFaults {
	readonly #simulation: ReconfigurationSimulation;
	/** The epochs whose first slot has been seen on the wire. */
	readonly #seenEpochs = new Set<number>();

	constructor(simulation: ReconfigurationSimulation) {
		this.#simulation = simulation;
		simulation.joinNetwork.onJoin = sender => this.#onJoin(simulation.hosts[Number(sender)]!);
	}

	/** Called by `World.advance` after each event. Returns true if a fault was injected. */
	onEvent(): boolean {
		const {hosts, joinNetwork, random} = this.#simulation;
		if (!random.chance(faultChance)) return false;
		const host = random.pick(hosts.filter(({role}) => role !== 'off'));
		this.#injectOneOf({
			crash: () => this.#crash(host),
			'crash during a write': () => this.#crash(hosts.find(({isWriting}) => isWriting)),
			'crash during compaction': () => this.#crashAfterSnapshot(host),
			blackout: () => this.#crashAll(),
			pause: () => {
				host.pause();
				this.#later(() => host.unpause());
			},
			cut: () => this.#isolate(host),
			'narrow link': () => {
				this.#simulation.links.narrowAtRandom(host.id, 50);
				this.#later(() => this.#simulation.links.bandwidths.clear());
			},
			reset: () => host.resetConnections(),
			'repeated join': () => joinNetwork.recorded.length > 0 && random.pick(joinNetwork.recorded)(),
		});
		return true;
	}

	/** Injects targeted faults when one set of voters hands over to the next. */
	onPacket(packet: string): void {
		const {eventQueue, hosts, isHealed, random} = this.#simulation;
		const epoch = nextConfigurationIn(packet)?.epoch;
		if (isHealed || epoch === undefined || this.#seenEpochs.has(epoch)) return;
		this.#seenEpochs.add(epoch);
		if (!random.chance(aimedChance)) return;
		const staying = hosts.filter(({role}) => role === 'stayer');
		this.#injectOneOf({
			'blackout during a hand-over': () =>
				eventQueue.schedule(
					random.below(4 * unitsPerTick),
					() => this.#simulation.isHealed || this.#crashAll(),
				),
			'successors isolated during a hand-over': () => {
				for (const host of staying) this.#isolate(host);
				this.#later(() => this.#crashAll());
			},
		});
	}

	/** Sometimes delays what a reader receives, so that others acknowledge commands while its query is open. */
	onRead({id}: ReplicaHost): void {
		const {ids, isHealed, links, random} = this.#simulation;
		if (isHealed || !random.chance(aimedChance)) return;
		this.#simulation.cover('fault: slow link');
		for (const peer of ids) links.slowdowns.set(`${peer}>${id}`, 30);
		this.#later(() => links.slowdowns.clear());
	}

	#injectOneOf(faults: Readonly<Record<string, () => unknown>>): void {
		const simulation = this.#simulation;
		const [name, inject] = simulation.random.pick(Object.entries(faults));
		simulation.trace.add('replica', () => `fault: ${name}`);
		inject();
		simulation.eventCount++;
		simulation.cover(`fault: ${name}`);
	}

	/**
	 * Sometimes delays a join request until after its sender has crashed. Returns true if it is delivered now.
	 */
	#onJoin(sender: ReplicaHost): boolean {
		const {eventQueue, isHealed, joinNetwork, random} = this.#simulation;
		if (isHealed || !random.chance(aimedChance)) return true;
		this.#simulation.cover('fault: late join');
		eventQueue.schedule(0, () => this.#crash(sender));
		eventQueue.schedule(random.between(100, 2000), joinNetwork.recorded.at(-1)!);
		return false;
	}

	#later(run: () => void): void {
		const {eventQueue, random} = this.#simulation;
		eventQueue.schedule(random.between(20, 600), () => this.#simulation.isHealed || run());
	}

	#crash(host: ReplicaHost | undefined): void {
		const {random, isHealed} = this.#simulation;
		if (!host?.process || isHealed) return;
		host.crash({isNoticed: random.chance(0.5), isPowerCut: random.chance(0.5)});
		this.#later(() => host.start());
	}

	#crashAll(): void {
		for (const host of this.#simulation.hosts) this.#crash(host);
	}

	#isolate({id}: ReplicaHost): void {
		const {links} = this.#simulation;
		links.isolate(id);
		this.#later(() => links.rejoin(id));
	}

	/** Crashes a machine soon after it has synced its next snapshot, while it replaces the older one. */
	#crashAfterSnapshot(host: ReplicaHost): void {
		const {eventQueue, random} = this.#simulation;
		host.disk.onSynced = path => {
			if (path.includes('snapshot'))
				eventQueue.schedule(random.below(3 * unitsPerTick), () => this.#crash(host));
		};
	}
}

/** Returns the next epoch and its voters if the packet carries a value that ends an epoch. */
export function nextConfigurationIn(packet: string): Configuration | undefined {
	// Each value is a JSON string inside the JSON of the packet, so its quotes are escaped.
	const [, escaped] = /"next\\":(\{\\"epoch\\":.*?\]\})/.exec(packet) ?? [];
	return escaped === undefined ? undefined : JSON.parse(escaped.replaceAll('\\"', '"'));
}
