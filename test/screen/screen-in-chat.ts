import {setImmediate} from 'node:timers/promises';
import {searchHistory} from '../../cli/tui/history-search.ts';
import {ClientStore} from '../../source/chat/client/client-store.ts';
import {MonitorStore} from '../../source/chat/monitor/monitor-store.ts';
import {partOf, searchedPart} from '../../source/screen/conversations.ts';
import {drawScreen} from '../../source/screen/screen-content.ts';
import {type OuterEffect, ScreenController} from '../../source/screen/screen-controller.ts';
import {isUserAction, UserActions} from '../../source/screen/user-actions.ts';
import {placesOf} from '../chat/client/fixtures.ts';
import {ManualChat, visiblePart} from '../chat/client/manual-chat.ts';
import {readFrom} from '../support/message-reader.ts';
import {noon, screenInputOf, uiStateOf} from './fixtures.ts';

const frame = drawScreen(uiStateOf(), screenInputOf());

function unavailable(): never {
	throw new Error('a member cannot do this');
}

/** The screen of the member alice, with the real actions. The test also decides when its reads are answered. */
export class ScreenInChat extends ManualChat {
	readonly screen: ScreenController;
	/** The effect that opened the external editor, for as long as that is open. */
	editor: Extract<OuterEffect, {type: 'edit'}> | undefined;
	readonly #reads: Array<() => void> = [];
	readonly #actions: UserActions;

	constructor(onEffect: (effect: OuterEffect) => void) {
		super(noon);
		const store = new ClientStore(async request => {
			await new Promise<void>(resolve => this.#reads.push(resolve));
			return visiblePart(readFrom(this.log, request));
		});
		const session = this.startClient(store, {
			onRenamed: (nick, takenNick) => this.screen.dispatch({type: 'renamed', nick, takenNick}),
		});
		const monitor = new MonitorStore(placesOf('a'), noon);
		this.#actions = new UserActions({
			client: {store, moveTo: unavailable, session: unavailable},
			session,
			dispatch: event => this.screen.dispatch(event),
			faults: {monitor, restartAll: unavailable, send: unavailable},
			startLoad: unavailable,
		});
		const {client, info} = screenInputOf({info: {client: session.id, isMember: true}});
		store.setConnection(client.connection);
		this.screen = new ScreenController({
			client: store,
			monitor,
			info,
			initialState: uiStateOf({view: 'chat'}),
			size: () => ({columns: 80, rows: 12}),
			// Drawing would take most of the time, and has no effect on the state.
			draw: () => frame,
			runEffect: effect => {
				onEffect(effect);
				void this.#perform(effect);
			},
		});
		void session.open();
		this.applyRequests('alice');
	}

	/** Answers the waiting reads, and those that follow from them. */
	async answerReads(): Promise<void> {
		while (this.#reads.length > 0) {
			this.#reads.pop()!();
			await setImmediate();
		}
	}

	/** Performs the effects that can send a text or change the conversation, as `Application` does. */
	async #perform(effect: OuterEffect): Promise<void> {
		const {screen, store} = this;
		if (isUserAction(effect)) return this.#actions.perform(effect);
		switch (effect.type) {
			case 'forget':
				return store.forget(effect.key);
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
