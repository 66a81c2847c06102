import {attempt} from '../../../source/common/system-errors.ts';
import {CommandError, NodeError} from '../../../source/node/index.ts';
import {storagePath} from '../../../source/node/node-directory.ts';
import {openNode} from '../../../source/node/open-node.ts';
import type {NodeOptions} from '../../../source/node/options.ts';
import type {RunningNode} from '../../../source/node/running-node.ts';
import {InvariantViolation} from '../checkers/invariant-checker.ts';
import {hostOf} from '../faults/faulty-links.ts';
import type {Crash} from '../simulated-machine.ts';
import {titleOf} from './history.ts';
import {type HostStatus, type Move, ReplicaHost} from './replica-host.ts';

/** The probability that a start deploys version 2, and that a later one rolls back to version 1. */
const upgradeChance = 0.5;
const rollbackChance = 0.2;

const directory = '/node';
const addressOfMachine = (machine: number): string => `${hostOf(machine)}:1`;

const isTooOldError = ({message}: Error): boolean =>
	message.includes('has version 2, but this code implements only version 1');

/** A node that stops as too old is restarted, so its calls remain unanswered, as they do in a crash. */
const unlessTooOld = (error: Error): Promise<never> =>
	isTooOldError(error) ? new Promise(() => {}) : Promise.reject(error);

/**
 * A machine that runs a node through `openNode`, the full startup path of `startNode`. Machine 0 founds the
 * cluster at version 1. Any later start may deploy version 2, whose snapshots have another shape, or roll
 * back.
 */
export class NodeHost extends ReplicaHost {
	/** Large enough to trigger the limit on retransmissions. */
	readonly largeCommandBytes = 10_000;
	readonly hasRetries = true;
	/** Always true, because the `join` option lists every machine. */
	readonly learnsOfRelease = true;
	#node: RunningNode | undefined;
	/** The state of the application. */
	#list: string[] = [];
	/** The version of the deployed code. */
	#release: 1 | 2 = 1;
	#hasRunVersionTwo = false;
	/** True if the next start has to deploy version 2. */
	#needsUpgrade = false;
	#hasJoined = false;
	/** True once the current process has seen itself as a voter. */
	#hasVoted = false;
	/** The value of `syncingSnapshot` when the current process last fetched a snapshot. */
	#syncingAtFetch: string | undefined;
	/** True from applying a command on top of an unstored snapshot until the next checkpoint. */
	#hasOvertakenSnapshot = false;
	/** The length of the list in the last checkpoint that overtook a fetched snapshot. */
	#overtakingLength: number | undefined;

	get isLeader(): boolean {
		return this.#node?.status().leader === addressOfMachine(this.id);
	}

	/** The path of the snapshot that is being synced, if any. */
	get syncingSnapshot(): string | undefined {
		return this.syncing.find(path => path.includes('snapshot'));
	}

	/** True while a fetched snapshot waits for the sync of an earlier one. */
	get hasUnstoredSnapshot(): boolean {
		return this.#syncingAtFetch !== undefined && this.#syncingAtFetch === this.syncingSnapshot;
	}

	/** Nodes get their ids in the order in which they join. */
	get replicaId(): number | undefined {
		return attempt(() => JSON.parse(this.disk.contentOf(`${storagePath(directory)}/meta`).toString()).id);
	}

	get voterIds(): readonly number[] {
		const {members} = this.#node!.status();
		return this.#node!.description.members.flatMap(({id}, index) => (members[index]!.isVoting ? id : []));
	}

	get status(): HostStatus | undefined {
		const members = this.#node?.status().members;
		const voters = members?.filter(({isVoting}) => isVoting).length ?? 0;
		return members && {length: this.#list.length, replicas: members.length, voters};
	}

	submit(command: string, signal?: AbortSignal): Promise<unknown> {
		return this.#node!.submit(command, {id: titleOf(command), signal}).catch(unlessTooOld);
	}

	/** Submits a command without an id, so that only the node's session keeps it from being applied twice. */
	submitWithoutId(command: string): Promise<unknown> {
		return this.#node!.submit(command);
	}

	/** Whether this node has applied the removal of a member, but not yet its release. */
	seesLeaving({id}: ReplicaHost): boolean {
		return this.#node!.status().members.some(
			({address, isLeaving}) => isLeaving && address === addressOfMachine(id),
		);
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
		await Promise.all(
			leavers.map(({id}) => this.#node!.remove(addressOfMachine(id)).catch(unlessGone)),
		).catch(unlessTooOld);
		return true;
	}

	get isUpgraded(): boolean {
		return this.#node?.status().version === 2;
	}

	/** Restarts the node with version 2, unless it is already running that. */
	upgrade(): void {
		if (this.#release === 2) return;
		this.#needsUpgrade = true;
		this.crash();
		this.start();
	}

	override crash(crash?: Crash): void {
		this.#node = undefined;
		super.crash(crash);
	}

	protected async launch(log: (line: string) => void, onStop: (error: Error) => void): Promise<void> {
		const {joinNetwork, settings} = this.simulation;
		const process = this.process!;
		const environment = {
			...process.environment,
			settings,
			joinChannel: joinNetwork.channelOf(process),
			key: Buffer.from('the key'),
		};
		this.#list = [];
		this.#hasVoted = false;
		this.#syncingAtFetch = undefined;
		this.#hasOvertakenSnapshot = false;
		this.#deploy();
		log(`runs version ${this.#release}`);
		// A rollback or a join may come too late. The operator then deploys version 2, as the error advises.
		const upgradeOrStop = (error: Error) => {
			if (!isTooOldError(error)) return onStop(error);
			log(`stops: ${error.message}`);
			this.simulation.cover('code that was too old was refused');
			process.dispatch(() => this.upgrade());
		};
		const node = await openNode(
			{...this.#application(), onStop: upgradeOrStop},
			directory,
			environment,
			log,
		).catch(upgradeOrStop);
		if (!node) return;
		this.#hasJoined = true;
		if (process.isAlive) this.#node = node;
	}

	protected isRelease(error: Error): boolean {
		return error instanceof NodeError && error.code === 'REMOVED';
	}

	#deploy(): void {
		const {simulation} = this;
		const {history, isHealed, random} = simulation;
		if (this.#needsUpgrade) this.#release = 2;
		else if (isHealed || (this.id === 0 && !this.#hasJoined)) return;
		else if (this.#release === 1) this.#release = random.chance(upgradeChance) ? 2 : 1;
		else if (random.chance(rollbackChance)) {
			this.#release = 1;
			if (history.upgradedAt === undefined) simulation.cover('a node was rolled back before the upgrade');
		}

		this.#needsUpgrade = false;
		this.#hasRunVersionTwo ||= this.#release === 2;
	}

	#onUpgrade(): void {
		const {simulation} = this;
		if (!simulation.isHealed) simulation.cover('the version was raised amid faults');
		simulation.history.onUpgraded(this.id, this.#list.length);
		const members = this.#node?.status().members ?? [];
		const isTooOld = (host: ReplicaHost) =>
			#hasRunVersionTwo in host &&
			!host.#hasRunVersionTwo &&
			members.some(({address}) => address === addressOfMachine(host.id));
		const tooOld = simulation.hosts.find(isTooOld);
		if (tooOld)
			throw new InvariantViolation(
				'the version is raised only if every member supports it',
				`n${tooOld.id} has never run version 2`,
			);
	}

	#application(): NodeOptions<unknown, unknown, unknown> {
		const {simulation} = this;
		const {history, ids, checkpointBytes, trace} = simulation;
		const store = (command: string) => {
			// An exception in `apply` would count as the result of the command.
			simulation.check(() => history.onStored(this.id, this.#list.length, command));
			return this.#list.push(command) - 1;
		};
		// The version of the state, according to `restore` and `upgrade`.
		let stateVersion = 1;
		return {
			directory,
			address: addressOfMachine(this.id),
			// Machine 0 creates the cluster on its first start. Later it uses `join`, so it can discover new
			// members.
			...(this.id === 0 && !this.#hasJoined ? {found: true} : {join: ids.map(addressOfMachine)}),
			snapshotBytes: checkpointBytes,
			version: this.#release,
			upgrade: (_, to) => {
				stateVersion = to;
				simulation.check(() => this.#onUpgrade());
			},
			apply: (command, {slot, version}) => {
				simulation.check(() => history.onVersion(this.id, this.#list.length, version, stateVersion));
				trace.add('applied', () => `n${this.id} applies slot ${slot}: ${titleOf(command as string)}`);
				this.#checkEpoch(slot);
				this.#hasOvertakenSnapshot ||= this.hasUnstoredSnapshot;
				return store(command as string);
			},
			snapshot: () => {
				if (this.#hasOvertakenSnapshot) this.#overtakingLength = this.#list.length;
				this.#hasOvertakenSnapshot = false;
				return stateVersion === 1 ? this.#list : {list: this.#list};
			},
			restore: (snapshot, {version}) => {
				const state = version === 1 ? (snapshot as string[]) : (snapshot as {list: string[]}).list;
				stateVersion = version;
				// Every node restores the founder's empty state, which is not worth counting.
				if (state.length > 0)
					simulation.cover(this.#node ? 'a node fetched a snapshot' : 'a node started from a snapshot');
				if (this.#node) this.#syncingAtFetch = this.syncingSnapshot;
				else if (state.length === this.#overtakingLength)
					simulation.cover('a node restarted from a checkpoint that had overtaken a fetched snapshot');
				this.#list = [];
				for (const command of state) store(command);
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
