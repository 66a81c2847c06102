import {encodeMessagePage} from '../../model/protocol/client-codec.ts';
import type {MessagePage, MessageRange} from '../../model/protocol/events.ts';
import {isPrivate} from '../../model/state/rooms.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import type {ClientConnection} from './client-connection.ts';
import type {ClientNetwork} from './client-network.ts';

/**
 * The final privacy check, through which all chat messages reach clients. Callers filter their pages in the
 * same synchronous step, so a violation is a bug: the gate then sends nothing of the page, closes the
 * connections that it was meant for, and calls `onViolation` with a line that names neither a text nor a
 * person.
 */
export class MessageGate {
	readonly #network: Pick<ClientNetwork, 'publish'>;
	readonly #onViolation: (line: string) => void;

	constructor(network: Pick<ClientNetwork, 'publish'>, onViolation: (line: string) => void) {
		this.#network = network;
		this.#onViolation = onViolation;
	}

	/** Sends a page of its subscription to one connection. */
	send(connection: ClientConnection, page: MessagePage): void {
		if (this.#check(connection, page))
			connection.socket.emit('messages', encodeMessagePage(page, connection.takesRuns));
	}

	/** Answers the `read` request with this id. */
	answer(connection: ClientConnection, id: number, range: MessageRange): void {
		if (this.#check(connection, range))
			connection.socket.emit('read', {
				...encodeMessagePage({...range, isLive: false}, connection.takesRuns),
				id,
			});
	}

	/** Sends public messages to `receivers`: the connections in `room` whose socket ids are not in `except`. */
	broadcast(
		receivers: readonly ClientConnection[],
		page: MessagePage,
		room: string,
		except: readonly string[],
	): void {
		const forbidden = page.messages.find(isPrivate);
		const takeRuns = receivers.every(({takesRuns}) => takesRuns);
		if (forbidden) this.#refuse(receivers, forbidden);
		else this.#network.publish([room], 'messages', encodeMessagePage(page, takeRuns), except);
	}

	#check(connection: ClientConnection, {messages}: MessageRange): boolean {
		const forbidden = messages.find(message => !connection.mayRead(message));
		if (forbidden) this.#refuse([connection], forbidden);
		return !forbidden;
	}

	#refuse(connections: readonly ClientConnection[], {position}: ChatMessage): void {
		for (const connection of connections)
			connection.refuse('this replica had an internal error: try another');
		this.#onViolation(
			`privacy check failed: private message ${position} was about to reach the wrong clients, which were disconnected instead; please report this bug`,
		);
	}
}
