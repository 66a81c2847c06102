import type {SessionInfo} from '../cli/tui/cluster-view.ts';
import {ScreenController, type ScreenControllerOptions} from '../cli/tui/screen-controller.ts';
import type {ScreenView} from '../cli/tui/screen-size.ts';
import {type Effect, initialUiState, type UiEvent} from '../cli/tui/state.ts';
import type {ClientSnapshot} from '../source/chat/client/client-store.ts';
import type {MonitorSnapshot} from '../source/chat/client/monitor-store.ts';
import {createElement, find} from './element.ts';
import {Terminal} from './terminal.ts';

/** What the address asks for: a recording, the cluster behind `paxos-chat web`, or the playground. */
export function addressedMode(): 'recording' | 'live' | 'playground' {
	if (location.hash === '#recording') return 'recording';
	return document.documentElement.dataset.events ? 'live' : 'playground';
}

/** What lets time pass on the page: a simulation, or the lines of a real cluster. */
type Player = {
	/** Factors by name. The first one is chosen. */
	readonly speeds: Readonly<Record<string, number>>;
	/** Real milliseconds between two calls of `onFrame`, at least. */
	readonly frameMs: number;
	onFrame(passedMs: number, speed: number): void;
	toggle(): void;
	step(): void;
	/** A text was read that stood in the place of the caption. */
	onTextClosed(): void;
	/** Gets keys and pasted texts first. True: the screen does not get this one. */
	takeInput?(event: UiEvent): boolean;
};

type ScreenOptions = Pick<ScreenControllerOptions, 'draw' | 'now' | 'onError' | 'runEffect'> & {
	readonly client: () => ClientSnapshot;
	readonly monitor: () => MonitorSnapshot;
	readonly info: Pick<SessionInfo, 'client' | 'isReadOnly' | 'faultsDisabledReason' | 'startAdvice'>;
	readonly nick: string;
	readonly view: ScreenView;
};

/** What the playground and the viewer of real clusters share: the terminal with its screen, and the controls of time. */
export class Page {
	readonly terminal: Terminal;
	screen: ScreenController | undefined;
	readonly #player: Player;

	constructor(player: Player) {
		this.#player = player;
		this.terminal = new Terminal(event => player.takeInput?.(event) || this.screen?.dispatch(event));
		const resize = () => {
			this.terminal.fit();
			this.screen?.refresh();
		};
		resize();
		new ResizeObserver(resize).observe(find('#terminal'));
		this.#listenForKeys();
		this.terminal.focus();
		const speed = find<HTMLSelectElement>('#speed');
		for (const name of Object.keys(player.speeds)) speed.add(new Option(name));
		let drawnAt = 0;
		const onFrame = (realMs: number) => {
			requestAnimationFrame(onFrame);
			const passedMs = realMs - drawnAt;
			if (passedMs < player.frameMs) return;
			drawnAt = realMs;
			player.onFrame(passedMs, player.speeds[speed.value]!);
		};
		requestAnimationFrame(onFrame);
	}

	/** In the place of the one before. The player says when there is `news`, and not the stores: its time may stand still. */
	openScreen({client, monitor, info, nick, view, ...options}: ScreenOptions): void {
		this.screen?.close();
		const subscribe = () => () => {};
		const theme = matchMedia('(prefers-color-scheme: light)').matches ? 'light' : 'dark';
		const screen = new ScreenController({
			...options,
			client: {getSnapshot: client, subscribe},
			monitor: {getSnapshot: monitor, subscribe},
			info: {
				...info,
				replicaCount: 0,
				isMember: false,
				hasChat: true,
				isAscii: false,
				ownsReplicas: false,
				startupStatus: null,
			},
			initialState: initialUiState({nick, view, theme, inputHistory: []}),
			size: () => this.terminal.size,
		});
		this.screen = screen;
		screen.subscribe(() => this.terminal.draw(screen.getContent()));
		this.terminal.draw(screen.getContent());
	}

	/** Effects of a screen that a browser has instead of a terminal. */
	runEffect(effect: Effect): void {
		switch (effect.type) {
			case 'copy':
				void this.copy(effect.text, effect.description);
				break;
			case 'save':
			case 'plainView':
				explain(effect.type === 'save' ? effect.path : 'The chat as text', [effect.text], {
					Close: this.#player.onTextClosed,
				});
				break;
			case 'search':
				// All messages that a page can get are there, and the screen has searched them.
				this.screen?.dispatch({type: 'found', position: null});
				break;
			case 'quit':
			case 'edit':
			case 'mouse':
				this.toast('the browser does that');
				break;
			default:
		}
	}

	toast(text: string): void {
		this.screen?.dispatch({type: 'toast', text});
	}

	/** `description` ends the sentence that says whether it is copied. */
	async copy(text: string, description: string): Promise<void> {
		try {
			await navigator.clipboard.writeText(text);
			this.toast(`copied ${description}`);
		} catch {
			this.toast(`the browser did not copy ${description}`);
		}
	}

	/** Keys that work everywhere on the page. F6 leads out of the terminal and back, as Tab is one of its keys. */
	#listenForKeys(): void {
		const {toggle, step} = this.#player;
		const leaveTerminal = () =>
			(document.activeElement?.closest('#terminal') ? find('#play') : this.terminal).focus();
		addEventListener('keydown', event => {
			const run = {F6: leaveTerminal, F8: toggle, F9: step}[event.key];
			if (!run) return;
			event.preventDefault();
			run();
		});
		find('#play').onclick = toggle;
		find('#step').onclick = step;
		// Whoever uses the mouse goes on writing. Keys stay where they are.
		addEventListener('click', event => {
			if (event.detail > 0 && (event.target as Element).closest('button')) this.terminal.focus();
		});
	}
}

export function showTime(isPlaying: boolean, time: string): void {
	find('#play').textContent = isPlaying ? '❚❚ Stop' : '▶ Go on';
	find('#time').textContent = time;
}

/** Shows paragraphs of text, and buttons below them. */
export function explain(
	title: string,
	paragraphs: ReadonlyArray<string | readonly [label: string, text: string]>,
	buttons: Readonly<Record<string, () => void>> = {},
): void {
	const caption = find('#caption');
	caption.replaceChildren(createElement('h2', {}, title));
	for (const paragraph of paragraphs) {
		const [label, text] = typeof paragraph === 'string' ? ['', paragraph] : paragraph;
		caption.append(createElement('p', {}, createElement('b', {}, label), text));
	}

	const row = Object.entries(buttons).map(([label, onclick]) => createElement('button', {onclick}, label));
	caption.append(createElement('div', {}, ...row));
	caption.scrollTop = 0;
}
