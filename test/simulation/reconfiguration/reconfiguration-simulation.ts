import {majorityOf} from '../../../source/consensus/index.ts';
import {NodeError} from '../../../source/node/index.ts';
import type {Settings as LibrarySettings} from '../../../source/replication/settings.ts';
import {unitsPerTick} from '../../../source/simulation/event-queue.ts';
import {textOfBytes} from '../../support/text-of-bytes.ts';
import {type BareMajorityMoment, beginTransfer, withBareMajority} from '../bare-majority.ts';
import {InvariantViolation} from '../checkers/invariant-checker.ts';
import {type FaultProfile, noFaults} from '../faults/fault-kinds.ts';
import {type Settings, toLibrarySettings} from '../simulation.ts';
import {World} from '../world.ts';
import {CatchUpTraffic} from './catch-up-traffic.ts';
import {ChatHost, createKnownReplicasFile} from './chat-host.ts';
import {History, titleOf} from './history.ts';
import {JoinNetwork} from './join-channel.ts';
import {NodeHost} from './node-host.ts';
import {OpenEpochs} from './open-epochs.ts';
import {overtakeFetchedSnapshot} from './overtaken-snapshot.ts';
import {nextConfigurationIn, ReconfigurationFaults} from './reconfiguration-faults.ts';
import type {Move, ReplicaHost} from './replica-host.ts';

const faults: FaultProfile = {
	...noFaults,
	loss: 0.03,
	duplicate: 0.03,
	late: 0.03,
	writeDelay: [0, 10],
	drift: 0.1,
};
/**
 * The time within which a healed cluster must make progress. It allows for timeout backoff and slow join
 * retries.
 */
const healingUnits = 12_000;
/**
 * The same bound while links are narrowed to `backlogBandwidth` (three minutes). Each new view forwards all
 * pending commands again, and one copy of a node's backlog occupies such a link for 2,400 units.
 */
const narrowHealingUnits = 36_000;
/** The number of large commands that one replica misses before the cluster is healed. */
const backlogCommands = 24;
/** The bandwidth over which the lagging replica must catch up, in bytes per time unit (20 KB/s). */
const backlogBandwidth = 100;
/** A value of `retainBytes` that keeps the whole log of a run, so that peers seldom need a snapshot. */
const wholeLogBytes = 1e6;
/** Duration of the isolation in a directed run: enough for several elections and reconnections. */
const isolationUnits = 2000;
/** The probability that a read or a command has a signal that aborts. */
const abortChance = 0.2;

export type ReconfigurationOptions = {
	readonly application: 'node' | 'chat';
	readonly settings: Settings;
	/** The number of replicas, before and after each move. */
	readonly replicas: number;
	/** For each move, the number of replicas that new machines replace. */
	readonly moves: readonly number[];
	/** Default: never. If there are moves, a transfer is preceded by one more, which its receiver misses. */
	readonly bareMajority?: BareMajorityMoment;
};

/** A call of `submit` whose outcome is not known. */
type Call = {
	readonly host: ReplicaHost;
	readonly process: unknown;
	readonly observedLength: number;
	readonly signal: AbortSignal | undefined;
	/** Whether the call has been rejected because of its signal. */
	readonly isAborted: boolean;
};

const isInProgress = ({host, process, isAborted}: Call) => host.process === process && !isAborted;

/**
 * A deterministic simulation of a cluster whose replicas are replaced under faults. Like TigerBeetle's
 * simulator, it then checks liveness: it heals the network, may require answers from a bare majority, and
 * starts every machine that was not released. Within a time limit, every request must be answered, every move
 * must complete, and all states must converge.
 */
export class ReconfigurationSimulation extends World {
	readonly history = new History();
	readonly joinNetwork = new JoinNetwork();
	readonly settings: LibrarySettings;
	readonly checkpointBytes: number;
	readonly founders: number;
	/**
	 * If true, the chat's initial replicas start with empty storage, and the operator retries `paxos-chat
	 * found` throughout the run.
	 */
	readonly startsEmpty: boolean;
	readonly hosts: readonly ReplicaHost[];
	readonly epochs = new OpenEpochs();
	isHealed = false;
	/** The longest wait for a result after recovery, in ticks. */
	slowestTicks = 0;
	readonly #options: ReconfigurationOptions;
	readonly #faults: ReconfigurationFaults;
	readonly #traffic = new CatchUpTraffic();
	/** The outstanding calls by command, in order of submission. */
	readonly #calls = new Map<string, Call>();
	/** The reads that have not returned. */
	readonly #reads = new Set<Pick<Call, 'process' | 'observedLength'>>();
	/**
	 * The moves that are not in the log yet, each with the id of its first newcomer and the number of
	 * newcomers.
	 */
	readonly #pendingMoves: Array<{readonly firstId: number; readonly count: number; move?: Move}> = [];
	#commandCount = 0;
	/** True while the operator makes no moves, because they would start and stop machines. */
	#isOperatorAway = false;
	/**
	 * True once a command has been decided while all founders were voters. From then on, the cluster can
	 * survive losing one of them permanently.
	 */
	#isRedundant = false;

	constructor(seed: number, options: ReconfigurationOptions) {
		const {application, replicas, moves, settings, bareMajority} = options;
		const spares = moves.length > 0 && bareMajority === 'during a transfer' ? 1 : 0;
		super(
			seed,
			moves.reduce((sum, count) => sum + count, replicas + spares),
			faults,
		);
		const {random} = this;
		this.#options = options;
		// A replica that is behind catches up either from the log of its peers or from a snapshot.
		const keepsWholeLog = !random.chance(bareMajority === 'during a transfer' ? 0.85 : 0.5);
		this.settings = toLibrarySettings({...settings, ...(keepsWholeLog && {retainBytes: wholeLogBytes})});
		this.checkpointBytes = random.pick([600, 2000, 5000]);
		this.founders = replicas;
		this.startsEmpty = application === 'chat' && random.chance(0.3);
		const sharedFile = random.chance(0.5) ? createKnownReplicasFile() : undefined;
		this.hosts = this.ids.map(id =>
			application === 'node' ? new NodeHost(this, id) : new ChatHost(this, id, sharedFile),
		);
		this.#faults = new ReconfigurationFaults(this);
		this.links.onArrival = (from, to, packet) => {
			this.#faults.onPacket(packet);
			const rows = JSON.parse(packet);
			this.#traffic.onRows(from, to, rows);
			this.transfers.onRows(from, to, rows);
		};
	}

	get replicas(): readonly ReplicaHost[] {
		return this.hosts.filter(({role}) => role === 'stayer');
	}

	/** Runs a phase with faults until `events` have happened, heals everything, and requires progress. */
	async run(events: number): Promise<void> {
		const {replicas, moves, bareMajority = 'never'} = this.#options;
		for (const host of this.hosts.slice(0, replicas)) host.install();
		for (let client = 0; client < 3; client++) this.#callForever();
		this.#operateForever();
		const phaseEvents = events / (moves.length + 1);
		await this.#injectFaults(phaseEvents);
		let firstId = replicas;
		for (const [index, count] of moves.entries()) {
			this.#pendingMoves.push({firstId, count});
			firstId += count;
			// A short last phase leaves a bare majority with a move that is under way.
			const isShort = bareMajority === 'after the faults' && index === moves.length - 1;
			await this.#injectFaults(isShort ? this.random.below(phaseEvents) : phaseEvents);
		}

		if (bareMajority === 'during a transfer' && replicas > 1) await this.#fallBehindAndFetch(firstId);
		if (bareMajority !== 'never') await this.#requireBareMajority();
		const laggard = this.random.chance(0.5) ? await this.#buildBacklog() : undefined;
		this.#heal();
		if (laggard) this.links.narrowAtRandom(laggard.id, backlogBandwidth);
		await this.#requireProgress();
		await this.#requireUpgrade();
		// A backlog makes the state so large that checkpoints are rare.
		if (!laggard) await this.#checkOvertakenSnapshot();
	}

	/**
	 * Directed run for rule R13. Replaces all replicas, and isolates the newcomers as soon as the leavers
	 * propose the slot that ends their epoch. The leavers decide that slot alone, and then every machine
	 * crashes. The cluster recovers only if the leavers have not been released, because no other machine has
	 * the decision.
	 */
	async runInterruptedHandOver(): Promise<void> {
		const {founders, hosts, links} = this;
		const leavers = hosts.slice(0, founders);
		const newcomers = hosts.slice(founders, 2 * founders);
		await this.#startWithoutFaults(leavers);

		let isInterrupted = false;
		links.onArrival = (_from, _to, packet) => {
			if (isInterrupted || !nextConfigurationIn(packet)?.voters.every(({id}) => id >= founders)) return;
			isInterrupted = true;
			for (const {id} of newcomers) links.isolate(id);
		};
		for (const host of leavers) host.role = 'leaver';
		this.#pendingMoves.push({firstId: founders, count: founders, move: {newcomers, leavers}});
		await this.#waitUntilNone('is not replaced', () => (isInterrupted ? undefined : leavers[0]));
		await this.advance(isolationUnits);
		for (const host of hosts) host.crash();
		this.#heal();
		await this.#requireProgress();
	}

	/**
	 * Directed run that replaces all replicas while one of them is cut off. Afterwards nobody dials that
	 * replica, and all the peers in its log are gone, but it must still learn that it has been released.
	 */
	async runMissedHandOver(): Promise<void> {
		const {founders, hosts, links} = this;
		const leavers = hosts.slice(0, founders);
		const newcomers = hosts.slice(founders, 2 * founders);
		const absent = leavers.at(-1)!;
		await this.#startWithoutFaults(leavers);

		links.isolate(absent.id);
		for (const host of leavers) host.role = 'leaver';
		this.#pendingMoves.push({firstId: founders, count: founders, move: {newcomers, leavers}});
		await this.#waitUntilNone('is not replaced', () =>
			leavers.find(host => host !== absent && host.role !== 'off'),
		);
		await this.advance(isolationUnits);
		this.#heal();
		await this.#requireProgress();
	}

	/**
	 * Directed run in which a node's first request is delayed, so that its retransmission is applied. The
	 * original reaches the leader between the node's removal and its release.
	 */
	async runLateRequestOfLeaver(): Promise<void> {
		const {founders, links} = this;
		const nodes = this.hosts.filter(host => host instanceof NodeHost);
		const [leader, leaver] = [nodes[0]!, nodes[founders - 1]!];
		await this.#startWithoutFaults(nodes.slice(0, founders), {hasClient: false});

		const command = this.#newCommand(leaver);
		links.messageFaults.push({type: 'request', from: leaver.id, to: leader.id, effect: 'held'});
		await this.result(leaver.submitWithoutId(command));
		leaver.role = 'leaver';
		this.#pendingMoves.push({
			firstId: founders,
			count: 1,
			move: {newcomers: [nodes[founders]!], leavers: [leaver]},
		});
		await this.until(() => leader.seesLeaving(leaver));

		let isRepeated = false;
		links.onArrival = (from, _to, packet) => {
			isRepeated ||= from === leaver.id && packet.includes(command) && leader.seesLeaving(leaver);
		};
		links.release();
		await this.until(() => isRepeated);
		this.#heal();
		await this.#requireProgress();
	}

	/**
	 * Directed run in which a node submits a large command while it is far behind, and then catches up over
	 * narrow links. Resolves with the number of copies of that command that it sends to the leader.
	 */
	async runLaggingWriter(): Promise<number> {
		const {history, hosts, ids, links} = this;
		const writer = hosts.at(-1)!;
		await this.#startWithoutFaults(hosts, {hasClient: false});
		await this.result(this.#submit(writer, this.#newCommand(writer)));

		links.cut(ids, [writer.id]);
		const missed = Array.from({length: backlogCommands}, () => this.#newCommand(hosts[0]!, true));
		await this.result(Promise.all(missed.map(command => this.#submit(hosts[0]!, command))));
		const own = this.#newCommand(writer, true);
		void this.#submit(writer, own);
		this.#heal();
		links.narrow(ids, ids, backlogBandwidth);
		let copies = 0;
		links.onArrival = (from, to, packet) => {
			if (from === writer.id && to === 0 && packet.includes(titleOf(own))) copies++;
		};
		await this.until(() => history.commands.includes(own));
		await this.#waitForResults();
		return copies;
	}

	/**
	 * Runs a check where the simulated process would swallow its exception, and fails the simulation if it
	 * throws.
	 */
	check(run: () => void): void {
		try {
			run();
		} catch (error) {
			this.fail(error as Error);
		}
	}

	/** Starts the founders, the operator and by default one client, and waits until every founder votes. */
	async #startWithoutFaults(founders: readonly ReplicaHost[], {hasClient = true} = {}): Promise<void> {
		this.faults = noFaults;
		this.links.onArrival = () => {};
		for (const host of founders) host.install();
		if (hasClient) this.#callForever();
		this.#operateForever();
		await this.#waitUntilNone('gets no vote', () =>
			founders.find(({status}) => status?.voters !== founders.length),
		);
	}

	async #injectFaults(events: number): Promise<void> {
		const lastEvent = this.eventCount + events;
		// Limit the time as well, because a dead cluster produces no events.
		const end = this.eventQueue.now + 30 * events;
		while (this.eventCount < lastEvent && this.eventQueue.now < end) await this.advance(100, this.#faults);
	}

	/** Plays the operator, who performs the moves in order and retries each until it is in the log. */
	#operateForever(): void {
		this.eventQueue.schedule(100, () => this.#operateForever());
		if (this.startsEmpty) this.#onAnyHost(host => host instanceof ChatHost && host.found());
		const [pending] = this.#pendingMoves;
		if (!pending || this.#isOperatorAway) return;
		pending.move ??= this.#planMove(pending.firstId, pending.count);
		const {move} = pending;
		const onAttempt = (isDone: boolean) =>
			isDone && this.#pendingMoves[0] === pending && this.#pendingMoves.shift();
		this.#onAnyHost(host => host.move(move).then(onAttempt, error => this.#onCallFailed(host, error)));
	}

	#planMove(firstId: number, count: number): Move {
		const {founders, random} = this;
		const candidates = [...this.replicas];
		const leavers = Array.from(
			{length: count},
			() => candidates.splice(random.below(candidates.length), 1)[0]!,
		);
		const newcomers = this.hosts.slice(firstId, firstId + count);
		const isFirst = firstId === founders;
		// Cancel a later move only in a settled cluster, because `cancel` would also revert an unfinished one.
		const isSettled = this.replicas.every(
			({status}) => status?.replicas === founders && status.voters === founders,
		);
		const wantsToCancel =
			this.#options.application === 'chat' && (isFirst || isSettled) && random.chance(0.2);
		// A leaver that has no vote yet is released at once (rule R13), and `cancel` cannot bring it back.
		const isFounded = !this.startsEmpty || this.replicas.some(({status}) => status?.voters === founders);
		if (wantsToCancel && isFounded) {
			this.cover('a reconfiguration was cancelled');
			return {newcomers, leavers, isCancelled: true};
		}

		for (const host of leavers) host.role = 'leaver';
		this.trace.add('replica', () => `the operator replaces ${leavers.map(({id}) => `n${id}`).join(' ')}`);
		if (count === founders) this.cover('all replicas were replaced at once');
		else if (count >= majorityOf(founders)) this.cover('a majority was replaced at once');
		else if (isFirst && this.#isRedundant && random.chance(0.5)) {
			this.cover('a dead replica was replaced');
			leavers[0]!.switchOff();
		}

		return {newcomers, leavers};
	}

	/** Runs `call` in the process of a random machine, unless that machine has not started. */
	#onAnyHost(call: (host: ReplicaHost) => void): void {
		const host = this.random.pick(this.hosts.filter(({role}) => role !== 'off'));
		host?.process?.dispatch(() => host.status && call(host));
	}

	#callForever(): void {
		if (this.isHealed) return;
		const {random} = this;
		this.#onAnyHost(host => {
			if (random.chance(0.3)) {
				// Reads from one turn of the event loop share a query, which must survive an abort of one of them.
				for (let count = random.between(1, 2); count > 0; count--) this.#read(host);
			} else if (!this.#retry(host)) {
				const command = this.#newCommand(host, random.chance(0.03));
				const submitted = this.#submit(host, command, this.#abortSometimes(host));
				if (random.chance(0.3)) this.#readAround(submitted);
			}
		});
		this.eventQueue.schedule(1 + random.below(150), () => this.#callForever());
	}

	/**
	 * Returns a signal for some calls. It aborts before the call has left its machine, or at any later stage.
	 */
	#abortSometimes({process}: ReplicaHost): AbortSignal | undefined {
		const {eventQueue, random} = this;
		if (!random.chance(abortChance)) return undefined;
		const controller = new AbortController();
		eventQueue.schedule(random.below(random.pick([1, 20, 200])), () =>
			process!.dispatch(() => controller.abort()),
		);
		return controller.signal;
	}

	#newCommand(host: ReplicaHost, isLarge = false): string {
		const command = `cömmand ${++this.#commandCount}${isLarge ? `:${textOfBytes(host.largeCommandBytes)}` : ''}`;
		this.history.onSubmitted(command);
		return command;
	}

	/**
	 * Retries a command whose call was aborted, or whose process has crashed. Returns false if there is none,
	 * or if the host cannot retry.
	 */
	#retry(host: ReplicaHost): boolean {
		const [command, call] = [...this.#calls].find(([, each]) => !isInProgress(each)) ?? [];
		if (!host.hasRetries || command === undefined) return false;
		this.cover('a command was retried with its id');
		this.#calls.delete(command);
		void this.#submit(host, command, undefined, call!.observedLength);
		return true;
	}

	/**
	 * Submits a command, and resolves when the call has ended and its outcome is checked. A retry must have no
	 * `signal`, because `not applied` would say nothing about the earlier attempts.
	 */
	#submit(
		host: ReplicaHost,
		command: string,
		signal?: AbortSignal,
		observedLength = this.history.observedLength,
	): Promise<void> {
		const {founders, history} = this;
		const haveAllVotes = host.status?.voters === founders;
		const earlier = [...this.#calls.values()].filter(each => each.host === host && isInProgress(each));
		const call = {host, process: host.process, observedLength, signal, isAborted: false};
		this.eventCount++;
		this.#calls.set(command, call);
		const onResult = (index: unknown) => {
			history.onAcknowledged(command, index, observedLength);
			this.#isRedundant ||= haveAllVotes;
			// An aborted call has ended, even if its rejection is still a few microtasks behind this result.
			const isOvertaken = (each: Call) => earlier.includes(each) && !each.signal?.aborted;
			if (host.hasRetries && [...this.#calls.values()].some(isOvertaken))
				throw new InvariantViolation(
					'order',
					`"${titleOf(command)}" overtook an earlier call on n${host.id}`,
				);
		};
		const onError = (error: Error) => {
			if (!(error instanceof NodeError && error.code === 'ABORTED')) this.#onCallFailed(host, error);
			else if (error.outcome === 'not applied') {
				this.cover('a command was aborted before it left its node');
				history.onNotApplied(command);
			} else {
				this.cover('a command was aborted with an unknown outcome');
				this.#calls.set(command, {...call, isAborted: true});
			}
		};
		const end = (check: () => void) => {
			this.#calls.delete(command);
			this.check(check);
		};
		return host.submit(command, signal).then(
			index => end(() => onResult(index)),
			error => end(() => onError(error)),
		);
	}

	#onCallFailed(host: ReplicaHost, error: Error): void {
		if (host.role === 'stayer') this.fail(error);
	}

	/**
	 * Reads on a random machine now, and again as soon as `submitted` has returned. The second read must see
	 * the command, even if the first one is still waiting for answers that predate it.
	 */
	#readAround(submitted: Promise<void>): void {
		this.#onAnyHost(host => {
			const {process} = host;
			this.#read(host);
			this.#faults.onRead(host);
			void submitted.then(() => process!.dispatch(() => this.#read(host)));
		});
	}

	#read(host: ReplicaHost): void {
		const {history} = this;
		const {observedLength} = history;
		const read = {process: host.process, observedLength};
		if (
			[...this.#reads].some(older => older.process === read.process && older.observedLength < observedLength)
		)
			this.cover('two reads overlapped, and a command completed between their starts');
		this.#reads.add(read);
		const signal = this.#abortSometimes(host);
		host
			.read(signal)
			.then(
				length => this.check(() => history.onRead(length, observedLength)),
				() => this.cover(signal?.aborted ? 'a read was aborted' : 'a read timed out'),
			)
			.finally(() => this.#reads.delete(read));
	}

	/**
	 * Cuts one replica off while the others decide large commands. Returns that replica. If the others have no
	 * majority without it, it has to vote on full batches instead of catching up.
	 */
	async #buildBacklog(): Promise<ReplicaHost | undefined> {
		const {links, replicas, random} = this;
		const [laggard, writer] = random.chance(0.5) ? replicas : replicas.toReversed();
		if (!laggard || !writer) return undefined;
		this.#endFaults();
		links.isolate(laggard.id);
		await this.advance(200);
		const lastLength = this.history.commands.length + backlogCommands;
		for (let count = 0; count < backlogCommands; count++)
			if (writer.status) void this.#submit(writer, this.#newCommand(writer, true));
		const end = this.eventQueue.now + healingUnits / 10;
		while (this.history.commands.length < lastLength && this.eventQueue.now < end) await this.advance(20);
		return laggard;
	}

	/**
	 * Lets a replica miss some commands, and the replacement of a peer by the machine `spareId` if that exists.
	 * Returns while the replica catches up.
	 */
	async #fallBehindAndFetch(spareId: number): Promise<void> {
		const {hosts, random} = this;
		this.#endFaults();
		await this.#waitForMoves();
		const candidates = [...this.replicas];
		const draw = () => candidates.splice(random.below(candidates.length), 1)[0]!;
		const [laggard, leaver, writer] = [draw(), draw(), draw()];
		laggard.crash();
		const newcomer = hosts[spareId];
		if (newcomer) {
			leaver.role = 'leaver';
			this.#pendingMoves.push({firstId: spareId, count: 1, move: {newcomers: [newcomer], leavers: [leaver]}});
			await this.reaches(() => leaver.role === 'off');
		}

		for (let count = random.between(1, 4); count > 0 && writer.status; count--) {
			const command = this.#newCommand(writer, true);
			void this.#submit(writer, command);
			await this.reaches(() => !this.#calls.has(command));
		}

		await beginTransfer(this, hosts, laggard);
	}

	async #requireBareMajority(): Promise<void> {
		const {epochs, founders, hosts} = this;
		// A leaver may refuse commands, so leavers serve only until the first of their successors is installed.
		const role = this.replicas.length > 0 ? 'stayer' : 'leaver';
		const serversAmong = (ids: readonly number[]) =>
			ids.map(id => hosts[id]!).filter(host => host.role === role);
		// A new chat accepts messages only once it has 2f voters.
		const minVoters = this.#options.application === 'chat' ? founders - 1 : 1;
		const cluster = {
			machines: hosts,
			isUsable: (id: number) => hosts[id]!.role !== 'off',
			suffices: (ids: readonly number[]) =>
				serversAmong(ids).length > 0 &&
				epochs.canDecide(
					ids.flatMap(id => hosts[id]!.replicaId ?? []),
					minVoters,
				),
		};
		this.#endFaults();
		this.#isOperatorAway = true;
		// The promises of a process that has just been resumed would otherwise see the state of its successor.
		await this.settle();
		await withBareMajority(this, cluster, async ids => {
			const servers = serversAmong(ids);
			const unserved = new Set(servers);
			const asked = new Set<unknown>();
			// A node whose code is too old restarts, and its next process must be asked again.
			const findUnserved = () => {
				for (const host of unserved) {
					if (!host.status || asked.has(host.process)) continue;
					asked.add(host.process);
					const command = this.#newCommand(host);
					void this.#submit(host, command).then(() => unserved.delete(host));
				}

				// A leaver that has no vote yet is released at once (rule R13).
				return servers.find(host => unserved.has(host) && host.role !== 'off');
			};
			await this.#waitUntilNone('has no result from a bare majority', findUnserved);
		});
		this.#isOperatorAway = false;
	}

	#endFaults(): void {
		this.isHealed = true;
		this.faults = noFaults;
		this.links.heal();
		for (const host of this.hosts) host.repair();
		for (const host of this.hosts) host.start();
	}

	#heal(): void {
		this.#endFaults();
		this.#traffic.startCounting();
		this.trace.add('replica', () => 'healed');
	}

	/** Waits until every move is in the log, and the replicas that stay have started. */
	async #waitForMoves(): Promise<void> {
		await this.#waitUntilNone(
			'cannot be replaced',
			() => this.#pendingMoves[0] && this.hosts[this.#pendingMoves[0].firstId],
		);
		await this.#waitUntilNone('does not start', () => this.replicas.find(({status}) => !status));
	}

	async #requireProgress(): Promise<void> {
		await this.#waitForMoves();
		const {founders, hosts, replicas} = this;
		const startedAt = this.eventQueue.now;
		for (const host of replicas) void this.#submit(host, this.#newCommand(host));
		await this.#waitForResults();
		this.slowestTicks = (this.eventQueue.now - startedAt) / unitsPerTick;
		await this.#waitUntilNone('does not see the hand-over end', () =>
			replicas.find(({status}) => status?.replicas !== founders || status.voters !== founders),
		);
		await this.#waitUntilNone('is not released', () =>
			hosts.find(({role, learnsOfRelease}) => role === 'leaver' && learnsOfRelease),
		);
		await this.#waitForCatchUp();
		if (this.#traffic.check(hosts.length - 1) > 50_000)
			this.cover('a replica caught up with a large backlog');
	}

	/** Deploys version 2 on the nodes that still lack it, one at a time, and waits until it is in effect. */
	async #requireUpgrade(): Promise<void> {
		const nodes = this.replicas.filter(host => host instanceof NodeHost);
		for (const host of nodes) {
			host.upgrade();
			await this.#waitUntilNone('does not start', () => (host.status ? undefined : host));
		}

		await this.#waitUntilNone('does not reach version 2', () => nodes.find(({isUpgraded}) => !isUpgraded));
	}

	/** Restarts a node soon after it has fetched a snapshot, and requires all nodes to converge again. */
	async #checkOvertakenSnapshot(): Promise<void> {
		const nodes = this.replicas.filter(host => host instanceof NodeHost);
		if (nodes.length < 3 || this.settings.retainBytes === wholeLogBytes) return;
		await overtakeFetchedSnapshot(this, nodes, (host, isLarge) =>
			this.#submit(host, this.#newCommand(host, isLarge)),
		);
		this.#endFaults();
		await this.#waitForResults();
		await this.#waitForCatchUp();
	}

	#waitForResults(): Promise<void> {
		const isWaiting = (call: Call) => call.host.role === 'stayer' && isInProgress(call);
		return this.#waitUntilNone('has no result', () => [...this.#calls.values()].find(isWaiting)?.host);
	}

	#waitForCatchUp(): Promise<void> {
		return this.#waitUntilNone('does not catch up', () =>
			this.replicas.find(({status}) => status?.length !== this.history.commands.length),
		);
	}

	async #waitUntilNone(problem: string, find: () => ReplicaHost | undefined): Promise<void> {
		const end = this.eventQueue.now + (this.links.bandwidths.size > 0 ? narrowHealingUnits : healingUnits);
		while (find() && this.eventQueue.now < end) await this.advance(20);
		const host = find();
		if (host)
			throw new InvariantViolation(
				'liveness',
				`n${host.id} ${problem}${this.isHealed ? ' after recovery' : ''}`,
			);
	}
}
