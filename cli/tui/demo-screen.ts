import type {MonitorStore} from '../../source/chat/admin/monitor/monitor-store.ts';
import {Recorder} from '../../source/chat/admin/monitor/recorder.ts';
import {ClientStore} from '../../source/chat/client/store/client-store.ts';
import type {ClusterConfig} from '../../source/chat/model/configuration/cluster.ts';
import {setBackMs, steadyTime} from '../../source/common/steady-time.ts';
import type {Caption, Presenter} from '../../source/demo/harness/presenter.ts';
import {type DemoContent, drawDemo, type Paragraph} from '../../source/screen/demo-content.ts';
import type {Key} from '../../source/screen/key-names.ts';
import type {ScreenContent} from '../../source/screen/screen-content.ts';
import {type Screen, ScreenController} from '../../source/screen/screen-controller.ts';
import {initialUiState, type UiState} from '../../source/screen/state.ts';
import type {ThemeChoice} from '../../source/screen/text/theme.ts';
import type {UiEvent} from '../../source/screen/ui-events.ts';
import type {RecordingFile} from '../cluster/recording-file.ts';
import type {TerminalInput} from './terminal/terminal-input.ts';
import {terminalSize} from './terminal/terminal-output.ts';
import {TerminalSession} from './terminal/terminal-session.tsx';

export type DemoScreenOptions = {
	readonly input: TerminalInput;
	readonly theme: ThemeChoice;
	readonly isAscii: boolean;
	readonly onQuit: () => void;
	/** Aborted when the demo ends, which cancels all pauses. */
	readonly signal: AbortSignal;
	/** Receives each line of the recording, if one is being made. */
	readonly record?: RecordingFile | undefined;
};

/** The reading speed. A caption is shown for `lookSeconds` plus the time needed to read it. */
const charactersPerSecond = 30;
const lookSeconds = 3;

/** Presents demo scenarios in the TUI: the cluster on top, and the narration below it. */
export class DemoScreen implements Presenter, Screen {
	readonly #options: DemoScreenOptions;
	readonly #listeners = new Set<() => void>();
	readonly #terminal: TerminalSession;
	/** Renders the current scenario's cluster; null before the first one. */
	#controller: ScreenController | null = null;
	#recorder: Recorder | undefined;
	#content: DemoContent = {
		title: '',
		phase: '',
		paragraphs: [],
		progress: '',
		secondsLeft: null,
		isPaused: false,
	};
	/** Ends the pause before the next step. */
	#advance: () => void = () => {};

	constructor(options: DemoScreenOptions) {
		this.#options = options;
		this.#terminal = new TerminalSession(this, options.input);
		options.signal.addEventListener('abort', () => this.#advance(), {once: true});
	}

	/** Sets the title for a new scenario and clears the narration. */
	begin(title: string): void {
		this.#update({title, paragraphs: []});
	}

	async show({replicas}: ClusterConfig, monitor: MonitorStore, phase: string): Promise<void> {
		const isFirst = this.#controller === null;
		const {theme, isAscii, record} = this.#options;
		this.#controller?.close();
		this.#recorder?.close();
		const client = new ClientStore();
		this.#recorder = record && new Recorder(client, monitor, record.append);
		this.#controller = new ScreenController({
			client,
			monitor,
			now: steadyTime,
			setBackMs,
			info: {
				replicaCount: replicas.length,
				client: '',
				isMember: false,
				hasChat: false,
				isReadOnly: true,
				isAscii,
				ownsReplicas: false,
				faultsDisabledReason: null,
				startupStatus: 'starting',
				startAdvice: '',
			},
			initialState: {
				...initialUiState({nick: '', view: 'monitor', theme}),
				background: this.#controller?.state.background ?? 'dark',
				selectedReplica: -1,
				followsLeader: false,
			},
			size: terminalSize,
			runEffect: () => {},
			draw: (state, input) => drawDemo(this.#content, state, input),
		});
		this.#controller.subscribe(this.#notify);
		if (isFirst) await this.#terminal.open();
		this.#update({
			phase,
			paragraphs: [
				{label: 'NOW', tone: 'warn', text: `${replicas.length} replicas start, each with an empty log.`},
				{label: 'LOOK', tone: 'accent', text: 'Each row is a replica. One of them becomes the leader.'},
			],
		});
	}

	async explain({now, look, proves}: Caption): Promise<void> {
		this.#controller?.updateInfo({startupStatus: null});
		await this.present([
			{label: 'NOW', tone: 'warn', text: now},
			{label: 'LOOK', tone: 'accent', text: look},
			{label: 'PROVES', tone: 'good', text: proves},
		]);
	}

	/** Shows paragraphs for as long as it takes to read them, or until the user advances. */
	async present(paragraphs: readonly Paragraph[]): Promise<void> {
		// While the demo is paused, keep the previous text on screen.
		if (this.#content.isPaused) await this.#pause(0);
		this.#update({paragraphs});
		const length = paragraphs.reduce((sum, {text}) => sum + text.length, 0);
		await this.#pause(lookSeconds + Math.ceil(length / charactersPerSecond));
	}

	readonly log = (progress: string): void => this.#update({progress});

	async close(): Promise<void> {
		this.#controller?.close();
		this.#recorder?.close();
		if (this.#controller !== null) await this.#terminal.close();
		await this.#options.record?.end();
	}

	get state(): UiState {
		return this.#controller!.state;
	}

	readonly getContent = (): ScreenContent => this.#controller!.getContent();

	readonly subscribe = (listener: () => void): (() => void) => {
		this.#listeners.add(listener);
		return () => this.#listeners.delete(listener);
	};

	dispatch(event: UiEvent): void {
		if (event.type === 'key') this.#onKey(event.key);
		else if (event.type === 'background') this.#controller?.dispatch(event);
	}

	/** Does nothing, because the demo has no dialogs. */
	onTypedAheadRead(): void {}

	refresh(): void {
		this.#controller?.refresh();
	}

	#onKey(key: Key): void {
		const names = 'text' in key ? key.text.split('') : [key.name];
		for (const name of names) {
			if (name === ' ') this.#update({isPaused: !this.#content.isPaused});
			else if (name === 'right') {
				this.#update({isPaused: false});
				this.#advance();
			} else if (name === 'q' || name === 'ctrl+c') this.#options.onQuit();
			else if (name === 'ctrl+l') void this.#terminal.runEffect({type: 'redraw'});
			else if (name === 'ctrl+z') void this.#terminal.runEffect({type: 'suspend'});
		}
	}

	async #pause(seconds: number): Promise<void> {
		if (this.#options.signal.aborted) return;
		const {promise, resolve} = Promise.withResolvers<void>();
		this.#advance = resolve;
		this.#update({secondsLeft: seconds});
		const timer = setInterval(() => {
			if (this.#content.isPaused) return;
			const secondsLeft = this.#content.secondsLeft! - 1;
			if (secondsLeft <= 0) resolve();
			else this.#update({secondsLeft});
		}, 1000);
		await promise;
		clearInterval(timer);
		this.#update({secondsLeft: null});
	}

	#update(change: Partial<DemoContent>): void {
		this.#content = {...this.#content, ...change};
		const {secondsLeft: _, isPaused: __, ...text} = this.#content;
		this.#recorder?.setDemoText(text);
		this.refresh();
	}

	readonly #notify = (): void => {
		for (const listener of this.#listeners) listener();
	};
}
