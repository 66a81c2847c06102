import type {MessageRange, Redactions} from '../../model/protocol/events.ts';
import {
	allWithRedactions,
	amend,
	applyRedactions,
	isAmendment,
	withoutAmendments,
	withoutContent,
} from '../../model/state/amendments.ts';
import type {Partners} from '../../model/state/audiences.ts';
import {loadRoom} from '../../model/state/rooms.ts';
import type {ChatMessage} from '../../model/state/types.ts';

/** A placeholder for a run of consecutive messages that are not in memory. */
export type Omission = {
	/**
	 * Why the messages are missing. `unsent`: they are hidden from this user, like amendments, other users'
	 * private messages and load-test messages without a subscription. `unloaded`: they can be loaded on demand.
	 */
	readonly omitted: 'unsent' | 'unloaded';
	/** The name of a `ChatPart` known to have no messages in this run. */
	readonly without?: string;
	/** The position of the first omitted message. `position` is that of the last. */
	readonly first: number;
	readonly position: number;
};
export type HistoryEntry = ChatMessage | Omission;

/** A subset of the chat, such as a room, whose history can be loaded on its own. */
export type ChatPart = {
	readonly name: string;
	/**
	 * The room filter that covers all of this part's messages; see `MessageFilter`. Without it, all rooms but
	 * that of load tests.
	 */
	readonly room?: string;
	/** Narrows the filter for a private conversation. */
	readonly with?: Partners;
	readonly includes: (message: ChatMessage) => boolean;
};

export const isMessage = (entry: HistoryEntry): entry is ChatMessage => !('omitted' in entry);
export const isOmission = (entry: HistoryEntry | undefined): entry is Omission =>
	entry !== undefined && 'omitted' in entry;
export const isUnloaded = (entry: HistoryEntry | undefined): entry is Omission =>
	isOmission(entry) && entry.omitted === 'unloaded';
/** Whether `entry` is an omission that may hide messages of `part`. */
export const isOmittedFrom = (entry: HistoryEntry, part?: ChatPart): entry is Omission =>
	isOmission(entry) &&
	(entry.omitted === 'unloaded' || part?.room === loadRoom) &&
	(part === undefined || entry.without !== part.name);
const firstOf = (entry: HistoryEntry): number => (isOmission(entry) ? entry.first : entry.position);

/** Returns the index of the entry that contains `position`, or else of the next entry. */
export function indexOfPosition(entries: readonly HistoryEntry[], position: number): number {
	let [from, to] = [0, entries.length];
	while (from < to) {
		const middle = (from + to) >>> 1;
		if (entries[middle]!.position < position) from = middle + 1;
		else to = middle;
	}

	return from;
}

/** Returns the message at a position, if it is loaded. */
export function messageAt(entries: readonly HistoryEntry[], position: number): ChatMessage | undefined {
	const entry = entries[indexOfPosition(entries, position)];
	return entry && isMessage(entry) && entry.position === position ? entry : undefined;
}

/**
 * Single messages from unloaded parts of the chat, by position. Null means that the user can read no message
 * there.
 */
export type Originals = ReadonlyMap<number, ChatMessage | null>;

/**
 * Returns the current version of the message at a position, null if the user can read no message there, or
 * undefined if it has to be loaded first; see `ClientStore.loadOriginal`.
 */
export function findOriginal(
	{entries, originals}: {readonly entries: readonly HistoryEntry[]; readonly originals: Originals},
	position: number,
): ChatMessage | null | undefined {
	const entry = entries[indexOfPosition(entries, position)];
	if (position < 1 || (isOmission(entry) && entry.omitted === 'unsent')) return null;
	return messageAt(entries, position) ?? originals.get(position);
}

/** The maximum size of `Originals`, which is far more than one screen can quote. */
const keptOriginals = 1000;
/** How many amendments are kept for pages that arrive late or come from a lagging replica. */
export const keptAmendments = 1000;

/** The loaded history. Its entries cover every position from 1 on, with omissions for the gaps. */
export class MessageHistory {
	#entries: HistoryEntry[];
	#amendments: readonly ChatMessage[] = [];
	#originals: Originals = new Map();
	#redacted: ReadonlyMap<number, string> = new Map();

	constructor(entries: readonly HistoryEntry[] = []) {
		this.#entries = [...entries];
	}

	/** Maps each redacted position to the nick that redacted it. The map is replaced whenever it changes. */
	get redacted(): ReadonlyMap<number, string> {
		return this.#redacted;
	}

	/** The map is replaced whenever it changes. */
	get originals(): Originals {
		return this.#originals;
	}

	/** The latest amendments. The list is replaced whenever it changes. */
	get amendments(): readonly ChatMessage[] {
		return this.#amendments;
	}

	get entries(): readonly HistoryEntry[] {
		return this.#entries;
	}

	get lastPosition(): number {
		return this.#entries.at(-1)?.position ?? 0;
	}

	/** Appends a range that directly follows the last entry. */
	append(range: MessageRange): void {
		if (range.end <= this.lastPosition) return;
		if (this.#entries.length === 0 && range.after > 0)
			this.#entries.push({omitted: 'unloaded', first: 1, position: range.after});
		const messages = allWithRedactions(withoutAmendments(range.messages), this.#redacted);
		addRange(this.#entries, range.after + 1, range.end, messages);
		if (messages.length === range.messages.length) return;
		const amendments = range.messages.filter(isAmendment);
		for (const amendment of amendments) this.amend(amendment);
		this.#amendments = this.#amendments.concat(amendments).slice(-keptAmendments);
	}

	/** Replaces a loaded message with another version of it. */
	replace(message: ChatMessage): void {
		if (messageAt(this.#entries, message.position))
			this.#entries[indexOfPosition(this.#entries, message.position)] = message;
	}

	/** Applies an edit, a deletion or a reaction to its message, if that is loaded. */
	amend(amendment: ChatMessage): void {
		const {position} = amendment.target!.reference!;
		const original = messageAt(this.#entries, position);
		if (original) this.replace(amend(original, amendment));
		this.#changeOriginal(position, message => amend(message, amendment));
	}

	/** Keeps the result of reading one position, without adding it to the entries. */
	addOriginal(position: number, message: ChatMessage | null): void {
		const original = message && applyRedactions(message, this.#redacted);
		this.#originals = new Map([...this.#originals, [position, original] as const].slice(-keptOriginals));
		this.#repeatAmendments(position - 1, position);
	}

	#changeOriginal(position: number, change: (message: ChatMessage) => ChatMessage): void {
		const message = this.#originals.get(position);
		if (message) this.#originals = new Map(this.#originals).set(position, change(message));
	}

	/**
	 * Returns the nearest omission before (-1) or after (1) a position that may hide messages of `part`.
	 * Returns undefined if a loaded message of the part comes first.
	 */
	nextGap(position: number, by: -1 | 1, part?: ChatPart): Omission | undefined {
		for (let index = indexOfPosition(this.#entries, position); ; index += by) {
			const entry = this.#entries[index];
			if (entry === undefined) return undefined;
			if (isOmittedFrom(entry, part)) return entry;
			if (isMessage(entry) && (part?.includes(entry) ?? true)) return undefined;
		}
	}

	/** Replaces omissions with loaded messages. With `part`, the range has exactly that part's messages. */
	insert(range: MessageRange, part?: ChatPart): void {
		const entries: HistoryEntry[] = [];
		for (const entry of this.#entries) {
			const first = Math.max(firstOf(entry), range.after + 1);
			const last = Math.min(entry.position, range.end);
			if (!isOmission(entry) || first > last || (part && !isOmittedFrom(entry, part))) {
				add(entries, entry);
				continue;
			}

			const found = range.messages
				.filter(({position}) => position >= first && position <= last)
				.map(message => applyRedactions(message, this.#redacted));
			if (entry.first < first) add(entries, {...entry, position: first - 1});
			addRange(entries, first, last, found, part && {omitted: entry.omitted, without: part.name});
			if (last < entry.position) add(entries, {...entry, first: last + 1});
		}

		this.#entries = entries;
		this.#repeatAmendments(range.after, range.end);
	}

	/** Applies the recent amendments to the messages in (`after`, `end`], which have just been read. */
	#repeatAmendments(after: number, end: number): void {
		for (const amendment of this.#amendments) {
			const {position} = amendment.target!.reference!;
			if (position > after && position <= end) this.amend(amendment);
		}
	}

	/** Clears the texts of these messages, whether they are loaded now or arrive later. */
	redact(redactions: Redactions): void {
		this.#redacted = new Map([...this.#redacted, ...redactions]);
		this.#entries = this.#entries.map(entry =>
			isMessage(entry) ? applyRedactions(entry, this.#redacted) : entry,
		);
		for (const [position] of redactions) this.#changeOriginal(position, withoutContent);
	}

	/**
	 * Trims the history to `count` entries. Drops the oldest entries, unless position `near` is in the older
	 * half; in that case, drops newer entries but keeps the last `keptAtEnd`.
	 */
	trim(count: number, keptAtEnd: number, near = this.lastPosition): void {
		const surplus = this.#entries.length - count;
		if (surplus <= 0) return;
		const isNearEnd = indexOfPosition(this.#entries, near) > this.#entries.length / 2;
		const start = isNearEnd ? 0 : this.#entries.length - keptAtEnd - surplus;
		const dropped = this.#entries.slice(start, start + surplus + 1);
		const entries = this.#entries.slice(0, start);
		const {position} = dropped.at(-1)!;
		add(entries, {omitted: 'unloaded', first: firstOf(dropped[0]!), position});
		for (const entry of this.#entries.slice(start + dropped.length)) add(entries, entry);
		this.#entries = entries;
	}
}

/** Appends the messages found between two positions, with omissions for the gaps between them. */
function addRange(
	entries: HistoryEntry[],
	first: number,
	last: number,
	found: readonly ChatMessage[],
	rest: Pick<Omission, 'omitted' | 'without'> = {omitted: 'unsent'},
): void {
	let next = first;
	const addOthers = (end: number) => {
		if (next <= end) add(entries, {...rest, first: next, position: end});
	};
	for (const message of found) {
		addOthers(message.position - 1);
		entries.push(message);
		next = message.position + 1;
	}

	addOthers(last);
}

/** Appends an entry, merging adjacent omissions of the same kind. */
function add(entries: HistoryEntry[], entry: HistoryEntry): void {
	const last = entries.at(-1);
	const isSame = isOmission(entry) && isOmission(last) && last.omitted === entry.omitted;
	if (isSame && last.without === entry.without)
		entries[entries.length - 1] = {...last, position: entry.position};
	else entries.push(entry);
}
