import {basename, join} from 'node:path';
import {setImmediate as turn} from 'node:timers/promises';
import {isDeepStrictEqual} from 'node:util';
import {expect, jest, test} from '@jest/globals';
import type {ClusterConfig} from '../../../../source/chat/model/configuration/cluster.ts';
import type {ChatPeerMessage} from '../../../../source/chat/model/protocol/messages.ts';
import {chatValues} from '../../../../source/chat/model/protocol/value-codec.ts';
import {ReplicatedState, type StateSnapshot} from '../../../../source/chat/model/state/replicated-state.ts';
import {requestFunctions} from '../../../../source/chat/model/state/requests.ts';
import type {ChatJournalEntry, ChatValue, Request} from '../../../../source/chat/model/state/types.ts';
import type {RunningChat} from '../../../../source/chat/server/chat-replica.ts';
import {markerPath} from '../../../../source/chat/storage/directory/paths.ts';
import type {ReplicaId, Slot, View} from '../../../../source/consensus/index.ts';
import {defaultOptions, noView, Replica} from '../../../../source/consensus/index.ts';
import {writeAtomically} from '../../../../source/replication/disk/disk.ts';
import {readReplicaIdentity} from '../../../../source/replication/disk/replica-identity.ts';
import {createStorage} from '../../../../source/replication/journal/create-storage.ts';
import {JournalLengths} from '../../../../source/replication/journal/journal-lengths.ts';
import {logStart} from '../../../../source/replication/journal/log-point.ts';
import {Random} from '../../../../source/simulation/random.ts';
import {type DiskFaultPlan, type Image, SimulatedDisk} from '../../../../source/simulation/simulated-disk.ts';
import {redactLog} from '../../../support/redact-log.ts';
import {testSeed} from '../../../support/seed.ts';
import {dataDirectory as data, identity, LoneReplica, path, paths} from './lone-replica.ts';
import {hostWithoutTimers, openStorage} from './sample-replica.ts';

/** Number of crash states to check, for example CRASH_STATES=1000000. */
const stateCount = Number(process.env.CRASH_STATES ?? 4000);
const timeoutMs = 120_000 + stateCount * 10;

const {id, storageId} = identity;
const marker = basename(markerPath(data, id));
/** The maximum number of log bytes that a peer sends in one part. */
const partBytes = 500;
const sessions = 10;
const voters = [0, 1, 2].map(voter => ({id: voter, storageId: String(voter).repeat(32)}));
/** The value of slot 1, which is written when the storage is created. */
const founding: ChatValue = {at: 0, requests: [], next: {epoch: 0, voters}};

/** The facts that must survive a crash, because other replicas may already rely on them. */
type Guarantees = {
	readonly isCreated: boolean;
	/** Whether the marker file exists, which prevents lost storage from being silently recreated. */
	readonly isMarked: boolean;
	/** The highest view in any message that the replica has sent. */
	readonly view: View;
	/** The highest view in which a vote was sent, for each slot after `compactedThrough`. */
	readonly votes: ReadonlyMap<Slot, View>;
	/** The slot after which the current journal starts. */
	readonly compactedThrough: Slot;
	/** Texts redacted up to this slot must not appear in any file. */
	readonly redactedThrough: Slot;
	/** The last saved journal length of each peer. */
	readonly journalLengths: ReadonlyMap<ReplicaId, number>;
	readonly proposed: Slot;
};

const counts = {
	states: 0,
	uncreated: 0,
	compactions: 0,
	fetches: 0,
	savedLengths: 0,
	diskErrors: 0,
	torn: 0,
	fromCache: 0,
	withVotes: 0,
};

/** The decided value of each slot, and the state after it. Every fifth slot is a no-op. */
class ReferenceLog {
	readonly #values: ChatValue[] = [];
	readonly #chat = new ReplicatedState({sessions});
	readonly #states: StateSnapshot[] = [this.#chat.state()];
	#log = Buffer.alloc(0);
	#sequence = 0;

	value(slot: Slot): ChatValue {
		while (this.#values.length < slot) this.#next();
		return this.#values[slot - 1]!;
	}

	state(slot: Slot): StateSnapshot {
		if (slot > 0) this.value(slot);
		return this.#states[slot]!;
	}

	/** Returns the positions of the messages redacted up to `slot`. */
	redacted(slot = this.#values.length): readonly number[] {
		return this.state(slot).redacted.map(([position]) => position);
	}

	/** Builds a request that redacts a recent message, which may already be redacted. */
	#redaction(slot: Slot): Request {
		const position = Math.max(1, this.#chat.position - (slot % 4));
		return {
			type: 'redact',
			client: 'root',
			nonce: `nonce ${slot}`,
			nick: 'root',
			position,
			device: '0'.repeat(32),
		};
	}

	/** Returns the unredacted chat log up to `slot`. */
	log(slot: Slot): Buffer {
		const {end} = this.state(slot);
		return this.#log.subarray(0, end.bytes);
	}

	#next(): void {
		const slot = this.#values.length + 1;
		const value = this.#make(slot);
		this.#values.push(value);
		this.#log = Buffer.concat([this.#log, Buffer.from(this.#chat.apply(slot, value).logText)]);
		this.#states.push(this.#chat.state());
	}

	#make(slot: Slot): ChatValue {
		const requestOf = (session: Slot, sequence: number, text: string): Request => ({
			type: 'message',
			client: 'ada',
			session,
			sequence,
			nick: 'ada',
			text,
		});
		if (slot === 1) return founding;
		if (slot === 2)
			return {at: 1000, requests: [{type: 'openSession', client: 'ada', nonce: 'nonce', nick: 'ada'}]};
		if (slot % 5 === 0) return {at: 0, requests: []};
		if (slot % 7 === 0) return {at: 0, requests: [this.#redaction(slot)]};
		const requests = Array.from({length: 1 + (slot % 2)}, () => {
			const sequence = ++this.#sequence;
			return requestOf(2, sequence, `message ${sequence} ${'ä'.repeat(sequence % 70)}`);
		});
		return {at: 1000 + slot, requests};
	}
}

const referenceLog = new ReferenceLog();

test(
	`a replica directory keeps everything that peers rely on, across ${stateCount} power cut states`,
	async () => {
		for (let seed = testSeed; counts.states < stateCount; seed++) {
			const history = new CrashHistory(seed);
			try {
				await history.play();
			} catch (error) {
				throw new Error(`seed ${seed}: ${(error as Error).message}`, {cause: error});
			}
		}

		expect(counts.uncreated).toBeGreaterThan(stateCount / 500);
		expect(counts.compactions).toBeGreaterThan(stateCount / 50);
		expect(counts.fetches).toBeGreaterThan(stateCount / 200);
		expect(counts.savedLengths).toBeGreaterThan(stateCount / 50);
		expect(counts.diskErrors).toBeGreaterThan(stateCount / 500);
		expect(counts.torn).toBeGreaterThan(stateCount / 50);
		expect(counts.fromCache).toBeGreaterThan(stateCount / 4);
		expect(counts.withVotes).toBeGreaterThan(stateCount / 4);
	},
	timeoutMs,
);

/** One replica on one disk, through crashes and restarts. */
class CrashHistory {
	readonly random: Random;
	files: SimulatedDisk;
	guarantees: Guarantees = {
		isCreated: false,
		isMarked: false,
		view: noView,
		votes: new Map(),
		compactedThrough: 0,
		redactedThrough: 0,
		journalLengths: new Map(),
		proposed: 1,
	};
	#pendingSteps: (() => void)[] = [];
	/** Disk images that a power cut could leave behind, waiting to be checked. */
	#images: {readonly image: Image; readonly guarantees: Guarantees}[] = [];

	constructor(seed: number) {
		this.random = new Random(seed);
		this.files = new SimulatedDisk(this.random, new Map([[`${data}/`, Buffer.alloc(0)]]));
	}

	async play(): Promise<void> {
		for (let runs = this.random.between(2, 4); runs > 0; runs--) {
			await this.#run();
			for (const {image, guarantees} of this.#images) await this.#check(image, guarantees);
			this.#images = [];
			const next = this.files.killProcess();
			this.files = next;
			this.#pendingSteps = [];
			if (this.random.chance(0.3)) continue;
			const image = next.crashImage();
			await this.#check(image, this.guarantees);
			this.files = new SimulatedDisk(this.random, image);
		}
	}

	guarantee(changes: Partial<Guarantees>): void {
		this.guarantees = {...this.guarantees, ...changes};
	}

	async runDisk(steps: number): Promise<void> {
		for (let step = 0; step < steps; step++) {
			const [next] = this.#pendingSteps.splice(this.random.below(Math.min(3, this.#pendingSteps.length)), 1);
			next?.();
			await turn();
		}
	}

	/** Steps the simulated disk until `work` settles. */
	async complete<Result>(work: Promise<Result>): Promise<Result> {
		let isSettled = false;
		const settle = () => {
			isSettled = true;
		};
		work.then(settle, settle);
		for (let steps = 0; !isSettled; steps++) {
			if (steps > 10_000) throw new Error('an operation of the storage does not end');
			await this.runDisk(1);
		}

		return await work;
	}

	async #run(): Promise<void> {
		const {random, files} = this;
		files.schedule = run => this.#pendingSteps.push(run);
		files.onStep = () => {
			if (random.chance(0.1)) this.#images.push({image: files.crashImage(), guarantees: this.guarantees});
		};
		if (random.chance(0.4)) files.planFaults(this.#faultPlan());
		try {
			await this.#openDirectory();
			const replica = new ReplicaWithPeers(this);
			await this.complete(replica.start());
			await replica.run(random.between(5, 60));
		} catch (error) {
			if (!/ENOSPC|EIO/.test((error as Error).message)) throw error;
			counts.diskErrors++;
		} finally {
			files.planFaults({});
		}
	}

	/** Emulates `openReplicaDirectory` on the simulated disk. */
	async #openDirectory(): Promise<void> {
		const {files} = this;
		if (!(await files.list(data)).includes(`replica-${id}`)) {
			const start = {start: logStart, entries: [{type: 'decided', slot: 1, value: founding}] as const};
			await this.complete(createStorage(files, chatValues, path, identity, start));
		}

		// Once startup has seen the directory, it must survive any power cut.
		this.guarantee({isCreated: true});
		const isMarked = (await files.list(data)).includes(marker);
		if (!isMarked) await this.complete(writeAtomically(markerPath(data, id), '', files));
		this.guarantee({isMarked: true});
	}

	#faultPlan(): DiskFaultPlan {
		const {random} = this;
		return random.pick<DiskFaultPlan>([
			{freeBytes: random.below(60_000)},
			{syncsUntilError: random.below(30)},
			{logSyncsUntilError: random.below(4)},
			{maxWriteBytes: random.between(50, 300), maxReadBytes: 100},
		]);
	}

	async #check(image: Image, guarantees: Guarantees): Promise<void> {
		counts.states++;
		const files = new SimulatedDisk(new Random(1), image);
		const names = await files.list(data);
		if (guarantees.isMarked && !names.includes(marker)) throw new Error(`${marker} is missing`);
		if (!names.includes(`replica-${id}`)) {
			counts.uncreated++;
			if (guarantees.isCreated) throw new Error('the directory is missing');
			return;
		}

		if ((await readReplicaIdentity(path, files)).storageId !== storageId)
			throw new Error('the storage id has changed');
		if (!(await files.list(path)).includes('journal')) throw new Error('the journal is missing');
		for (const position of referenceLog.redacted(guarantees.redactedThrough)) {
			const found = [...image].find(([, content]) => content.includes(`message ${position} `));
			if (found) throw new Error(`${found[0]} still has the text of message ${position}`);
		}

		const {state, journalLengths, logged} = await this.#start(files, guarantees);
		if (logged.some(line => line.startsWith('discarded a torn write'))) counts.torn++;
		// On a busy machine, recovery may also log its progress.
		const warning = logged.find(line => !/^(?:discarded a torn write|reading) /.test(line));
		if (warning !== undefined) throw new Error(`the start warns: ${warning}`);
		for (const [peer, length] of guarantees.journalLengths)
			if (journalLengths.of(voters[peer]!.storageId) < length)
				throw new Error(`the length of the journal of replica ${peer} is lost`);
		if (!image.has(paths.snapshot)) return;
		counts.fromCache++;
		if (this.random.chance(0.8)) return;
		const needed = [paths.chatLog, paths.journal, paths.redactions, join(path, 'meta')];
		const rest = new Map([...image].filter(([name]) => needed.some(each => name.startsWith(each))));
		const again = await this.#start(new SimulatedDisk(new Random(1), rest), guarantees);
		if (!isDeepStrictEqual(again.state, state)) throw new Error('the state depends on other files');
	}

	async #start(files: SimulatedDisk, guarantees: Guarantees) {
		const logged: string[] = [];
		const {chat, entries, journalLengths} = await openStorage(path, {
			host: {...hostWithoutTimers, disk: files},
			sessions,
			log: line => logged.push(line),
		});
		const slot = chat.appliedSlot;
		if (slot < guarantees.compactedThrough)
			throw new Error(
				`the journal has begun after slot ${guarantees.compactedThrough}, and now after ${slot}`,
			);
		const withoutTexts = (log: Buffer) => redactLog(log, referenceLog.redacted()).log;
		if (!withoutTexts(await files.read(paths.chatLog)).equals(withoutTexts(referenceLog.log(slot))))
			throw new Error(`the chat log is not that of slot ${slot}`);
		this.#checkCore(createCore(chat, entries), chat, guarantees);
		files.killProcess();
		return {state: chat.state(), journalLengths, logged};
	}

	#checkCore(replica: Replica<Request>, chat: ReplicatedState, guarantees: Guarantees): void {
		for (const {slot, value} of replica.step({type: 'tick', now: 0}).decisions) chat.apply(slot, value);
		if (chat.appliedSlot > guarantees.proposed)
			throw new Error(`slot ${chat.appliedSlot} was never proposed`);
		if (!isDeepStrictEqual(chat.state(), referenceLog.state(chat.appliedSlot)))
			throw new Error(`the state after slot ${chat.appliedSlot} is wrong`);
		if (replica.view < guarantees.view)
			throw new Error(`the view is ${replica.view}, after a promise for view ${guarantees.view}`);
		const {accepted} = replica.acceptor;
		if (guarantees.votes.size > 0) counts.withVotes++;
		for (const [slot, view] of guarantees.votes) {
			if (slot <= replica.acceptor.compactedThrough) continue;
			const vote = accepted.get(slot);
			if (!vote || vote.view < view) throw new Error(`the vote for slot ${slot} in view ${view} is lost`);
			if (!isDeepStrictEqual(vote.value, referenceLog.value(slot)))
				throw new Error(`the vote for slot ${slot} has a wrong value`);
		}
	}
}

/** The virtual time that passes with each step of a run. */
const stepMs = 500;
const settings: Partial<ClusterConfig> = {
	sessions,
	checkpointBytes: 700,
	windowSlots: 8,
	retainBytes: 0,
	reserveBytes: 0,
	tickMs: stepMs,
	heartbeatMs: 10 * stepMs,
	staggerMs: 25 * stepMs,
	// This replica never suspects a leader. The simulated peers lead and change the view.
	electionTimeoutMs: 1_000_000 * stepMs,
	holeTimeoutMs: 0,
};

const options = {...defaultOptions, windowSlots: 8, retainBytes: 0, id, storageId};
const createCore = (chat: ReplicatedState, entries: readonly ChatJournalEntry[]) =>
	new Replica(options, requestFunctions, entries, {
		slot: chat.appliedSlot,
		configuration: chat.configuration,
	});

/** One run of a replica, from start to crash, on a simulated disk and with two simulated peers. */
class ReplicaWithPeers {
	readonly #history: CrashHistory;
	readonly #random: Random;
	#lone!: LoneReplica;
	#journalLengths!: JournalLengths;
	/** The last slot in the simulated peer's log. */
	#peerSlot: Slot = 0;
	/** The slot of the latest compaction in this run. */
	#compactedSlot: Slot = 0;

	constructor(history: CrashHistory) {
		this.#history = history;
		this.#random = history.random;
	}

	get #replica(): RunningChat {
		return this.#lone.chat.replica;
	}

	async start(): Promise<void> {
		// Only authenticated peers can report their journal lengths, so the test sets the lengths directly.
		const openLengths = jest.spyOn(JournalLengths, 'open');
		try {
			this.#lone = await LoneReplica.start(this.#history.files, {
				settings,
				listener: {onFetched: () => counts.fetches++},
				onSent: messages => this.#onSent(messages),
			});
			this.#journalLengths = await (openLengths.mock.results[0]!.value as Promise<JournalLengths>);
		} finally {
			openLengths.mockRestore();
		}

		const {machine, transfers} = this.#replica;
		transfers.onMismatch = () => this.#replica.fail(new Error('the log of the peer is another one'));
		const takeCheckpoint = machine.checkpoint.bind(machine);
		machine.checkpoint = () => {
			const {persist, release} = takeCheckpoint()!;
			return {persist, release: start => release(start).then(() => this.#onCompacted(start.slot))};
		};
	}

	/** Runs random steps, then kills the replica. Throws the first disk error. */
	async run(steps: number): Promise<void> {
		const replica = this.#replica;
		for (let step = 0; step < steps && !replica.isStopped; step++) {
			this.#step();
			await this.#history.runDisk(this.#random.pick([0, 1, 3, 10, 30]));
		}

		if (replica.isStopped) throw await replica.failure;
		replica.fail(new Error('the process is killed'));
	}

	#step(): void {
		const random = this.#random;
		this.#lone.advance(stepMs);
		const choice = random.next();
		if (choice < 0.6) for (let slots = random.between(1, 3); slots > 0; slots--) this.#propose();
		else if (choice < 0.7) this.#changeView();
		else if (choice < 0.8) this.#saveLength(random.pick([0, 2]));
		else if (choice < 0.85) this.#fetchLog();
	}

	/** Simulates the leader proposing a new or undecided slot, usually along with its own vote. */
	#propose(): void {
		const {view, learner} = this.#replica.core;
		if (view === noView) {
			this.#changeView();
			return;
		}

		const slot = Math.min(
			this.#history.guarantees.proposed + 1,
			learner.deliveredSlot + this.#random.between(1, 4),
		);
		this.#history.guarantee({proposed: Math.max(this.#history.guarantees.proposed, slot)});
		const vote: ChatPeerMessage[] = this.#random.chance(0.9) ? [{type: 'accepted', view, slot}] : [];
		this.#lone.receive(view % 3, {type: 'accept', view, slot, value: referenceLog.value(slot)}, ...vote);
	}

	#changeView(): void {
		const leader = this.#random.pick([0, 2]);
		const {view} = this.#replica.core;
		const next = Array.from({length: 3}, (_, step) => view + 1 + step).find(
			candidate => candidate % 3 === leader,
		)!;
		this.#lone.receive(leader, {type: 'prepare', view: next, fromSlot: 1});
	}

	/** Simulates a peer reporting that its journal has grown. */
	#saveLength(peer: ReplicaId): void {
		const journalLengths = this.#journalLengths;
		const {storageId: peerStorageId} = voters[peer]!;
		const durableRecords = journalLengths.of(peerStorageId) + this.#random.between(1, 9);
		journalLengths.update({storageId: peerStorageId, durableRecords});
		void journalLengths.save().then(() => {
			if (this.#replica.isStopped) return;
			counts.savedLengths++;
			const saved = this.#history.guarantees.journalLengths;
			this.#history.guarantee({journalLengths: new Map([...saved, [peer, durableRecords]])});
		});
	}

	#fetchLog(): void {
		const next = this.#replica.machine.appliedSlot + this.#random.between(1, 12);
		this.#peerSlot = Math.max(this.#peerSlot, next);
		this.#history.guarantee({proposed: Math.max(this.#history.guarantees.proposed, this.#peerSlot)});
		// Fetch from a follower, because the replica delays requests to the leader.
		this.#replica.machine.fetchState(this.#replica.core.leader === 0 ? 2 : 0);
	}

	/** Simulates the peer sending a part of its log from `fromByte`, ending at a slot boundary if possible. */
	#sendLog(fromByte: number): void {
		const {log, slots} = redactLog(referenceLog.log(this.#peerSlot), referenceLog.redacted(this.#peerSlot));
		let last: Slot = this.#peerSlot;
		while (last > 0 && referenceLog.state(last).end.bytes > fromByte + partBytes) last--;
		const {bytes, hash} = referenceLog.state(last).end;
		const isWhole = bytes > fromByte;
		const data = log.subarray(fromByte, isWhole ? bytes : fromByte + partBytes).toString('latin1');
		const message = {
			type: 'logBytes',
			fromByte,
			data,
			hash: isWhole ? hash : null,
			logBytes: log.length,
			restoredAt: 0,
			redacted: [...slots.values()].filter(({texts}) =>
				texts.some(([start, end]) => end > fromByte && start < fromByte + data.length),
			),
		} as const;
		setImmediate(() => this.#lone.receive(0, message));
	}

	/** Records a compaction, after which the replica may have dropped its votes up to `slot`. */
	#onCompacted(slot: Slot): void {
		const {guarantees} = this.#history;
		counts.compactions++;
		const votes = new Map([...guarantees.votes].filter(([voted]) => voted > slot));
		this.#history.guarantee({
			compactedThrough: Math.max(guarantees.compactedThrough, slot),
			redactedThrough: Math.max(guarantees.redactedThrough, this.#compactedSlot),
			votes,
		});
		this.#compactedSlot = slot;
	}

	#onSent(messages: readonly ChatPeerMessage[]): void {
		for (const message of messages) {
			if (message.type === 'logBytesRequest') this.#sendLog(message.fromByte);
			const {guarantees} = this.#history;
			if ('view' in message) this.#history.guarantee({view: Math.max(guarantees.view, message.view)});
			if (message.type !== 'accepted' || message.slot <= guarantees.compactedThrough) continue;
			const view = Math.max(message.view, guarantees.votes.get(message.slot) ?? noView);
			this.#history.guarantee({votes: new Map([...guarantees.votes, [message.slot, view]])});
		}
	}
}
