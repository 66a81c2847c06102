import type {Logger} from '../../common/logger.ts';
import type {Replica, ReplicaId} from '../../consensus/index.ts';
import type {StateMachine} from '../state-machine.ts';
import type {VoterPolicy} from './voter-policy.ts';

/** How an application raises `StateMachine.logVersion`. */
export type Versioning<Command> = {
	/** The highest version of the state machine that this program implements. */
	readonly supportedVersion: number;
	/** The replicas that must all be up and support a version before the leader raises the log to it. */
	readonly waitsFor: 'voters' | 'replicas';
	/**
	 * True if the log's versions are those of the wire protocol. A peer that speaks an older one than the log
	 * is then refused in the handshake.
	 */
	readonly isProtocolVersion: boolean;
	/**
	 * True if those replicas must all have the same `supportedVersion`, because the request describes the
	 * leader's code. By default, the log is raised to the lowest one.
	 */
	readonly needsSameVersion?: boolean;
	/** Creates the command that raises the version. It must be obsolete once the log has that version. */
	createRequest(version: number): Command;
	/** Returns the line that the leader logs when it proposes that command. */
	describeRaise(version: number): string;
};

type VersionPolicyOptions<Command> = {
	readonly versioning: Versioning<Command>;
	readonly core: Replica<Command>;
	readonly machine: Pick<StateMachine<Command, never>, 'logVersion' | 'replicaSet'>;
	readonly voters: Pick<VoterPolicy<Command>, 'active' | 'isPaused' | 'livePeers'>;
	/** Returns the version that a peer has reported on its current connection; undefined if there is none. */
	reportedBy(peer: ReplicaId): number | undefined;
	propose(request: Command): void;
	readonly log: Logger;
};

/**
 * Tracks which version of the state machine each replica supports, and on the leader raises the version
 * through the log once all of them support a later one. Until then, any replica can be rolled back. The
 * machine versions of RabbitMQ's Raft library `ra` work in the same way.
 */
export class VersionPolicy<Command> {
	readonly #options: VersionPolicyOptions<Command>;

	constructor(options: VersionPolicyOptions<Command>) {
		this.#options = options;
	}

	/**
	 * The replicas that keep the version from being raised, because they are down or run older code.
	 * Empty unless another replica supports a later one.
	 */
	get holdingBack(): readonly ReplicaId[] {
		const {version} = this.#options.machine.logVersion;
		const required = this.#requiredVersions;
		const {needsSameVersion} = this.#options.versioning;
		const needed = Math.max(version + 1, ...(needsSameVersion ? required.values() : []));
		const behind = [...required].flatMap(([id, supported]) => (supported >= needed ? [] : [id]));
		return behind.length < required.size ? behind : [];
	}

	/** Returns the highest version that a replica supports; undefined unless it is connected and alive. */
	supportedBy(id: ReplicaId): number | undefined {
		const {core, reportedBy, versioning, voters} = this.#options;
		if (id === core.options.id) return versioning.supportedVersion;
		return voters.livePeers.has(id) ? reportedBy(id) : undefined;
	}

	/** On the leader, proposes the highest version that all required replicas support, if it is a new one. */
	raiseIfSupported(): void {
		const {core, log, machine, propose, versioning, voters} = this.#options;
		if (core.proposer.phase !== 'leading' || voters.isPaused) return;
		// A voter that is up with other storage is not active, and its old storage may yet return.
		if (voters.active.length < core.voters.ids.length) return;
		const version = Math.min(versioning.supportedVersion, ...this.#requiredVersions.values());
		if (version <= machine.logVersion.version) return;
		if (versioning.needsSameVersion && (version < versioning.supportedVersion || this.holdingBack.length > 0))
			return;
		log(versioning.describeRaise(version));
		propose(versioning.createRequest(version));
	}

	/** The version that each required replica supports; 0 if that is unknown. */
	get #requiredVersions(): ReadonlyMap<ReplicaId, number> {
		const {core, machine, versioning} = this.#options;
		const ids =
			versioning.waitsFor === 'voters' ? core.voters.ids : machine.replicaSet.peers.map(({id}) => id);
		return new Map(ids.map(id => [id, this.supportedBy(id) ?? 0]));
	}
}
