import {programName} from '../../common/program-name.ts';
import type {MessageRange} from '../protocol/events.ts';
import {isLoad} from '../state/rooms.ts';
import type {ChatMessage, ClientMessage} from '../state/types.ts';

/** Number of received messages that are kept, because results arrive a little later. */
const keptMessages = 1000;

/**
 * Compares what this client has written with what the log shows at the same position. So a program that poses as a
 * replica cannot acknowledge a message that it never put into the log.
 */
export class OwnMessages {
	/** Requests whose messages have not been received yet, and messages whose results may follow, by position. */
	readonly #requests = new Map<number, ClientMessage>();
	readonly #messages = new Map<number, ChatMessage>();
	#lastPosition = 0;
	/** Messages up to here are not kept; null before the first range. */
	#droppedPosition: number | null = null;
	readonly #onMismatch: (reason: string) => void;

	constructor(onMismatch: (reason: string) => void) {
		this.#onMismatch = onMismatch;
	}

	/** A replica says that this request has led to the message at `position`. */
	onAcknowledged(request: ClientMessage, position: number): void {
		// Only those who ask for them get the messages of that room.
		if (isLoad(request)) return;
		if (position > this.#lastPosition) this.#requests.set(position, request);
		else if (position > (this.#droppedPosition ?? position)) this.#compare(request, position);
	}

	/** The next messages of the log. */
	onMessages({after, end, messages}: MessageRange): void {
		this.#droppedPosition ??= after;
		for (const message of messages) if (!isLoad(message)) this.#messages.set(message.position, message);
		this.#lastPosition = end;
		for (const [position, request] of this.#requests) {
			if (position > end) continue;
			this.#requests.delete(position);
			this.#compare(request, position);
		}

		for (const position of this.#messages.keys()) {
			if (this.#messages.size <= keptMessages) return;
			this.#messages.delete(position);
			this.#droppedPosition = position;
		}
	}

	#compare({client, sequence, text, target}: ClientMessage, position: number): void {
		const message = this.#messages.get(position);
		const isSame =
			client === message?.client &&
			sequence === message.sequence &&
			// An empty text was removed.
			([text, ''].includes(message.text) || message.lastEdit !== undefined) &&
			// The log chooses the room of a message with a reference.
			(target?.reference
				? target.reference.position === message.target?.reference?.position
				: target?.room === message.target?.room);
		if (isSame) return;
		this.#onMismatch(
			`#${position} is not the message that was acknowledged there: a replica is not what it says; compare the logs with ${programName} verify`,
		);
	}
}
