import type {Slot} from '../../../consensus/index.ts';
import {sessionIdOf} from '../../model/protocol/nonce.ts';
import {isAmendment} from '../../model/state/amendments.ts';
import type {ChatMessage, Destination} from '../../model/state/types.ts';
import {ClientError} from '../client-error.ts';
import type {ClientLimits} from '../limits.ts';
import {readParts} from '../reading/log-reads.ts';
import type {ClientStore} from '../store/client-store.ts';
import {mayBeWithheld} from './own-messages.ts';

/** A request without a result. If it was applied, its position is higher than `after`. */
type Attempt = {readonly secret: string; readonly sequence: number; readonly after: number};
type Failure = {readonly state: 'failed' | 'unknown'; readonly reason: string};

/** A message that has been neither acknowledged nor cancelled. */
export type OutboxEntry = {
	/** A random id, because an interrupted `mergeOutboxes` leaves an entry in two files. */
	readonly id: string;
	readonly nick: string;
	readonly text: string;
	readonly target?: Destination | undefined;
	/** The time of submission, in Unix milliseconds. */
	readonly sinceMs: number;
	/** The id of the cluster that the entry's positions refer to, or null if none was reached. */
	readonly cluster: string | null;
	readonly delivery: {readonly state: 'queued'} | ({readonly state: 'sent'} & Attempt) | Failure;
};

/** The storage of an outbox, which only one client may use at a time. */
export type OutboxFile = {
	/** The entries that the file held when it was opened. */
	readonly entries: readonly OutboxEntry[];
	/** Replaces the content atomically. It must survive the process once the call returns. */
	readonly write: (entries: readonly OutboxEntry[]) => void;
};

/**
 * Moves the entries of abandoned files into `own`, and returns its new content. If this is interrupted, the
 * next call must get all of these files.
 */
export function mergeOutboxes(own: OutboxFile, abandoned: readonly OutboxFile[]): readonly OutboxEntry[] {
	const all = [own, ...abandoned].flatMap(file => file.entries);
	const entries = [...new Map(all.map(entry => [entry.id, entry])).values()];
	own.write(entries);
	for (const file of abandoned) file.write([]);
	return entries;
}

type OutboxClient = {
	readonly store: ClientStore;
	readonly limits: ClientLimits;
	readonly newNonce: () => string;
	readonly time: () => number;
	/** Reopens a session, which fences its late requests. Resolves with undefined if that is denied. */
	readonly reopen: (nick: string, secret: string) => Promise<{slot: Slot; sequence: number} | undefined>;
};

const notSent: Failure = {state: 'failed', reason: 'not sent before the window closed'};
const maybeSent: Failure = {state: 'unknown', reason: 'may have been sent'};
const checking: Failure = {state: 'unknown', reason: 'may have been sent, still checking'};

/**
 * Keeps a client's pending messages in a file, and offers those that an earlier client left there as failed
 * messages in the store. It never sends one itself.
 *
 * The changes of one turn are saved together, so a long text keeps all of its parts, and a resent message
 * replaces the failed one atomically.
 */
export class Outbox {
	readonly #file: OutboxFile;
	readonly #client: OutboxClient;
	/** The entries by their key in the store. */
	readonly #entries = new Map<number, OutboxEntry>();
	/** Adopted entries that are not offered until the cluster is known, since a restore voids references. */
	readonly #unoffered: OutboxEntry[];
	#cluster: string | null = null;
	#state: 'saved' | 'changed' | 'closed' = 'saved';

	constructor(file: OutboxFile, client: OutboxClient) {
		this.#file = file;
		this.#client = client;
		this.#unoffered = [...file.entries];
		while (this.#unoffered[0] && !this.#unoffered[0].target?.reference) this.#offer(this.#unoffered.shift()!);
	}

	/** The number of adopted messages that are offered only once a replica has been reached. */
	get unofferedCount(): number {
		return this.#unoffered.length;
	}

	/** Must be called before any request is sent on the connection. A client never changes its cluster. */
	onConnected(cluster: string): void {
		if (this.#cluster !== null) return;
		this.#cluster = cluster;
		for (const entry of this.#unoffered.splice(0)) {
			if (entry.cluster === cluster || !entry.target?.reference) this.#offer(entry);
			else if (entry.text !== '') this.#offer(withoutReference(entry));
		}

		for (const [key, entry] of this.#entries) {
			if (entry.cluster === null) this.update(key, {cluster});
			if (entry.delivery.state === 'sent') void this.#settle(key, entry, entry.delivery);
		}
	}

	add(key: number, message: Pick<OutboxEntry, 'nick' | 'text' | 'target'>): void {
		const id = this.#client.newNonce();
		const sinceMs = this.#client.time();
		this.#entries.set(key, {...message, id, sinceMs, cluster: this.#cluster, delivery: {state: 'queued'}});
		this.#saveSoon();
	}

	/** Saves a request before it is first sent. */
	onSending(key: number, secret: string, sequence: number): void {
		const after = this.#client.store.lastPosition;
		this.update(key, {cluster: this.#cluster, delivery: {state: 'sent', secret, sequence, after}});
		this.save();
	}

	update(key: number, change: Partial<OutboxEntry>): void {
		const entry = this.#entries.get(key);
		if (entry === undefined) return;
		this.#entries.set(key, {...entry, ...change});
		this.#saveSoon();
	}

	remove(key: number): void {
		if (this.#entries.delete(key)) this.#saveSoon();
	}

	/**
	 * Writes the changes now rather than at the end of the turn. Call it before showing a message as accepted.
	 */
	save(): void {
		if (this.#state !== 'changed') return;
		this.#state = 'saved';
		this.#file.write([...this.#entries.values(), ...this.#unoffered]);
	}

	/** Saves for the last time, so that the next client can find out what became of the requests in flight. */
	close(): void {
		this.save();
		this.#state = 'closed';
	}

	#saveSoon(): void {
		if (this.#state !== 'saved') return;
		this.#state = 'changed';
		queueMicrotask(() => this.save());
	}

	#offer(entry: OutboxEntry): void {
		const {nick, text, target, sinceMs, delivery} = entry;
		const key = this.#client.store.pending.add('', nick, text, target, sinceMs);
		this.#entries.set(key, entry);
		if (delivery.state === 'sent') this.#show(key, checking);
		else this.#show(key, delivery.state === 'queued' ? notSent : delivery);
	}

	#show(key: number, {state, reason: stored}: Failure): void {
		// The user has followed that advice by now.
		const reason = stored.replace(/: restart this program$/, '');
		this.#client.store.pending.complete(key, {state: 'failed', reason, isUnknown: state === 'unknown'});
	}

	async #settle(key: number, entry: OutboxEntry, attempt: Attempt): Promise<void> {
		const outcome = await this.#outcomeOf(entry, attempt).catch(error => {
			if (error instanceof ClientError) return maybeSent;
			throw error;
		});
		if (outcome === 'applied') return this.#client.store.pending.forget(key);
		this.update(key, {delivery: outcome});
		this.#show(key, outcome);
	}

	async #outcomeOf(entry: OutboxEntry, {secret, sequence, after}: Attempt): Promise<Failure | 'applied'> {
		const {limits, reopen, store} = this.#client;
		const reopened = await reopen(entry.nick, secret);
		if (reopened === undefined) return maybeSent;
		// An evicted session restarts at 0, and a restored one at whatever the backup held.
		const isIntact = entry.cluster === this.#cluster && reopened.sequence >= sequence - 1;
		const isUsed = reopened.sequence >= sequence;
		if (isIntact && !isUsed && reopened.sequence > 0) return notSent;
		// Only the log tells applied from declined, or a new session from an evicted one. Reads omit amendments.
		if (isAmendment(entry)) return maybeSent;
		const {end, slot} = await store.read({slot: reopened.slot, after: 0, by: 1, limit: 1});
		const last = Math.min(end, after + limits.searchedMessages);
		const client = sessionIdOf(secret);
		const isSame = (message: ChatMessage) => message.client === client && message.sequence === sequence;
		for await (const {messages} of readParts(store.read, {after, before: last + 1, by: 1, limit: 100}))
			if (messages.some(isSame)) return 'applied';
		// A slot has no lines at a replica that has not applied it yet.
		const isComplete = last === end && slot !== undefined && slot.kinds.length > 0;
		return isIntact && isComplete && !mayBeWithheld(entry.target) ? notSent : maybeSent;
	}
}

/** Turns a reply or an edit into an ordinary message, which the user has to resend by its id. */
function withoutReference(entry: OutboxEntry): OutboxEntry {
	const {reference, ...target} = entry.target ?? {};
	const state = ['sent', 'unknown'].includes(entry.delivery.state) ? maybeSent.reason : 'not sent';
	const reason = `${state}; now an ordinary message, as #${reference?.position} may have changed in a restore`;
	return {
		...entry,
		target: Object.keys(target).length > 0 ? target : undefined,
		delivery: {state: 'unknown', reason},
	};
}
