import {setImmediate} from 'node:timers/promises';
import {searchHistory} from '../../cli/tui/history-search.ts';
import {ClientStore} from '../../source/chat/client/client-store.ts';
import {Session, type SessionClient} from '../../source/chat/client/session.ts';
import {completeRequest} from '../../source/chat/endpoint/request-completion.ts';
import {MonitorStore} from '../../source/chat/monitor/monitor-store.ts';
import type {MessageRange} from '../../source/chat/protocol/events.ts';
import {newNonce} from '../../source/chat/protocol/nonce.ts';
import type {Members} from '../../source/chat/state/members.ts';
import {toOriginal} from '../../source/chat/state/references.ts';
import {ReplicatedState} from '../../source/chat/state/replicated-state.ts';
import {resultIdOf} from '../../source/chat/state/requests.ts';
import {targetOf} from '../../source/chat/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/state/types.ts';
import {partOf, searchedPart} from '../../source/screen/conversations.ts';
import {drawScreen} from '../../source/screen/screen-content.ts';
import {type OuterEffect, ScreenController} from '../../source/screen/screen-controller.ts';
import {isUserAction, UserActions} from '../../source/screen/user-actions.ts';
import {placesOf} from '../chat/client/fixtures.ts';
import {readFrom} from '../support/message-reader.ts';
import {personOf} from '../support/person-of.ts';
import {noon, screenInputOf, uiStateOf} from './fixtures.ts';

const frame = drawScreen(uiStateOf(), screenInputOf());

function unavailable(): never {
	throw new Error('a member cannot do this');
}

/**
 * The screen of the member alice, with the real actions, session and store, connected to the real state
 * machine. The test takes the place of the network, and decides when requests and reads are answered. A
 * `person` is a label that survives renames; `personOf` makes it an id.
 */
export class ScreenInChat {
	readonly log: ChatMessage[] = [];
	readonly screen: ScreenController;
	readonly store = new ClientStore(async request => {
		await new Promise<void>(resolve => this.#reads.push(resolve));
		return visiblePart(readFrom(this.log, request));
	});
	/** The effect that opened the external editor, for as long as that is open. */
	editor: Extract<OuterEffect, {type: 'edit'}> | undefined;
	readonly #state = new ReplicatedState({sessions: 100});
	readonly #sessions = new Map<string, Session>();
	readonly #reads: Array<() => void> = [];
	readonly #actions: UserActions;

	constructor(onEffect: (effect: OuterEffect) => void) {
		const {store} = this;
		const session = new Session(sessionClientOf('alice', store), 'alice', {
			onRenamed: (nick, takenNick) => this.screen.dispatch({type: 'renamed', nick, takenNick}),
		});
		this.#sessions.set('alice', session);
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

	get members(): Members {
		return this.#state.members;
	}

	/** Lets a person write under a nick without a rename, if the chat allows it. */
	open(person: string, nick: string): void {
		void this.#sessionOf(person).open(nick);
		this.applyRequests(person);
	}

	post(person: string, room: string, text: string): void {
		void this.#sessionOf(person).submit(text, targetOf(room));
		this.applyRequests(person);
	}

	rename(person: string, nick: string): void {
		void this.#sessionOf(person).rename(nick);
		this.applyRequests(person);
		this.#publishRoster();
	}

	/** Revokes a person, and invites `successor` under the same nick. */
	replace(person: string, successor: string): void {
		const {nick} = this.#sessionOf(person);
		void this.#sessionOf(`revoker of ${person}`, nick).change({type: 'revoke'});
		this.applyRequests(`revoker of ${person}`);
		this.invite(successor, nick);
	}

	invite(person: string, nick: string): void {
		const operator = this.#sessionOf(`inviter of ${person}`, nick);
		const invitation = personOf(person);
		void operator.change({type: 'invite', invitation, access: 'write', validForMs: 1000, reissues: true});
		this.applyRequests(`inviter of ${person}`);
		void this.#sessionOf(person, nick).open();
		this.applyRequests(person, invitation);
		this.#publishRoster();
	}

	/** Applies all queued requests of a person, as a replica would. */
	applyRequests(person: string, invitation: string | null = null): void {
		const session = this.#sessionOf(person);
		const sender = {device: personOf(person), invitation, isTrusted: false};
		while (session.request !== null) {
			session.onSent(0);
			let request = completeRequest(session.request, sender, this.#state, true, newNonce);
			if (typeof request === 'string') {
				this.refuseRequest(person, request);
				continue;
			}

			if (request.type === 'message' && request.target?.reference) {
				const original = this.log[request.target.reference.position - 1];
				request = {...request, original: original ? toOriginal(original) : null};
			}

			const {messages, results} = this.#state.apply(this.#state.appliedSlot + 1, {
				at: noon,
				requests: [request],
			});
			this.log.push(...messages);
			session.onResult({...results[0]!, sessionIndex: 0});
		}
	}

	refuseRequest(person: string, reason: string): void {
		const session = this.#sessionOf(person);
		if (session.request !== null)
			session.onResult({...resultIdOf(session.request), status: 'refused', reason, sessionIndex: 0});
	}

	/** Sends alice the messages after a position. She has to read any earlier ones that she lacks. */
	publishMessages(after = this.store.receivedPosition): void {
		const messages = this.log.slice(after);
		if (messages.length > 0) this.store.append(visiblePart({after, end: this.log.length, messages}));
	}

	/** Answers the waiting reads, and those that follow from them. */
	async answerReads(): Promise<void> {
		while (this.#reads.length > 0) {
			this.#reads.pop()!();
			await setImmediate();
		}
	}

	#publishRoster(): void {
		const {members, appliedSlot: slot} = this.#state;
		this.store.setRoster({people: members.renamedPeople(), members: members.memberNicks(), slot});
	}

	#sessionOf(person: string, nick = person): Session {
		if (!this.#sessions.has(person))
			this.#sessions.set(person, new Session(sessionClientOf(person, new ClientStore()), nick));
		return this.#sessions.get(person)!;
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

const sessionClientOf = (person: string, store: ClientStore): SessionClient => ({
	store,
	newNonce,
	personOf: () => personOf(person),
	sendRequest: () => {},
	onSessionIdChanged: () => {},
});

const visiblePart = (range: MessageRange): MessageRange => ({
	...range,
	messages: range.messages.filter(({target}) => target?.readers?.includes(personOf('alice')) ?? true),
});
