/** Decides when `paxos-chat notify` calls its program. Which messages ring is decided as in a window; see `ringingAmong`. */
import {amend, isAmendment} from '../chat/model/state/amendments.ts';
import {isPrivate, roomOf} from '../chat/model/state/rooms.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import {safeNick} from '../chat/model/text/safe-nick.ts';
import {safeLine} from '../common/safe-text.ts';
import type {NotifiedMessage} from './state.ts';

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
/** More missed messages than this make one call. */
const maxSingleCalls = 10;
const maxSummaryLines = 20;
/** The next call starts after this time, even if the previous one still runs. */
const turnMs = 1000;
const pausesMs = {first: 2000, longest: 600_000};
const maxRung = 500;

const sinceOf = ({lastEdit, position}: ChatMessage): number => lastEdit ?? position;

export class NotificationQueue {
	readonly #options: NotificationQueueOptions;
	/** The messages that still have to ring, by the position at which they became news. */
	readonly #pending = new Map<number, ChatMessage>();
	/** The positions that an earlier run has left pending, until their messages arrive again. */
	readonly #resumed: Set<number>;
	/** The latest messages, among which an answer of the user's shows that earlier ones were read. */
	#recent: readonly ChatMessage[] = [];
	#missed: number[] = [];
	#position: number;
	#rung: readonly number[];
	#turn: Promise<unknown> = Promise.resolve();

	constructor(options: NotificationQueueOptions, {position, pending, rung}: QueuePosition) {
		this.#options = options;
		this.#position = position;
		this.#resumed = new Set(pending);
		this.#rung = rung;
	}

	/** Takes the next messages of the chat. Those through `missedThrough` were written while nobody was listening. */
	add(messages: readonly ChatMessage[], missedThrough: number): void {
		const news = messages.filter(({position}) => this.#resumed.delete(position) || position > this.#position);
		const last = messages.at(-1)?.position ?? 0;
		for (const position of this.#resumed) if (position < last) this.#resumed.delete(position);
		this.#position = Math.max(this.#position, last);
		this.#recent = this.#recent.concat(news.filter(each => !isAmendment(each))).slice(-maxRung);
		const candidates = news.flatMap(each => (isAmendment(each) ? this.#asEdited(each) : each));
		const live: number[] = [];
		for (const message of this.#options.select(candidates)) {
			if (this.#rung.includes(message.position) && message.lastEdit && message.lastEdit > message.position)
				continue;
			this.#rung = [...this.#rung, message.position].slice(-maxRung);
			this.#pending.set(sinceOf(message), message);
			(sinceOf(message) > missedThrough ? live : this.#missed).push(sinceOf(message));
		}

		for (const amendment of news.filter(isAmendment))
			for (const [since, message] of this.#pending)
				if (message.position === amendment.target!.reference!.position)
					this.#pending.set(since, {...amend(message, amendment), lastEdit: since});
		this.#save();
		if (this.#position >= missedThrough) this.endMissed();
		if (live.length > 0) this.#options.schedule(() => this.#ringEach(live), readingMs);
	}

	/** Announces the missed messages. Call it once they have all arrived, if the last of them was not for this user. */
	endMissed(): void {
		const missed = this.#missed.splice(0);
		if (missed.length === 0) return;
		this.#options.schedule(() => {
			if (this.#stillRinging(missed).length > maxSingleCalls) this.#ring(missed);
			else this.#ringEach(missed);
		}, readingMs);
	}

	/** An edit can make a public message mention the user. */
	#asEdited({target = {}, ...edit}: ChatMessage): readonly ChatMessage[] {
		const {reference, ...place} = target;
		if (reference?.kind !== 'edit' || place.readers) return [];
		return [{...edit, target: place, position: reference.position, lastEdit: edit.position}];
	}

	/** Forgets the messages that the user has meanwhile read or answered, and returns the rest. */
	#stillRinging(positions: readonly number[]): readonly ChatMessage[] {
		const messages = positions.flatMap(position => this.#pending.get(position) ?? []);
		const later = this.#recent.filter(({position}) => position > positions.at(-1)!);
		const ringing = new Set(this.#options.select([...messages, ...later]));
		for (const message of messages) if (!ringing.has(message)) this.#pending.delete(sinceOf(message));
		return messages.filter(message => ringing.has(message));
	}

	#ringEach(positions: readonly number[]): void {
		for (const position of positions) this.#ring([position]);
	}

	#ring(positions: readonly number[], pauseMs = pausesMs.first): void {
		const {call, schedule} = this.#options;
		const run = async () => {
			const messages = this.#stillRinging(positions);
			const isDone = messages.length === 0 || (await call(summaryOf(messages, pauseMs === pausesMs.first)));
			if (isDone) for (const position of positions) this.#pending.delete(position);
			else schedule(() => this.#ring(positions, Math.min(2 * pauseMs, pausesMs.longest)), pauseMs);
			this.#save();
		};
		this.#turn = this.#turn.then(() =>
			Promise.race([run(), new Promise<void>(resolve => schedule(resolve, turnMs))]),
		);
	}

	#save(): void {
		const pending = [...this.#resumed, ...this.#pending.keys()];
		this.#options.save({position: this.#position, pending, rung: this.#rung});
	}
}

/** A summary that has failed is repeated without the texts, in case the program has refused one of them. */
function summaryOf(messages: readonly ChatMessage[], withTexts: boolean): Notification {
	if (messages.length === 1) return announcementOf(messages[0]!);
	const lines = messages.slice(-maxSummaryLines).map(announcementOf);
	const text = lines.map(each => each.sentence + (withTexts ? `: ${safeLine(each.text)}` : '')).join('\n');
	return {sentence: `Missed ${messages.length} messages`, text};
}
