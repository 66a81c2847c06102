import type {ReplicaId, Slot} from '../../consensus/index.ts';
import {validateRequest} from '../protocol/client-codec.ts';
import {describeDenial, isDenial} from '../protocol/event-text.ts';
import type {IndexedResult} from '../protocol/events.ts';
import {clientIdOf, newNonce} from '../protocol/nonce.ts';
import {resultIdOf} from '../state/requests.ts';
import type {ClientRequest, Denial, Destination, EmojiName, MemberChange} from '../state/types.ts';
import type {ClientStore} from './client-store.ts';
import type {Credentials} from './credentials.ts';

/** Result of a message. Each message has exactly one. */
export type SubmitResult = {
	/** Null if the message was never sent. */
	readonly sequence: number | null;
	readonly retries: number;
} & (
	| {readonly status: 'ok'; readonly position: number; readonly slot: Slot}
	/**
	 * `failed`: the message is not in the log. `unknown`: it may be there, once. `denial`: why the log
	 * refused the person, the name or the reference.
	 */
	| {readonly status: 'failed' | 'unknown'; readonly reason: string; readonly denial?: Denial}
);

/** Why a session could not be opened. */
export type OpenFailure = {readonly reason: string; readonly denial?: Denial};

export type SessionOptions = {
	/** If false, the session uses its name without taking ownership of it. For load tests. Default: true. */
	readonly claimsName?: boolean;
	/** That of an earlier session, to continue it; 16 to 128 characters. Without it a random one is created. */
	readonly secret?: string;
	/** To whom it belongs. Default: the user of the client. A gateway has a client for many people. */
	readonly credentials?: Credentials | undefined;
	/**
	 * The name has changed. If `takenNick` belongs to somebody else, the session has taken a similar name that is free;
	 * without this function messages fail instead.
	 */
	readonly onRenamed?: (nick: string, takenNick: string | null) => void;
};

export type SessionClient = {
	/** Sends the request of this session, in one batch with others of the same turn. */
	sendRequest(session: Session): void;
	onClientIdChanged(session: Session, oldClientId: string): void;
	readonly store: ClientStore;
};

type QueuedMessage = {
	/** Null if this entry only opens the session as `nick`, or makes a `change`. */
	readonly text: string | null;
	readonly change?: MemberChange;
	readonly nick?: string;
	readonly target?: Destination | undefined;
	readonly onResult: (result: SubmitResult) => void;
	/** In the store; 0 for an untracked message. */
	readonly key: number;
};

/**
 * A client session with its own sequence numbers, which make retries safe
 * (Raft dissertation, section 6.3). One request is in flight at a time and is
 * repeated with the same sequence until it is answered, so a message is applied
 * at most once. Other messages wait in order.
 *
 * A session is opened through the log before its first message, or with `open`, and
 * again to change the name: the log decides to whom a name belongs.
 * If it is created with the secret of an earlier session, it continues after the
 * last sequence applied there; all messages of the earlier one must have had their
 * results.
 */
export class Session {
	/** Index on the current connection; null if not attached. Set by the client, like the next two. */
	clientIndex: number | null = null;
	/** When the request was first sent to the current replica. */
	sentAt: number | null = null;
	/** When to send the request again after a `busy` result. */
	busyUntil: number | null = null;
	readonly credentials: Credentials | undefined;
	#nick: string;
	/** The name that was wanted, if `#nick` is one like it that may be free. */
	#takenNick: string | null = null;
	#secret: string;
	#client: string;
	readonly #claimsName: boolean;
	readonly #onRenamed: SessionOptions['onRenamed'];
	readonly #sessionClient: SessionClient;
	/** Waiting messages, from `#nextIndex` on. */
	#queue: QueuedMessage[] = [];
	#nextIndex = 0;
	#current: QueuedMessage | null = null;
	/** The request in flight: the current message, or the opening of the session before it. */
	#request: ClientRequest | null = null;
	#requestAttempts = 0;
	#messageAttempts = 0;
	/** The slot of the last result, and the one after which the request was sent first: it can only be in a later one. */
	#lastSlot: Slot = 0;
	#requestedAfter: Slot = 0;
	#busyCount = 0;
	#session: Slot = 0;
	/** The name that the session was opened with. */
	#sessionNick = '';
	#sequence = 0;
	#endReason: string | null = null;

	constructor(
		sessionClient: SessionClient,
		nick: string,
		{secret = newNonce(), claimsName = true, credentials, onRenamed}: SessionOptions = {},
	) {
		this.credentials = credentials;
		this.#onRenamed = onRenamed;
		this.#sessionClient = sessionClient;
		this.#nick = nick;
		this.#claimsName = claimsName;
		this.#secret = secret;
		this.#client = clientIdOf(secret);
	}

	/** The name of later messages. */
	get nick(): string {
		return this.#nick;
	}

	get secret(): string {
		return this.#secret;
	}

	/** Id of this client in the log: the hash of the secret. */
	get client(): string {
		return this.#client;
	}

	/**
	 * Opens the session now, under this name, so that the first message takes the next slot. Resolves when it is open, or
	 * with the reason why it is not; then the name has not changed. For clients that will write: the cluster keeps
	 * a limited number of sessions.
	 */
	open(nick?: string): Promise<OpenFailure | undefined> {
		return this.#enqueueSessionless(nick === undefined ? {} : {nick});
	}

	/** Makes an administrative change; see `Client.changeMembers`. */
	change(change: MemberChange): Promise<OpenFailure | undefined> {
		return this.#enqueueSessionless({change});
	}

	#enqueueSessionless(entry: Pick<QueuedMessage, 'nick' | 'change'>): Promise<OpenFailure | undefined> {
		return new Promise(resolve => {
			const onResult = (result: SubmitResult) => resolve(result.status === 'ok' ? undefined : result);
			this.#enqueue({...entry, text: null, onResult, key: 0});
		});
	}

	/** Submits a message that the store shows as pending. `target`: see `targetOf` and `replyTo`. Default: #main. */
	submit(text: string, target?: Destination): Promise<SubmitResult> {
		return new Promise(onResult => {
			const key = this.#sessionClient.store.addPending(this.client, this.nick, text, target);
			this.#enqueue({text, onResult, key, target});
		});
	}

	/** Replies to the message at `position`, in its room or private conversation. */
	reply(position: number, text: string): Promise<SubmitResult> {
		return this.submit(text, {reference: {kind: 'reply', position}});
	}

	/** Replaces the text of a recent message of this person. */
	edit(position: number, text: string): Promise<SubmitResult> {
		return this.submit(text, {reference: {kind: 'edit', position}});
	}

	/** Removes a recent message of this person, with all its edits, from the logs of all replicas. */
	delete(position: number): Promise<SubmitResult> {
		return this.submit('', {reference: {kind: 'delete', position}});
	}

	/** Adds a reaction to a recent message, or takes it back if this person has added it before. */
	react(position: number, emoji: EmojiName): Promise<SubmitResult> {
		return this.submit('', {reference: {kind: 'react', position, emoji}});
	}

	/** Submits a message that the store does not show. `onResult` is called once, after this returns. */
	submitUntracked(text: string, onResult: (result: SubmitResult) => void, target?: Destination): void {
		this.#enqueue({text, onResult, key: 0, target});
	}

	/** Withdraws a message that was not sent yet; returns whether it could. */
	withdraw(key: number): boolean {
		const result = {sequence: null, retries: 0, status: 'failed', reason: 'withdrawn'} as const;
		if (this.#current?.key === key) {
			if (this.#messageAttempts > 0) return false;
			this.#complete(result);
			return true;
		}

		const index = this.#queue.findIndex((message, at) => at >= this.#nextIndex && message.key === key);
		if (index === -1) return false;
		const [message] = this.#queue.splice(index, 1);
		this.#deliver(message!, result);
		return true;
	}

	/** The request to send, and to repeat until it is answered. */
	get request(): ClientRequest | null {
		return this.#request;
	}

	get hasPendingRequest(): boolean {
		return this.#request !== null;
	}

	get hasPendingMessage(): boolean {
		if (this.#current === null) return false;
		const isWaiting = this.#nextIndex < this.#queue.length;
		return this.#current.text !== null || isWaiting || this.#current.change !== undefined;
	}

	get busyCount(): number {
		return this.#busyCount;
	}

	/** Records that the request was sent; returns whether it was a retry. */
	onSent(replica: ReplicaId): boolean {
		if (this.#requestAttempts++ === 0)
			this.#requestedAfter = Math.max(this.#lastSlot, this.#sessionClient.store.appliedSlot);
		if (this.#current !== null && this.#request?.type === 'message') {
			this.#messageAttempts++;
			if (this.#current.key > 0)
				this.#sessionClient.store.markSent(this.#current.key, this.#request, replica);
		}

		return this.#requestAttempts > 1;
	}

	/** Results of other requests are late duplicates, and are ignored. */
	onResult(result: IndexedResult): void {
		const request = this.#request;
		if (request === null) return;
		if (result.status === 'opened') {
			// The result of an earlier opening may name a session that has expired.
			if (request.type === 'message' || result.nonce !== request.nonce) return;
			if (request.type === 'openSession') this.#onOpened(request.nick, result.session, result.sequence);
			else this.#complete(openedResult);
			return;
		}

		if (result.status === 'denied') {
			const {denial, nonce} = result;
			if (request.type === 'message' || nonce !== request.nonce) return;
			if (denial === 'nameTaken' && this.#onRenamed && request.nick === this.#nick) {
				this.#takenNick ??= this.#nick;
				this.#nick = similarNick(this.#nick);
				this.#startRequest();
				return;
			}

			this.#complete({...this.#attemptInfo(), status: 'failed', reason: describeDenial(denial), denial});
			return;
		}

		const {session, sequence} = resultIdOf(request);
		if (result.session !== session || result.sequence !== sequence) return;
		switch (result.status) {
			case 'ok': {
				if (sequence === 0) return;
				this.#sequence = sequence;
				this.#lastSlot = result.slot;
				const {retries} = this.#attemptInfo();
				this.#complete({sequence, retries, status: 'ok', position: result.position, slot: result.slot});
				break;
			}
			case 'declined': {
				const {denial} = result;
				this.#sequence = sequence;
				this.#complete({...this.#attemptInfo(), status: 'failed', reason: describeDenial(denial), denial});
				break;
			}
			case 'busy':
				this.#busyCount++;
				return;
			case 'refused':
				this.#onInvalid(sequence, result.reason);
				break;
			case 'expired': {
				const facts = this.#attemptInfo();
				this.#replaceClientId();
				if (result.unknownThrough <= this.#requestedAfter) {
					// It was not applied, and never will be.
					this.#startRequest();
					break;
				}

				const reason = 'the session expired: the message may or may not be in the log';
				this.#complete({...facts, status: 'unknown', reason});
				break;
			}
			case 'gap':
				// Opening the session again returns its last sequence.
				this.#session = 0;
				this.#sequence = 0;
				this.#complete({
					...this.#attemptInfo(),
					status: 'failed',
					reason: `sequence ${sequence} is not the next one of the session; send the message again`,
				});
				break;
		}
	}

	/** Ends all messages as unknown or failed. */
	close(reason: string): void {
		this.#endReason = reason;
		const messages = [this.#current, ...this.#queue.slice(this.#nextIndex)];
		const facts = this.#attemptInfo();
		this.#request = null;
		this.#current = null;
		this.#queue = [];
		this.#nextIndex = 0;
		for (const each of messages) {
			if (each === null) continue;
			const isUnknown = each === messages[0] && facts.sequence !== null;
			if (isUnknown) this.#deliver(each, {...facts, status: 'unknown', reason});
			else
				this.#deliver(each, {
					sequence: null,
					retries: 0,
					status: 'failed',
					reason: 'the message was never sent',
				});
		}
	}

	#enqueue(message: QueuedMessage): void {
		const {nick = this.nick, text, key, target} = message;
		// Session and sequence will be valid, so nick and text can be checked now.
		const error =
			this.#endReason ??
			validateRequest({
				type: 'message',
				client: this.client,
				session: 1,
				sequence: 1,
				nick,
				text: text ?? '-',
				target,
			});
		if (error !== undefined) {
			if (key > 0) this.#sessionClient.store.complete(key, {state: 'failed', reason: error});
			const result: SubmitResult = {sequence: null, retries: 0, status: 'failed', reason: error};
			queueMicrotask(() => message.onResult(result));
			return;
		}

		if (this.#current !== null) {
			this.#queue.push(message);
			return;
		}

		this.#current = message;
		// If the session is being opened, the message follows.
		if (this.#request === null) this.#startRequest();
	}

	/** Sends the current message, or first the opening of the session. */
	#startRequest(): void {
		const {nick = this.nick, text, target, change} = this.#current!;
		const {client} = this;
		this.#requestAttempts = 0;
		this.#messageAttempts = 0;
		this.#busyCount = 0;
		if (change) {
			// A change ends the client's session in the log.
			this.#session = 0;
			this.#request = {...change, client, nonce: newNonce(), nick};
		} else if (this.#session === 0 || this.#sessionNick !== nick) {
			this.#request = {type: 'openSession', client, nonce: newNonce(), nick, claimsName: this.#claimsName};
		} else if (text === null) {
			this.#complete(openedResult);
			return;
		} else {
			const sequence = this.#sequence + 1;
			this.#request = {type: 'message', client, session: this.#session, sequence, nick, text, target};
		}

		this.#sessionClient.sendRequest(this);
	}

	#onInvalid(sequence: number, text: string): void {
		const refusal = isDenial(text) ? {reason: describeDenial(text), denial: text} : {reason: text};
		// The sequence was not used: the next message gets it.
		if (this.#messageAttempts <= 1) this.#complete({...this.#attemptInfo(), status: 'failed', ...refusal});
		else {
			// Another replica may have accepted the message, so its sequence must not be used again.
			// If none has, the next result is `gap`.
			this.#sequence = sequence;
			this.#complete({...this.#attemptInfo(), status: 'unknown', ...refusal});
		}
	}

	/**
	 * Sequences begin at 1 in a new session. With the old client id, two
	 * messages would have the same client and sequence.
	 */
	#replaceClientId(): void {
		const oldClientId = this.#client;
		this.#secret = newNonce();
		this.#client = clientIdOf(this.#secret);
		this.#session = 0;
		this.#sequence = 0;
		this.#sessionClient.onClientIdChanged(this, oldClientId);
	}

	#onOpened(nick: string, session: Slot, sequence: number): void {
		if (sequence < this.#sequence) {
			// The session before was evicted, so the numbers would begin again.
			this.#replaceClientId();
			this.#startRequest();
			return;
		}

		this.#session = session;
		this.#lastSlot = session;
		this.#sessionNick = nick;
		this.#sequence = sequence;
		if (nick !== this.#nick || this.#takenNick !== null) this.#onRenamed?.(nick, this.#takenNick);
		this.#takenNick = null;
		this.#nick = nick;
		this.#startRequest();
	}

	#complete(result: SubmitResult): void {
		const message = this.#current;
		const next = this.#queue[this.#nextIndex];
		this.#request = null;
		if (message === null) return;
		this.#current = null;
		this.#messageAttempts = 0;
		if (next !== undefined) {
			this.#current = next;
			this.#nextIndex++;
			if (this.#nextIndex === this.#queue.length) {
				this.#queue = [];
				this.#nextIndex = 0;
			}

			this.#startRequest();
		}

		this.#deliver(message, result);
	}

	#deliver({key, onResult}: QueuedMessage, result: SubmitResult): void {
		if (key > 0) {
			const {store} = this.#sessionClient;
			if (result.status === 'ok')
				store.complete(key, {state: 'decided', position: result.position, slot: result.slot});
			else
				store.complete(key, {state: 'failed', reason: result.reason, isUnknown: result.status === 'unknown'});
		}

		onResult(result);
	}

	#attemptInfo(): {sequence: number | null; retries: number} {
		const sequence =
			this.#messageAttempts > 0 && this.#request?.type === 'message' ? this.#request.sequence : null;
		return {sequence, retries: Math.max(0, this.#messageAttempts - 1)};
	}
}

/** There is no message, so it has no position. */
const openedResult: SubmitResult = {status: 'ok', sequence: null, retries: 0, position: 0, slot: 0};

/** The name to try when one is taken: `alice`, `alice2`, `alice3`… */
function similarNick(nick: string): string {
	const [, stem = '', number = ''] = /^(.*?)(\d*)$/u.exec(nick) ?? [];
	const next = `${Number(number || 1) + 1}`;
	return `${Array.from(stem)
		.slice(0, maxNickLength - next.length)
		.join('')}${next}`;
}

/** See `nickPattern`. */
const maxNickLength = 16;
