import type {FaultAccess} from '../cli/tui/fault-execution.ts';
import {type Effect, outcome, type UiEvent} from '../cli/tui/state.ts';
import {isUserAction, UserActions} from '../cli/tui/user-actions.ts';
import {messageOf} from '../source/common/errors.ts';
import {safeLine} from '../source/common/safe-text.ts';
import type {Caption} from '../source/demo/harness/presenter.ts';
import {tour} from '../source/demo/tour.ts';
import {find} from './element.ts';
import type {Action, Script} from './link.ts';
import {NetworkView} from './network-view.ts';
import {explain, type Page} from './page.ts';
import {SimulatedClient} from './simulation/simulated-client.ts';
import {SimulatedCluster, type SimulatedSettings} from './simulation/simulated-cluster.ts';
import {SimulatedScenarioCluster, startSimulatedLoad} from './simulation/simulated-scenario.ts';
import {passMillisecond, resetTime, settle} from './simulation/virtual-time.ts';

type PlaygroundOptions = {
	readonly page: Page;
	readonly script: Script;
	/** Begins another playground, with this scenario of `tour`. */
	readonly startCase: (index: number) => void;
	readonly showCases: () => void;
};

/** Simulated milliseconds; the replicas send each other something more often. */
const maxStepMs = 1000;

/** A simulated cluster with the screen of one user, in a time of its own. The same script always leads to the same log. */
export class Playground {
	cluster!: SimulatedCluster;
	client!: SimulatedClient;
	networkView!: NetworkView;
	/** Time passes by itself. */
	isPlaying = true;
	/** `advance` has not ended. After an exception it stays so, and the simulation has stopped. */
	isBusy = false;
	#isClosed = false;
	readonly #options: PlaygroundOptions;
	readonly #done: Array<readonly [number, Action]> = [];
	#future: Script['actions'];
	#actions!: UserActions;
	/** Lets the scenario go on, while it waits at a caption. */
	#endCaption: (() => void) | undefined;

	constructor(options: PlaygroundOptions) {
		this.#options = options;
		const {seed, replicas, scenario, actions} = options.script;
		this.#future = actions;
		resetTime(seed);
		// Either opens a cluster by promises alone, so it is there before the next frame or input.
		void (scenario === null ? this.#open((replicas - 1) / 2) : this.#runScenario(scenario));
	}

	get now(): number {
		return performance.now();
	}

	/** With what has happened so far. */
	get script(): Script {
		return {...this.#options.script, actions: this.#done};
	}

	get isExplaining(): boolean {
		return this.#endCaption !== undefined;
	}

	/** Runs up to a time, past all captions, unless `isOver` ends it earlier. Then draws the state. */
	async advance(until: number, isOver = () => false): Promise<void> {
		this.isBusy = true;
		// A replay begins before the cluster has started. A frame must not wait here, or it may use up its budget.
		if (!this.cluster) await settle();
		while (!this.#isClosed) {
			const [next] = this.#future;
			if (next && next[0] <= this.now) {
				this.#perform(next[1], this.#future.slice(1));
				await settle();
			} else if (this.now >= until || isOver()) {
				await this.#observe();
				break;
			} else await (this.isExplaining ? this.#goOn() : passMillisecond());
		}

		this.isBusy = false;
	}

	/** Stops time, or lets it go on. */
	toggle(): void {
		if (this.isExplaining) void this.#goOn();
		else this.isPlaying = !this.isPlaying;
	}

	/** Goes on until a message is sent or arrives, or a caption is shown. Then time stands still. */
	async step(): Promise<void> {
		const visible = () => this.cluster.network.visible.map(({id}) => id).join();
		const before = visible();
		const caption = this.#endCaption;
		const hasNewCaption = () => this.isExplaining && this.#endCaption !== caption;
		await this.advance(this.now + maxStepMs, () => hasNewCaption() || visible() !== before);
		this.isPlaying = false;
	}

	/** Another one begins, which needs the time for itself. */
	close(): void {
		this.#isClosed = true;
	}

	async #observe(): Promise<void> {
		await this.cluster.observe();
		this.client.observe();
		this.#dispatch({type: 'storeUpdate'});
	}

	readonly #dispatch = (event: UiEvent): void => this.#options.page.screen!.dispatch(event);

	async #open(f: number, settings?: SimulatedSettings): Promise<void> {
		const cluster = await SimulatedCluster.start(f, settings);
		const client = new SimulatedClient(cluster, 0, 'you');
		this.cluster = cluster;
		this.client = client;
		this.networkView = new NetworkView(cluster, action => this.#perform(action));
		find<HTMLSelectElement>('#replicas').value = `${cluster.ids.length}`;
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
			info: {client: session.client, isReadOnly: false, faultsDisabledReason: null, startAdvice},
			nick: 'you',
			// The clients of a case write in another room, and a small screen would show nothing but the empty chat.
			view: this.#options.script.scenario === null ? 'split' : 'monitor',
			runEffect: effect => this.#runEffect(effect),
		});
		this.#runEffect({type: 'presence'});
		await this.#observe();
	}

	async #runScenario(index: number): Promise<void> {
		const {title, scenario, repetitions} = tour[index]!;
		const {startCase, showCases} = this.#options;
		const next = tour[index + 1];
		const buttons = {...(next && {[next.title]: () => startCase(index + 1)}), 'All cases': showCases};
		const log = (line: string) => this.#dispatch({type: 'notice', text: safeLine(line)});
		let acknowledged = 0;
		explain(title, [['NOW ', 'The replicas start.']]);
		try {
			const seen = await scenario.run(async ({f, tunables}, runPhase) => {
				await this.#open(f, tunables);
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
			const text = `${seen}. All ${acknowledged} acknowledged messages are in the log, each in its place, and the logs of all running replicas are the same.`;
			explain(title, [['PASS ', text]], buttons);
		} catch (error) {
			explain(title, [['FAIL ', messageOf(error)]], buttons);
		}
	}

	/** Shows a caption. Time stands still until the reader goes on. */
	#present(title: string, {now, look, proves}: Caption): Promise<void> {
		const paragraphs = Object.entries({'NOW ': now, 'LOOK ': look, 'PROVES ': proves});
		explain(title, paragraphs, {'Go on ▸': () => this.toggle()});
		find('#caption button').focus({preventScroll: true});
		void this.#observe();
		return new Promise(resolve => {
			this.#endCaption = resolve;
		});
	}

	async #goOn(): Promise<void> {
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
					.read({slot: effect.slot, after: 0, by: 1, limit: 1})
					.then(found => this.#dispatch({type: 'slotFound', found}));
				break;
			case 'forget':
				store.forget(effect.key);
				break;
			case 'redact':
			case 'machines':
				this.#dispatch(outcome(false, 'this needs a real cluster'));
				break;
			case 'demo': {
				// Without a name all cases are meant, which begin with the first one.
				const index = tour.findIndex(({scenario: {name}}) => name === (effect.scenario ?? name));
				if (index === -1) page.toast('this scenario needs real processes');
				else startCase(index);
				break;
			}
			case 'suspend':
				this.toggle();
				break;
			default:
				if (isUserAction(effect)) this.#perform(effect);
				else page.runEffect(effect);
		}
	}

	/** `future`: the rest of the script. After something that the user does now, it does not happen any more. */
	#perform(action: Action, future: Script['actions'] = []): void {
		this.#future = future;
		this.#done.push([this.now, action]);
		// What a message does may depend on the state of the cluster.
		this.client.observe();
		if (action.type === 'packet') this.cluster.network[action.to](action.id);
		else void this.#actions.perform(action);
	}
}
