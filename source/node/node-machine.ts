import {messageOf} from '../common/errors.ts';
import type {Logger} from '../common/logger.ts';
import type {Configuration, Decision, ReplicaId, Slot} from '../consensus/index.ts';
import type {
	Checkpoint,
	Host,
	LogPoint,
	LogVersion,
	MachineContext,
	PeerAddress,
	ReplicaIdentity,
	ReplicaSet,
	StateMachine,
} from '../replication/index.ts';
import {maxStateBytes} from './encoding/state-encoding.ts';
import {type NodeOptions, parseAddress} from './options.ts';
import type {Member, NodeRequest} from './requests.ts';
import type {SnapshotPart, SnapshotRequest, SnapshotTransfer} from './snapshots/snapshot-fetcher.ts';
import {SnapshotFetcher} from './snapshots/snapshot-fetcher.ts';
import {SnapshotFiles} from './snapshots/snapshot-files.ts';
import {type UpgradeBackup, writeUpgradeBackup} from './snapshots/upgrade-backup.ts';
import {NodeState, type StateListener} from './state/node-state.ts';
import type {Outcome} from './state/outcome.ts';

const defaultSnapshotBytes = 16_777_216;

/**
 * The minimum backoff after a failed snapshot. The backoff is also at least ten times the attempt's duration.
 */
const snapshotRetryMs = 10_000;

/** A snapshot that blocks the process for longer than this is logged. */
const slowSnapshotMs = 500;

type NodeMachineOptions = Pick<StateListener, 'onCommand' | 'onUpgrade'> & {
	readonly application: NodeOptions<unknown, unknown, unknown>;
	readonly identity: ReplicaIdentity;
	/** The storage directory. */
	readonly path: string;
	readonly host: Pick<Host, 'clock' | 'disk'>;
	readonly log: Logger;
	/** Called with the outcome of each request that this run of the node has submitted. */
	onOutcome(sequence: number, outcome: Outcome): void;
	/** Called after a snapshot has replaced the state. */
	onRestore(slot: Slot): void;
	/** Called after the state has changed. */
	onChange(): void;
};

/** The application's state as a replicated state machine, with snapshots as checkpoints and for transfers. */
export class NodeMachine implements StateMachine<NodeRequest, SnapshotTransfer> {
	readonly state: NodeState;
	/** A number that grows with every start of this node. */
	readonly run: number;
	readonly #options: NodeMachineOptions;
	readonly #context: MachineContext<SnapshotTransfer>;
	readonly #snapshots: SnapshotFiles;
	readonly #fetcher: SnapshotFetcher;
	#replicaSet: (ReplicaSet & {readonly members: readonly Member[]}) | undefined;
	/** A snapshot that was fetched from a peer, until it is written to this node's disk. */
	#fetched: {readonly slot: Slot; readonly content: Buffer} | undefined;
	/** The state from before an upgrade, until the next checkpoint. After a crash, the replay recreates it. */
	#upgradeBackup: UpgradeBackup | undefined;
	/** The slot of the last failed snapshot, and the earliest time to retry. */
	#failed: {readonly slot: Slot; readonly retryAtMs: number} | undefined;
	/** The leaving members that have already been logged as unable to give up their vote. */
	readonly #reportedLeavers = new Set<ReplicaId>();

	/** Restores the snapshot at which the journal starts. Rejects if it is missing or damaged. */
	static async open(
		options: NodeMachineOptions,
		context: MachineContext<SnapshotTransfer>,
	): Promise<NodeMachine> {
		const machine = new NodeMachine(options, context);
		const content = await machine.#snapshots.readLatest();
		if (content !== undefined) machine.#restore(content);
		return machine;
	}

	private constructor(options: NodeMachineOptions, context: MachineContext<SnapshotTransfer>) {
		this.state = new NodeState(options.application, {
			onCommand: options.onCommand,
			beforeUpgrade: to => this.#backUp(to),
			onUpgrade: options.onUpgrade,
		});
		this.run = context.run;
		this.#options = options;
		this.#context = context;
		this.#snapshots = new SnapshotFiles(options.host, options.path, context.start);
		this.#fetcher = new SnapshotFetcher({
			transfers: context.transfers,
			now: options.host.clock.now,
			appliedSlot: () => this.state.appliedSlot,
			onSnapshot: content => this.#install(content),
			nameOf: peer => this.state.members.find(({id}) => id === peer)?.address ?? `member ${peer}`,
			log: options.log,
		});
	}

	get appliedSlot(): Slot {
		return this.state.appliedSlot;
	}

	get configuration(): Configuration {
		return this.state.configuration;
	}

	get logVersion(): LogVersion {
		return this.state.logVersion;
	}

	get replicaSet(): ReplicaSet {
		const {members} = this.state;
		if (members !== this.#replicaSet?.members) this.#replicaSet = {...this.#replicaSetOf(members), members};
		return this.#replicaSet;
	}

	apply(decisions: readonly Decision<NodeRequest>[]): void {
		const {identity, onChange, onOutcome} = this.#options;
		for (const {slot, value} of decisions) {
			this.state.apply(slot, value, ({node, run, sequence}, outcome) => {
				if (node === identity.id && run === this.run) onOutcome(sequence, outcome);
			});
		}

		this.#fetcher.dropObsolete();
		this.#reportNeededLeavers();
		onChange();
	}

	isObsolete(request: NodeRequest): boolean {
		return this.state.isObsolete(request);
	}

	hashAt(slot: Slot): string | undefined {
		return this.state.hashAt(slot);
	}

	isCheckpointDue(journalBytes: number): boolean {
		const {snapshotBytes = defaultSnapshotBytes} = this.#options.application;
		// Once there is a snapshot of the new version, the next release can drop the code for the earlier ones.
		if (this.logVersion.slot > this.#snapshots.latest.slot) return true;
		if (this.#snapshots.isLatestDamaged) return true;
		// Raise the threshold for a large state, so it is not rewritten after every few commands.
		return (
			journalBytes > Math.max(snapshotBytes, Math.min(this.#snapshots.latest.bytes, 2 * defaultSnapshotBytes))
		);
	}

	checkpoint(): Checkpoint | undefined {
		const snapshots = this.#snapshots;
		const {appliedSlot} = this.state;
		const release = (start: LogPoint) => snapshots.setLatest(start);
		// Retain the log written during a peer's download, or the peer would need another snapshot. That log is
		// smaller than the snapshot as long as the link is at least twice as fast as the command rate.
		const extraRetainBytes = snapshots.isBeingDownloaded ? 2 * snapshots.latest.bytes : 0;
		if (appliedSlot === snapshots.latest.slot && !snapshots.isLatestDamaged)
			return {persist: async () => snapshots.latest, release, extraRetainBytes};
		const content = this.#fetched?.slot === appliedSlot ? this.#fetched.content : this.#tryToEncode();
		this.#fetched = undefined;
		if (!content) return undefined;
		const backup = this.#upgradeBackup;
		this.#upgradeBackup = undefined;
		const persist = async () => {
			if (backup) await writeUpgradeBackup(this.#options.host.disk, this.#options.path, backup);
			return snapshots.write(appliedSlot, content);
		};
		return {persist, release, extraRetainBytes};
	}

	/** Encodes the state, and logs it if that was slow. Throws like `NodeState.encode`. */
	takeSnapshot(): Buffer {
		const {host, log} = this.#options;
		const startMs = host.clock.now();
		const content = this.state.encode();
		const elapsedMs = host.clock.now() - startMs;
		if (elapsedMs > slowSnapshotMs)
			log(
				`a snapshot of ${(content.length / 1e6).toFixed(1)} MB blocked this node for ${Math.round(elapsedMs)} ms, which delays commands and may change the leader: shrink the state, or speed up \`snapshot\``,
			);
		return content;
	}

	fetchState(from: ReplicaId): void {
		this.#fetcher.requestFrom(from);
	}

	onTransfer(from: ReplicaId, message: SnapshotTransfer): void {
		if (message.type === 'snapshotPart') this.#fetcher.onPart(from, message);
		else this.#sendPart(from, message);
	}

	/** Does nothing, because the replica closes the snapshot files. */
	async close(): Promise<void> {}

	/**
	 * Encodes the state; undefined if that fails. Stopping the node would not help: it would replay its log,
	 * reach the same state, and stop again. While it runs, further commands can repair the state.
	 */
	#tryToEncode(): Buffer | undefined {
		const {host, log} = this.#options;
		const {appliedSlot} = this.state;
		const startMs = host.clock.now();
		if (this.#failed && (this.#failed.slot === appliedSlot || startMs < this.#failed.retryAtMs))
			return undefined;
		try {
			const content = this.takeSnapshot();
			if (content.length > maxStateBytes / 2)
				log(
					`the state is ${Math.round(content.length / 1e6)} MB: snapshots fail above ${maxStateBytes / 1e6} MB`,
				);
			return content;
		} catch (error) {
			const nowMs = host.clock.now();
			this.#failed = {
				slot: appliedSlot,
				retryAtMs: nowMs + Math.max(snapshotRetryMs, 10 * (nowMs - startMs)),
			};
			log(
				`cannot take a snapshot: ${messageOf(error)}; the log is kept, but commands block once it reaches 64 MiB: shrink or repair the state, or change \`snapshot\``,
			);
			return undefined;
		}
	}

	/**
	 * Captures the state before an upgrade. A failure is only logged, because the upgrade may be the repair.
	 */
	#backUp(version: number): void {
		try {
			this.#upgradeBackup = {version, snapshot: this.takeSnapshot()};
		} catch (error) {
			this.#options.log(
				`cannot keep the state from before version ${version}: ${messageOf(error)}; the upgrade continues, so keep your last backup`,
			);
		}
	}

	/** Warns, once per voter, that a leaving voter has to stay because only two voters would remain. */
	#reportNeededLeavers(): void {
		const {members, configuration} = this.state;
		const {wantedVoters} = this.replicaSet;
		const hasVote = (id: ReplicaId) => configuration.voters.some(voter => voter.id === id);
		if (wantedVoters.length !== 2 || !wantedVoters.every(hasVote)) return;
		for (const {id, address, isLeaving} of members) {
			if (!isLeaving || !hasVote(id) || this.#reportedLeavers.has(id)) continue;
			this.#reportedLeavers.add(id);
			this.#options.log(
				`${address} was removed, but keeps its vote, because two voters would tolerate no failure: keep it running until another node has joined, or remove one more`,
			);
		}
	}

	#sendPart(to: ReplicaId, request: SnapshotRequest): void {
		const {fail, guard, transfers} = this.#context;
		const position = this.#snapshots.locate(request);
		const maxBytes = position ? transfers.pageBytes(to, position.offset) : 0;
		if (!position || maxBytes === 0) return;
		const send = (part: SnapshotPart | undefined) => {
			if (!part) return;
			const {data, fromByte: offset} = part;
			transfers.sendPage(to, part, {offset, bytes: data.length, hasMore: offset + data.length < part.bytes});
		};
		const onDamage = (problem: string) =>
			this.#options.log(`${problem}: a new snapshot replaces it; check this node's disk`);
		this.#snapshots.readPart(position, maxBytes, onDamage).then(guard(send), fail);
	}

	#restore(content: Buffer): void {
		this.state.restore(content);
		this.#options.onRestore(this.state.appliedSlot);
	}

	#install(content: Buffer): void {
		const {identity, onChange, onOutcome} = this.#options;
		this.#restore(content);
		this.#fetched = {slot: this.state.appliedSlot, content};
		this.#fetcher.dropObsolete();
		for (const [sequence, outcome] of this.state.outcomesFor(identity.id, this.run))
			onOutcome(sequence, outcome);
		this.#context.transfers.onComplete();
		onChange();
	}

	#replicaSetOf(members: readonly Member[]): ReplicaSet {
		const wantedVoters = members.flatMap(({id, isLeaving}) => (isLeaving ? [] : [id]));
		return {
			peers: members.map(peerAddressOf),
			nextId: this.state.nextId,
			wantedVoters,
			// Keep the count odd, because an even one needs a larger majority without tolerating more failures.
			// Leaving voters stay until their replacements are ready, so that a migration never shrinks the
			// cluster.
			allowsVoters: count =>
				count % 2 === 1 && count >= Math.min(this.state.configuration.voters.length, wantedVoters.length - 1),
		};
	}
}

/** Converts a member's `host:port` to the address that the library dials. */
export function peerAddressOf({id, address}: Pick<Member, 'id' | 'address'>): PeerAddress {
	return {id, ...parseAddress(address)};
}
