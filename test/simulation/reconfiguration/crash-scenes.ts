import {noFaults} from '../faults/fault-kinds.ts';
import {defaultSettings} from '../simulation.ts';
import {type ReconfigurationOptions, ReconfigurationSimulation} from './reconfiguration-simulation.ts';
import type {ReplicaHost} from './replica-host.ts';

/** One run of a scene, in which n3 replaces n2 in a cluster of three. */
export type CrashPoint = {
	readonly application: ReconfigurationOptions['application'];
	/** The machine that crashes, and the number of steps that its disk takes before that. */
	readonly victim: number;
	readonly step: number;
	readonly isPowerCut: boolean;
	/** The machines that run afterwards. The first one must answer. */
	readonly survivors: readonly number[];
};

/** Scenes that crash a machine at an exact step of its disk. Call one of them, and then `requireAnswer`. */
export class CrashScenes {
	/** False after a scene in which the disk took fewer steps than the crash point has. */
	hasCrashed = false;
	readonly #point: CrashPoint;
	readonly #simulation: ReconfigurationSimulation;
	readonly #leader: ReplicaHost;
	readonly #victim: ReplicaHost;
	#commandCount = 0;

	constructor(point: CrashPoint) {
		this.#point = point;
		this.#simulation = createSimulation(point.application);
		this.#leader = this.#simulation.hosts[0]!;
		this.#victim = this.#simulation.hosts[point.victim]!;
	}

	/** All machines crash when the victim reaches the step during the move. */
	async move(): Promise<void> {
		await this.#start();
		this.#crashAtStep(this.#simulation.hosts);
		await this.#moveUntil(() => this.#isMoved);
	}

	/**
	 * The victim misses the move, and crashes while it fetches the state, as do the machines that stay down.
	 */
	async fetch(): Promise<void> {
		await this.#start();
		this.#victim.crash();
		await this.#moveUntil(() => this.#isMoved);
		await this.#write(this.#leader, 4);
		await this.#fetchState();
	}

	/**
	 * Like `fetch`, but only the source, n0, has learned the end of the epoch, and has taken a checkpoint
	 * since.
	 */
	async hidden(requestCheckpoint: () => void): Promise<void> {
		const simulation = this.#simulation;
		const leader = this.#leader;
		await this.#start();
		this.#victim.crash();
		await this.#write(leader, 4);
		let isEnding = false;
		simulation.links.effectOf = ([type, , , value], from, to) => {
			isEnding ||= type === 'accept' && String(value).includes('"next"');
			const revealsEnd = to >= 2 && ['accepted', 'logEntries', 'compacted'].includes(type);
			const isCut = (from >= 2 && to === 1) || (from === 3 && to === 0);
			return isEnding && (revealsEnd || isCut) ? 'lost' : undefined;
		};
		await this.#moveUntil(() => isEnding);
		await simulation.advance(100);
		leader.process!.dispatch(requestCheckpoint);
		await simulation.advance(50);
		leader.crash();
		leader.start();
		await this.#fetchState();
	}

	/** Runs only the survivors, and rejects unless they acknowledge a command. */
	async requireAnswer(): Promise<void> {
		const simulation = this.#simulation;
		const survivors = this.#point.survivors.map(id => simulation.hosts[id]!);
		// The disk's last steps follow the end of the scene.
		await simulation.advance(this.hasCrashed ? 1 : 100);
		this.#victim.disk.onStep = () => {};
		simulation.links.heal();
		for (const host of this.#lostHosts) host.crash();
		for (const host of survivors) host.start();
		await simulation.until(() => survivors[0]!.status !== undefined);
		await this.#write(survivors[0]!, 1);
	}

	get #lostHosts(): readonly ReplicaHost[] {
		return this.#simulation.hosts.filter(({id}) => !this.#point.survivors.includes(id));
	}

	get #isMoved(): boolean {
		const [, , leaver, newcomer] = this.#simulation.hosts;
		return leaver!.role === 'off' && newcomer!.status?.replicas === 3;
	}

	async #start(): Promise<void> {
		const simulation = this.#simulation;
		const founders = simulation.hosts.slice(0, 3);
		simulation.faults = noFaults;
		simulation.isHealed = true;
		for (const host of founders) host.install();
		await simulation.until(() => founders.every(({status}) => status?.voters === 3));
		await this.#write(this.#leader, 2);
		await simulation.advance(50);
	}

	async #write(host: ReplicaHost, count: number): Promise<void> {
		const {history} = this.#simulation;
		for (let left = count; left > 0; left--) {
			const command = `command ${++this.#commandCount}:${'x'.repeat(300)}`;
			const {observedLength} = history;
			history.onSubmitted(command);
			history.onAcknowledged(command, await this.#simulation.result(host.submit(command)), observedLength);
		}
	}

	async #moveUntil(isDone: () => boolean): Promise<void> {
		const simulation = this.#simulation;
		const [, , leaver, newcomer] = simulation.hosts;
		leaver!.role = 'leaver';
		const attempt = async () => {
			if (this.hasCrashed) return;
			const isLogged = await this.#leader.move({newcomers: [newcomer!], leavers: [leaver!]});
			if (!isLogged) simulation.eventQueue.schedule(20, attempt);
		};
		void attempt();
		await simulation.until(() => this.hasCrashed || isDone());
	}

	async #fetchState(): Promise<void> {
		const victim = this.#victim;
		await this.#simulation.advance(100);
		this.#crashAtStep([victim, ...this.#lostHosts]);
		victim.start();
		await this.#simulation.until(() => this.hasCrashed || victim.status?.length === this.#commandCount);
	}

	#crashAtStep(hosts: readonly ReplicaHost[]): void {
		const {isPowerCut, step} = this.#point;
		const {disk} = this.#victim;
		const lastStep = disk.steps + step;
		disk.onStep = () => {
			if (this.hasCrashed || disk.steps < lastStep) return;
			this.hasCrashed = true;
			for (const host of hosts) host.crash({isPowerCut});
		};
	}
}

/**
 * Returns the first simulation whose seed draws frequent checkpoints that keep no log, so that a laggard must
 * fetch.
 */
function createSimulation(application: CrashPoint['application']): ReconfigurationSimulation {
	const options = {application, settings: defaultSettings, replicas: 3, moves: [1]};
	for (let seed = 1; ; seed++) {
		const simulation = new ReconfigurationSimulation(seed, options);
		const {checkpointBytes, settings, startsEmpty} = simulation;
		if (settings.retainBytes === 0 && checkpointBytes === 600 && !startsEmpty) return simulation;
	}
}
