import {openNode} from '../../source/node/open-node.ts';
import type {NodeOptions} from '../../source/node/options.ts';
import {recoverDirectory} from '../../source/node/recovery.ts';
import type {RunningNode} from '../../source/node/running-node.ts';
import type {Recovery} from '../../source/node/types.ts';
import type {Settings} from '../../source/replication/settings.ts';
import {noFaults} from '../simulation/faults/fault-kinds.ts';
import {hostOf} from '../simulation/faults/faulty-links.ts';
import {JoinNetwork} from '../simulation/reconfiguration/join-channel.ts';
import {SimulatedMachine} from '../simulation/simulated-machine.ts';
import {defaultSettings, toLibrarySettings} from '../simulation/simulation.ts';
import {msPerUnit} from '../simulation/time-units.ts';
import {World} from '../simulation/world.ts';

type Options = Partial<NodeOptions<unknown, unknown, unknown>>;

export const addressOf = (machine: number): string => `${hostOf(machine)}:1`;

/**
 * Nodes on simulated machines, without faults other than those that a test injects. By default, their state
 * is the number of commands that they have applied.
 */
export class SimulatedNodes extends World {
	readonly joinNetwork = new JoinNetwork();
	readonly machines = this.ids.map(id => new SimulatedMachine(this, id));
	/** The lines that each machine has logged. */
	readonly lines = this.ids.map((): string[] => []);
	/** The errors that were passed to `onStop`, by machine. */
	readonly stops = new Map<number, Error>();
	readonly #settings: Settings;

	constructor(machines: number, settings = toLibrarySettings(defaultSettings)) {
		super(1, machines, noFaults);
		this.#settings = settings;
	}

	/** Starts a node in a new process. With an empty directory, it joins machine 0 unless told otherwise. */
	start(id: number, options: Options = {}): Promise<RunningNode> {
		const machine = this.machines[id]!;
		machine.crash();
		const process = machine.spawn();
		const environment = {
			...process.environment,
			settings: this.#settings,
			joinChannel: this.joinNetwork.channelOf(process),
			key: Buffer.from('the key'),
		};
		let count = 0;
		const application = {
			directory: '/node',
			address: addressOf(id),
			join: [addressOf(0)],
			apply: () => ++count,
			snapshot: () => count,
			restore(state: unknown) {
				count = state as number;
			},
			onStop: (error: Error) => this.stops.set(id, error),
			...options,
		};
		return this.result(
			openNode(application, application.directory, environment, line => this.lines[id]!.push(line)),
		);
	}

	/** Creates a new cluster in `/recovered`, in a new process. */
	recover(id: number, from: string, options: Options): Promise<Recovery> {
		const machine = this.machines[id]!;
		machine.crash();
		const stateless = {apply() {}, snapshot() {}, restore() {}};
		const application = {...stateless, ...options, from, directory: '/recovered', address: addressOf(id)};
		return this.result(recoverDirectory(application, machine.spawn().environment, () => {}));
	}

	/** Founds a cluster on the first `size` machines. Of an even number, the last one has no vote. */
	async startCluster(size: number, optionsOf: (id: number) => Options = () => ({})): Promise<RunningNode[]> {
		const nodes: RunningNode[] = [];
		for (let id = 0; id < size; id++) {
			nodes.push(await this.start(id, {found: id === 0, ...optionsOf(id)}));
			const voters = id + 1 - (id % 2);
			await this.until(() =>
				nodes.every(node => {
					const {leader, members} = node.status();
					const votes = members.filter(({isVoting}) => isVoting).length;
					return leader !== undefined && members.length === id + 1 && votes === voters;
				}),
			);
		}

		return nodes;
	}

	/** Runs the simulation for this many simulated milliseconds. */
	runFor(ms: number): Promise<void> {
		return this.advance(ms / msPerUnit);
	}
}
