/**
 * Decides when `paxos-chat notify` calls its program. Which messages ring is decided as in a window; see
 * `ringingAmong`.
 */
import {amend, isAmendment} from '../chat/model/state/amendments.ts';
import {isPrivate, roomOf} from '../chat/model/state/rooms.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import {safeNick} from '../chat/model/text/safe-nick.ts';
import {safeLine} from '../common/text/safe-text.ts';
import type {NotifiedMessage} from './effects.ts';

/** The input of a notifier: a sentence as its last argument, and a text on its standard input. */
export type Notification = {readonly sentence: string; readonly text: string};

/** The sentence starts with a fixed word, so that no nick can turn it into an option. */
export function announcementOf(message: NotifiedMessage): Notification {
	const nick = safeNick(message.nick);
	const sentence = isPrivate(message)
		? `Private message from ${nick}`
		: `Message from ${nick} in ${safeLine(roomOf(message))}`;
	return {sentence, text: message.text};
}

/** How far the queue has come: it is done with all messages through `position`, except those in `pending`. */
export type QueuePosition = {
	readonly position: number;
	readonly pending: readonly number[];
	/** The latest messages that have rung, and so do not ring again when they are edited. */
	readonly rung: readonly number[];
};

export type NotificationQueueOptions = {
	readonly schedule: (run: () => void, ms: number) => unknown;
	/** Returns those of the messages that would ring now. */
	readonly select: (messages: readonly ChatMessage[]) => readonly ChatMessage[];
	/** Resolves with whether the call has worked. */
	readonly call: (notification: Notification) => Promise<boolean>;
	readonly save: (progress: QueuePosition) => void;
};

/** A window has ten seconds to show a message, and a little more to report that. */
export const readingMs = 12_000;
/** More due messages than this make one call. */
const maxSingleCalls = 10;
const maxSummaryLines = 20;
const maxNamedSenders = 5;
/** The time from one call to the next, which starts even if the previous one still runs. */
const turnMs = 1000;
/** The pause before a failed call is repeated, which doubles with each failure. */
export const pausesMs = {first: 2000, longest: 600_000};
const maxRung = 500;

/** Returns the position at which a message became news: its own, or that of the edit that added a mention. */
const sinceOf = ({lastEdit, position}: ChatMessage): number => lastEdit ?? position;

export class NotificationQueue {
	readonly #options: NotificationQueueOptions;
	/** The messages that still have to ring. This map and the lists below identify them by `sinceOf`. */
	readonly #pending = new Map<number, ChatMessage>();
	/** The positions that an earlier run has left pending, until their messages arrive again. */
	readonly #resumed: Set<number>;
	/** The number of failed calls of each message that awaits a retry. */
	readonly #failures = new Map<number, number>();
	/**
	 * The line for the next calls: messages that await their first try, and at most one retry for all failed
	 * ones.
	 */
	#due: ReadonlyArray<number | 'retry'> = [];
	/** The latest messages, among which an answer of the user's shows that earlier ones were read. */
	#recent: readonly ChatMessage[] = [];
	#missed: number[] = [];
	#position: number;
	#rung: readonly number[];
	#pauseMs: number = pausesMs.first;
	/** True from the start of a pause to the end of its retry. */
	#isRetrying = false;
	#isInTurn = false;

	constructor(options: NotificationQueueOptions, {position, pending, rung}: QueuePosition) {
		this.#options = options;
		this.#position = position;
		this.#resumed = new Set(pending);
		this.#rung = rung;
	}

	/**
	 * Takes the next messages of the chat. Those through `missedThrough` were written while nobody was
	 * listening.
	 */
	add(messages: readonly ChatMessage[], missedThrough: number): void {
		const news = messages
			.filter(({position}) => this.#resumed.has(position) || position > this.#position)
			// An earlier message arrives with its current text, but its edits follow as news of their own.
			.map(each => ({...each, lastEdit: each.position}));
		this.#recent = this.#recent.concat(news.filter(each => !isAmendment(each))).slice(-maxRung);
		const live: number[] = [];
		for (const message of this.#options.select(news.flatMap(candidatesOf))) {
			const since = sinceOf(message);
			const isCorrection =
				since > message.position && (isPrivate(message) || this.#rung.includes(message.position));
			if (isCorrection && !this.#resumed.has(since)) continue;
			this.#rung = [...this.#rung, message.position].slice(-maxRung);
			this.#pending.set(since, message);
			(since > missedThrough ? live : this.#missed).push(since);
		}

		for (const amendment of messages.filter(isAmendment))
			for (const [since, message] of this.#pending)
				if (message.position === amendment.target!.reference!.position)
					this.#pending.set(since, {...amend(message, amendment), lastEdit: since});
		const last = messages.at(-1)?.position ?? 0;
		for (const position of this.#resumed) if (position <= last) this.#resumed.delete(position);
		this.#position = Math.max(this.#position, last);
		this.#save();
		if (this.#position >= missedThrough) this.endMissed();
		this.#enqueue(live, readingMs);
	}

	/**
	 * Announces the missed messages. Call it once they have all arrived, if the last of them was not for this
	 * user.
	 */
	endMissed(): void {
		this.#enqueue(this.#missed.splice(0), readingMs);
	}

	/** Forgets the messages at these positions, whose texts an operator has erased. */
	redact(positions: readonly number[]): void {
		for (const [since, {position}] of this.#pending) if (positions.includes(position)) this.#forget(since);
		this.#save();
	}

	#enqueue(entries: ReadonlyArray<number | 'retry'>, delayMs: number): void {
		if (entries.length === 0) return;
		this.#options.schedule(() => {
			this.#due = this.#due.concat(entries);
			if (!this.#isInTurn) this.#takeTurn();
		}, delayMs);
	}

	#takeTurn(): void {
		this.#isInTurn = this.#due.length > 0;
		if (!this.#isInTurn) return;
		this.#options.schedule(() => this.#takeTurn(), turnMs);
		this.#forgetRead();
		this.#due = this.#due.filter(each => each === 'retry' || this.#pending.has(each));
		void (this.#due[0] === 'retry' ? this.#retry() : this.#tryNew());
	}

	async #tryNew(): Promise<void> {
		const taken = new Set(nextCallOf(this.#due.filter(each => each !== 'retry')));
		this.#due = this.#due.filter(each => each === 'retry' || !taken.has(each));
		await this.#call([...taken], true);
		this.#planRetry();
	}

	/**
	 * Repeats the message that has failed least often, so that one that the program refuses blocks no other.
	 */
	async #retry(): Promise<void> {
		this.#due = this.#due.slice(1);
		const failed = [...this.#failures].sort(([, one], [, other]) => one - other).map(([since]) => since);
		// A summary is repeated without the texts, in case the program has refused one of them.
		const hasWorked = await this.#call(nextCallOf(failed), false);
		this.#pauseMs = hasWorked ? pausesMs.first : Math.min(2 * this.#pauseMs, pausesMs.longest);
		this.#isRetrying = false;
		this.#planRetry();
	}

	#planRetry(): void {
		if (this.#isRetrying || this.#failures.size === 0) return;
		this.#isRetrying = true;
		this.#enqueue(['retry'], this.#pauseMs);
	}

	/** Makes one call for these messages, unless there are none. Resolves with whether they are done. */
	async #call(positions: readonly number[], summarizesTexts: boolean): Promise<boolean> {
		const messages = positions.toSorted((one, other) => one - other).map(since => this.#pending.get(since)!);
		const isDone = messages.length === 0 || (await this.#options.call(summaryOf(messages, summarizesTexts)));
		for (const since of positions)
			if (isDone) this.#forget(since);
			else if (this.#pending.has(since)) this.#failures.set(since, (this.#failures.get(since) ?? 0) + 1);
		this.#save();
		return isDone;
	}

	/**
	 * Forgets the due and failed messages that no longer ring, since they were read, answered, edited or
	 * deleted.
	 */
	#forgetRead(): void {
		const positions = [...this.#due.filter(each => each !== 'retry'), ...this.#failures.keys()];
		const messages = positions.flatMap(since => this.#pending.get(since) ?? []);
		const ringing = new Set(this.#options.select([...messages, ...this.#recent]));
		for (const message of messages) if (!ringing.has(message)) this.#forget(sinceOf(message));
	}

	#forget(since: number): void {
		this.#pending.delete(since);
		this.#failures.delete(since);
	}

	#save(): void {
		const pending = [...this.#resumed, ...this.#pending.keys()];
		this.#options.save({position: this.#position, pending, rung: this.#rung});
	}
}

/**
 * Returns what may ring for an entry of the log: a message, or the edited one, which may now mention the
 * user.
 */
function candidatesOf(entry: ChatMessage): readonly ChatMessage[] {
	if (!isAmendment(entry)) return [entry];
	const {reference, ...target} = entry.target!;
	if (reference?.kind !== 'edit') return [];
	return [{...entry, target, position: reference.position, lastEdit: entry.position}];
}

const nextCallOf = (waiting: readonly number[]): readonly number[] =>
	waiting.length > maxSingleCalls ? waiting : waiting.slice(0, 1);

/** A summary lists the last private message of each sender, and then the latest of the other messages. */
function summaryOf(messages: readonly ChatMessage[], withTexts: boolean): Notification {
	if (messages.length === 1) return announcementOf(messages[0]!);
	const bySender = new Map(messages.filter(isPrivate).map(each => [safeNick(each.nick), each]));
	const listed = new Set([...bySender.values(), ...messages.toReversed()]);
	const lines = [...listed].slice(0, maxSummaryLines);
	const text = [...lines.slice(0, bySender.size), ...lines.slice(bySender.size).reverse()]
		.map(announcementOf)
		.map(each => each.sentence + (withTexts ? `: ${safeLine(each.text)}` : ''))
		.join('\n');
	const senders = [...bySender.keys()].slice(0, maxNamedSenders).join(', ');
	const others = bySender.size > maxNamedSenders ? ' and others' : '';
	const privates = bySender.size > 0 ? `, including private ones from ${senders}${others}` : '';
	return {sentence: `Missed ${messages.length} messages${privates}`, text};
}
