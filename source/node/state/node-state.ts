import {type Configuration, noVoters, type ReplicaId, type Slot, type Value} from '../../consensus/index.ts';
import {chainStart, type LogVersion, nextHash, RecentHashes, releases} from '../../replication/index.ts';
import {typesOf} from '../by-type.ts';
import {deserialize} from '../encoding/serialization.ts';
import {decodeSnapshotState, encodeSnapshotState} from '../encoding/state-encoding.ts';
import {snapshotTooNew} from '../node-errors.ts';
import {type ApplyContext, assertSynchronous, type NodeOptions} from '../options.ts';
import type {Change, Join, Member, NodeRequest, SessionRequest, VersionRequest} from '../requests.ts';
import {assertImplemented, upgradeFailed, versionsOf} from '../versions.ts';
import {assertHandled, assertTableFits, refuseUnlisted} from './command-types.ts';
import {NodeSession, type SessionContent} from './node-session.ts';
import {type Outcome, outcomeOf} from './outcome.ts';
import {type RetryContent, RetryWindow} from './retry-window.ts';

type Application = Pick<
	NodeOptions<unknown, unknown, unknown>,
	'apply' | 'snapshot' | 'restore' | 'upgrade' | 'version' | 'oldestVersion'
>;

/** Hooks around the calls of the application's state machine. */
export type StateListener = {
	/** Called after `apply` has run for a serialized command. */
	onCommand(command: string, outcome: Outcome, context: ApplyContext): void;
	/** Called while the state is still that of the slot before the one that raises the version. */
	beforeUpgrade(to: number): void;
	/** Called after the version has been raised to `context.version`. */
	onUpgrade(from: number, context: ApplyContext): void;
};

/** The first line of a snapshot, as JSON. The displaced ids and the application's state follow it. */
type SnapshotHeader = {
	readonly slot: Slot;
	/** The `snapshotFormat` of the writer. Absent in format 1. */
	readonly format?: number;
	readonly hash: string;
	readonly time: number;
	readonly generation: number;
	readonly logVersion: LogVersion;
	readonly commandTypes: readonly string[] | undefined;
	readonly configuration: Configuration;
	readonly members: readonly Member[];
	readonly nextId: ReplicaId;
	readonly sessions: ReadonlyArray<readonly [ReplicaId, SessionContent]>;
	readonly retries: RetryContent['entries'];
	readonly retryClock: RetryContent['clock'];
	/** The length of `RetryContent.displaced`. Absent in format 1. */
	readonly displacedBytes?: number;
};

/**
 * The format of snapshots, and so of backups. Every format begins with a line of JSON that has its number.
 */
const snapshotFormat = 2;
/** The number of recent hashes kept, so that nodes at different slots can be compared. */
const retainedHashes = 10_000;

/**
 * The replicated state of a node. Applies decided values in slot order, and the requests of each node once
 * and in order. It is deterministic as long as the application is.
 */
export class NodeState {
	readonly #application: Application;
	readonly #listener: StateListener | undefined;
	appliedSlot: Slot = 0;
	#hash = chainStart;
	readonly #hashes = new RecentHashes(retainedHashes);
	/** The time at which the last timestamped value was proposed, in Unix milliseconds; 0 if there is none. */
	time = 0;
	/** See `ApplyContext.generation`. */
	generation = 0;
	/** The version in effect, and the slot that raised it. A new cluster starts at its founder's latest one. */
	logVersion: LogVersion;
	/** The command types of the version in effect; undefined if its `apply` was not made by `byType`. */
	commandTypes: readonly string[] | undefined;
	/** The voters that decide the next slot (rule R12). */
	configuration = noVoters;
	members: readonly Member[] = [];
	/** The lowest id that has never been used. */
	nextId: ReplicaId = 0;
	#sessions = new Map<ReplicaId, NodeSession>();
	#retries = new RetryWindow();

	constructor(application: Application, listener?: StateListener) {
		this.#listener = listener;
		this.#application = application;
		this.logVersion = {version: versionsOf(application).latest, slot: 0};
		this.commandTypes = typesOf(application.apply);
	}

	/** Returns the state hash as of a slot; undefined if the slot is not applied yet, or too old. */
	hashAt(slot: Slot): string | undefined {
		return this.#hashes.at(slot);
	}

	/**
	 * Applies the next slot, and calls `onOutcome` for each request that takes effect in it. Throws if the slot
	 * raises the version and the application cannot follow; the state must then be discarded.
	 */
	apply(
		slot: Slot,
		{at, requests, next}: Value<NodeRequest>,
		onOutcome?: (request: Pick<SessionRequest, 'node' | 'run' | 'sequence'>, outcome: Outcome) => void,
	): void {
		if (slot !== this.appliedSlot + 1)
			throw new Error(`cannot apply slot ${slot} after slot ${this.appliedSlot}`);
		// Raise the version first, so that all commands of a slot have the same one.
		for (const request of requests)
			if ('version' in request && !this.isObsolete(request)) this.#raiseVersion(request, slot, at);
		const {version} = this.logVersion;
		const results: string[] = [];
		for (const request of requests) {
			if ('version' in request || this.isObsolete(request)) continue;
			const {node, run} = request;
			this.#sessionOf(request).add(request, (sequence, change) => {
				const outcome = this.#applyChange(change, {slot, time: at, generation: this.generation, version});
				// Error messages are not hashed, because they may differ, for example between versions of Node.
				results.push('result' in outcome ? outcome.digest : outcome.code);
				onOutcome?.({node, run, sequence}, outcome);
				return outcome;
			});
		}

		if (next) this.#setVoters(next);
		if (at > 0) this.time = at;
		this.appliedSlot = slot;
		this.#hash = nextHash(this.#hash, results.join('\n'));
		this.#hashes.add(slot, this.#hash);
	}

	/**
	 * Returns true if the request has already been decided, or can never take effect. An unknown sender whose
	 * id is `nextId` or higher is not rejected, because a lagging node may not have seen it join yet.
	 */
	isObsolete(request: NodeRequest): boolean {
		if ('version' in request)
			return request.version <= this.logVersion.version || request.nextId < this.nextId;
		const {node, run, sequence} = request;
		if (!this.members.some(({id}) => id === node)) return node < this.nextId;
		const session = this.#sessions.get(node);
		if (!session || session.run < run) return false;
		return session.run > run || session.has(sequence);
	}

	/** Returns the outcomes of a run that a node may have missed by installing a snapshot. */
	outcomesFor(node: ReplicaId, run: number): ReadonlyMap<number, Outcome> {
		const session = this.#sessions.get(node);
		return session?.run === run ? session.outcomes : new Map();
	}

	/** Starts a new one-member cluster, keeping the application's state and the retry window. */
	refound(founder: Member, generation: number): void {
		const {id, storageId} = founder;
		this.generation = generation;
		this.configuration = {epoch: 0, voters: [{id, storageId}]};
		this.members = [founder];
		this.nextId = id + 1;
		this.#sessions.clear();
	}

	/** Encodes the whole state. Throws if the application's `snapshot` fails, or its result is too large. */
	encode(): Buffer {
		const {entries, clock, displaced} = this.#retries.content;
		const header: SnapshotHeader = {
			slot: this.appliedSlot,
			format: snapshotFormat,
			hash: this.#hash,
			time: this.time,
			generation: this.generation,
			logVersion: this.logVersion,
			commandTypes: this.commandTypes,
			configuration: this.configuration,
			members: this.members,
			nextId: this.nextId,
			sessions: Array.from(this.#sessions, ([id, {content}]) => [id, content]),
			retries: entries,
			retryClock: clock,
			displacedBytes: displaced.length,
		};
		const prefix = Buffer.concat([Buffer.from(`${JSON.stringify(header)}\n`), displaced]);
		return encodeSnapshotState(prefix, this.#application.snapshot());
	}

	/**
	 * Replaces the state with the result of `encode`, which may come from another node. Throws, and changes
	 * nothing, if its format is too new, or the application does not implement its version and its command
	 * types.
	 */
	restore(snapshot: Buffer): void {
		const headerEnd = snapshot.indexOf('\n');
		const header: SnapshotHeader = JSON.parse(snapshot.toString('utf8', 0, headerEnd));
		const {format = 1} = header;
		if (format > snapshotFormat) throw snapshotTooNew(format, snapshotFormat);
		const {version} = header.logVersion;
		const holder = `the snapshot of slot ${header.slot}`;
		assertImplemented(this.#application, version, holder);
		assertTableFits(this.#application, {version, commandTypes: header.commandTypes}, holder);
		const stateStart = headerEnd + 1 + (header.displacedBytes ?? 0);
		const state = decodeSnapshotState(snapshot.subarray(stateStart), holder);
		assertSynchronous('restore', this.#application.restore(state, {version}));
		this.appliedSlot = header.slot;
		this.#hash = header.hash;
		this.#hashes.add(header.slot, header.hash);
		this.time = header.time;
		this.generation = header.generation;
		this.logVersion = header.logVersion;
		this.commandTypes = header.commandTypes;
		this.configuration = header.configuration;
		this.members = header.members;
		this.nextId = header.nextId;
		this.#sessions = new Map(header.sessions.map(([id, content]) => [id, new NodeSession(content)]));
		this.#retries = new RetryWindow({
			entries: header.retries,
			clock: header.retryClock,
			displaced: snapshot.subarray(headerEnd + 1, stateStart),
		});
	}

	#raiseVersion(request: VersionRequest, slot: Slot, time: number): void {
		const {commandTypes, version} = request;
		const from = this.logVersion.version;
		const holder = `the log from slot ${slot} on`;
		assertImplemented(this.#application, version, holder);
		// An extra handler is never called, so it is no reason to stop a running node.
		assertHandled(this.#application, request, holder);
		if (this.logVersion.slot < slot) this.#listener?.beforeUpgrade(version);
		const context = {slot, time, generation: this.generation, version};
		try {
			assertSynchronous('upgrade', this.#application.upgrade?.(from, version, context));
		} catch (error) {
			throw upgradeFailed(from, version, slot, error);
		}

		this.logVersion = {version, slot};
		this.commandTypes = commandTypes;
		this.#listener?.onUpgrade(from, context);
	}

	#sessionOf({node, run}: SessionRequest): NodeSession {
		const known = this.#sessions.get(node);
		if (known?.run === run) return known;
		const session = new NodeSession({run});
		this.#sessions.set(node, session);
		return session;
	}

	#applyChange(change: Change, context: ApplyContext): Outcome {
		const applyCommand = (text: string) => {
			// A decoding failure stops this node, not just the command, which other nodes may have applied.
			const command = deserialize(text);
			const refusal = refuseUnlisted(command, {version: context.version, commandTypes: this.commandTypes});
			if (refusal) return refusal;
			const outcome = outcomeOf(() => assertSynchronous('apply', this.#application.apply(command, context)));
			this.#listener?.onCommand(text, outcome, context);
			return outcome;
		};
		if (change === null) return outcomeOf(() => undefined);
		if (typeof change === 'string') return applyCommand(change);
		if ('command' in change)
			return this.#retries.applyOnce(change, context.time, () => applyCommand(change.command));
		return outcomeOf(() => ('join' in change ? this.#join(change.join) : this.#remove(change.remove)));
	}

	/**
	 * Adds a member and returns its id; undefined if, since the request was made, another node has joined or
	 * the version has been raised beyond the sender's. A stale request may have outlived its sender, and would
	 * otherwise evict a newer member at the same address.
	 */
	#join({address, storageId, nextId, version}: Join): ReplicaId | undefined {
		const known = this.members.find(member => member.storageId === storageId);
		if (known) return known.id;
		if (nextId !== this.nextId || version < this.logVersion.version) return undefined;
		const id = this.nextId++;
		// If an existing member has the same address, it must have lost its storage.
		this.#markLeaving(address);
		this.members = [...this.members, {id, address, storageId}];
		return id;
	}

	#remove(address: string): void {
		if (!this.members.some(member => member.address === address))
			throw new Error(`no member has the address ${address}`);
		if (this.members.every(member => member.isLeaving || member.address === address))
			throw new Error('the last member cannot be removed');
		this.#markLeaving(address);
	}

	#markLeaving(address: string): void {
		this.members = this.members.map(member =>
			member.address === address ? {...member, isLeaving: true} : member,
		);
	}

	/** Sets the voters, and drops the leaving members that this change releases (rule R13). */
	#setVoters(next: Configuration): void {
		const released = this.members.filter(
			({id, isLeaving}) => isLeaving && releases(this.configuration, next, id),
		);
		for (const {id} of released) this.#sessions.delete(id);
		this.members = this.members.filter(member => !released.includes(member));
		this.configuration = next;
	}
}
