import type {ReplicaId} from '../../source/consensus/index.ts';
import {majorityOf, viewsBetween} from '../../source/consensus/views.ts';
import {unitsPerTick} from '../../source/simulation/event-queue.ts';
import {Random} from '../../source/simulation/random.ts';
import {bareMajorityMoments} from './bare-majority.ts';
import {canDecide, requireBareMajority} from './chat-majority.ts';
import {displaceFiles} from './checkers/displaced-files.ts';
import {deleteAcrossSections, requireErased} from './checkers/erased-texts.ts';
import {InvariantViolation} from './checkers/invariant-checker.ts';
import {diskFaultChances} from './faults/disk-faults.ts';
import {FaultInjector, heal} from './faults/fault-injector.ts';
import {type FaultProfile, noFaults} from './faults/fault-kinds.ts';
import {requireObsoleteDropped} from './faults/obsolete-requests.ts';
import {leaveVoidDecisions, minWindowSlots} from './faults/void-decisions.ts';
import {PeopleSimulation} from './people/people-simulation.ts';
import {ReconfigurationSimulation} from './reconfiguration/reconfiguration-simulation.ts';
import {SimulatedClient} from './simulated-client.ts';
import {defaultSettings, type Settings, Simulation} from './simulation.ts';
import type {Trace} from './trace.ts';
import type {World} from './world.ts';

/**
 * Fault profiles for the first phase of a run. Afterwards a majority is healed, and the other replicas get
 * permanent faults.
 */
const profiles = {
	noFaults: {...noFaults, suddenFaults: {skip: 0.0005}},
	lossy: {
		...noFaults,
		loss: 0.2,
		duplicate: 0.1,
		late: 0.05,
		suddenFaults: {'client disconnect': 0.01, 'client cut': 0.002, 'client restart': 0.002},
	},
	crashes: {
		...noFaults,
		cacheLoss: 0.3,
		loss: 0.05,
		duplicate: 0.05,
		late: 0.05,
		suddenFaults: {
			crash: 0.003,
			'crash during a write': 0.001,
			'crash during compaction': 0.004,
			blackout: 0.0003,
			'sync error': 0.0005,
			'full disk': 0.0002,
			'lost directory': 0.0004,
			'old directory': 0.0003,
			'voter change': 0.0005,
			...diskFaultChances('crashes'),
			'compaction during an election': 0.005,
			'interrupted transfer': 0.002,
		},
	},
	cuts: {
		...noFaults,
		loss: 0.05,
		duplicate: 0.05,
		late: 0.05,
		suddenFaults: {
			reconnect: 0.0016,
			cut: 0.001,
			'one-way cut': 0.001,
			flap: 0.0005,
			'slow link': 0.0005,
			'narrow link': 0.0005,
			reset: 0.0005,
			'inbound cut': 0.0003,
			'outbound cut': 0.0003,
			'quorum loss': 0.0003,
			'constrained election': 0.0003,
			chained: 0.0003,
			'interrupted transfer': 0.005,
			'compaction during an election': 0.005,
		},
	},
	stalls: {
		...noFaults,
		writeDelay: [0, 40],
		drift: 0.3,
		suddenFaults: {
			'stalled disk': 0.003,
			'slow disk': 0.001,
			pause: 0.002,
			'false disconnect': 0.002,
			'clock jump': 0.001,
		},
	},
	storage: {
		...noFaults,
		cacheLoss: 0.3,
		loss: 0.05,
		duplicate: 0.05,
		late: 0.05,
		suddenFaults: {
			crash: 0.002,
			'crash during a write': 0.0005,
			'lost directory': 0.003,
			'flipped bit': 0.0005,
			'old copy': 0.004,
			'old directory': 0.002,
			'voter change': 0.002,
			'lost promise': 0.1,
			'early storage restore': 0.03,
			'missed replacement': 0.1,
			cut: 0.0005,
			'one-way cut': 0.0005,
			reconnect: 0.002,
			'quorum loss': 0.0005,
			'compaction during an election': 0.002,
			skip: 0.0003,
		},
	},
	// Slots stay undecided through many views, so that the voters hold different votes for them.
	elections: {...noFaults, loss: 0.2, duplicate: 0.05, suddenFaults: {'election storm': 0.05}},
	all: {
		...noFaults,
		cacheLoss: 0.3,
		loss: 0.1,
		duplicate: 0.05,
		late: 0.05,
		writeDelay: [0, 10],
		drift: 0.1,
		suddenFaults: {
			crash: 0.002,
			'crash during a write': 0.0005,
			'crash during compaction': 0.002,
			blackout: 0.0002,
			'sync error': 0.0002,
			'full disk': 0.0001,
			'stalled disk': 0.001,
			'slow disk': 0.0003,
			'lost directory': 0.0004,
			'old directory': 0.0003,
			'voter change': 0.001,
			...diskFaultChances('all'),
			pause: 0.0005,
			'clock jump': 0.001,
			'false disconnect': 0.001,
			reconnect: 0.0012,
			cut: 0.0005,
			'one-way cut': 0.001,
			flap: 0.0002,
			'slow link': 0.0002,
			'narrow link': 0.0002,
			reset: 0.0003,
			'inbound cut': 0.0002,
			'outbound cut': 0.0002,
			'quorum loss': 0.0001,
			'constrained election': 0.0001,
			chained: 0.0001,
			'interrupted transfer': 0.002,
			'compaction during an election': 0.002,
			skip: 0.0005,
			'client disconnect': 0.003,
			'client cut': 0.001,
			'client restart': 0.001,
		},
	},
} as const satisfies Record<string, FaultProfile>;
type ChatProfile = keyof typeof profiles;

/** Profiles for `ReconfigurationSimulation`: the application to run, and whether machines are replaced. */
const reconfigurationProfiles = {
	node: {application: 'node', hasMoves: false},
	nodeMoves: {application: 'node', hasMoves: true},
	chatMoves: {application: 'chat', hasMoves: true},
} as const;
type ReconfigurationProfile = keyof typeof reconfigurationProfiles;

export type ProfileName = ChatProfile | ReconfigurationProfile | 'people';
export const profileNames = [
	...Object.keys({...profiles, ...reconfigurationProfiles}),
	'people',
] as ProfileName[];
export const isReconfigurationProfile = (name: ProfileName): name is ReconfigurationProfile =>
	name in reconfigurationProfiles;

/** Settings that differ from the defaults. */
const variants = {
	default: {},
	tight: {queueRequests: 2, batchRequests: 2, windowSlots: 1, retainBytes: 300, backlogBytes: 600},
	narrow: {windowSlots: 2, batchRequests: 1},
	quick: {heartbeatTicks: 1, suspicionTimeoutTicks: 4, staggerTicks: 4},
	slowTimeouts: {heartbeatTicks: 2, suspicionTimeoutTicks: 30, staggerTicks: 6, holeTimeoutTicks: 2},
	pages: {batchBytes: 200, windowSlots: 64, backlogBytes: 2000},
	fewSessions: {sessions: 2},
} as const satisfies Record<string, Partial<Settings & {sessions: number}>>;
export type Variant = keyof typeof variants;
export const variantNames = Object.keys(variants) as Variant[];

/** The configuration of a run. Omitted parameters are derived from the seed. */
export type RunConfig = {
	readonly seed: number;
	readonly profile?: ProfileName;
	readonly variant?: Variant;
	/** The number of replicas: 1, 3, 5 or 7. */
	readonly replicas?: number;
	/** Receives the lines of the trace. */
	readonly reader?: Trace['reader'];
	/** Adds a hash of the trace to the report. */
	readonly isHashed?: boolean;
};

export type RunReport = {
	readonly seed: number;
	readonly profile: ProfileName;
	readonly variant: Variant;
	readonly replicas: number;
	readonly ok: boolean;
	/** The first violation, with its invariant; null if there is none. */
	readonly failure: string | null;
	/** The healed majority, and the permanent faults of the other replicas. */
	readonly healthyReplicas: readonly ReplicaId[];
	readonly permanentFaults: readonly string[];
	/** Messages and requests that reached a replica, and sudden faults. Ticks do not count. */
	readonly events: number;
	readonly messages: number;
	readonly slots: number;
	readonly lines: number;
	/**
	 * The number of view changes during and after recovery. Reconfiguration runs do not count views, messages
	 * or slots, and runs with people do not count views.
	 */
	readonly views: {readonly healing: number; readonly later: number};
	/** The longest wait for a result after recovery, in ticks. */
	readonly slowest: number;
	/** Hash of the trace, if `isHashed` was set. */
	readonly hash: string | null;
	/** How often each coverage point was reached. */
	readonly coverage: Readonly<Record<string, number>>;
};

/**
 * Length of the fault phase. Many short runs find more than a few long ones. More replicas exchange more
 * messages in the same time, so they need more events.
 */
const minEvents = 1000;
const maxEvents = (replicas: number) => 500 * (replicas + 1);
/** Rounds of requests after recovery. */
const submissionRounds = 3;

/**
 * Returns the options that a seed stands for, and the generator for further ones. Only the profile rotates,
 * so that any range of seeds covers the profiles evenly. Every other option is drawn, or it would be tied to
 * some of them.
 */
export function drawOptions(seed: number, profile = profileNames[seed % profileNames.length]!) {
	const random = new Random(seed * 7919 + 1);
	// A majority must have three replicas to report three different views for one slot.
	const sizes = profile === 'elections' ? [5, 7] : [1, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 7, 7];
	const options = {
		profile,
		variant: random.pick(variantNames),
		replicas: random.pick(sizes),
		checkpointBytes: random.pick([Number.POSITIVE_INFINITY, 600, 2000, 5000]),
		hasOneFounder: random.chance(0.15),
		changesDevices: random.chance(0.5),
		deletesMessages: random.chance(0.5),
		displacesFiles: random.chance(0.15),
		bareMajority: random.pick(bareMajorityMoments),
	};
	return {options, random};
}

/**
 * Runs one simulation: a phase with faults, in most runs a bare majority that must serve clients on its own,
 * and then a healed majority that must do so while the other replicas keep permanent faults.
 */
export function simulate(config: RunConfig): Promise<RunReport> {
	const {options, random} = drawOptions(config.seed, config.profile);
	const {profile, ...resolved} = {...options, ...config};
	if (profile === 'people') return simulatePeople({...resolved, profile}, random);
	if (isReconfigurationProfile(profile)) return simulateReconfiguration({...resolved, profile}, random);
	return new SimulationRun({...resolved, profile}).report();
}

async function simulateReconfiguration(
	config: ResolvedRunConfig<ReconfigurationProfile>,
	random: Random,
): Promise<RunReport> {
	const {seed, profile, variant, bareMajority} = config;
	const {application, hasMoves} = reconfigurationProfiles[profile];
	// A move may double the number of machines, and the message count grows quadratically.
	const replicas = hasMoves ? Math.min(config.replicas, 5) : config.replicas;
	const moves = hasMoves ? [random.pick([1, majorityOf(replicas), replicas]), 1] : [];
	const settings = {...defaultSettings, ...variants[variant]};
	const simulation = new ReconfigurationSimulation(seed, {
		application,
		settings,
		replicas,
		moves,
		bareMajority,
	});
	const events = maxEvents(simulation.hosts.length);
	const outcome = await observe(simulation, {...config, replicas}, () => simulation.run(events));
	return {
		...outcome,
		healthyReplicas: simulation.replicas.map(({id}) => id),
		permanentFaults: [],
		messages: 0,
		slots: 0,
		lines: simulation.history.commands.length,
		views: {healing: 0, later: 0},
		slowest: simulation.slowestTicks,
	};
}

async function simulatePeople(config: ResolvedRunConfig<'people'>, random: Random): Promise<RunReport> {
	// More replicas would add little but traffic between them.
	const replicas = config.replicas > 5 ? 5 : 3;
	const simulation = new PeopleSimulation(config.seed, replicas, variants[config.variant], random);
	const outcome = await observe(simulation, {...config, replicas}, () => simulation.run(config.bareMajority));
	const {lostReplica} = simulation;
	return {
		...outcome,
		healthyReplicas: simulation.ids.filter(id => id !== lostReplica),
		permanentFaults: lostReplica === undefined ? [] : [`r${lostReplica} dead, isolated or busy`],
		messages: simulation.sentCount,
		slots: simulation.checker.decided.size,
		lines: simulation.community.transcript.entries.length,
		views: {healing: 0, later: 0},
		slowest: simulation.slowestTicks,
	};
}

/** Runs a simulation, and returns the part of its report that does not depend on the application. */
async function observe(world: World, config: ResolvedRunConfig<ProfileName>, run: () => Promise<void>) {
	const {seed, profile, variant, replicas, reader, isHashed = false} = config;
	world.trace.reader = reader;
	world.trace.isHashed = isHashed;
	const failure = await run().then(
		() => null,
		(error: Error) => {
			const text = error instanceof InvariantViolation ? error.message : String(error.stack);
			const where = `seed ${seed} (${profile}, ${variant}, n=${replicas}) at tick ${world.clock.trim()}`;
			return `${text}; ${where}; again: npm run simulate -- --seed ${seed} --verbose`;
		},
	);
	return {
		seed,
		profile,
		variant,
		replicas,
		ok: failure === null,
		failure,
		events: world.eventCount,
		hash: world.trace.hash,
		coverage: Object.fromEntries(world.coverage),
	};
}

type ResolvedRunConfig<Profile = ChatProfile> = RunConfig &
	ReturnType<typeof drawOptions>['options'] & {readonly profile: Profile};

class SimulationRun {
	readonly #config: ResolvedRunConfig;
	readonly #simulation: Simulation;
	readonly #clients: readonly SimulatedClient[];
	#healthyReplicas: readonly ReplicaId[] = [];
	#permanentFaults: readonly string[] = [];
	#viewAtRecoveryStart = -1;
	#viewAfterRecovery = -1;

	constructor(config: ResolvedRunConfig) {
		const {checkpointBytes, hasOneFounder} = config;
		this.#config = config;
		const faults = {...profiles[config.profile], checkpointBytes};
		const options = {...variants[config.variant], founders: hasOneFounder ? 1 : config.replicas};
		this.#simulation = new Simulation(config.seed, config.replicas, faults, options);
		const {random, ids} = this.#simulation;
		// Either the clients use every replica, or all depend on one.
		const replicas = random.chance(0.3) ? [random.pick(ids)] : ids;
		this.#clients = ['zoë', 'bob', '王小明'].map(
			name => new SimulatedClient(this.#simulation, name, replicas),
		);
		for (const client of this.#clients) {
			client.competesForName = true;
			client.roams = random.chance(0.7);
			client.burstChance = 0.5;
			client.host.delay = [1, random.pick([3, 10])];
			client.drawsTargets = true;
			client.changesDevices = config.changesDevices;
			client.deletesMessages = config.deletesMessages;
		}
	}

	async report(): Promise<RunReport> {
		const simulation = this.#simulation;
		let recovery: Pick<RunReport, 'views' | 'slowest'> | undefined;
		const outcome = await observe(simulation, this.#config, async () => {
			await this.#start();
			await this.#injectFaults();
			await this.#checkBareMajority();
			if (!(await this.#heal())) return;
			await this.#checkService();
			await this.#waitForDisks();
			await requireObsoleteDropped(simulation, this.#healthyReplicas);
			this.#compareLogs();
			if (this.#config.displacesFiles) await this.#checkDisplacedFiles();
			recovery = this.#measureRecovery();
			if (this.#config.deletesMessages && simulation.random.chance(0.15))
				await deleteAcrossSections(simulation, this.#healthyReplicas);
			await requireErased(simulation, this.#healthyReplicas);
			await this.#checkVoidDecisions();
		});
		return {
			...outcome,
			healthyReplicas: this.#healthyReplicas,
			permanentFaults: this.#permanentFaults,
			messages: simulation.sentCount,
			slots: simulation.checker.decided.size,
			lines: simulation.checker.messageTexts.length - 1,
			...(recovery ?? this.#measureRecovery()),
		};
	}

	#measureRecovery() {
		const {highestView} = this.#simulation;
		return {
			views: {
				healing: viewsBetween(this.#viewAtRecoveryStart, this.#viewAfterRecovery),
				later: viewsBetween(this.#viewAfterRecovery, highestView),
			},
			slowest: Math.max(...this.#clients.map(({longestAnsweredWait}) => longestAnsweredWait)) / unitsPerTick,
		};
	}

	/** Staggers the starts of the replicas, so that their ticks do not coincide. */
	async #start() {
		const simulation = this.#simulation;
		for (const machine of simulation.machines) {
			machine.start();
			await simulation.advance(simulation.random.below(unitsPerTick));
		}
	}

	async #injectFaults() {
		const simulation = this.#simulation;
		// A single replica has few events besides requests, so it needs more of them. So do frequent elections,
		// which are of interest only while slots are open.
		const pause = simulation.replicas === 1 || this.#config.profile === 'elections' ? 60 : 600;
		for (const client of this.#clients) client.chat(Number.POSITIVE_INFINITY, pause);
		const events = simulation.random.between(minEvents, maxEvents(simulation.replicas));
		const faultInjector = new FaultInjector(simulation);
		while (simulation.eventCount < events) await simulation.advance(100, faultInjector);
	}

	#checkBareMajority(): Promise<void> {
		const simulation = this.#simulation;
		const {checker, machines} = simulation;
		const write = (padding: string) => {
			const client = this.#clients.find(({isWaiting}) => !isWaiting);
			client?.submit(`${client.name} ${client.submittedCount + 1} ${padding}`, {room: '#ops'});
		};
		const requireService = async (ids: readonly ReplicaId[]) => {
			const position = checker.messageTexts.length;
			for (const client of this.#clients) {
				client.roams = false;
				client.host.heal();
				client.restrictTo(ids);
			}

			const answerCount = () => this.#clients.reduce((sum, {answeredCount}) => sum + answeredCount, 0);
			// Each client may be waiting for a message that is already decided.
			const wantedAnswers = answerCount() + this.#clients.length + 1;
			const isServed = () =>
				answerCount() >= wantedAnswers &&
				ids.every(id => machines[id]!.currentRun!.state.position >= position);
			const end = simulation.eventQueue.now + this.#recoveryUnits;
			while (!isServed() && simulation.eventQueue.now < end) await simulation.advance(20);
			if (!isServed())
				throw new InvariantViolation('liveness', `the bare majority r${ids.join(' r')} does not serve`);
		};
		return requireBareMajority(simulation, this.#config.bareMajority, {write, requireService});
	}

	/** Timeouts may have grown sixteenfold in the fault phase, and two faulty leaders may follow each other. */
	get #recoveryUnits(): number {
		return 40 * this.#simulation.options.suspicionTimeoutTicks * unitsPerTick + 4000;
	}

	/**
	 * Heals a majority and requires it to make progress, whatever the other replicas do. Returns false if no
	 * majority exists, because storage was lost just as a leader gave it a vote.
	 */
	async #heal(): Promise<boolean> {
		const simulation = this.#simulation;
		const {checker, machines, random} = simulation;
		// A minority may stay faulty only once every replica is a voter. Until then, the leader may promote any
		// replica next, including a faulty one.
		const isComplete = checker.openConfigurations.every(({voters}) => voters.length === machines.length);
		if (!isComplete) await this.#replaceLostStorage();
		// Exclude replicas whose storage is lost or is an older copy, because they cannot serve.
		const ids = simulation.ids.filter(id => {
			const machine = simulation.machines[id]!;
			return machine.hasStorage(machine.storageId);
		});
		if (!canDecide(simulation, ids)) {
			simulation.cover('a majority of the voters lost its storage');
			return false;
		}

		const mayMiss = isComplete ? random.next() : 0;
		for (const id of [...ids]) {
			const others = ids.filter(other => other !== id);
			if (random.chance(mayMiss) && canDecide(simulation, others)) ids.splice(ids.indexOf(id), 1);
		}

		// Let only healthy replicas become voters, because a faulty one could be unavailable when it is needed.
		simulation.candidates.clear();
		for (const id of ids) simulation.candidates.add(id);
		this.#healthyReplicas = ids;
		this.#permanentFaults = heal(simulation, ids);
		await simulation.settle();
		simulation.trace.add(
			'replica',
			() =>
				`healed: ${ids.map(id => `r${id}`).join(' ')}; permanent faults: ${this.#permanentFaults.join(', ') || 'none'}`,
		);
		this.#viewAtRecoveryStart = simulation.highestView;
		const first = random.pick(ids);
		const isSticky = random.chance(0.5);
		for (const client of this.#clients) {
			client.stopChatting();
			client.roams = false;
			client.host.heal();
			client.restrictTo(isSticky ? [first] : ids);
		}

		await this.#waitForResults('after recovery');
		this.#viewAfterRecovery = simulation.highestView;
		for (const client of this.#clients) client.longestAnsweredWait = 0;
		return true;
	}

	async #replaceLostStorage() {
		for (const machine of this.#simulation.machines) {
			if (machine.hasStorage(machine.storageId)) continue;
			machine.crash();
			machine.loseStorage();
			machine.replaceStorage();
		}

		await this.#simulation.settle();
	}

	/**
	 * Submits occasional requests to the healthy replicas, and checks that they are answered in a stable view.
	 */
	async #checkService() {
		const simulation = this.#simulation;
		const {random} = simulation;
		const isSticky = random.chance(0.5);
		for (let round = 0; round < submissionRounds; round++) {
			await simulation.advance(random.below(500));
			for (const client of this.#clients) if (random.chance(0.7)) client.submit();
			await simulation.advance(random.below(100));
			const next = random.pick(this.#healthyReplicas);
			if (isSticky) for (const client of this.#clients) if (!client.isWaiting) client.restrictTo([next]);
		}

		await this.#waitForResults('although a majority is healthy');
		// A replica that has lost half of its links may still become the leader occasionally.
		const changes = viewsBetween(this.#viewAfterRecovery, simulation.highestView);
		if (changes > 2 * simulation.replicas)
			throw new InvariantViolation('stable view', `${changes} view changes although a majority is healthy`);
	}

	/**
	 * Displaces files under load, and checks that the replicas recover everything after a power cut. This is a
	 * phase of its own, because a crash before a file is written back is simply a loss of storage.
	 */
	async #checkDisplacedFiles() {
		const simulation = this.#simulation;
		const machines = this.#healthyReplicas.map(id => simulation.machines[id]!);
		for (const client of this.#clients) client.chat(Number.POSITIVE_INFINITY, 100);
		await displaceFiles(simulation, machines);
		for (const client of this.#clients) client.stopChatting();
		for (const machine of machines) machine.crash({isPowerCut: true});
		for (const machine of machines) machine.start();
		await simulation.settle();
		await this.#waitForResults('after files were displaced');
	}

	/**
	 * Leaves a replica with void decisions, and requires it to catch up. This silences one replica after
	 * another, so it needs a cluster without permanent faults.
	 */
	async #checkVoidDecisions() {
		const simulation = this.#simulation;
		const {links, options, replicas} = simulation;
		if (replicas === 1 || this.#permanentFaults.length > 0 || options.windowSlots < minWindowSlots) return;
		await leaveVoidDecisions(simulation);
		links.heal();
		await this.#waitForResults('after void decisions');
		for (const client of this.#clients) client.submit();
		await this.#waitForResults('after void decisions');
	}

	/** Waits until all clients have results and all healthy replicas have caught up. */
	async #waitForResults(when: string) {
		const simulation = this.#simulation;
		const end = simulation.eventQueue.now + this.#recoveryUnits;
		const isBehind = (id: ReplicaId) =>
			simulation.machines[id]!.currentRun!.state.position < simulation.checker.messageTexts.length - 1 ||
			!simulation.machines[id]!.core!.voters.isVoting;
		const isWaiting = () =>
			this.#clients.some(client => client.isWaiting) || this.#healthyReplicas.some(isBehind);
		while (isWaiting() && simulation.eventQueue.now < end) await simulation.advance(20);
		const waiting = this.#clients.find(client => client.isWaiting);
		if (waiting) throw new InvariantViolation('liveness', `${waiting.name} has no result ${when}`);
		const behind = this.#healthyReplicas.find(isBehind);
		if (behind !== undefined)
			throw new InvariantViolation('liveness', `r${behind} does not catch up ${when}`);
		await simulation.advance(200);
	}

	/**
	 * Waits for writes that began on a slow disk: they stay slow after recovery, and requests wait for them.
	 */
	async #waitForDisks() {
		const simulation = this.#simulation;
		const end = simulation.eventQueue.now + 2000;
		const isWriting = () => this.#healthyReplicas.some(id => simulation.machines[id]!.isWriting);
		if (!isWriting()) return;
		while (isWriting() && simulation.eventQueue.now < end) await simulation.advance(20);
		await simulation.advance(200);
	}

	#compareLogs() {
		const {machines, checker} = this.#simulation;
		for (const {id, currentRun} of machines)
			if (currentRun) checker.logIsComplete(id, currentRun.state.appliedSlot, currentRun.log);
		for (const id of this.#healthyReplicas) {
			const {state, core} = machines[id]!.currentRun!;
			if (state.position !== checker.messageTexts.length - 1) {
				throw new InvariantViolation(
					'liveness',
					`r${id} has applied ${state.position} of ${checker.messageTexts.length - 1} messages`,
				);
			}

			if (!core.voters.isVoting) throw new InvariantViolation('liveness', `r${id} has no vote`);
		}

		const answered = this.#clients.reduce((sum, client) => sum + client.answeredCount, 0);
		const unknown = this.#clients.reduce((sum, client) => sum + client.unknownCount, 0);
		const lines = checker.messageTexts.length - 1;
		if (lines < answered || lines > answered + unknown) {
			throw new InvariantViolation(
				'exactly once',
				`${lines} lines for ${answered} answers and ${unknown} unknown`,
			);
		}
	}
}
