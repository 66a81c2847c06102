import type {Effect} from '../../source/screen/effects.ts';
import {Draft, type TypedLine} from '../../source/screen/line-mode/draft.ts';
import type {KeptLines} from '../../source/screen/line-mode/held-lines.ts';
import {LineScreen} from '../../source/screen/line-mode/line-screen.ts';
import type {UiEvent} from '../../source/screen/ui-events.ts';
import {visiblePart} from '../chat/client/manual-chat.ts';
import {screenInputOf} from './fixtures.ts';
import {namesAll, WindowInChat} from './window-in-chat.ts';

/** Line mode for the member alice, with the real draft in place of a terminal. */
export class LineModeInChat extends WindowInChat {
	screen!: LineScreen;
	readonly output: string[] = [];
	readonly #onEffect: (effect: Effect) => void;
	/** The conversations of the printed messages. */
	readonly #printedIn: string[] = [];
	readonly #draft = new Draft();
	#kept: readonly KeptLines[] = [];
	/** The conversation that the lines which have not run yet will lead to. */
	#expected: string | undefined;
	#isWaiting = false;

	constructor(onEffect: (effect: Effect) => void) {
		super();
		this.#onEffect = onEffect;
		this.openWindow();
	}

	get conversation(): string {
		return this.#expected ?? this.screen.state.conversation;
	}

	get draft(): string {
		return this.#draft.echo;
	}

	get unsentTexts(): readonly string[] {
		return this.#kept.flatMap(({texts}) => texts);
	}

	hasHeldBack(text: string): boolean {
		return this.output.some(line => line.startsWith('held back') && line.includes(text));
	}

	/**
	 * A reply to a pair goes to the author of the message that she has picked, which need not have been
	 * printed.
	 */
	hasNamed(conversation: string): boolean {
		const opened = this.output.flatMap(line => /^writing to (.*), privately/.exec(line)?.[1] ?? []);
		const isSame = (names: string) => namesAll(names, conversation) && namesAll(conversation, names);
		return !conversation.includes(',') || [...opened, ...this.#printedIn].some(isSame);
	}

	override publishMessages(after = this.store.receivedPosition): void {
		if (!this.isLagging)
			this.screen.onMessages(visiblePart({after, end: 0, messages: this.log.slice(after)}).messages);
		super.publishMessages(after);
	}

	dispatch(event: UiEvent): void {
		if (event.type === 'ambiguousInput') for (const each of event.events) this.dispatch(each);
		else if (event.type !== 'key' && event.type !== 'paste') this.screen.dispatch(event);
		else {
			const {line} = this.#draft.edit(event);
			// Only `reopen` ends the window.
			if (line && line.text !== '/quit') this.#enter(line);
		}
	}

	close(): void {
		const {line} = this.#draft;
		if (line) this.screen.enter(line);
		this.#draft.clear();
		this.screen.close();
	}

	protected openWindow(): void {
		const session = this.connect();
		const {cluster} = this;
		const {monitor, info} = screenInputOf({info: {isMember: true}});
		const onWaiting = (isWaiting: boolean) => {
			this.#isWaiting = isWaiting;
			if (!isWaiting) this.#expected = undefined;
		};
		const save = (lines: readonly KeptLines[]) => {
			this.#kept = lines;
		};
		onWaiting(false);
		this.screen = new LineScreen({
			store: this.store,
			session,
			monitor,
			info,
			now: Date.now,
			cluster: () => cluster,
			kept: {lines: this.#kept, save},
			print: line => this.output.push(line),
			printMessages: messages => this.#printedIn.push(...messages.map(({room}) => room)),
			printListing: async () => {},
			onEffect: this.#onEffect,
			onWaiting,
		});
		void session.open();
		this.applyRequests('alice');
		this.screen.open();
	}

	#enter(line: TypedLine): void {
		const [, command, nick] =
			/^\/(msg (\w+(?:,\w+)*)(?!\S)|join|part|send|invite)/.exec(line.hasStrayKey ? '' : line.text) ?? [];
		if (command) this.#expected = nick ? `@${nick}` : '#anywhere';
		this.screen.enter(line);
		queueMicrotask(() => {
			if (!this.#isWaiting) this.#expected = undefined;
		});
	}
}
