import type {ReplicaId} from '../../source/consensus/index.ts';
import {viewsBetween} from '../../source/consensus/views.ts';
import {unitsPerTick} from '../../source/simulation/event-queue.ts';
import {Random} from '../../source/simulation/random.ts';
import {diskFaultChances} from './disk-faults.ts';
import {FaultInjector, heal} from './fault-injector.ts';
import {type FaultProfile, noFaults} from './fault-kinds.ts';
import {InvariantViolation} from './invariant-checker.ts';
import {SimulatedClient} from './simulated-client.ts';
import {type Settings, Simulation, type StepObserverFactory} from './simulation.ts';
import type {Trace} from './trace.ts';

/**
 * Faults of the first phase of a run. Afterwards a majority is healed, and the other replicas get permanent
 * faults.
 */
const profiles = {
	noFaults: {...noFaults, suddenFaults: {skip: 0.0005}},
	lossy: {...noFaults, loss: 0.2, duplicate: 0.1, late: 0.05, suddenFaults: {'client restart': 0.002}},
	crashes: {
		...noFaults,
		cacheLoss: 0.3,
		loss: 0.05,
		duplicate: 0.05,
		late: 0.05,
		suddenFaults: {
			crash: 0.003,
			'crash in a write': 0.001,
			'crash in a compaction': 0.004,
			blackout: 0.0003,
			'sync error': 0.0005,
			'full disk': 0.0002,
			'lost directory': 0.0004,
			'old directory': 0.0003,
			'change of voters': 0.0005,
			...diskFaultChances('crashes'),
			'compaction in election': 0.005,
			'interrupted transfer': 0.002,
		},
	},
	cuts: {
		...noFaults,
		loss: 0.05,
		duplicate: 0.05,
		late: 0.05,
		suddenFaults: {
			mend: 0.0016,
			cut: 0.001,
			'one-way cut': 0.001,
			flap: 0.0005,
			'slow link': 0.0005,
			'inbound cut': 0.0003,
			'outbound cut': 0.0003,
			'quorum loss': 0.0003,
			constrained: 0.0003,
			chained: 0.0003,
			'interrupted transfer': 0.005,
			'compaction in election': 0.005,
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
			'crash in a write': 0.0005,
			'lost directory': 0.003,
			'flipped bit': 0.0005,
			'old copy': 0.001,
			'old directory': 0.002,
			'change of voters': 0.002,
			'lost promise': 0.01,
			'early storage restore': 0.03,
			'missed replacement': 0.1,
			cut: 0.0005,
			'one-way cut': 0.0005,
			mend: 0.002,
			'quorum loss': 0.0005,
			'compaction in election': 0.002,
			skip: 0.0003,
		},
	},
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
			'crash in a write': 0.0005,
			'crash in a compaction': 0.002,
			blackout: 0.0002,
			'sync error': 0.0002,
			'full disk': 0.0001,
			'stalled disk': 0.001,
			'slow disk': 0.0003,
			'lost directory': 0.0004,
			'old directory': 0.0003,
			'change of voters': 0.001,
			...diskFaultChances('all'),
			pause: 0.0005,
			'clock jump': 0.001,
			'false disconnect': 0.001,
			mend: 0.0012,
			cut: 0.0005,
			'one-way cut': 0.001,
			flap: 0.0002,
			'slow link': 0.0002,
			'inbound cut': 0.0002,
			'outbound cut': 0.0002,
			'quorum loss': 0.0001,
			constrained: 0.0001,
			chained: 0.0001,
			'interrupted transfer': 0.002,
			'compaction in election': 0.002,
			skip: 0.0005,
			'client restart': 0.001,
		},
	},
} as const satisfies Record<string, FaultProfile>;
export type ProfileName = keyof typeof profiles;
export const profileNames = Object.keys(profiles) as ProfileName[];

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

/** The configuration of a run. The seed chooses what is not given. */
export type RunConfig = {
	readonly seed: number;
	readonly profile?: ProfileName;
	readonly variant?: Variant;
	/** 1, 3, 5 or 7. */
	readonly replicas?: number;
	/** Receives the lines of the trace. */
	readonly reader?: Trace['reader'];
	/** Adds a hash of the trace to the report. */
	readonly isHashed?: boolean;
	/** Observes the core of every replica. */
	readonly createObserver?: StepObserverFactory;
};

export type RunReport = {
	readonly seed: number;
	readonly mix: ProfileName;
	readonly variant: Variant;
	readonly replicas: number;
	readonly ok: boolean;
	/** The first violation, with its invariant; null if there is none. */
	readonly failure: string | null;
	/** The healed majority, and the permanent faults of the other replicas. */
	readonly core: readonly ReplicaId[];
	readonly wrong: readonly string[];
	/** Messages and requests that reached a replica, and sudden faults. Ticks do not count. */
	readonly events: number;
	readonly messages: number;
	readonly slots: number;
	readonly lines: number;
	/** View changes during recovery, and afterwards. */
	readonly views: {readonly healing: number; readonly later: number};
	/** The longest wait for a result after recovery, in ticks. */
	readonly slowest: number;
	/** Hash of the trace, if `isHashed` was set. */
	readonly hash: string | null;
	/** How often each coverage point was reached. */
	readonly sights: Readonly<Record<string, number>>;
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
 * Runs one simulation: a phase with faults, then a healed majority that must serve clients, while the other
 * replicas keep permanent faults.
 */
export function simulate(config: RunConfig): Promise<RunReport> {
	const {seed} = config;
	// Profiles take turns, so that a range of seeds has as many runs of each.
	const profile = config.profile ?? profileNames[seed % profileNames.length]!;
	const random = new Random(seed * 7919 + 1);
	const variant = random.pick(Object.keys(variants) as Variant[]);
	const replicas = random.pick([1, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 7, 7]);
	const checkpointBytes = random.pick([Number.POSITIVE_INFINITY, 600, 2000, 5000]);
	const run = new SimulationRun(
		{...config, profile, variant: config.variant ?? variant, replicas: config.replicas ?? replicas},
		checkpointBytes,
	);
	return run.report();
}

type ObserverOption = 'reader' | 'isHashed' | 'createObserver';
type ResolvedRunConfig = Required<Omit<RunConfig, ObserverOption>> & Pick<RunConfig, ObserverOption>;

class SimulationRun {
	readonly #config: ResolvedRunConfig;
	readonly #simulation: Simulation;
	readonly #clients: readonly SimulatedClient[];
	#healthyReplicas: readonly ReplicaId[] = [];
	#permanentFaults: readonly string[] = [];
	#viewAtRecoveryStart = -1;
	#viewAfterRecovery = -1;

	constructor(config: ResolvedRunConfig, checkpointBytes: number) {
		this.#config = config;
		const faults = {...profiles[config.profile], checkpointBytes};
		this.#simulation = new Simulation(config.seed, config.replicas, faults, variants[config.variant]);
		const {random, ids} = this.#simulation;
		const one = random.pick(ids);
		// Either each request goes to a random replica, or all go to one.
		const chooseReplica = random.chance(0.5) ? () => one : () => random.pick(ids);
		this.#clients = ['ada', 'bob', 'cyd'].map(
			name => new SimulatedClient(this.#simulation, name, chooseReplica, 'everybody'),
		);
	}

	async report(): Promise<RunReport> {
		const simulation = this.#simulation;
		simulation.trace.reader = this.#config.reader;
		simulation.trace.isHashed = this.#config.isHashed ?? false;
		simulation.createObserver = this.#config.createObserver;
		const {seed, profile, variant, replicas} = this.#config;
		let failure: string | null = null;
		try {
			simulation.start();
			await this.#injectFaults();
			await this.#heal();
			await this.#checkService();
			await this.#waitForDisks();
			this.#compareLogs();
		} catch (error) {
			const text = error instanceof InvariantViolation ? error.message : String((error as Error).stack);
			const where = `seed ${seed} (${profile}, ${variant}, n=${replicas}) at tick ${simulation.clock.trim()}`;
			failure = `${text}; ${where}; again: npm run simulate -- --seed ${seed} --verbose`;
		}

		const {highestView} = simulation;
		return {
			seed,
			mix: profile,
			variant,
			replicas,
			ok: failure === null,
			failure,
			core: this.#healthyReplicas,
			wrong: this.#permanentFaults,
			events: simulation.eventCount,
			messages: simulation.network.sentCount,
			slots: simulation.checker.decided.size,
			lines: simulation.checker.messageTexts.length - 1,
			views: {
				healing: viewsBetween(this.#viewAtRecoveryStart, this.#viewAfterRecovery),
				later: viewsBetween(this.#viewAfterRecovery, highestView),
			},
			slowest: Math.max(...this.#clients.map(({longestAnsweredWait}) => longestAnsweredWait)) / unitsPerTick,
			hash: simulation.trace.hash,
			sights: Object.fromEntries(simulation.coverage),
		};
	}

	async #injectFaults() {
		const simulation = this.#simulation;
		// A single replica has few events besides requests, so it needs more of them.
		const pause = simulation.replicas === 1 ? 60 : 600;
		for (const client of this.#clients) client.chat(Number.POSITIVE_INFINITY, pause);
		const events = simulation.random.between(minEvents, maxEvents(simulation.replicas));
		const faultInjector = new FaultInjector(simulation);
		while (simulation.eventCount < events) await simulation.advance(100, faultInjector);
	}

	/** Requires progress of a connected majority, whatever the other replicas do. */
	async #heal() {
		const simulation = this.#simulation;
		const {random} = simulation;
		// Replicas without storage cannot serve, nor can an older copy.
		const ids = simulation.ids.filter(id => {
			const node = simulation.nodes[id]!;
			return node.hasStorage(node.storageId);
		});
		const mayMiss = random.next();
		for (const id of [...ids]) {
			const others = ids.filter(other => other !== id);
			if (random.chance(mayMiss) && this.#canDecide(others)) ids.splice(ids.indexOf(id), 1);
		}

		// All of them are to vote in the end. One of the others could be missing when it is needed.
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
			client.chooseReplica = isSticky ? () => first : () => random.pick(ids);
		}

		await this.#waitForResults('after recovery');
		this.#viewAfterRecovery = simulation.highestView;
		for (const client of this.#clients) client.longestAnsweredWait = 0;
	}

	/** Whether these replicas are a majority in each epoch that may still decide something. */
	#canDecide(ids: readonly ReplicaId[]): boolean {
		const {checker, nodes} = this.#simulation;
		return checker.openConfigurations.every(({voters}) => {
			const present = voters.filter(
				({id, storageId}) => ids.includes(id) && nodes[id]!.hasStorage(storageId),
			);
			return 2 * present.length > voters.length;
		});
	}

	/** Submits requests now and then, to any healthy replica. */
	async #checkService() {
		const simulation = this.#simulation;
		const {random} = simulation;
		const isSticky = random.chance(0.5);
		for (let round = 0; round < submissionRounds; round++) {
			await simulation.advance(random.below(500));
			for (const client of this.#clients) if (random.chance(0.7)) client.submit();
			await simulation.advance(random.below(100));
			const next = random.pick(this.#healthyReplicas);
			if (isSticky)
				for (const client of this.#clients) if (!client.isWaiting) client.chooseReplica = () => next;
		}

		await this.#waitForResults('although a majority is healthy');
		// A leader that lost half of its links may lead now and then.
		const changes = viewsBetween(this.#viewAfterRecovery, simulation.highestView);
		if (changes > 2 * simulation.replicas)
			throw new InvariantViolation('stable view', `${changes} view changes although a majority is healthy`);
	}

	/** Waits until all clients have results and all healthy replicas have caught up. */
	async #waitForResults(when: string) {
		const simulation = this.#simulation;
		// Timeouts may have grown sixteenfold in the fault phase, and two faulty leaders may follow each other.
		const end =
			simulation.eventQueue.now + 40 * simulation.options.suspicionTimeoutTicks * unitsPerTick + 4000;
		const isBehind = (id: ReplicaId) =>
			simulation.nodes[id]!.currentRun!.chat.position < simulation.checker.messageTexts.length - 1 ||
			!simulation.nodes[id]!.replica!.voters.isVoting;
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

	/** A write that began on a slow disk stays slow, and requests wait for it. */
	async #waitForDisks() {
		const simulation = this.#simulation;
		const end = simulation.eventQueue.now + 2000;
		const isWriting = () => this.#healthyReplicas.some(id => simulation.nodes[id]!.isWriting);
		if (!isWriting()) return;
		while (isWriting() && simulation.eventQueue.now < end) await simulation.advance(20);
		await simulation.advance(200);
	}

	#compareLogs() {
		const {nodes, checker} = this.#simulation;
		for (const {id, currentRun} of nodes)
			if (currentRun) checker.logIsComplete(id, currentRun.chat.appliedSlot, currentRun.log);
		for (const id of this.#healthyReplicas) {
			const {chat, driver} = nodes[id]!.currentRun!;
			if (chat.position !== checker.messageTexts.length - 1) {
				throw new InvariantViolation(
					'liveness',
					`r${id} has applied ${chat.position} of ${checker.messageTexts.length - 1} messages`,
				);
			}

			if (!driver.replica.voters.isVoting) throw new InvariantViolation('liveness', `r${id} has no vote`);
			const held = driver.replica.requests.commands.find(request => chat.isObsolete(request));
			if (held)
				throw new InvariantViolation(
					'liveness',
					`r${id} still holds ${JSON.stringify(held)}, which is applied`,
				);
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
