import {type Configuration, epochOf, type Message, type ReplicaId} from '../../consensus/index.ts';
import type {Transport} from '../peers/transport.ts';
import type {ReplicaSet, StateMachine} from '../state-machine.ts';
import type {Tagged} from '../wire/messages.ts';

/**
 * Rule R13: returns true if the slot that changes the voters from `ending` to `next` releases a leaving
 * replica. The state machine then drops it from its replica set.
 *
 * The replica must not be a voter in either epoch. A majority of `ending` has decided this slot, and each of
 * those voters had the log up to the start of `ending` on disk before it voted, so nothing depends on earlier
 * voters any more.
 */
export const releases = (ending: Configuration, next: Configuration, leaver: ReplicaId): boolean =>
	!hasVote(ending, leaver) && !hasVote(next, leaver);

const hasVote = ({voters}: Configuration, replica: ReplicaId): boolean =>
	voters.some(({id}) => id === replica);

type Machine = Pick<StateMachine<never, never>, 'configuration' | 'replicaSet'>;

/**
 * Tracks the replicas that are leaving and no longer have a vote, and withholds later slots from them. They
 * stay connected until they are released, so that the new voters can fetch the log from them.
 */
export class HandOver<Sent extends Tagged> implements Transport<Sent> {
	readonly #machine: Machine;
	readonly #transport: Transport<Sent>;
	readonly #peers: () => readonly ReplicaId[];
	#cache: (Machine & {readonly departed: readonly ReplicaId[]}) | undefined;

	constructor(machine: Machine, transport: Transport<Sent>, peers: () => readonly ReplicaId[]) {
		this.#machine = machine;
		this.#transport = transport;
		this.#peers = peers;
	}

	/** The leaving replicas that have lost their vote and are waiting to be released. */
	get departed(): readonly ReplicaId[] {
		const {configuration, replicaSet} = this.#machine;
		if (this.#cache?.configuration !== configuration || this.#cache.replicaSet !== replicaSet)
			this.#cache = {configuration, replicaSet, departed: departedReplicas(replicaSet, configuration)};
		return this.#cache.departed;
	}

	broadcast(messages: readonly Sent[]): void {
		if (this.departed.length === 0) this.#transport.broadcast(messages);
		else for (const peer of this.#peers()) this.send(peer, messages);
	}

	send(to: ReplicaId, messages: readonly Sent[]): void {
		const isDeparted = this.departed.includes(to);
		this.#transport.send(to, isDeparted ? messages.filter(each => !this.#isWithheld(each)) : messages);
	}

	#isWithheld(sent: Tagged): boolean {
		const message = sent as Message<unknown>;
		switch (message.type) {
			// Let earlier epochs through: batching may have delayed the proposal that removed the replica's vote.
			case 'accept':
				return epochOf(message.view) >= this.#machine.configuration.epoch;
			case 'request':
			case 'logEntries':
			case 'compacted':
				return true;
			default:
				return false;
		}
	}
}

const departedReplicas = ({peers, wantedVoters}: ReplicaSet, configuration: Configuration) =>
	peers.flatMap(({id}) => (wantedVoters.includes(id) || hasVote(configuration, id) ? [] : [id]));
