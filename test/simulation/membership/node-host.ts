import {CommandError, NodeError} from '../../../source/node/index.ts';
import {openNode} from '../../../source/node/open-node.ts';
import type {NodeOptions} from '../../../source/node/options.ts';
import type {RunningNode} from '../../../source/node/running-node.ts';
import {hostOf} from '../faulty-links.ts';
import {InvariantViolation} from '../invariant-checker.ts';
import type {Crash} from '../simulated-machine.ts';
import {titleOf} from './history.ts';
import {type HostStatus, MemberHost, type Move} from './member-host.ts';

const addressOfMachine = (machine: number): string => `${hostOf(machine)}:1`;

/**
 * A machine that runs a node through `openNode`, the full startup path of `startNode`. Machine 0 founds the
 * cluster.
 */
export class NodeHost extends MemberHost {
	/** Large enough to trigger the limit on retransmissions. */
	readonly largeCommandLength = 10_000;
	readonly hasRetries = true;
	/** Always true, because the `join` option lists every machine. */
	readonly learnsOfRelease = true;
	#node: RunningNode | undefined;
	/** The state of the application. */
	#list: string[] = [];
	#hasJoined = false;
	/** True once the current process has seen itself as a voter. */
	#hasVoted = false;

	get status(): HostStatus | undefined {
		const members = this.#node?.status().members;
		const voters = members?.filter(({isVoting}) => isVoting).length ?? 0;
		return members && {length: this.#list.length, members: members.length, voters};
	}

	submit(command: string, signal?: AbortSignal): Promise<unknown> {
		return this.#node!.submit(command, {id: titleOf(command), signal});
	}

	read(signal?: AbortSignal): Promise<number> {
		return this.#node!.read(() => this.#list.length, {signal});
	}

	/** Follows docs/node.md: starts the new nodes, and then removes the old ones. */
	async move({newcomers, leavers}: Move): Promise<boolean> {
		for (const host of newcomers) if (host.role === 'off') host.install();
		if (![...newcomers, ...leavers].every(host => #hasJoined in host && host.#hasJoined)) return false;
		const unlessGone = (error: unknown) => {
			if (!(error instanceof CommandError && error.message.startsWith('no member'))) throw error;
		};
		await Promise.all(leavers.map(({id}) => this.#node!.remove(addressOfMachine(id)).catch(unlessGone)));
		return true;
	}

	override crash(crash?: Crash): void {
		this.#node = undefined;
		super.crash(crash);
	}

	protected async launch(log: (line: string) => void, onStop: (error: Error) => void): Promise<void> {
		const {joinNetwork, settings} = this.simulation;
		const process = this.process!;
		const environment = {...process.environment, settings, joinChannel: joinNetwork.channelOf(process)};
		this.#list = [];
		this.#hasVoted = false;
		const node = await openNode({...this.#application(), onStop}, environment, log);
		this.#hasJoined = true;
		if (process.isAlive) this.#node = node;
	}

	protected isRelease(error: Error): boolean {
		return error instanceof NodeError && error.code === 'REMOVED';
	}

	#application(): NodeOptions<unknown, unknown, unknown> {
		const {simulation} = this;
		const {history, ids, checkpointBytes, trace} = simulation;
		const store = (command: string) => {
			// An exception in `apply` would count as the result of the command.
			simulation.check(() => history.onStored(this.id, this.#list.length, command));
			return this.#list.push(command) - 1;
		};
		return {
			directory: '/node',
			address: addressOfMachine(this.id),
			// Machine 0 creates the cluster on its first start. Later it uses `join`, so it can discover new
			// members.
			...(this.id === 0 && !this.#hasJoined ? {found: true} : {join: ids.map(addressOfMachine)}),
			snapshotBytes: checkpointBytes,
			apply: (command, {slot}) => {
				trace.add('applied', () => `n${this.id} applies slot ${slot}: ${titleOf(command as string)}`);
				this.#checkEpoch(slot);
				return store(command as string);
			},
			snapshot: () => this.#list,
			restore: state => {
				// Every node restores the founder's empty state, which is not worth counting.
				if ((state as string[]).length > 0)
					simulation.cover(this.#node ? 'a node fetched a snapshot' : 'a node started from a snapshot');
				this.#list = [];
				for (const command of state as string[]) store(command);
			},
		};
	}

	#checkEpoch(slot: number): void {
		const own = this.#node?.status().members.findLast(({address}) => address === addressOfMachine(this.id));
		this.#hasVoted ||= own?.isVoting === true;
		if (this.#hasVoted && own?.isLeaving && !own.isVoting)
			this.simulation.fail(
				new InvariantViolation(
					'a departing member receives no slot beyond its epoch',
					`n${this.id} applies slot ${slot}`,
				),
			);
	}
}
