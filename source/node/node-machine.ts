import type {Configuration, Decision, ReplicaId, Slot} from '../consensus/index.ts';
import type {
	Checkpoint,
	Host,
	LogVersion,
	MachineContext,
	Membership,
	PeerAddress,
	ReplicaIdentity,
	StateMachine,
} from '../replication/index.ts';
import type {Outcome} from './node-state.ts';
import {NodeState} from './node-state.ts';
import type {NodeOptions} from './options.ts';
import {parseAddress} from './options.ts';
import type {Member, NodeRequest} from './requests.ts';
import type {SnapshotPart, SnapshotRequest, SnapshotTransfer} from './snapshot-fetcher.ts';
import {SnapshotFetcher} from './snapshot-fetcher.ts';
import {SnapshotFiles} from './snapshot-files.ts';

/** The size of the journal at which a snapshot is taken, unless the application chooses another. */
const defaultSnapshotBytes = 16_777_216;

/** The node protocol has only one version so far. */
export const nodeLogVersion: LogVersion = {version: 1, slot: 0};

type NodeMachineOptions = {
	readonly application: NodeOptions<unknown, unknown, unknown>;
	readonly identity: ReplicaIdentity;
	/** The storage directory. */
	readonly path: string;
	readonly host: Pick<Host, 'clock' | 'disk'>;
	/** The members that a joining node was told about. They stand in until its log names any. */
	readonly seeds: readonly Member[];
	/** Called with the outcome of each request that this run of the node has submitted. */
	onOutcome(sequence: number, outcome: Outcome): void;
	/** Called after the state has changed. */
	onChange(): void;
};

/** The application's state as a replicated state machine, with snapshots as checkpoints and for transfers. */
export class NodeMachine implements StateMachine<NodeRequest, SnapshotTransfer> {
	readonly state: NodeState;
	readonly logVersion = nodeLogVersion;
	/** A number that grows with every start of this node. */
	readonly run: number;
	/** See `NodeMachineOptions.seeds`. */
	seeds: readonly Member[];
	readonly #options: NodeMachineOptions;
	readonly #context: MachineContext<SnapshotTransfer>;
	readonly #snapshots: SnapshotFiles;
	readonly #fetcher: SnapshotFetcher;
	#membership: (Membership & {readonly members: readonly Member[]}) | undefined;

	/** Restores the snapshot at which the journal starts. Rejects if it is missing or damaged. */
	static async open(
		options: NodeMachineOptions,
		context: MachineContext<SnapshotTransfer>,
	): Promise<NodeMachine> {
		const snapshots = new SnapshotFiles(options.host.disk, options.path, context.start);
		const machine = new NodeMachine(options, context, snapshots);
		const content = await snapshots.readLatest();
		if (content !== undefined) machine.state.restore(content);
		return machine;
	}

	private constructor(
		options: NodeMachineOptions,
		context: MachineContext<SnapshotTransfer>,
		snapshots: SnapshotFiles,
	) {
		this.state = new NodeState(options.application);
		this.run = context.run;
		this.seeds = options.seeds;
		this.#options = options;
		this.#context = context;
		this.#snapshots = snapshots;
		this.#fetcher = new SnapshotFetcher({
			transfers: context.transfers,
			now: options.host.clock.now,
			onSnapshot: (slot, content) => this.#install(slot, content),
		});
	}

	get appliedSlot(): Slot {
		return this.state.appliedSlot;
	}

	get configuration(): Configuration {
		return this.state.configuration;
	}

	get membership(): Membership {
		const members = this.state.members.length > 0 ? this.state.members : this.seeds;
		if (members !== this.#membership?.members) this.#membership = {...this.#membershipOf(members), members};
		return this.#membership;
	}

	apply(decisions: readonly Decision<NodeRequest>[]): void {
		const {identity, onChange, onOutcome} = this.#options;
		for (const {slot, value} of decisions) {
			this.state.apply(slot, value, ({node, run, sequence}, outcome) => {
				if (node === identity.id && run === this.run) onOutcome(sequence, outcome);
			});
		}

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
		// A large state raises the threshold, so that it is not written again after every few commands.
		return (
			journalBytes > Math.max(snapshotBytes, Math.min(this.#snapshots.latestBytes, 2 * defaultSnapshotBytes))
		);
	}

	checkpoint(): Checkpoint {
		const {appliedSlot} = this.state;
		const content = this.state.encode();
		return {
			persist: () => this.#snapshots.write(appliedSlot, content),
			release: start => this.#snapshots.keepOnly(start),
		};
	}

	fetchState(from: ReplicaId): void {
		this.#fetcher.requestFrom(from);
	}

	onTransfer(from: ReplicaId, message: SnapshotTransfer): void {
		if (message.type === 'snapshotPart') this.#fetcher.onPart(from, message);
		else this.#sendPart(from, message);
	}

	/** Snapshots are open only while they are read or written. */
	async close(): Promise<void> {}

	#sendPart(to: ReplicaId, request: SnapshotRequest): void {
		const {fail, guard, transfers} = this.#context;
		const offset = this.#snapshots.offsetFor(request);
		const maxBytes = offset === undefined ? 0 : transfers.pageBytes(to, offset);
		if (offset === undefined || maxBytes === 0) return;
		const send = (part: SnapshotPart | undefined) => {
			if (!part) return;
			const bytes = part.data.length;
			transfers.sendPage(to, part, {offset, bytes, hasMore: offset + bytes < part.bytes});
		};
		this.#snapshots.readPart(offset, maxBytes).then(guard(send), fail);
	}

	/** Installs a peer's snapshot, unless this node has already applied its slot. */
	#install(slot: Slot, content: string): void {
		if (slot <= this.state.appliedSlot) return;
		const {identity, onChange, onOutcome} = this.#options;
		this.state.restore(content);
		for (const [sequence, outcome] of this.state.outcomesFor(identity.id, this.run))
			onOutcome(sequence, outcome);
		this.#context.transfers.onComplete();
		onChange();
	}

	#membershipOf(members: readonly Member[]): Membership {
		// A later member at the same address has taken the place of one that lost its storage.
		const isReplaced = ({id, address}: Member) =>
			members.some(other => other.address === address && other.id > id);
		return {
			peers: members
				.filter(member => !isReplaced(member))
				.map(member => peerAddressOf(member, this.#options.application)),
			nextId: this.state.nextId,
			wantedVoters: members.flatMap(({id, isLeaving}) => (isLeaving ? [] : [id])),
			// An even number of voters needs a larger majority without tolerating more failures.
			allowsVoters: count => count % 2 === 1,
		};
	}
}

/** Converts a member's `host:port` to the address that the library dials. */
export function peerAddressOf(
	{id, address}: Pick<Member, 'id' | 'address'>,
	{tls}: Pick<NodeOptions<never, unknown, never>, 'tls'>,
): PeerAddress {
	const certificate = tls?.ca ?? tls?.cert;
	return {id, ...parseAddress(address), ...(certificate !== undefined && {certificate})};
}
