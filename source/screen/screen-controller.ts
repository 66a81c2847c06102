import type {MonitorSnapshot} from '../chat/admin/monitor/monitor-store.ts';
import type {ClientSnapshot} from '../chat/client/store/client-store.ts';
import {isOmission} from '../chat/client/store/message-history.ts';
import {loadRoom, roomOf} from '../chat/model/state/rooms.ts';
import {beforeStart, type ScreenInput, type SessionInfo} from './cluster-view.ts';
import type {Effect} from './effects.ts';
import {drawScreen, type ScreenContent} from './screen-content.ts';
import {refreshHz, type UiState} from './state.ts';
import type {UiEvent} from './ui-events.ts';
import {update} from './update/update.ts';

/** After this many seconds without a change, the idle redraw slows to once every `quietDrawSeconds`. */
const quietAfterSeconds = 15;
const quietDrawSeconds = 5;
/**
 * If this many messages arrive between two refreshes, nobody can read along, so a frame stays for
 * `rushFrameMs`.
 */
const rushMessages = 8;
const rushFrameMs = 500;

type SnapshotSource<Snapshot> = {
	readonly getSnapshot: () => Snapshot;
	readonly subscribe: (listener: () => void) => () => void;
};

/** An effect that acts on something outside the screen. */
export type OuterEffect = Exclude<Effect, {type: 'replay'}>;

export type ScreenControllerOptions = {
	readonly client: SnapshotSource<ClientSnapshot>;
	readonly monitor: SnapshotSource<MonitorSnapshot>;
	readonly info: SessionInfo;
	readonly initialState: UiState;
	readonly size: () => {readonly columns: number; readonly rows: number};
	readonly runEffect: (effect: OuterEffect) => void;
	/**
	 * Called when a question appears. Keys that arrive before `onTypedAheadRead` is called count as type-ahead.
	 */
	readonly readTypedAhead?: () => void;
	/** Receives fatal exceptions from the reducer or renderer. If omitted, they are rethrown. */
	readonly onError?: (error: unknown) => void;
	readonly now?: () => number;
	readonly setBackMs?: () => number;
	/** Builds a frame; defaults to `drawScreen`. */
	readonly draw?: (state: UiState, input: ScreenInput) => ScreenContent;
};

/** The interface through which a terminal reads frames and dispatches input events. */
export type Screen = Pick<
	ScreenController,
	'state' | 'getContent' | 'subscribe' | 'dispatch' | 'refresh' | 'onTypedAheadRead'
>;

/**
 * Runs the reducer, and draws a frame from its state and the stores. Listeners are notified only if the
 * frame has changed, so an idle screen writes nothing to the terminal.
 */
export class ScreenController {
	readonly #options: ScreenControllerOptions;
	readonly #draw: (state: UiState, input: ScreenInput) => ScreenContent;
	readonly #listeners = new Set<() => void>();
	readonly #unsubscribers: ReadonlyArray<() => void>;
	readonly #secondsTimer: NodeJS.Timeout;
	/** Seconds since the frame last changed. */
	#quietSeconds = 0;
	#refreshTimer: NodeJS.Timeout | undefined;
	#refreshedAt = Number.NEGATIVE_INFINITY;
	#drawnAt = Number.NEGATIVE_INFINITY;
	/** The position of the last message at the previous refresh. */
	#refreshedThrough = 0;
	#state: UiState;
	#content: ScreenContent;
	#info: SessionInfo;
	#pending: ClientSnapshot['pending'] = [];
	/** True until the first chat message arrives. */
	#isEmpty = true;
	#isReadingTypedAhead = false;

	constructor(options: ScreenControllerOptions) {
		this.#options = options;
		this.#info = options.info;
		this.#state = options.initialState;
		this.#draw = options.draw ?? drawScreen;
		this.#content = this.#draw(this.#state, this.input);
		this.#unsubscribers = [
			options.client.subscribe(this.#onClientChange),
			options.monitor.subscribe(this.#scheduleRefresh),
		];
		// Tick once a second, because the TUI shows elapsed times in seconds.
		this.#secondsTimer = setInterval(() => {
			const isQuiet = ++this.#quietSeconds >= quietAfterSeconds;
			if (isQuiet && this.#quietSeconds % quietDrawSeconds !== 0) return;
			this.dispatch({type: 'storeUpdate'});
			// A quiet screen changes when a minute ends. One more second shows whether it goes on changing.
			if (isQuiet && this.#quietSeconds === 0) this.#quietSeconds = quietAfterSeconds - 2;
		}, 1000);
		this.#secondsTimer.unref();
	}

	get state(): UiState {
		return this.#state;
	}

	readonly getContent = (): ScreenContent => this.#content;

	/** Calls `listener` whenever the frame changes. Returns an unsubscribe function. */
	readonly subscribe = (listener: () => void): (() => void) => {
		this.#listeners.add(listener);
		return () => this.#listeners.delete(listener);
	};

	dispatch(event: UiEvent): void {
		this.#guard(() => {
			this.#apply(event);
			this.#redraw();
		});
	}

	onTypedAheadRead(): void {
		this.#isReadingTypedAhead = false;
	}

	updateInfo(change: Partial<SessionInfo>): void {
		this.#info = {...this.#info, ...change};
		this.refresh();
	}

	/** Redraws the frame, for example after a resize. */
	refresh(): void {
		this.#guard(() => this.#redraw());
	}

	close(): void {
		for (const unsubscribe of this.#unsubscribers) unsubscribe();
		clearInterval(this.#secondsTimer);
		clearTimeout(this.#refreshTimer);
	}

	#apply(event: UiEvent): void {
		const before = this.#state;
		// Type-ahead must not answer a question that the user has not seen yet.
		const isEarly = this.#isReadingTypedAhead && event.type === 'key';
		if (isEarly && before.mode.type === 'dialog' && 'name' in event.key) return;
		const isDeferred = isEarly && before.mode.type === 'ambiguous';
		const {state, effects} = update(
			before,
			isDeferred ? {type: 'ambiguousInput', events: [event]} : event,
			this.input,
		);
		this.#state = state;
		const isQuestion = state.mode.type === 'ambiguous' || state.mode.type === 'dialog';
		if (isQuestion && state.mode.type !== before.mode.type && this.#options.readTypedAhead) {
			this.#isReadingTypedAhead = true;
			this.#options.readTypedAhead();
		}

		for (const effect of effects) {
			if (effect.type === 'replay') for (const each of effect.events) this.#apply(each);
			else this.#options.runEffect(effect);
		}
	}

	#redraw(): void {
		this.#drawnAt = performance.now();
		const content = reuseUnchanged(this.#draw(this.#state, this.input), this.#content);
		if (content === this.#content) return;
		this.#quietSeconds = 0;
		this.#content = content;
		for (const listener of this.#listeners) listener();
	}

	/** Routes exceptions to `onError`; uncaught, they would exit without restoring the terminal. */
	#guard(work: () => void): void {
		const {onError} = this.#options;
		try {
			work();
		} catch (error) {
			if (onError === undefined) throw error;
			onError(error);
		}
	}

	readonly #scheduleRefresh = (): void => {
		if (this.#refreshTimer !== undefined) return;
		const waitMs = Math.max(0, this.#refreshedAt + 1000 / refreshHz - performance.now());
		this.#refreshTimer = setTimeout(() => {
			this.#refreshTimer = undefined;
			this.#refreshedAt = performance.now();
			this.#guard(() => this.#applyStores());
		}, waitMs);
	};

	#applyStores(): void {
		const {entries} = this.#options.client.getSnapshot();
		// A load test does not count, because its viewers watch the monitor.
		const isNewChat = (entry: (typeof entries)[number]) =>
			entry.position > this.#refreshedThrough && !isOmission(entry) && roomOf(entry) !== loadRoom;
		const isRush = entries.filter(isNewChat).length >= rushMessages;
		this.#refreshedThrough = entries.at(-1)?.position ?? 0;
		this.#apply({type: 'storeUpdate'});
		if (isRush && this.#refreshedAt - this.#drawnAt < rushFrameMs) this.#scheduleRefresh();
		else this.#redraw();
	}

	/** Redraws immediately for the user's own messages and the initial history; throttles other updates. */
	readonly #onClientChange = (): void => {
		const {entries, pending} = this.#options.client.getSnapshot();
		const isFirst = this.#isEmpty && entries.length > 0;
		this.#isEmpty = entries.length === 0;
		const isOwn = pending.length !== this.#pending.length || pending.at(-1) !== this.#pending.at(-1);
		this.#pending = pending;
		if (isOwn || isFirst) this.dispatch({type: 'storeUpdate'});
		else this.#scheduleRefresh();
	};

	/** The current store snapshots, session info, window size and time. */
	get input(): ScreenInput {
		const {client, monitor, size, now = Date.now, setBackMs} = this.#options;
		const snapshot = monitor.getSnapshot();
		return {
			client: client.getSnapshot(),
			monitor: this.#info.startupStatus === null ? snapshot : beforeStart(snapshot),
			// Replicas can be added and removed at runtime.
			info: {...this.#info, replicaCount: snapshot.replicas.length},
			...size(),
			now: now(),
			setBackMs: setBackMs?.() ?? 0,
		};
	}
}

/** Structural sharing: reuses the parts of `previous` that equal `next`, so that React can skip them. */
function reuseUnchanged<Value>(next: Value, previous: unknown): Value {
	if (next === previous || !isObject(next) || !isObject(previous)) return next;
	const keys = Object.keys(next);
	const shared = (Array.isArray(next) ? [] : {}) as Record<string, unknown>;
	let isSame = keys.length === Object.keys(previous).length;
	for (const key of keys) {
		shared[key] = reuseUnchanged(next[key], previous[key]);
		isSame &&= shared[key] === previous[key] && key in previous;
	}

	return (isSame ? previous : shared) as Value;
}

const isObject = (value: unknown): value is Record<string, unknown> =>
	typeof value === 'object' && value !== null;
