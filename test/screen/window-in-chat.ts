import {setImmediate} from 'node:timers/promises';
import {defaultClientLimits} from '../../source/chat/client/limits.ts';
import {Outbox, type OutboxEntry} from '../../source/chat/client/session/outbox.ts';
import type {Session} from '../../source/chat/client/session/session.ts';
import {ClientStore} from '../../source/chat/client/store/client-store.ts';
import {newNonce} from '../../source/chat/model/protocol/nonce.ts';
import type {UiEvent} from '../../source/screen/ui-events.ts';
import {ManualChat, visiblePart} from '../chat/client/manual-chat.ts';
import {readFrom} from '../support/message-reader.ts';
import {personOf} from '../support/person-of.ts';
import {noon, screenInputOf} from './fixtures.ts';

/**
 * A window of the member alice, with an outbox that outlasts it. The test also decides when its reads are
 * answered.
 */
export abstract class WindowInChat extends ManualChat {
	/** The id of the cluster, which changes in a restore. */
	protected cluster = newNonce();
	/** While this is set, alice's replica tells her of no new messages or names. */
	isLagging = false;
	#reads: Array<() => void> = [];
	#outbox: Outbox | undefined;
	#unsent: readonly OutboxEntry[] = [];

	constructor() {
		super(noon);
	}

	/** The conversation that alice believes she is writing in. */
	abstract get conversation(): string;
	/** The text that she has not entered yet, or undefined if keys would not go to an ordinary message. */
	abstract get draft(): string | undefined;
	/** The texts that are in no message, and that she can still get back. */
	abstract get unsentTexts(): readonly string[];
	/** Whether the screen has shown her that a text was not sent. */
	abstract hasHeldBack(text: string): boolean;
	/** Whether the screen shows her all the people of a private conversation, each name in full. */
	abstract hasNamed(conversation: string): boolean;
	abstract dispatch(event: UiEvent): void;
	abstract close(): void;
	protected abstract openWindow(): void;

	/** Closes the window and opens another, optionally after the chat was restored from a complete backup. */
	reopen(isRestored: boolean): void {
		this.close();
		this.isLagging = false;
		this.#outbox?.close();
		if (isRestored) this.cluster = newNonce();
		this.openWindow();
		this.publishRoster();
	}

	override publishMessages(after?: number): void {
		if (!this.isLagging) super.publishMessages(after);
	}

	override publishRoster(): void {
		if (!this.isLagging) super.publishRoster();
	}

	setOnline(isOnline: boolean): void {
		this.store.setConnection(
			screenInputOf(isOnline ? {} : {connection: {state: 'offline'}}).client.connection,
		);
	}

	/** Answers the waiting reads, and those that follow from them. */
	async answerReads(): Promise<void> {
		while (this.#reads.length > 0) {
			this.#reads.pop()!();
			await setImmediate();
		}
	}

	/** Starts the client of a new window. */
	protected connect(): Session {
		this.#reads = [];
		const read: ClientStore['read'] = async request => {
			await new Promise<void>(resolve => this.#reads.push(resolve));
			return visiblePart(readFrom(this.log, request));
		};
		const store = new ClientStore(read, undefined, {remove: key => outbox.remove(key)});
		store.correspondents.user = personOf('alice');
		const write = (entries: readonly OutboxEntry[]) => {
			this.#unsent = entries;
		};
		const outbox: Outbox = new Outbox(
			{entries: this.#unsent, write},
			{store, limits: defaultClientLimits, newNonce, time: Date.now, reopen: async () => undefined},
		);
		this.#outbox = outbox;
		outbox.onConnected(this.cluster);
		const onRenamed = (nick: string, takenNick: string | null) =>
			this.dispatch({type: 'renamed', nick, takenNick});
		const session = this.startClient(store, {onRenamed}, outbox);
		this.setOnline(true);
		return session;
	}
}

/** Whether a text has all the names of a private conversation, apart from the numbers that renames append. */
export function namesAll(text: string, conversation: string): boolean {
	const wordsOf = (each: string): readonly string[] => each.match(/[a-z_…]+/g) ?? [];
	return wordsOf(conversation).every(name => wordsOf(text).includes(name));
}
