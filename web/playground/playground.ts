import {messageOf} from '../../source/common/errors.ts';
import {safeLine} from '../../source/common/text/safe-text.ts';
import type {Caption} from '../../source/demo/harness/presenter.ts';
import {tour} from '../../source/demo/tour.ts';
import type {Effect} from '../../source/screen/effects.ts';
import type {FaultAccess} from '../../source/screen/fault-execution.ts';
import {maxSlotMessages} from '../../source/screen/panes/log-grid.ts';
import {outcome, type UiEvent} from '../../source/screen/ui-events.ts';
import {isUserAction, UserActions} from '../../source/screen/user-actions.ts';
import {find} from '../element.ts';
import {explain, type Page} from '../page.ts';
import {drawCluster} from './cluster-diagram.ts';
import type {Action, Script} from './link.ts';
import {SimulatedClient} from './simulation/simulated-client.ts';
import {SimulatedCluster, type SimulatedSettings} from './simulation/simulated-cluster.ts';
import {SimulatedScenarioCluster, startSimulatedLoad} from './simulation/simulated-scenario.ts';
import {passMillisecond, resetTime, settle} from './simulation/virtual-time.ts';

type PlaygroundOptions = {
	readonly page: Page;
	readonly script: Script;
	/** Replaces this playground with one that runs the given scenario of `tour`. */
	readonly startCase: (index: number) => void;
	/** Called after each action of the user, but not after those that the script replays. */
	readonly onAction: () => void;
};

/** The longest simulated time between updates of the TUI, which measures outages by what it sees. */
const observationMs = 100;

/** A step ends after this much simulated time even if no message was sent or delivered. */
const maxStepMs = 1000;

function replicasNamedBy(action: Action): readonly number[] {
	if (action.type === 'connect') return [action.id];
	return action.type === 'fault' && 'ids' in action.fault ? action.fault.ids : [];
}

/** A simulated cluster and one user's TUI in virtual time. The same script always produces the same log. */
export class Playground {
	cluster!: SimulatedCluster;
	client!: SimulatedClient;
	/** False while the user has paused the simulation. */
	isPlaying = true;
	/** True while `advance` runs. It stays true after an exception, which stops the simulation. */
	isBusy = false;
	#isClosed = false;
	/** The simulated time at which the TUI was last updated. */
	#observedAt = 0;
	readonly #options: PlaygroundOptions;
	readonly #done: Array<readonly [number, Action]> = [];
	#future: Script['actions'];
	#actions!: UserActions;
	/** Resumes the scenario. Set while it waits at a caption. */
	#endCaption: (() => void) | undefined;

	constructor(options: PlaygroundOptions) {
		this.#options = options;
		const {seed, replicas, scenario, actions} = options.script;
		this.#future = actions;
		resetTime(seed);
		// Either call needs only microtasks, so the cluster exists before the next frame or input.
		void (scenario === null ? this.#open((replicas - 1) / 2) : this.#runScenario(scenario));
	}

	get now(): number {
		return performance.now();
	}

	/** The script that reproduces this run up to now. */
	get script(): Script {
		return {...this.#options.script, actions: this.#done};
	}

	/** Like `script`, but with the actions that have yet to be replayed. */
	get wholeScript(): Script {
		return {...this.#options.script, actions: [...this.#done, ...this.#future]};
	}

	get isExplaining(): boolean {
		return this.#endCaption !== undefined;
	}

	/** Runs until the simulated time `until`, skipping captions, or until `isOver`. Then updates the TUI. */
	async advance(until: number, isOver = () => false): Promise<void> {
		this.isBusy = true;
		// Yield only if the cluster has not started yet, as in a replay. Yielding every frame would waste the
		// frame's time budget.
		if (!this.cluster) await settle();
		while (!this.#isClosed) {
			const [next] = this.#future;
			if (next && next[0] <= this.now) {
				this.#perform(next[1], this.#future.slice(1));
				await settle();
			} else if (this.now >= until || isOver()) {
				await this.#observe();
				break;
			} else if (this.isExplaining) await this.#resume();
			else if (this.now - this.#observedAt >= observationMs) await this.#observe();
			else await passMillisecond();
		}

		this.isBusy = false;
	}

	draw(): void {
		if (this.cluster) drawCluster(this.cluster, action => this.#act(action));
	}

	/** Pauses or resumes the simulation, or continues past a caption. */
	toggle(): void {
		if (this.isExplaining) void this.#resume();
		else this.isPlaying = !this.isPlaying;
	}

	/** Runs until a message is sent or delivered, or a caption appears, and then pauses. */
	async step(): Promise<void> {
		const visible = () => this.cluster.network.visible.map(({id}) => id).join();
		const before = visible();
		const caption = this.#endCaption;
		const hasNewCaption = () => this.isExplaining && this.#endCaption !== caption;
		await this.advance(this.now + maxStepMs, () => hasNewCaption() || visible() !== before);
		this.isPlaying = false;
	}

	/** Ends this run. There is only one virtual clock, so call this before creating another playground. */
	close(): void {
		this.#isClosed = true;
	}

	async #observe(): Promise<void> {
		this.#observedAt = this.now;
		await this.cluster.observe();
		if (this.#isClosed) return;
		this.client.observe();
		this.#dispatch({type: 'storeUpdate'});
	}

	readonly #dispatch = (event: UiEvent): void => this.#options.page.screen!.dispatch(event);

	async #open(f: number, settings?: SimulatedSettings): Promise<void> {
		const cluster = await SimulatedCluster.start(f, settings);
		if (this.#isClosed) return;
		const client = new SimulatedClient(cluster, 0, 'you');
		this.cluster = cluster;
		this.client = client;
		const session = client.session('you', {
			onRenamed: (nick, takenNick) => this.#dispatch({type: 'renamed', nick, takenNick}),
		});
		void session.open();
		const faults: FaultAccess = {
			monitor: cluster.monitor,
			restartAll: async ids => {
				await Promise.all(ids.map(id => cluster.restart(id)));
			},
			send: (id, command) => cluster.execute(id, {...command, by: session.nick}),
		};
		this.#actions = new UserActions({
			client,
			session,
			faults,
			dispatch: this.#dispatch,
			startLoad: load => startSimulatedLoad(cluster, load),
		});
		client.observe();
		const startAdvice = '/restart starts them again';
		this.#options.page.openScreen({
			client: client.store.getSnapshot,
			monitor: cluster.monitor.getSnapshot,
			info: {client: session.id, isReadOnly: false, faultsDisabledReason: null, startAdvice},
			nick: 'you',
			// A scenario's clients write to another room, so show the monitor instead of an empty chat.
			view: this.#options.script.scenario === null ? 'split' : 'monitor',
			runEffect: effect => this.#runEffect(effect),
		});
		this.#runEffect({type: 'presence'});
		await this.#observe();
	}

	async #runScenario(index: number): Promise<void> {
		const {title, scenario, repetitions} = tour[index]!;
		const {startCase} = this.#options;
		const next = tour[index + 1];
		const buttons = {
			...(next && {[next.title]: () => startCase(index + 1)}),
			'Run again': () => startCase(index),
		};
		const log = (line: string) => this.#dispatch({type: 'notice', text: safeLine(line)});
		let acknowledged = 0;
		this.#explain(title, [['NOW ', 'Setting up the case. It will pause at the first explanation.']]);
		try {
			const seen = await scenario.run(async ({f, tunables}, runPhase) => {
				await this.#open(f, tunables);
				if (this.#isClosed) throw new Error('the run was replaced');
				const cluster = new SimulatedScenarioCluster(
					this.cluster,
					caption => this.#present(title, caption),
					log,
				);
				await cluster.waitForLeader();
				const seenInPhase = await runPhase(cluster);
				acknowledged = await cluster.finish();
				return seenInPhase;
			}, repetitions);
			const text = `${seen}. All ${acknowledged} acknowledged messages are in the log at their positions, and all running replicas have identical logs.`;
			this.#explain(title, [['PASS ', text]], buttons);
		} catch (error) {
			this.#explain(title, [['FAIL ', messageOf(error)]], buttons);
		}
	}

	/** Shows a caption, unless another run has replaced this one. */
	#explain(...caption: Parameters<typeof explain>): void {
		if (!this.#isClosed) explain(...caption);
	}

	/** Shows a scenario's caption, and pauses until the reader continues. */
	#present(title: string, {now, look, proves}: Caption): Promise<void> {
		const paragraphs = Object.entries({'NOW ': now, 'LOOK ': look, 'PROVES ': proves});
		this.#explain(title, paragraphs, {'Continue →': () => this.toggle()});
		find('#caption button')?.focus({preventScroll: true});
		void this.#observe();
		return new Promise(resolve => {
			this.#endCaption = resolve;
		});
	}

	async #resume(): Promise<void> {
		this.isPlaying = true;
		find('#caption button')?.remove();
		this.#options.page.terminal.focus();
		this.#endCaption!();
		this.#endCaption = undefined;
		await settle();
	}

	#runEffect(effect: Effect): void {
		const {page, startCase} = this.#options;
		const {store} = this.client;
		switch (effect.type) {
			case 'presence': {
				const {away, nick, conversations} = page.screen!.state;
				const rooms = conversations.map(({name}) => name).filter(name => name.startsWith('#'));
				store.setPeople({people: [{nick, rooms, away}], isComplete: true});
				break;
			}
			case 'lookUp':
				void store
					.read({slot: effect.slot, after: 0, by: 1, limit: maxSlotMessages})
					.then(found => this.#dispatch({type: 'slotFound', found}));
				break;
			case 'forget':
				store.pending.forget(effect.key);
				break;
			case 'redact':
				this.#dispatch(outcome(false, 'this needs a real cluster'));
				break;
			case 'demo': {
				// If no scenario is named, start the first one in the tour.
				const index = tour.findIndex(({scenario: {name}}) => name === (effect.scenario ?? name));
				if (index === -1) page.toast('this scenario needs real processes');
				else startCase(index);
				break;
			}
			default:
				if (isUserAction(effect)) this.#act(effect);
				else page.runEffect(effect);
		}
	}

	/** Performs an action of the user, which discards the rest of the script being replayed. */
	#act(action: Action): void {
		this.#perform(action, []);
		this.#options.onAction();
	}

	/** Performs and records an action. `future` is the rest of the script being replayed. */
	#perform(action: Action, future: Script['actions']): void {
		if (replicasNamedBy(action).some(id => !this.cluster.ids.includes(id)))
			throw new Error('no such replica');
		this.#future = future;
		this.#done.push([this.now, action]);
		// Refresh the client's view of the cluster first, because the effect of a chat message can depend on it.
		this.client.observe();
		if (action.type === 'packet') this.cluster.network[action.to](action.id);
		else void this.#actions.perform(action);
		// Update the TUI here, because frames do not update it while the simulation is paused.
		if (!this.isBusy) void settle().then(() => this.#observe());
	}
}
