import {toOriginal} from '../model/state/references.ts';
import type {ReplicatedState} from '../model/state/replicated-state.ts';
import {requestFunctions} from '../model/state/requests.ts';
import type {MessageRequest, Request} from '../model/state/types.ts';
import type {ChatLog} from '../storage/log/chat-log.ts';

type ReferenceLookupsOptions = {
	readonly state: Pick<ReplicatedState, 'isObsolete' | 'position'>;
	readonly log: Pick<ChatLog, 'read' | 'written'>;
	/** Receives each request when its lookup has ended. */
	readonly onStamped: (request: MessageRequest) => void;
	/** Reports that the chat log could not be read. */
	readonly onError: (error: unknown) => void;
};

/**
 * Stamps replies and amendments with the facts about the message that they refer to, which it reads from the
 * chat log. It decides nothing: every request goes on to the log, whatever the lookup finds. See "References
 * between messages" in docs/chat-protocol.md.
 */
export class ReferenceLookups {
	readonly #options: ReferenceLookupsOptions;
	readonly #pendingKeys = new Set<string>();
	/** The log is read for one request at a time, so that other work runs in between. */
	#lastRead = Promise.resolve();

	constructor(options: ReferenceLookupsOptions) {
		this.#options = options;
	}

	/** The number of requests whose lookups have not ended. */
	get size(): number {
		return this.#pendingKeys.size;
	}

	/**
	 * Starts the lookup for a request, unless one is pending. Returns false if there is nothing to look up: the
	 * request has no reference, names a position beyond this replica's log, or has been decided already.
	 */
	add(request: Request): boolean {
		if (request.type !== 'message' || !request.target?.reference) return false;
		const {onError, state} = this.#options;
		const {position} = request.target.reference;
		if (position > state.position || state.isObsolete(request)) return false;
		const key = requestFunctions.keyOf(request);
		if (this.#pendingKeys.has(key)) return true;
		this.#pendingKeys.add(key);
		this.#lastRead = this.#lastRead.then(() => this.#stamp(request, position, key)).catch(onError);
		return true;
	}

	async #stamp(request: MessageRequest, position: number, key: string): Promise<void> {
		const {log, onStamped} = this.#options;
		// The state is ahead of the file until the pending appends are written.
		await log.written();
		const [message] = (await log.read(position - 1, 1)).messages;
		this.#pendingKeys.delete(key);
		// A log that starts after the position yields its first message instead.
		onStamped({...request, original: message?.position === position ? toOriginal(message) : null});
	}
}
