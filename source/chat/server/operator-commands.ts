import type {ReplicaId} from '../../consensus/index.ts';
import type {Clock, Host} from '../../replication/index.ts';
import {listOf} from '../model/protocol/event-text.ts';
import type {CommandResult, OperatorCommand} from '../model/protocol/events.ts';
import {nameKeyOf} from '../model/protocol/names.ts';
import {newFoundingId} from '../model/state/foundings.ts';
import {createFoundingRequest} from '../model/state/log-version.ts';
import type {MachineReplica} from '../storage/log/chat-machine.ts';
import {listMembers} from './list-members.ts';

type CommandHost = Pick<Host, 'randomBytes'> & {readonly clock: Pick<Clock, 'now' | 'schedule'>};

/** How long a restart reservation lasts. If it goes unused, the next caller can take it. */
const reservationMs = 30_000;
/** How long a read waits for a majority. */
const readTimeoutMs = 5000;

/** Executes the administrative commands that bootstrap, inspect, repair and upgrade a cluster. */
export class OperatorCommands {
	readonly #replica: MachineReplica;
	readonly #host: CommandHost;
	/** The replica that may restart. `run` identifies its process, so a restart ends the reservation. */
	#reservation:
		| {readonly id: ReplicaId; readonly run: string | undefined; readonly untilMs: number}
		| undefined;

	constructor(replica: MachineReplica, host: CommandHost) {
		this.#replica = replica;
		this.#host = host;
	}

	execute(command: Exclude<OperatorCommand, {kind: 'listMembers'}>): CommandResult {
		switch (command.kind) {
			case 'replace':
				return this.#replica.voters.replace(command.ids);
			case 'reserveRestart':
				return this.#reserveRestart(command.id);
			case 'found':
				return this.#found();
		}
	}

	/** Lists the members and the owner of `name`, as a linearizable read. Never rejects. */
	async listMembers(name?: string): Promise<CommandResult> {
		const replica = this.#replica;
		const {promise, resolve} = Promise.withResolvers<boolean>();
		const cancelRead = replica.read(() => resolve(true));
		const cancelTimer = this.#host.clock.schedule(() => resolve(false), readTimeoutMs);
		const isConfirmed = await promise;
		cancelRead();
		cancelTimer();
		if (!isConfirmed) return {ok: false, reason: 'no majority confirms that the list is up to date'};
		const {members} = replica.machine.state;
		const list = listMembers(members, replica.clusterClock.now());
		if (name === undefined) return {ok: true, list};
		const owner = members.ownerOf(nameKeyOf(name));
		return {ok: true, list, owner: owner === undefined ? null : members.namesOf(owner)};
	}

	/**
	 * Grants a replica permission to restart. The leader checks and reserves atomically, so that concurrent
	 * `roll` commands never take down two voters. If the leader itself restarts, its successor waits until all
	 * voters are back.
	 */
	#reserveRestart(id: ReplicaId): CommandResult {
		const {core, peers, voters} = this.#replica;
		if (core.proposer.phase !== 'leading')
			return {ok: false, reason: `r${core.options.id} is no longer the leader`};
		const {active} = voters;
		const absent = core.voters.ids.filter(voter => !active.includes(voter));
		if (absent.length > 0) return {ok: false, reason: `${listOf(absent)} does not vote`};
		if (active.length === 2) return {ok: false, reason: `only ${listOf(active)} vote, and both are needed`};
		const now = this.#host.clock.now();
		const other = this.#reservation;
		if (other && other.id !== id && now < other.untilMs && peers.senderOf(other.id)?.run === other.run)
			return {ok: false, reason: `r${other.id} is about to restart`};
		this.#reservation = {id, run: peers.senderOf(id)?.run, untilMs: now + reservationMs};
		return {ok: true};
	}

	/**
	 * Bootstraps the cluster. A replica with empty storage cannot distinguish a new cluster from a partitioned
	 * one, so every replica must report an empty log, and only the first replica may run this command.
	 */
	#found(): CommandResult {
		const {core, machine, voters} = this.#replica;
		const [first, ...others] = machine.replicaSet.peers.map(({id}) => id);
		const {livePeers} = voters;
		const hasLog = [...livePeers.values(), core.learner].some(({deliveredSlot}) => deliveredSlot > 0);
		if (hasLog || machine.appliedSlot > 0) return {ok: false, reason: 'the cluster has already been founded'};
		if (core.options.id !== first) return {ok: false, reason: `only r${first} can found the cluster`};
		const absent = others.filter(id => !livePeers.has(id));
		if (absent.length > 0) return {ok: false, reason: `r${first} cannot reach ${listOf(absent)}`, absent};
		this.#replica.found([createFoundingRequest(newFoundingId(this.#host))]);
		return {ok: true};
	}
}
