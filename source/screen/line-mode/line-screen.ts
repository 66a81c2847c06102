import type {MonitorSnapshot} from '../../chat/admin/monitor/monitor-store.ts';
import {ClientError} from '../../chat/client/client-error.ts';
import type {Session} from '../../chat/client/session/session.ts';
import type {ClientStore} from '../../chat/client/store/client-store.ts';
import {findOriginal} from '../../chat/client/store/message-history.ts';
import type {PendingMessage} from '../../chat/client/store/pending-messages.ts';
import type {ReadMarks} from '../../chat/model/protocol/events.ts';
import {isAmendment} from '../../chat/model/state/amendments.ts';
import {isGroup} from '../../chat/model/state/group-names.ts';
import {isLoad, mainRoom} from '../../chat/model/state/rooms.ts';
import type {ChatMessage} from '../../chat/model/state/types.ts';
import {countOf} from '../../common/text/count-of.ts';
import {safeLine} from '../../common/text/safe-text.ts';
import {type ScreenInput, type SessionInfo, undecidedMessages} from '../cluster-view.ts';
import {conversationOf, isByUser} from '../conversations.ts';
import type {Effect} from '../effects.ts';
import {keptTextOf} from '../input-history.ts';
import {adviceOnDeparted} from '../presence.ts';
import type {IgnoredPeople, UiState} from '../state.ts';
import type {UiEvent} from '../ui-events.ts';
import {withRoomChanges} from '../update/read-marks.ts';
import {markNameOf} from '../update/unread.ts';
import {performChatAction} from '../user-actions.ts';
import {Backlog} from './backlog.ts';
import {type ParsedLine, parseTypedLine, refersToMessage, sharedCommandOf} from './commands.ts';
import {
	describeDestination,
	describeNextLine,
	destinationOf,
	type Held,
	initialLineState,
	isPrinted,
	type LineResult,
	type Listing,
	onEvent,
	onLine,
} from './differences.ts';
import type {TypedLine} from './draft.ts';
import {
	adviceOnEdit,
	adviceOnHeld,
	adviceOnKept,
	refusalOfMistyped,
	refusalOfMoved,
	refusalOfUnsure,
} from './held-advice.ts';
import {HeldLines, type KeptLines, type TypedIn} from './held-lines.ts';

/**
 * A message with its conversation: `#ops` for a room, or `@bob` for private messages (see `conversationOf`).
 */
export type ShownMessage = ChatMessage & {readonly room: string};

export type LineScreenOptions = {
	readonly store: ClientStore;
	readonly session: Session;
	readonly monitor: MonitorSnapshot;
	readonly info: Omit<SessionInfo, 'client'>;
	readonly now: () => number;
	/** Returns the id of the cluster, or null until one was reached. */
	readonly cluster: () => string | null;
	/** The lines that earlier windows have left, and where to store those that are in no outbox yet. */
	readonly kept: {readonly lines: readonly KeptLines[]; readonly save: (lines: readonly KeptLines[]) => void};
	readonly print: (line: string) => void;
	readonly printMessages: (messages: readonly ShownMessage[]) => void;
	/** The rooms that the device's window had open. */
	readonly rooms?: readonly string[];
	readonly notifyLevels?: UiState['notifyLevels'] | undefined;
	/** Called when `state` has other notification levels than `before`. */
	readonly onLevels?: (before: UiState['notifyLevels'], state: UiState) => void;
	/** Rejects with a ClientError if the messages cannot be read. */
	readonly printListing: (listing: Listing) => Promise<void>;
	/** Is told of every effect before it is performed, and performs `bell`, `presence` and `quit` itself. */
	readonly onEffect: (effect: Effect) => void;
	readonly onIgnored?: (ignored: IgnoredPeople) => void;
	/** Called whenever the screen starts to wait for something else, or stops waiting. */
	readonly onWaiting: (isWaiting: boolean) => void;
};

type Task = 'rename' | 'ignore' | 'original' | 'history';

const retryDelayMs = 1000;

/**
 * Line mode for a person, without a terminal: runs entered lines through the reducer in order, and only ever
 * appends output. Every line that is not blank is in exactly one state: it waits for its turn, is held back,
 * or has run, which puts a message into the outbox. The first two are stored through `kept`.
 */
export class LineScreen {
	readonly backlog = new Backlog();
	readonly #options: LineScreenOptions;
	readonly #held: HeldLines;
	readonly #waiting: TypedLine[] = [];
	readonly #unsubscribe: () => void;
	/** The renames and reads that /quit waits for. */
	readonly #tasks = new Set<{readonly type: Task}>();
	/** The reason that was last printed for each failed message, by its key. */
	readonly #failures = new Map<number, string | undefined>();
	readonly #printedGroups = new Set<string | null>();
	/** Messages that are printed with the next snapshot, so that the bell and the next line know of them. */
	#arrivals: ChatMessage[] = [];
	#state: UiState;
	#phase: 'starting' | 'open' | 'closed' = 'starting';
	/**
	 * The newest group since the destination became unsure. `read` is set if the other lines of that read may
	 * join it.
	 */
	#lastHeld: {readonly number: number; readonly read: number | undefined} | undefined;
	/** See `TypedLine.read`. */
	#reads = 0;
	/**
	 * Whether the person has chosen the conversation since their last line that may have been for an unknown
	 * one.
	 */
	#isDestinationChosen = false;
	#aside: string | undefined;
	/** The groups of held lines that have grown, and still need their advice. */
	readonly #unexplained = new Set<number>();
	#hasShownKept = false;
	#isRunQueued = false;
	#awaited: object | undefined;
	#saved: string;

	constructor(options: LineScreenOptions) {
		this.#options = options;
		this.#state = initialLineState(options.session.nick, options.rooms, options.notifyLevels);
		this.#held = new HeldLines(options.kept.lines);
		this.#saved = JSON.stringify(this.#held.toKept(null));
		this.#unsubscribe = options.store.subscribe(() => this.#onStoreUpdate());
	}

	get state(): UiState {
		return this.#state;
	}

	/** The number of lines that were entered here, and are neither in the chat nor in the outbox. */
	get unsentCount(): number {
		return this.#held.newCount + this.#waitingTexts.length;
	}

	/** The user's rooms, and what they have read if they have read everything that was printed. */
	get readMarks(): ReadMarks {
		return withRoomChanges(this.backlog.positions, this.#state);
	}

	/** Lets all lines run. Call it once the user's names and latest private messages have been read. */
	open(): void {
		if (this.#phase !== 'starting') return;
		this.#phase = 'open';
		this.#onStoreUpdate();
	}

	/** Takes a line. After `close`, it is only kept. */
	enter(line: TypedLine): void {
		this.#waiting.push({...line, read: this.#reads});
		this.#runSoon();
	}

	dispatch(event: UiEvent): void {
		if (this.#phase === 'closed') return;
		const result = onEvent(this.#state, event, this.input);
		// The nick that the user already had when they connected is no news.
		const isNews = this.#phase === 'open' || event.type !== 'renamed' || event.takenNick !== null;
		this.#apply(isNews ? result : {...result, output: []});
	}

	/** Takes new messages, which the store must already have. */
	onMessages(messages: readonly ChatMessage[]): void {
		this.#arrivals = this.#arrivals.concat(messages);
	}

	/**
	 * See the function `conversationOf`. The state may lag behind the store, and what is printed cannot be
	 * corrected.
	 */
	conversationOf(message: ChatMessage): string | null {
		const renames = this.#options.store.correspondents.ownRenames;
		return conversationOf(message, {ownNicks: this.#state.ownNicks, renames});
	}

	/**
	 * Prints those of the messages that the user follows, or all that they have asked for with `isRequested`.
	 */
	show(messages: readonly ChatMessage[], {isRequested = false} = {}): readonly ShownMessage[] {
		const input = this.input;
		const shown = messages.flatMap(message => {
			const room = this.conversationOf(message);
			return room !== null && (isRequested || isPrinted(message, room, this.#state, input))
				? [{...message, room}]
				: [];
		});
		for (const message of shown.filter(isGroup)) this.#printedGroups.add(markNameOf(message, this.#state));
		if (shown.length > 0) this.#options.printMessages(shown);
		return shown;
	}

	/** Stops running lines, and stores those that are left. It may be called again after more were entered. */
	close(): void {
		if (this.#phase !== 'closed') {
			this.#unsubscribe();
			this.show(this.#arrivals.splice(0));
			if (this.#isBusyWith('rename')) this.#options.print('exited before your new nick was confirmed');
		}

		this.#phase = 'closed';
		this.#save();
	}

	get input(): ScreenInput {
		const {store, session, monitor, info, now} = this.#options;
		const client = store.getSnapshot();
		// No size of window changes what a line does.
		return {
			client,
			monitor,
			info: {...info, client: session.id},
			columns: 80,
			rows: 24,
			now: now(),
			setBackMs: 0,
		};
	}

	#onStoreUpdate(): void {
		const result = onEvent(this.#state, {type: 'storeUpdate'}, this.input);
		this.#state = result.state;
		for (const message of this.show(this.#arrivals.splice(0)))
			this.backlog.onPrinted(
				markNameOf(message, this.#state)!,
				message.position,
				!isAmendment(message) && isByUser(message, this.#state, this.input),
			);
		this.#apply(result);
		if (this.#phase === 'open' || this.#isOffline) {
			this.#showKept();
			this.#showFailures();
		}

		if (this.#waiting.length > 0) this.#runSoon();
	}

	get #isOffline(): boolean {
		return this.input.client.connection.state === 'offline';
	}

	#apply({state, effects, output}: LineResult): void {
		const {store, session, print, onEffect} = this.#options;
		const dispatch = (event: UiEvent) => this.dispatch(event);
		if (state.ignored !== this.#state.ignored) this.#options.onIgnored?.(state.ignored);
		if (state.notifyLevels !== this.#state.notifyLevels)
			this.#options.onLevels?.(this.#state.notifyLevels, state);
		this.#state = state;
		for (const line of output) print(line);
		for (const effect of effects) {
			onEffect(effect);
			if (effect.type === 'forget') store.pending.forget(effect.key);
			else if (effect.type === 'rename' || effect.type === 'ignore')
				this.#track(effect.type, performChatAction(effect, store, session, dispatch));
			else if (effect.type === 'say' || effect.type === 'withdraw')
				void performChatAction(effect, store, session, dispatch);
		}
	}

	/** Runs the lines of one read together, so that they are stored once, and get one piece of advice. */
	#runSoon(): void {
		if (this.#isRunQueued) return;
		this.#isRunQueued = true;
		queueMicrotask(() => {
			this.#isRunQueued = false;
			this.#reads++;
			this.#runWaiting();
		});
	}

	#runWaiting(): void {
		while (this.#phase !== 'closed' && this.#waiting.length > 0) {
			const line = this.#waiting[0]!;
			const parsed = parseTypedLine(line, this.input);
			if (!this.#prepare(parsed)) break;
			this.#waiting.shift();
			this.#run(line, parsed);
		}

		this.#save();
		for (const number of this.#unexplained) this.#explain(number);
		this.#unexplained.clear();
		const awaited = this.#phase === 'closed' ? undefined : (this.#waiting[0] ?? [...this.#tasks][0]);
		if (awaited !== this.#awaited) this.#options.onWaiting(awaited !== undefined);
		this.#awaited = awaited;
	}

	/**
	 * Returns whether a line can run now, and starts to load what it lacks. An outage alone delays no message.
	 */
	#prepare(parsed: ParsedLine): boolean {
		const name = parsed.type === 'command' ? parsed.name : undefined;
		// Only a line that depends on nobody's name can do without the start.
		if (this.#phase === 'starting') return this.#isOffline && (parsed.type === 'text' || name === 'join');
		if (name === 'quit') return this.#hasAllOwnMessages && this.#tasks.size === 0;
		if (name === 'ignore' || name === 'unignore') return !this.#isBusyWith('ignore');
		if (parsed.type === 'unread') return !this.#isBusyWith('history');
		if (name === 'me') return !this.#isBusyWith('rename');
		if (parsed.type !== 'command' || !refersToMessage(name)) return true;
		const {client} = this.input;
		const position = parsed.values.numbers.number;
		// The line may mean a message that is still on its way.
		if (position === undefined || position > client.lastPosition) return this.#hasAllOwnMessages;
		// Whether /edit asks depends on which message is the user's last one.
		if (findOriginal(client, position) !== undefined) return name !== 'edit' || this.#hasAllOwnMessages;
		// Only the original tells whether this line and the following ones are private.
		if (!this.#isBusyWith('original'))
			this.#read('original', () => this.#options.store.loadOriginal(position));
		return false;
	}

	/** Whether each of the user's messages has been printed or has failed. */
	get #hasAllOwnMessages(): boolean {
		const {client} = this.input;
		const isOnItsWay = (message: PendingMessage) =>
			!isLoad(message) && (message.position ?? 0) > this.#state.lastPosition;
		return undecidedMessages(client).length === 0 && !client.pending.some(isOnItsWay);
	}

	#run(line: TypedLine, parsed: ParsedLine): void {
		if (parsed.type === 'own') this.#runOwn(parsed);
		else if (parsed.type === 'command' && parsed.name === 'quit') {
			this.close();
			this.#options.onEffect({type: 'quit'});
		} else {
			const input = {...this.input, printedGroups: this.#printedGroups, aside: this.#aside};
			const result = onLine(this.#state, line, parsed, input);
			const {state, effects, hasMoved, held, listing} = result;
			if (state.unsure !== this.#state.unsure) this.#lastHeld = undefined;
			if (hasMoved || state.unsure !== null) this.#isDestinationChosen = hasMoved === true;
			if (hasMoved || effects.some(each => each.type === 'say' && !isAmendment(each)))
				this.#aside = result.aside;
			this.#apply(result);
			if (held) this.#hold(held, line);
			// Going to a room must not wait for the chat, nor keep /quit waiting.
			if (listing?.type === 'room') void this.#options.printListing(listing).catch(() => {});
			else if (listing) this.#read('history', () => this.#options.printListing(listing));
		}
	}

	#runOwn({name, number, isForced}: ParsedLine & {type: 'own'}): void {
		const {print, printListing} = this.#options;
		if (name === 'history') this.#read('history', () => printListing({type: 'private', count: number}));
		else if (!this.#held.groups.has(number)) print(`no lines are held back as ${number}`);
		else if (name === 'send') this.#send(number, isForced);
		else {
			const wasUnsure = this.#state.unsure !== null;
			// Dropping an older line does not show that the person has heard of the latest slip.
			const lines = number === this.#lastHeld?.number ? this.#release(number) : this.#held.take(number);
			const dropped = `dropped ${countOf(lines.length, 'line')}`;
			print(wasUnsure ? `${dropped}; ${describeNextLine(this.#state, this.input)}` : dropped);
		}
	}

	/** Takes a group out of the held lines. The person has heard of it, so the holding ends too. */
	#release(number: number): readonly TypedLine[] {
		this.#state = {...this.#state, unsure: null};
		return this.#held.take(number);
	}

	#send(number: number, isForced: boolean): void {
		const {conversation: typedIn, isUnsure} = this.#typedIn(number);
		const refusal = this.#refusalToSend(number, isForced);
		// A yes counts only for the conversation that the question was about.
		const isElsewhere = !isUnsure && typedIn !== this.#state.conversation;
		const again = (line: TypedLine) => (isElsewhere ? {...line, isConfirmed: false} : line);
		if (refusal === null) this.#waiting.unshift(...this.#release(number).map(again));
		else this.#options.print(`not sent: ${refusal}`);
	}

	/** Returns where a group was typed, with the latest known nicks. */
	#typedIn(number: number): TypedIn {
		const {conversation, isUnsure} = this.#held.groups.get(number)!;
		return {conversation: this.#state.renames.conversationOf(conversation), isUnsure};
	}

	#refusalToSend(number: number, isForced: boolean): string | null {
		if (this.#held.isOutdated(number, this.#options.cluster()))
			return `a message number in it may have changed in a restore; type it again, and /drop ${number}`;
		const {conversation} = this.#state;
		const destination = this.#typedIn(number);
		const {conversation: typedIn, isUnsure} = destination;
		if (this.#editsLast(number) && (isUnsure || typedIn !== conversation)) return adviceOnEdit(number);
		const isMoved = typedIn.startsWith('@') && typedIn !== conversation;
		if (isForced || !(isUnsure || isMoved)) return null;
		const name = sharedCommandOf(this.#held.groups.get(number)!.lines[0]!);
		if (name === 'msg') return refusalOfMistyped(number, 'name');
		if (isUnsure && refersToMessage(name)) return refusalOfMistyped(number, 'message number');
		if (isUnsure && !(this.#isDestinationChosen && conversation.startsWith('@')))
			return refusalOfUnsure(number, typedIn, this.#here);
		return isMoved
			? refusalOfMoved(number, destination, describeDestination(typedIn, this.input), this.#here)
			: null;
	}

	/** Whether a group starts with an /edit that names no message. */
	#editsLast(number: number): boolean {
		const first = parseTypedLine(this.#held.groups.get(number)!.lines[0]!, this.input);
		return first.type === 'command' && first.name === 'edit' && first.values.numbers.number === undefined;
	}

	get #here(): string {
		return describeDestination(this.#state.conversation, this.input);
	}

	#hold({line, destination, action, isFollower}: Held, typed: TypedLine): void {
		const {print} = this.#options;
		const read = isFollower && typed.read;
		const paste = read !== undefined && read === this.#lastHeld?.read ? this.#lastHeld.number : undefined;
		if (isFollower && paste === undefined) print(`not sent: ${describeNextLine(this.#state, this.input)}`);
		const number = this.#held.add(line, destination, paste);
		this.#lastHeld = {number, read};
		print(`held back as ${number}: ${safeLine(typed.text)}`);
		if (isFollower) this.#unexplained.add(number);
		else this.#explain(number, action);
	}

	#explain(number: number, action?: string): void {
		const group = this.#held.groups.get(number);
		if (!group) return;
		const name = sharedCommandOf(group.lines[0]!);
		const namesDestination = name === 'msg' || refersToMessage(name);
		const effect = action ?? (group.isUnsure && namesDestination ? 'tries it again' : undefined);
		const advice = adviceOnHeld(number, this.#typedIn(number), this.#here, effect);
		this.#options.print(group.isUnsure && this.#editsLast(number) ? adviceOnEdit(number) : advice);
	}

	#showKept(): void {
		if (this.#hasShownKept) return;
		this.#hasShownKept = true;
		const {print} = this.#options;
		for (const [number, {lines, origin}] of this.#held.groups) {
			if (!origin) continue;
			const {conversation, isUnsure} = this.#typedIn(number);
			const when = `while you wrote to ${describeDestination(conversation, this.input)}`;
			print(`not sent before the window closed, ${isUnsure ? 'and possibly private' : when}:`);
			for (const {text} of lines) print(`held back as ${number}: ${safeLine(text.replace(/^\/\//, '/'))}`);
			if (isUnsure) this.#explain(number);
			else print(adviceOnKept(number, conversation));
		}
	}

	#showFailures(): void {
		const input = this.input;
		for (const {key, state, reason, target, text} of input.client.pending) {
			if (state !== 'failed' || this.#failures.get(key) === reason) continue;
			this.#failures.set(key, reason);
			const destination = describeDestination(target?.room ?? mainRoom, input);
			const {reference} = target ?? {};
			const content = reference ? `/${reference.kind} ${reference.position} ${text}`.trimEnd() : text;
			this.#options.print(`your message: ${reason}`);
			const departed = adviceOnDeparted(target?.room ?? mainRoom, input.client);
			this.#options.print(
				`${departed ?? `/resend ${key} sends it to ${destination}`}, and /cancel ${key} drops it: ${safeLine(content)}`,
			);
		}
	}

	get #waitingTexts(): readonly string[] {
		return this.#waiting
			.filter(line => line.text.trim() !== '' && sharedCommandOf(line) !== 'quit')
			.map(keptTextOf);
	}

	#save(): void {
		const cluster = this.#options.cluster();
		const texts = this.#waitingTexts;
		const waiting = texts.length === 0 ? [] : [{...destinationOf(this.#state), cluster, texts}];
		const lines = [...this.#held.toKept(cluster), ...waiting];
		const content = JSON.stringify(lines);
		if (content !== this.#saved) this.#options.kept.save(lines);
		this.#saved = content;
	}

	#isBusyWith(type: Task): boolean {
		return [...this.#tasks].some(task => task.type === type);
	}

	#track(type: Task, work: Promise<void>): void {
		const task = {type};
		this.#tasks.add(task);
		void work.then(() => {
			this.#tasks.delete(task);
			this.#runSoon();
		});
	}

	/** Repeats a read until it succeeds or the screen is closed. */
	#read(type: 'original' | 'history', read: () => Promise<void>): void {
		const repeat = async () => {
			for (let attempt = 1; this.#phase !== 'closed'; attempt++) {
				try {
					return await read();
				} catch (error) {
					if (!(error instanceof ClientError)) throw error;
					if (attempt === 1 && error.code === 'unanswered')
						this.#options.print('cannot read the chat log yet; your lines are waiting');
					await new Promise(resolve => setTimeout(resolve, retryDelayMs));
				}
			}
		};
		this.#track(type, repeat());
	}
}
