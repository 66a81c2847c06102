import type {MonitorSnapshot} from '../source/chat/admin/monitor/monitor-store.ts';
import type {ClientSnapshot} from '../source/chat/client/store/client-store.ts';
import {isUnloaded} from '../source/chat/client/store/message-history.ts';
import {loadRoom, roomOf} from '../source/chat/model/state/rooms.ts';
import {safeLine} from '../source/common/text/safe-text.ts';
import type {SessionInfo} from '../source/screen/cluster-view.ts';
import {roomNames} from '../source/screen/conversations.ts';
import type {Effect} from '../source/screen/effects.ts';
import {isCovered} from '../source/screen/layout.ts';
import {ScreenController, type ScreenControllerOptions} from '../source/screen/screen-controller.ts';
import {type ScreenView, showsChat} from '../source/screen/screen-size.ts';
import {initialUiState, newConversation, type UiState} from '../source/screen/state.ts';
import {span} from '../source/screen/text/text-rows.ts';
import type {UiEvent} from '../source/screen/ui-events.ts';
import {createElement, find} from './element.ts';
import {offersOf} from './offers.ts';
import {listenForScrolling} from './scroll-gestures.ts';
import {Terminal} from './terminal.ts';

/** The source of the page's time: a simulation, a recording, or a live cluster. */
type Player = {
	/** Speed factors by label. The first is the default. */
	readonly speeds: Readonly<Record<string, number>>;
	/** The minimum interval between calls of `onFrame`, in real milliseconds. */
	readonly frameMs: number;
	onFrame(passedMs: number, speed: number): void;
	toggle(): void;
	step(): void;
	/** Called when the user closes the exported chat text that was shown in place of the caption. */
	onTextClosed(): void;
	/** Intercepts keys and pasted text. If it returns true, the event is not passed on to the TUI. */
	takeInput?(event: UiEvent): boolean;
};

type ScreenOptions = Pick<ScreenControllerOptions, 'draw' | 'now' | 'onError' | 'runEffect'> & {
	readonly client: () => ClientSnapshot;
	readonly monitor: () => MonitorSnapshot;
	readonly info: Pick<SessionInfo, 'client' | 'isReadOnly' | 'faultsDisabledReason' | 'startAdvice'>;
	readonly nick: string;
	readonly view: ScreenView;
	/** Whether to keep the rooms, the scroll position and the settings of the screen that is replaced. */
	readonly keepsView?: boolean;
	/** The room to begin in, if there is no view to keep. */
	readonly room?: string | undefined;
};

const lightScheme = matchMedia('(prefers-color-scheme: light)');
const backgroundOf = () => (lightScheme.matches ? 'light' : 'dark');

/**
 * The parts that the playground and the viewer share: the terminal with its TUI, and the playback controls.
 */
export class Page {
	readonly terminal: Terminal;
	screen: ScreenController | undefined;
	readonly #player: Player;
	readonly #tabs = document.querySelectorAll<HTMLButtonElement>('#screens button[value]');
	readonly #rooms = Object.assign(createElement('select', {ariaLabel: 'Room'}), {id: 'rooms', hidden: true});
	/** The end of the chat when the page was opened, and the last message that it has shown in each room. */
	#firstPosition = 0;
	readonly #seen = new Map<string, number>();

	constructor(player: Player) {
		this.#player = player;
		this.terminal = new Terminal(
			event => player.takeInput?.(event) || this.screen?.dispatch(event),
			index => this.#press(index),
			fromEnd => this.screen?.dispatch({type: 'unfold', fromEnd}),
		);
		lightScheme.onchange = () => this.screen?.dispatch({type: 'background', background: backgroundOf()});
		find('#back').onclick = () => this.#type('escape');
		listenForScrolling(find('#terminal'), rows => this.#scroll(rows));
		find('#screens small').before(this.#rooms);
		this.#rooms.onchange = () => this.screen?.dispatch({type: 'showConversation', name: this.#rooms.value});
		const resize = () => {
			this.terminal.fit();
			this.screen?.refresh();
		};
		resize();
		new ResizeObserver(resize).observe(find('#terminal'));
		this.#listenForKeys();
		for (const tab of this.#tabs)
			tab.onclick = () => this.screen?.dispatch({type: 'showView', view: tab.value as ScreenView});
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

	/**
	 * Replaces the current screen. The player triggers redraws, not the stores, because its time may be paused.
	 */
	openScreen({client, monitor, info, nick, view, keepsView, room, ...options}: ScreenOptions): void {
		const kept = keepsView && this.screen && keptViewOf(this.screen.state);
		this.screen?.close();
		const subscribe = () => () => {};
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
				isTouchScreen: matchMedia('(pointer: coarse)').matches,
				ownsReplicas: false,
				startupStatus: null,
				browser: offersOf(info.isReadOnly),
			},
			// A viewer is nobody, so nothing mentions them.
			initialState: {
				...initialUiState({nick, view, theme: 'auto'}),
				...(info.isReadOnly && {ownNicks: []}),
				background: backgroundOf(),
				...kept,
			},
			size: () => this.terminal.size,
		});
		this.screen = screen;
		screen.subscribe(() => this.#draw(screen));
		this.#draw(screen);
		if (!kept && room?.startsWith('#')) screen.dispatch({type: 'showConversation', name: room});
	}

	/** Removes the screen with all that it shows. */
	closeScreen(): void {
		this.screen?.close();
		this.screen = undefined;
		this.#rooms.replaceChildren();
		find('#terminal .screen').replaceChildren();
	}

	/** Draws the TUI. The page's tabs replace those in its header. */
	#draw(screen: ScreenController): void {
		const content = screen.getContent();
		const {mode, view} = screen.state;
		for (const tab of this.#tabs) tab.ariaPressed = `${tab.value === (showsChat(view) ? 'split' : view)}`;
		// A phone has no Esc.
		find('#back').hidden = mode.type === 'normal' || mode.type === 'popup';
		const status = content.header && {left: [span(' '), ...content.header.right], right: []};
		this.terminal.draw(
			find('#screens').hidden ? content : {...content, header: status},
			mode.type === 'dialog' || mode.type === 'ambiguous',
		);
		this.drawRooms();
	}

	/** Updates the menu of rooms. A new room need not change the frame, so the viewer also calls this. */
	drawRooms(): void {
		if (!this.screen) return;
		const {input, state} = this.screen;
		const labels = new Map([
			...roomNames(input.client).flatMap(name => (name === loadRoom ? [] : [[name, name] as const])),
			...state.conversations.map(({name, label}) => [name, label] as const),
		]);
		const menu = this.#rooms;
		// Replacing the entries would close an open menu.
		if ([...labels.keys()].join() !== Array.from(menu.options, ({value}) => value).join())
			menu.replaceChildren(...Array.from(labels, ([name, label]) => new Option(safeLine(label), name)));
		const lastPositions = new Map(input.client.messages.map(each => [roomOf(each), each.position]));
		this.#firstPosition ||= input.client.lastPosition;
		for (const option of menu.options) {
			const {value: name} = option;
			const last = lastPositions.get(name) ?? 0;
			if (name === state.conversation) this.#seen.set(name, last);
			const text = `${safeLine(labels.get(name)!)}${last > (this.#seen.get(name) ?? this.#firstPosition) ? ' •' : ''}`;
			if (option.text !== text) option.text = text;
		}

		if (menu.value !== state.conversation) menu.value = state.conversation;
		menu.hidden = labels.size === 1;
	}

	#type(name: string, count = 1): void {
		for (let typed = 0; typed < count; typed++) this.screen?.dispatch({type: 'key', key: {name}});
	}

	/** Presses a button of the open question, with the keys that would do so. */
	#press(index: number): void {
		this.#type('left', document.querySelectorAll('#terminal .button').length);
		this.#type('right', index);
		this.#type('enter');
	}

	/** Scrolls the open list or else the view, and returns whether that has changed the screen. */
	#scroll(rows: number): boolean {
		if (!this.screen) return false;
		const before = this.screen.getContent();
		const {type} = this.screen.state.mode;
		if (type === 'menu' || type === 'search') this.#type(rows < 0 ? 'up' : 'down', Math.abs(rows));
		else if (!isCovered(this.screen.state)) this.screen.dispatch({type: 'scroll', rows});
		return this.screen.getContent() !== before;
	}

	/** Runs the browser's equivalent of a TUI effect. */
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
			case 'readMatches': {
				// The page cannot read the log, so the results are complete only if it has every message.
				const isComplete = !this.screen?.input.client.entries.some(isUnloaded);
				const range = isComplete ? {after: 0, end: 0, messages: []} : null;
				this.screen?.dispatch({...effect, type: 'matches', range});
				break;
			}
			case 'search':
				// The page has no older history to load, and the screen has already searched the rest.
				this.screen?.dispatch({type: 'found', position: null});
				if (effect.search.goal.type === 'position')
					this.toast(`#${effect.search.goal.position} is not on this page`);
				break;
			default:
		}
	}

	toast(text: string): void {
		this.screen?.dispatch({type: 'toast', text});
	}

	async copy(text: string, description: string): Promise<void> {
		try {
			await navigator.clipboard.writeText(text);
			this.toast(`copied ${description}`);
		} catch {
			this.toast(`the browser did not copy ${description}`);
		}
	}

	/**
	 * Installs the page's shortcuts. F6 moves the focus out of the terminal and back, because the terminal uses
	 * Tab.
	 */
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
		// Refocus the terminal after a mouse click, so the user can keep typing. Keyboard users keep their focus
		// unless their button has gone, and a tap must not open the on-screen keyboard.
		addEventListener('click', ({pointerType, target}) => {
			const button = (target as Element).closest('button');
			if (!button) return;
			if (pointerType === 'mouse' || (!pointerType && !button.offsetParent)) this.terminal.focus();
		});
		// The same holds for a menu, where typing would select another entry. Its `change` event has no pointer.
		let isByMouse = false;
		addEventListener('pointerdown', ({pointerType}) => {
			isByMouse = pointerType === 'mouse';
		});
		addEventListener('keydown', () => {
			isByMouse = false;
		});
		addEventListener('change', ({target}) => {
			if (isByMouse && target instanceof HTMLSelectElement) this.terminal.focus();
		});
	}
}

/** Returns where the user is, without anything that was derived from the messages of the old screen. */
function keptViewOf(state: UiState): Partial<UiState> {
	const {chatView, conversation, hasNotices, hasSidebar, theme, view} = state;
	const conversations = state.conversations.map(({anchor, label, line, name}) => ({
		...newConversation(name),
		anchor,
		label,
		line,
	}));
	return {chatView, conversation, conversations, hasNotices, hasSidebar, theme, view};
}

export function showTime(isPlaying: boolean, time: string): void {
	find('#play').textContent = isPlaying ? 'Pause' : 'Play';
	find('#time').textContent = time;
}

export function explain(
	title: string,
	paragraphs: ReadonlyArray<string | readonly [label: string, text: string]>,
	buttons: Readonly<Record<string, () => void>> = {},
): void {
	const caption = find('#caption');
	caption.replaceChildren(createElement('h2', {}, title));
	for (const paragraph of paragraphs) {
		const [label, text] = typeof paragraph === 'string' ? ['', paragraph] : paragraph;
		caption.append(
			createElement('p', {className: label.trim().toLowerCase()}, createElement('b', {}, label), text),
		);
	}

	const row = Object.entries(buttons).map(([label, onclick]) => createElement('button', {onclick}, label));
	caption.append(createElement('div', {}, ...row));
	caption.scrollTop = 0;
}
