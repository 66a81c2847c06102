/**
 * The messages that a live page shows before those of its stream: from its earlier connections, and the
 * latest of a room.
 */
import type {ClientSnapshot} from '../../source/chat/client/store/client-store.ts';
import {
	type ChatPart,
	type HistoryEntry,
	isMessage,
	isUnloaded,
	MessageHistory,
} from '../../source/chat/client/store/message-history.ts';
import type {MessageRange, Redactions} from '../../source/chat/model/protocol/events.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';

const maxKept = 5000;

/** The requests to the server. They resolve with undefined if they fail. */
type Server = {
	/** Keeps trying until the server answers or `signal` aborts. */
	readonly readRoom: (room: string, signal: AbortSignal) => Promise<MessageRange | undefined>;
	/** Reads the messages that were ever edited, reacted to or deleted. */
	readonly readChanged: (after: number, through: number) => Promise<MessageRange | undefined>;
};

export class EarlierMessages {
	readonly #server: Server;
	readonly #onChange: () => void;
	/** The messages from earlier connections. `#shown` adds those of `#room`. */
	#kept = new MessageHistory();
	#shown = new MessageHistory();
	#room: string | undefined;
	/** Cancels the request for `#room`, while that is under way. */
	#loading: AbortController | undefined;
	#latest:
		| {
				readonly from: ClientSnapshot['entries'];
				readonly joined: Pick<ClientSnapshot, 'entries' | 'messages'>;
		  }
		| undefined;

	/** `onChange` is called when a room starts to load, and after each answer of the server. */
	constructor(server: Server, onChange: () => void) {
		this.#server = server;
		this.#onChange = onChange;
	}

	/**
	 * Returns a snapshot of the stream in which the earlier messages take the place of the omission at its
	 * start.
	 */
	addTo(client: ClientSnapshot): ClientSnapshot {
		if (this.#latest?.from !== client.entries) {
			const entries = join(this.#shown.entries, client.entries);
			this.#latest = {from: client.entries, joined: {entries, messages: entries.filter(isMessage)}};
		}

		return {...client, ...this.#latest.joined, isLoading: this.#loading !== undefined};
	}

	/** Keeps the entries of a connection that has ended, and then applies what has changed meanwhile. */
	async keep(entries: readonly HistoryEntry[]): Promise<void> {
		const kept = new MessageHistory(join(this.#kept.entries, entries));
		kept.trim(maxKept, 0);
		this.#start(kept);
		const [first] = kept.entries.filter(isMessage);
		if (!first) return;
		const changed = await this.#server.readChanged(first.position - 1, kept.lastPosition);
		if (this.#kept !== kept) return;
		if (changed === undefined) this.clear();
		// A message whose last reaction was removed is not among the changed ones.
		const reacted = kept.entries.filter(isMessage).filter(each => each.reactions);
		const plain = reacted.map(({reactions: _, ...message}) => message);
		this.#change(history => {
			for (const message of [...plain, ...(changed?.messages ?? [])]) history.replace(message);
		});
		this.#onChange();
	}

	clear(): void {
		this.#start(new MessageHistory());
	}

	/** Loads the latest messages of a room, once for each visit to it. */
	async load(part: ChatPart): Promise<void> {
		if (this.#room === part.name) return;
		this.#room = part.name;
		this.#loading?.abort();
		this.#loading = new AbortController();
		const {signal} = this.#loading;
		this.#onChange();
		const range = await this.#server.readRoom(part.name, signal);
		if (signal.aborted) return;
		this.#loading = undefined;
		const {entries, lastPosition} = this.#kept;
		const rest = {omitted: 'unloaded', first: lastPosition + 1, position: Number.MAX_SAFE_INTEGER} as const;
		this.#shown = new MessageHistory([...entries, rest]);
		if (range) this.#shown.insert(range, part);
		this.#latest = undefined;
		this.#onChange();
	}

	amend(amendments: readonly ChatMessage[]): void {
		for (const each of amendments) this.#change(history => history.amend(each));
	}

	redact(redactions: Redactions): void {
		this.#change(history => history.redact(redactions));
	}

	#start(kept: MessageHistory): void {
		this.#kept = kept;
		this.#shown = kept;
		this.#room = undefined;
		this.#loading?.abort();
		this.#loading = undefined;
		this.#latest = undefined;
	}

	#change(change: (history: MessageHistory) => void): void {
		for (const history of new Set([this.#kept, this.#shown])) change(history);
		this.#latest = undefined;
	}
}

function join(
	earlier: readonly HistoryEntry[],
	[head, ...rest]: readonly HistoryEntry[],
): readonly HistoryEntry[] {
	if (!isUnloaded(head))
		return head ? [head, ...rest] : earlier.filter(each => each.position < Number.MAX_SAFE_INTEGER);
	const before = earlier.filter(each => each.position <= head.position);
	const first = (before.at(-1)?.position ?? 0) + 1;
	// An omission that reaches beyond the head still says which room it lacks.
	const cut = earlier[before.length];
	const gap =
		first > head.position ? [] : [{...(cut && !isMessage(cut) ? cut : head), first, position: head.position}];
	return [...before, ...gap, ...rest];
}
