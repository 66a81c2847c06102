import {programName} from '../../../program/program-name.ts';
import type {MessageRange} from '../../model/protocol/events.ts';
import {namesOf, namesSeveral} from '../../model/state/group-names.ts';
import {isLoad} from '../../model/state/rooms.ts';
import type {ChatMessage, ClientMessage, Destination} from '../../model/state/types.ts';
import type {ClientLimits} from '../limits.ts';
import {messageAt} from '../store/message-history.ts';

/**
 * Whether a message may be private, so that its absence from a page proves nothing: it is withheld from a
 * sender who has lost access since, or has left their gateway.
 */
export const mayBeWithheld = (target: Destination | undefined): boolean =>
	target?.reference !== undefined || target?.room?.startsWith('@') === true;

/** The log drops the sender's own names and repeated people from a private room. */
const isSameRoom = (requested = '', logged = ''): boolean =>
	requested === logged ||
	(namesSeveral(requested) &&
		logged.startsWith('@') &&
		namesOf(logged).every(name => namesOf(requested).includes(name)));

/**
 * Checks this client's acknowledged messages against the log at the same positions, so that an impostor
 * cannot acknowledge a message that it never committed.
 */
export class OwnMessages {
	/** Acknowledged requests whose messages have not arrived yet, by position. */
	readonly #requests = new Map<number, ClientMessage>();
	/**
	 * The latest pages, oldest first and none of them empty, since a message may arrive before its
	 * acknowledgement.
	 */
	readonly #pages: Array<readonly ChatMessage[]> = [];
	#messageCount = 0;
	#lastPosition = 0;
	/** Messages up to this position are not retained. Null before the first range. */
	#droppedPosition: number | null = null;
	readonly #onMismatch: (reason: string) => void;
	readonly #limits: ClientLimits;

	constructor(onMismatch: (reason: string) => void, limits: ClientLimits) {
		this.#onMismatch = onMismatch;
		this.#limits = limits;
	}

	onAcknowledged(request: ClientMessage, position: number): void {
		// Load-test messages cannot be checked, because they are only delivered on request.
		if (isLoad(request)) return;
		if (position > this.#lastPosition) this.#requests.set(position, request);
		else if (position > (this.#droppedPosition ?? position)) this.#compare(request, position);
	}

	/** Processes the next range of messages from the log. */
	onMessages({after, end, messages}: MessageRange): void {
		this.#droppedPosition ??= after;
		const page = messages.some(isLoad) ? messages.filter(message => !isLoad(message)) : messages;
		if (page.length > 0) this.#pages.push(page);
		this.#messageCount += page.length;
		this.#lastPosition = end;
		for (const [position, request] of this.#requests) {
			if (position > end) continue;
			this.#requests.delete(position);
			this.#compare(request, position);
		}

		while (this.#messageCount - (this.#pages[0]?.length ?? 0) >= this.#limits.comparedMessages) {
			const dropped = this.#pages.shift()!;
			this.#messageCount -= dropped.length;
			this.#droppedPosition = dropped.at(-1)!.position;
		}
	}

	#compare({client, sequence, text, target}: ClientMessage, position: number): void {
		const page = this.#pages.findLast(([first]) => first!.position <= position);
		const message = page && messageAt(page, position);
		if (!message && mayBeWithheld(target)) return;
		const isSame =
			client === message?.client &&
			sequence === message.sequence &&
			// An empty text means that the message was redacted.
			([text, ''].includes(message.text) || message.lastEdit !== undefined) &&
			// Replies and amendments are placed in the original message's room, so compare the reference instead of
			// the room.
			(target?.reference
				? target.reference.position === message.target?.reference?.position
				: isSameRoom(target?.room, message.target?.room));
		if (isSame) return;
		this.#onMismatch(
			`#${position} is not the message that was acknowledged there: a replica is faulty or an impostor; compare the logs with ${programName} verify`,
		);
	}
}
