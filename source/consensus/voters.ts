import assert from './assert.ts';
import type {Configuration, ReplicaOptions, Value} from './types.ts';
import {type Epoch, epochOf, leaderOf, majorityOf, type ReplicaId, rankOf, type View} from './views.ts';

/** The configuration before the first slot. Nothing can be decided until the log names its voters. */
export const noVoters: Configuration = {epoch: -1, voters: []};

/**
 * The voters of the current epoch (rule R12). Each epoch is a separate instance of Multi-Paxos with fixed
 * voters. It ends at the first slot that holds a new configuration, and anything it decided beyond that slot
 * is void.
 *
 * A voter is a replica together with its storage. A replica that loses its storage loses its vote, and the
 * new storage gets one only in a later epoch. The view of a vote therefore identifies the storage that cast
 * it.
 *
 * See Lamport, Malkhi and Zhou, Reconfiguring a State Machine (SIGACT News 2010), for this and other
 * approaches.
 */
export class Voters {
	configuration: Configuration;
	readonly #options: ReplicaOptions;

	/** `configuration` is the one in effect after the slots that this replica has already applied. */
	constructor(options: ReplicaOptions, configuration: Configuration) {
		this.#options = options;
		this.configuration = configuration;
	}

	/** The voters' part of `Replica.fingerprint`. */
	get fingerprint(): unknown {
		return this.configuration;
	}

	get epoch(): Epoch {
		return this.configuration.epoch;
	}

	get ids(): readonly ReplicaId[] {
		return this.configuration.voters.map(({id}) => id);
	}

	get majority(): number {
		return majorityOf(this.configuration.voters.length);
	}

	/** True if this replica, with its current storage, is a voter. */
	get isVoting(): boolean {
		const {id, storageId} = this.#options;
		return this.configuration.voters.some(voter => voter.id === id && voter.storageId === storageId);
	}

	has(replica: ReplicaId): boolean {
		return this.configuration.voters.some(({id}) => id === replica);
	}

	leaderOf(view: View): ReplicaId | undefined {
		return leaderOf(view, this.configuration.voters);
	}

	/** Returns this replica's place in line to lead after `view`. The replica must be a voter. */
	rankOf(view: View): number {
		return rankOf(this.#options.id, view, this.configuration.voters);
	}

	/**
	 * Returns whether a view belongs to the current epoch, the only one in which this replica takes part (rule
	 * R2).
	 */
	isPresent(view: View): boolean {
		return epochOf(view) === this.epoch;
	}

	/** Installs the configuration in a delivered value, if it has one. Returns whether the epoch has ended. */
	onDelivered({next}: Value<unknown>): boolean {
		assert(!next || next.epoch === this.epoch + 1, 'R12: an epoch decides who votes in the next one');
		return next !== undefined && this.install(next);
	}

	/** Adopts a configuration from the log or a snapshot. Returns whether it starts a new epoch. */
	install(configuration: Configuration): boolean {
		const isNew = configuration.epoch > this.epoch;
		this.configuration = configuration;
		return isNew;
	}
}
