import {assert, type ReplicaId, type Slot} from '../../../consensus/index.ts';
import type {Credentials} from '../../model/people/credentials.ts';
import {validateRequest} from '../../model/protocol/client-codec.ts';
import {groupsNeedOptIn} from '../../model/protocol/event-text.ts';
import type {IndexedResult} from '../../model/protocol/events.ts';
import {validateNick} from '../../model/protocol/nick-validation.ts';
import {sessionIdOf} from '../../model/protocol/nonce.ts';
import {namesSeveral} from '../../model/state/group-names.ts';
import {resultIdOf} from '../../model/state/requests.ts';
import type {
	AdminChange,
	ClientRequest,
	Destination,
	DeviceChange,
	EmojiName,
} from '../../model/state/types.ts';
import {CredentialFinder} from '../../model/text/invitations.ts';
import type {ClientError, ClientErrorCode} from '../client-error.ts';
import type {ClientStore} from '../store/client-store.ts';
import type {Outbox} from './outbox.ts';
import {SessionNick} from './session-nick.ts';
import {
	keyOf,
	type MessageOperation,
	notify,
	requestedNick,
	type SessionOperation,
	unsentResult,
} from './session-operations.ts';
import {SessionRecipients} from './session-recipients.ts';
import {failureOfRefusal, type OpenFailure, type SubmitResult, unsent} from './session-results.ts';

export type SessionOptions = {
	/** If false, the name is only a label, and the session can write only to #load. Default: true. */
	readonly claimsName?: boolean;
	/** The secret of an earlier session to resume, 16 to 128 characters. Default: a random one. */
	readonly secret?: string;
	/** The session's owner, for gateways that serve many users with one client. Default: the client's user. */
	readonly credentials?: Credentials | undefined;
	/**
	 * Called when the nick changes. If `takenNick` is set, that name belonged to another user and the session
	 * picked a similar one. Without this callback, messages under a taken name fail instead.
	 */
	readonly onRenamed?: (nick: string, takenNick: string | null) => void;
};

/** The client's services for a session, which has no clock, socket or randomness of its own. */
export type SessionClient = {
	/** Returns 32 hex digits that never repeat and cannot be guessed, for use as a secret or a nonce. */
	newNonce(): string;
	/** Sends the session's request, batched with the others of this event loop turn. */
	sendRequest(session: Session): void;
	onSessionIdChanged(session: Session, oldSessionId: string): void;
	/** Returns the id of the session's person, if it is known. */
	personOf?(session: Session): string | undefined;
	/**
	 * Resolves once the store's `correspondents` knows whom each of these nicks stands for to the session's
	 * person. Rejects with a ClientError. Without it, a session goes by the messages that the client happens to
	 * have received.
	 */
	readonly readCorrespondents?:
		| ((session: Session, names: readonly string[]) => Promise<unknown>)
		| undefined;
	/** The secret word of the client's own key. */
	readonly word?: string;
	/** See `ClientOptions.withGroups`. */
	readonly withGroups?: boolean | undefined;
	readonly store: ClientStore;
	readonly outbox?: Outbox | undefined;
};

/**
 * A client session, whose sequence numbers make retries idempotent (Raft dissertation, section 6.3). One
 * request is in flight at a time and is retried with the same sequence number until it is answered, so each
 * message is applied at most once. Further messages are queued in order.
 *
 * A session is opened through the log, either by `open` or before its first message. It is reopened to change
 * the nick, because the log decides who owns a name. A session created with an earlier session's secret
 * resumes after that session's last applied sequence number; all of its messages must have completed first.
 *
 * An operation waits in `#queue`, becomes `#current`, and is served by one `#request` after another until it
 * has its result. Between calls:
 *
 * - `#request` is set exactly if `#current` is, unless that waits for `readCorrespondents`. Operations are
 *   queued only behind a current one. They are therefore sent in order, and the client need only retry
 *   `#request`.
 * - A message in flight carries `#session` and `#sequence + 1`, which distinguish its result from a late
 *   result of an earlier message.
 * - If `#session` is 0, the session must be opened before its next message. That is the case at first, after
 *   an expiry, after `fail` has ended an operation, after a `change`, and whenever it is unclear which
 *   sequence numbers the log has used. The result of the opening reports the last one used.
 * - Once `#end` is set, there is no current operation, and every new one fails.
 */
export class Session {
	readonly credentials: Credentials | undefined;
	readonly #nick: SessionNick;
	#secret: string;
	#id: string;
	readonly #claimsName: boolean;
	readonly #onRenamed: SessionOptions['onRenamed'];
	readonly #sessionClient: SessionClient;
	readonly #recipients: SessionRecipients;
	readonly #credentialFinder = new CredentialFinder();
	/** The queued operations, starting at `#nextIndex`. */
	#queue: SessionOperation[] = [];
	#nextIndex = 0;
	#current: SessionOperation | null = null;
	/** The request in flight: the current message, or the session opening that precedes it. */
	#request: ClientRequest | null = null;
	/** How often `#request` has been sent. */
	#requestAttempts = 0;
	/** How often the current message has been sent, under any sequence number. */
	#messageAttempts = 0;
	/** The slot of the last result. */
	#lastSlot: Slot = 0;
	/** A slot that is known to precede the decision of the current request. */
	#requestedAfter: Slot = 0;
	/** How many `busy` results the current request has had. */
	#busyCount = 0;
	/** The slot that opened the session, or 0 if it must be opened. */
	#session: Slot = 0;
	/** The nick that the session was opened with. */
	#sessionNick = '';
	/** The last sequence number that the session has used. */
	#sequence = 0;
	/** Why the session is closed, or null while it is not. */
	#end: OpenFailure | null = null;

	constructor(
		sessionClient: SessionClient,
		nick: string,
		{secret = sessionClient.newNonce(), claimsName = true, credentials, onRenamed}: SessionOptions = {},
	) {
		this.credentials = credentials;
		this.#onRenamed = onRenamed;
		this.#sessionClient = sessionClient;
		this.#recipients = new SessionRecipients(sessionClient, () => this.#user);
		this.#nick = new SessionNick(nick);
		this.#claimsName = claimsName;
		this.#secret = secret;
		this.#id = sessionIdOf(secret);
	}

	/** The nick under which future messages are sent. */
	get nick(): string {
		return this.#nick.current;
	}

	get secret(): string {
		return this.#secret;
	}

	/** The session id, a hash of the secret. The wire and the log call it `client`. */
	get id(): string {
		return this.#id;
	}

	/** The slot that opened the session, and the last sequence number that it has used. */
	get progress(): {readonly slot: Slot; readonly sequence: number} {
		return {slot: this.#session, sequence: this.#sequence};
	}

	/**
	 * Opens the session now, optionally under another of the person's names, so that the first message needs no
	 * extra round trip.
	 * Resolves with undefined on success, or with the failure, in which case the nick is unchanged. Call it
	 * only if the client will write, because the cluster keeps a limited number of sessions.
	 */
	open(nick?: string): Promise<OpenFailure | undefined> {
		return new Promise(onDone => this.#enqueue({type: 'open', nick, onDone}));
	}

	/**
	 * Changes the person's nick for everyone and on all of their devices, and sends future messages under it.
	 * Resolves like `open`. A rename that ends with `closed` or `denied` may still have taken effect.
	 */
	rename(nick: string): Promise<OpenFailure | undefined> {
		return new Promise(onDone => this.#enqueue({type: 'rename', nick, onDone}));
	}

	/** Sends future messages under `nick`, which the person has after `slot`, unless a later nick is known. */
	adopt(nick: string, slot: Slot): void {
		if (!this.#nick.adopt(nick, slot)) return;
		if (this.#request?.type === 'openSession' && this.#requestAttempts === 0) this.#startRequest();
		this.#onRenamed?.(nick, null);
	}

	/** Makes an administrative change, or changes the person's devices; see `Client.administer`. */
	change(change: AdminChange | DeviceChange): Promise<OpenFailure | undefined> {
		return new Promise(onDone => this.#enqueue({type: 'change', change, onDone}));
	}

	/** Submits a message, which the store shows as pending. `target` defaults to #main; see `targetOf`. */
	submit(text: string, target?: Destination): Promise<SubmitResult> {
		return new Promise(onResult => {
			const key = this.#sessionClient.store.pending.add(this.id, this.nick, text, target);
			const addressed = this.#recipients.address(text, target);
			this.#sessionClient.outbox?.add(key, {nick: this.nick, text, target: addressed});
			this.#enqueue({type: 'message', text, onResult, key, requestedTarget: target, target: addressed});
		});
	}

	/** Replies to the message at `position`, in its room or private conversation. */
	reply(position: number, text: string): Promise<SubmitResult> {
		return this.submit(text, {reference: {kind: 'reply', position}});
	}

	/** Replaces the text of one of this user's messages. */
	edit(position: number, text: string): Promise<SubmitResult> {
		return this.submit(text, {reference: {kind: 'edit', position}});
	}

	/** Deletes one of this user's messages, including its edits, from all replicas' logs. */
	delete(position: number): Promise<SubmitResult> {
		return this.submit('', {reference: {kind: 'delete', position}});
	}

	/** Adds a reaction to a message, or removes it if this user has already added it. */
	react(position: number, emoji: EmojiName): Promise<SubmitResult> {
		return this.submit('', {reference: {kind: 'react', position, emoji}});
	}

	/** Submits a message without tracking it in the store. `onResult` is called once, asynchronously. */
	submitUntracked(text: string, onResult: (result: SubmitResult) => void, target?: Destination): void {
		this.#enqueue({
			type: 'message',
			text,
			onResult,
			key: undefined,
			requestedTarget: target,
			target: this.#recipients.address(text, target),
		});
	}

	/** The id of this session's person. Messages can be submitted before a replica has confirmed it. */
	get #user(): string | undefined {
		const lastKnown = this.credentials ? undefined : this.#sessionClient.store.correspondents.user;
		return this.#sessionClient.personOf?.(this) ?? lastKnown;
	}

	/**
	 * Delays the session's first message that goes by a name alone, until the client knows whom that has stood
	 * for. Returns whether the message waits.
	 */
	#awaitCorrespondents(operation: MessageOperation): boolean {
		const {readCorrespondents} = this.#sessionClient;
		if (!readCorrespondents) return false;
		const names = this.#recipients.unknownNames(operation);
		if (names.length === 0) return false;
		this.#request = null;
		readCorrespondents(this, names).then(
			() => {
				if (this.#current !== operation) return;
				this.#recipients.learn(names, [operation, ...this.#queue.slice(this.#nextIndex)]);
				this.#startRequest();
			},
			({code, message: reason}: ClientError) => {
				if (this.#current === operation) this.#complete({...unsent, code, reason});
			},
		);
		return true;
	}

	/** Withdraws a message that has not been sent yet. Returns whether it was withdrawn. */
	withdraw(key: number): boolean {
		const result = {...unsent, code: 'withdrawn', reason: 'withdrawn'} as const;
		if (keyOf(this.#current) === key) {
			if (this.#messageAttempts > 0) return false;
			this.#complete(result);
			return true;
		}

		const index = this.#queue.findIndex((message, at) => at >= this.#nextIndex && keyOf(message) === key);
		if (index === -1) return false;
		const [message] = this.#queue.splice(index, 1);
		this.#deliver(message!, result);
		return true;
	}

	/** The request in flight, which the client retries until it is answered. */
	get request(): ClientRequest | null {
		return this.#request;
	}

	get hasPendingRequest(): boolean {
		return this.#request !== null;
	}

	get hasPendingMessage(): boolean {
		if (this.#current === null) return false;
		const isWaiting = this.#nextIndex < this.#queue.length;
		return this.#current.type === 'message' || this.#current.type === 'change' || isWaiting;
	}

	/** True if a message has been sent and awaits its result, and no operation is queued behind it. */
	get isLastMessageInFlight(): boolean {
		const isSent = this.#request?.type === 'message' && this.#requestAttempts > 0;
		return isSent && this.#nextIndex === this.#queue.length;
	}

	get busyCount(): number {
		return this.#busyCount;
	}

	/** Records that the request is about to be sent, and returns whether this is a retry. */
	onSent(replica: ReplicaId): boolean {
		if (this.#requestAttempts++ === 0)
			this.#requestedAfter = Math.max(this.#lastSlot, this.#sessionClient.store.appliedSlot);
		if (this.#request?.type === 'message') {
			this.#messageAttempts++;
			const key = keyOf(this.#current);
			if (key !== undefined) this.#sessionClient.store.pending.markSent(key, this.#request, replica);
			if (key !== undefined && this.#messageAttempts === 1)
				this.#sessionClient.outbox?.onSending(key, this.#secret, this.#request.sequence);
		}

		return this.#requestAttempts > 1;
	}

	/** Handles a result. Results for any request but the current one are late duplicates, and are ignored. */
	onResult(result: IndexedResult): void {
		const request = this.#request;
		if (request === null) return;
		if (result.status === 'opened') {
			// Match the nonce, because a late result of an earlier opening may refer to an expired session.
			if (request.type === 'message' || result.nonce !== request.nonce) return;
			if (request.type === 'openSession') this.#onOpened(request.nick, result.session, result.sequence);
			else this.#completeControl();
			return;
		}

		if (result.status === 'denied') {
			const {denial, nonce} = result;
			if (request.type === 'message' || nonce !== request.nonce) return;
			if (denial === 'nameTaken' && this.#onRenamed && requestedNick(this.#current!) === undefined) {
				this.#nick.trySimilar();
				this.#startRequest();
				return;
			}

			this.#complete({...this.#attemptInfo(), status: 'failed', ...failureOfRefusal(denial)});
			return;
		}

		const {session, sequence} = resultIdOf(request);
		if (result.session !== session || result.sequence !== sequence) return;
		switch (result.status) {
			case 'ok': {
				if (sequence === 0) return;
				assert(sequence === this.#sequence + 1, 'sequence numbers are consecutive');
				this.#sequence = sequence;
				this.#lastSlot = result.slot;
				if (this.#current?.type === 'message')
					this.#recipients.followNewOwner(this.#current, result.position, () =>
						this.#queue.slice(this.#nextIndex),
					);
				const {retries} = this.#attemptInfo();
				this.#complete({sequence, retries, status: 'ok', position: result.position, slot: result.slot});
				break;
			}
			case 'declined': {
				const {denial} = result;
				this.#sequence = sequence;
				const failure = failureOfRefusal(denial, result.name);
				// The log treats a group's message as unknown to a sender who may not write there.
				const mayBeGroup = denial === 'messageUnknown' && !this.#sessionClient.withGroups;
				const reason = mayBeGroup
					? `${failure.reason}, or it is in a group: ${groupsNeedOptIn}`
					: failure.reason;
				this.#complete({...this.#attemptInfo(), status: 'failed', ...failure, reason});
				break;
			}
			case 'busy':
				this.#busyCount++;
				return;
			case 'refused':
				this.#onInvalid(sequence, failureOfRefusal(result.reason, result.name));
				break;
			case 'expired': {
				const facts = this.#attemptInfo();
				this.#replaceSessionId();
				if (result.unknownThrough <= this.#requestedAfter) {
					// The request was not applied and never will be, so it is safe to resend.
					this.#startRequest();
					break;
				}

				const reason = 'the session expired: the message may or may not be in the chat';
				this.#complete({...facts, status: 'unknown', code: 'sessionLost', reason});
				break;
			}
			case 'unrecognized':
				// Reopening the session tells whether the sequence number was used.
				this.#session = 0;
				this.#complete({
					...this.#attemptInfo(),
					code: 'sessionLost',
					status: 'unknown',
					reason: 'this version does not know the result that the replica sent: upgrade paxos-chat',
				});
				break;
			case 'gap':
				// The missing message may still arrive, followed by a late copy of this one. Reopening the session
				// before the next message rules that out from then on.
				this.#session = 0;
				this.#complete({
					...this.#attemptInfo(),
					code: 'sessionLost',
					status: 'unknown',
					reason: 'the message arrived out of order: it may or may not be in the chat',
				});
				break;
		}
	}

	/**
	 * Ends every waiting operation with `failure`. A message in flight becomes `unknown`, so, as after a gap,
	 * the session is reopened before the next one.
	 */
	fail(failure: OpenFailure): void {
		const current = this.#current;
		if (current === null) return;
		const operations = [current, ...this.#queue.slice(this.#nextIndex)];
		const facts = this.#attemptInfo();
		// Reset first, because a callback may submit another message.
		this.#session = 0;
		this.#request = null;
		this.#current = null;
		this.#queue = [];
		this.#nextIndex = 0;
		for (const each of operations) {
			if (each === current && facts.sequence !== null)
				this.#deliver(each, {...facts, status: 'unknown', ...failure});
			else this.#deliver(each, unsentResult(each, failure));
		}
	}

	/** Fails the waiting operations and all future ones. */
	close(reason: string, code: ClientErrorCode = 'closed'): void {
		this.#end = {code, reason};
		this.fail(this.#end);
	}

	#enqueue(operation: SessionOperation): void {
		const reason = this.#end?.reason ?? this.#validate(operation);
		if (reason !== undefined) {
			const result = unsentResult(operation, {code: this.#end?.code ?? 'invalid', reason});
			this.#record(operation, result);
			queueMicrotask(() => notify(operation, result));
		} else if (this.#current === null) {
			assert(
				this.#request === null && this.#nextIndex === this.#queue.length,
				'no operation overtakes another',
			);
			this.#current = operation;
			this.#startRequest();
		} else this.#queue.push(operation);
	}

	/** Returns why the operation must not be sent, or undefined. */
	#validate(operation: SessionOperation): string | undefined {
		if (operation.type !== 'message') return validateNick(requestedNick(operation) ?? this.nick);
		const {text, target} = operation;
		if (namesSeveral(target?.room) && !this.#sessionClient.withGroups) return groupsNeedOptIn;
		const leak = this.#leakOf(operation);
		if (leak !== undefined) return leak;
		// The session and the sequence number are placeholders.
		return validateRequest({
			type: 'message',
			client: this.id,
			session: 1,
			sequence: 1,
			nick: this.nick,
			text,
			target,
		});
	}

	/** Returns why a message would give a credential away, or undefined. */
	#leakOf({text, target}: MessageOperation): string | undefined {
		const {store, word: ownWord} = this.#sessionClient;
		// The log declines a reference whose original is not in the room that it names.
		const isPrivate = Boolean(
			target?.room?.startsWith('@') || (target?.reference && store.isPrivateAt(target.reference.position)),
		);
		const refusal = this.#credentialFinder.check(text, isPrivate);
		if (refusal !== undefined || isPrivate) return refusal;
		const word = this.credentials?.identity.word ?? ownWord;
		return word && text.includes(word)
			? 'the text contains your key, with which any reader could act as you: remove it'
			: undefined;
	}

	/** Sends the next request of the current operation, opening the session first if necessary. */
	#startRequest(): void {
		const operation = this.#current;
		assert(operation !== null && this.#end === null, 'a request serves an operation of an open session');
		const nick = requestedNick(operation) ?? this.nick;
		const isRename = operation.type === 'rename';
		const client = this.id;
		this.#requestAttempts = 0;
		this.#messageAttempts = 0;
		this.#busyCount = 0;
		if (operation.type === 'change') {
			// Applying an administrative change closes the session, so it must be reopened afterwards.
			this.#session = 0;
			this.#request = {...operation.change, client, nonce: this.#sessionClient.newNonce(), nick};
		} else if (this.#session === 0 || this.#sessionNick !== nick || isRename) {
			const nonce = this.#sessionClient.newNonce();
			const request = {type: 'openSession', client, nonce, nick, claimsName: this.#claimsName} as const;
			this.#request = isRename ? {...request, intent: 'rename'} : request;
		} else if (operation.type === 'open') {
			this.#completeControl();
			return;
		} else {
			if (this.#awaitCorrespondents(operation)) return;
			const {text, target} = operation;
			const sequence = this.#sequence + 1;
			this.#request = {type: 'message', client, session: this.#session, sequence, nick, text, target};
		}

		this.#sessionClient.sendRequest(this);
	}

	#onInvalid(sequence: number, refusal: OpenFailure): void {
		// The sequence number was not consumed, so the next message reuses it.
		if (this.#messageAttempts <= 1) this.#complete({...this.#attemptInfo(), status: 'failed', ...refusal});
		else {
			// Another replica may have accepted the message, so its sequence number must not be reused. If none
			// did, the next message would leave a gap, so reopen the session first.
			this.#session = 0;
			this.#sequence = sequence;
			this.#complete({...this.#attemptInfo(), status: 'unknown', ...refusal});
		}
	}

	/**
	 * Switches to a new session id. Sequence numbers restart at 1 after an expiry, so keeping the old id would
	 * give two messages the same session id and sequence number.
	 */
	#replaceSessionId(): void {
		const oldSessionId = this.#id;
		this.#secret = this.#sessionClient.newNonce();
		this.#id = sessionIdOf(this.#secret);
		this.#session = 0;
		this.#sequence = 0;
		this.#sessionClient.onSessionIdChanged(this, oldSessionId);
	}

	#onOpened(nick: string, session: Slot, sequence: number): void {
		if (sequence < this.#sequence) {
			// The previous session was evicted or had a gap, so sequence numbers would be used again.
			this.#replaceSessionId();
			// A rename has taken effect, and repeating it could undo a later one.
			if (this.#current?.type !== 'rename') {
				this.#startRequest();
				return;
			}
		} else {
			this.#session = session;
			this.#sequence = sequence;
		}

		this.#lastSlot = session;
		this.#sessionNick = nick;
		const operation = this.#current!;
		const {isChanged, takenNick} = this.#nick.onOpened(session, requestedNick(operation));
		if (isChanged || takenNick !== null) this.#onRenamed?.(this.nick, takenNick);
		// The callback may have closed the session or withdrawn the message.
		if (this.#current !== operation) return;
		if (operation.type === 'rename') this.#completeControl();
		else this.#startRequest();
	}

	/** Ends the current operation with a message's result or a failure. */
	#complete(result: SubmitResult): void {
		this.#deliver(this.#advance(), result);
	}

	/** Ends the current operation, which is not a message, with success. */
	#completeControl(): void {
		const operation = this.#advance();
		assert(operation.type !== 'message', 'a message succeeds only with a position');
		operation.onDone(undefined);
	}

	/** Starts the next operation, and returns the one that was current. */
	#advance(): SessionOperation {
		const operation = this.#current;
		assert(operation !== null, 'an operation completes only once');
		this.#request = null;
		this.#messageAttempts = 0;
		this.#current = this.#queue[this.#nextIndex] ?? null;
		if (this.#current === null) return operation;
		if (++this.#nextIndex === this.#queue.length) {
			this.#queue = [];
			this.#nextIndex = 0;
		}

		this.#startRequest();
		return operation;
	}

	#deliver(operation: SessionOperation, result: SubmitResult): void {
		this.#record(operation, result);
		notify(operation, result);
	}

	/** Records the result of a tracked message in the store and the outbox. */
	#record(operation: SessionOperation, result: SubmitResult): void {
		if (operation.type !== 'message' || operation.key === undefined) return;
		const {key} = operation;
		const {store, outbox} = this.#sessionClient;
		if (result.status === 'ok') {
			store.pending.complete(key, {state: 'decided', position: result.position, slot: result.slot});
			outbox?.remove(key);
			return;
		}

		const {status, reason} = result;
		store.pending.complete(key, {state: 'failed', reason, isUnknown: status === 'unknown'});
		outbox?.update(key, {delivery: {state: status, reason}});
	}

	#attemptInfo(): {sequence: number | null; retries: number} {
		const sequence =
			this.#messageAttempts > 0 && this.#request?.type === 'message' ? this.#request.sequence : null;
		return {sequence, retries: Math.max(0, this.#messageAttempts - 1)};
	}
}
