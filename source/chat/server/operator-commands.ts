import type {ReplicaId} from '../../consensus/index.ts';
import type {Clock, RunningReplica} from '../../replication/index.ts';
import type {ChatMachine} from '../log/chat-machine.ts';
import type {CommandResult, OperatorCommand} from '../protocol/events.ts';
import type {LogTransfer} from '../protocol/messages.ts';
import {createVersionRequest} from '../state/log-version.ts';
import type {Request} from '../state/types.ts';

type Replica = RunningReplica<Request, LogTransfer, ChatMachine>;

/** A permission to restart that is not used within this time goes to the next one who asks. */
const reservationMs = 30_000;

/** Executes the commands with which an administrator founds, repairs and updates a cluster. */
export class OperatorCommands {
	readonly #replica: Replica;
	readonly #clock: Pick<Clock, 'now'>;
	/** The replica that may restart, and the process with which it was connected then. */
	#reservation:
		| {readonly id: ReplicaId; readonly run: string | undefined; readonly untilMs: number}
		| undefined;

	constructor(replica: Replica, clock: Pick<Clock, 'now'>) {
		this.#replica = replica;
		this.#clock = clock;
	}

	execute(command: OperatorCommand): CommandResult {
		switch (command.kind) {
			case 'replace':
				return this.#replica.voters.replace(command.ids);
			case 'reserveRestart':
				return this.#reserveRestart(command.id);
			case 'found':
				return this.#found();
		}
	}

	/**
	 * Checking and reserving are one step on the leader, so that `roll` on several machines at once never takes two
	 * voters down. If the leader itself restarts, its successor waits until all voters are back.
	 */
	#reserveRestart(id: ReplicaId): CommandResult {
		const {core, peers, voters} = this.#replica;
		if (core.proposer.phase !== 'leading')
			return {ok: false, reason: `r${core.options.id} is no longer the leader`};
		const {active} = voters;
		const absent = core.voters.ids.filter(voter => !active.includes(voter));
		if (absent.length > 0) return {ok: false, reason: `${namesOf(absent)} does not vote`};
		if (active.length === 2) return {ok: false, reason: `only ${namesOf(active)} vote, and both are needed`};
		const now = this.#clock.now();
		const held = this.#reservation;
		if (held && held.id !== id && now < held.untilMs && peers.senderOf(held.id)?.run === held.run)
			return {ok: false, reason: `r${held.id} is about to restart`};
		this.#reservation = {id, run: peers.senderOf(id)?.run, untilMs: now + reservationMs};
		return {ok: true};
	}

	/**
	 * A replica with an empty volume cannot tell a new cluster from one whose other replicas are out of reach. So all of
	 * them must say that they have no log, and only the first one may found.
	 */
	#found(): CommandResult {
		const {core, machine, voters} = this.#replica;
		const [first, ...others] = machine.membership.peers.map(({id}) => id);
		const {livePeers} = voters;
		const hasLog = [...livePeers.values(), core.learner].some(({deliveredSlot}) => deliveredSlot > 0);
		if (hasLog || machine.appliedSlot > 0) return {ok: false, reason: 'the cluster is founded already'};
		if (core.options.id !== first) return {ok: false, reason: `only r${first} can found the cluster`};
		const absent = others.filter(id => !livePeers.has(id));
		if (absent.length > 0) return {ok: false, reason: `r${first} does not reach ${namesOf(absent)}`, absent};
		this.#replica.found([createVersionRequest()]);
		return {ok: true};
	}
}

const namesOf = (ids: readonly ReplicaId[]): string => ids.map(id => `r${id}`).join(' ');
