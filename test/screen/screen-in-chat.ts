import {ConversationFile} from '../../cli/saved/conversation-file.ts';
import {searchHistory} from '../../cli/tui/history-search.ts';
import {MonitorStore} from '../../source/chat/admin/monitor/monitor-store.ts';
import {partOf, searchedPart} from '../../source/screen/conversations.ts';
import {drawScreen} from '../../source/screen/screen-content.ts';
import {type OuterEffect, ScreenController} from '../../source/screen/screen-controller.ts';
import {current, type UiState} from '../../source/screen/state.ts';
import type {UiEvent} from '../../source/screen/ui-events.ts';
import {isUserAction, UserActions} from '../../source/screen/user-actions.ts';
import {placesOf} from '../chat/client/fixtures.ts';
import {noon, paneText, screenInputOf, uiStateOf} from './fixtures.ts';
import {namesAll, WindowInChat} from './window-in-chat.ts';

const frame = drawScreen(uiStateOf(), screenInputOf());

function unavailable(): never {
	throw new Error('a member cannot do this');
}

/** The screen of the member alice, with the real actions. */
export class ScreenInChat extends WindowInChat {
	screen!: ScreenController;
	/** The effect that opened the external editor, for as long as that is open. */
	editor: Extract<OuterEffect, {type: 'edit'}> | undefined;
	readonly #onEffect: (effect: OuterEffect) => void;
	readonly #size: {readonly columns: number; readonly rows: number};
	#actions!: UserActions;
	#saved: Pick<UiState, 'conversations'> | undefined;
	#stateBeforeEvent: UiState | undefined;

	constructor(onEffect: (effect: OuterEffect) => void, size = {columns: 80, rows: 12}) {
		super();
		this.#size = size;
		this.#onEffect = onEffect;
		this.openWindow();
	}

	get conversation(): string {
		return this.screen.state.conversation;
	}

	get draft(): string | undefined {
		const {state} = this.screen;
		const {text, reference} = current(state).line;
		return state.mode.type === 'normal' && state.view === 'chat' && reference === null ? text : undefined;
	}

	get unsentTexts(): readonly string[] {
		return this.screen.state.conversations.flatMap(({line, inputHistory}) => [line.text, ...inputHistory]);
	}

	hasHeldBack(text: string): boolean {
		return current(this.screen.state).line.text.includes(text);
	}

	hasNamed(conversation: string): boolean {
		const {state, input} = this.screen;
		const seen = this.#stateBeforeEvent?.conversation === state.conversation ? this.#stateBeforeEvent : state;
		return namesAll(paneText('input', {...seen, view: 'chat'}, input), conversation);
	}

	dispatch(event: UiEvent): void {
		this.#stateBeforeEvent = this.screen.state;
		this.screen.dispatch(event);
		this.#stateBeforeEvent = undefined;
	}

	close(): void {
		this.screen.close();
	}

	/** Opens another window, which gets its conversations and drafts through the file at `path`. */
	restart(path: string): void {
		new ConversationFile(path, this.store.correspondents).write(this.screen.state);
		const {conversations} = new ConversationFile(path, this.store.correspondents).read()!;
		this.#saved = {conversations};
		this.reopen(false);
	}

	protected openWindow(): void {
		const session = this.connect();
		const {store} = this;
		const monitor = new MonitorStore(placesOf('a'), noon);
		this.#actions = new UserActions({
			client: {store, moveTo: unavailable, session: unavailable},
			session,
			dispatch: event => this.screen.dispatch(event),
			faults: {monitor, restartAll: unavailable, send: unavailable},
			startLoad: unavailable,
		});
		const {info} = screenInputOf({info: {client: session.id, isMember: true}});
		this.screen = new ScreenController({
			client: store,
			monitor,
			info,
			initialState: {...uiStateOf({view: 'chat'}), ...this.#saved},
			size: () => this.#size,
			// Drawing would take most of the time, and has no effect on the state.
			draw: () => frame,
			runEffect: effect => {
				this.#onEffect(effect);
				void this.#perform(effect);
			},
		});
		void session.open();
		this.applyRequests('alice');
	}

	/** Performs the effects that can send a text or change the conversation, as `Application` does. */
	async #perform(effect: OuterEffect): Promise<void> {
		const {screen, store} = this;
		if (isUserAction(effect)) return this.#actions.perform(effect);
		switch (effect.type) {
			case 'forget':
				return store.pending.forget(effect.key);
			case 'edit':
				this.editor = effect;
				return;
			case 'loadHistory':
				return store.loadHistory(effect.position, effect.by, partOf(screen.state));
			case 'loadOriginal':
				await store.loadOriginal(effect.position);
				return effect.command && screen.dispatch({type: 'originalLoaded', command: effect.command});
			case 'readMatches':
				return screen.dispatch({...effect, type: 'matches', range: await store.read(effect.request)});
			case 'search': {
				const {signal} = new AbortController();
				const part = searchedPart(screen.state, effect.search.goal);
				const position = await searchHistory(store, effect.search, signal, () => {}, part);
				return screen.dispatch({type: 'found', position});
			}
		}
	}
}
