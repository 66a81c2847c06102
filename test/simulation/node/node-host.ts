import {openNode} from '../../../source/node/open-node.ts';
import type {NodeOptions} from '../../../source/node/options.ts';
import type {RunningNode} from '../../../source/node/running-node.ts';
import {hostOf} from '../faulty-links.ts';
import {InvariantViolation} from '../invariant-checker.ts';
import {type Crash, SimulatedMachine} from '../simulated-machine.ts';
import type {NodeSimulation} from './node-simulation.ts';

export const addressOfMachine = (machine: number): string => `${hostOf(machine)}:1`;

/** A machine that runs a node with `openNode`, the whole start-up of `startNode`. Machine 0 founds the cluster. */
export class NodeHost extends SimulatedMachine {
	/** Undefined until the start has finished. */
	node: RunningNode | undefined;
	/** The state of the application. */
	list: string[] = [];
	/** The operator has started this machine, and has not removed it. */
	isMember = false;
	/** The node has said that it was removed, so the operator has switched it off. */
	isSwitchedOff = false;
	readonly #simulation: NodeSimulation;

	constructor(simulation: NodeSimulation, id: number) {
		super(simulation, id);
		this.#simulation = simulation;
	}

	start(): void {
		if (this.process || this.isSwitchedOff) return;
		const {joinNetwork, settings, trace} = this.#simulation;
		const process = this.spawn();
		const onStop = (error: Error) => process.dispatch(() => this.#onStop(error));
		this.slowDownSyncs();
		this.list = [];
		trace.add('replica', () => `n${this.id} starts`);
		const environment = {...process.environment, settings, joinChannel: joinNetwork.channelOf(process)};
		const log = (line: string) => trace.add('replica', () => `n${this.id} ${line}`);
		openNode({...this.#application(), onStop}, environment, log).then(node => {
			if (process.isAlive) this.node = node;
		}, onStop);
	}

	override crash(crash?: Crash): void {
		if (this.process) this.#simulation.trace.add('replica', () => `n${this.id} crashes`);
		this.node = undefined;
		super.crash(crash);
	}

	#application(): NodeOptions<unknown, unknown, unknown> {
		const simulation = this.#simulation;
		const {history, ids, snapshotBytes, trace} = simulation;
		const store = (command: string) => {
			// An exception in `apply` would count as the result of the command.
			simulation.check(() => history.onStored(this.id, this.list.length, command));
			return this.list.push(command) - 1;
		};
		return {
			directory: '/node',
			address: addressOfMachine(this.id),
			...(this.id === 0 ? {found: true} : {join: ids.map(addressOfMachine)}),
			snapshotBytes,
			apply: (command, {slot}) => {
				trace.add('applied', () => `n${this.id} applies slot ${slot}: ${command}`);
				return store(command as string);
			},
			snapshot: () => this.list,
			restore: state => {
				simulation.cover(this.node ? 'a node fetched a snapshot' : 'a node started from a snapshot');
				this.list = [];
				for (const command of state as string[]) store(command);
			},
		};
	}

	#onStop(error: Error): void {
		const simulation = this.#simulation;
		simulation.trace.add('replica', () => `n${this.id} stops: ${error.message}`);
		this.crash();
		if (this.isMember || !error.message.includes('was removed'))
			simulation.fail(new InvariantViolation('no false alarm', `n${this.id} stops: ${error.message}`));
		simulation.cover('a removed node stopped');
		this.isSwitchedOff = true;
	}
}
