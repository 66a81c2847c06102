import type {ClientSnapshot} from '../../../source/chat/client/store/client-store.ts';
import type {ReadRequest} from '../../../source/chat/model/protocol/events.ts';
import {loadRoom} from '../../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import type {Slot} from '../../../source/consensus/index.ts';
import {type Device, isAttachedAt} from './people.ts';
import {
	demand,
	type Entry,
	finalReactions,
	hasTrueReaders,
	isFor,
	isShown,
	type Transcript,
	textsSince,
} from './transcript.ts';

/** Compares everything that one client receives with the transcript. */
export class ReaderChecker {
	/** The devices that have ever used the client. It may receive what is meant for their people. */
	readonly devices = new Set<Device>();
	/** The devices that use the client now, each with the position after which it must miss nothing. */
	readonly owedAfter = new Map<Device, number>();
	readonly #name: string;
	readonly #transcript: Transcript;
	readonly #isOpen: boolean;
	readonly #withAmendments: boolean;
	readonly #maxEntries: number;
	/** The position that the subscription has reached; undefined until it has started. */
	#position: number | undefined;

	constructor(
		name: string,
		transcript: Transcript,
		options: {isOpen: boolean; withAmendments: boolean; maxEntries: number},
	) {
		this.#name = name;
		this.#transcript = transcript;
		this.#isOpen = options.isOpen;
		this.#withAmendments = options.withAmendments;
		this.#maxEntries = options.maxEntries;
	}

	/** Sets the position after which the subscription starts, unless it has started already. */
	startAfter(position: number): void {
		this.#position ??= position;
	}

	/**
	 * Checks the JSON of an event, from a replica that had applied `welcomeSlot` when it accepted the client.
	 */
	onWire(json: string, welcomeSlot: Slot): void {
		for (const {entry, number} of this.#transcript.quotedIn(json))
			demand(
				entry && this.#mayRead(entry, welcomeSlot),
				'privacy',
				() => `${this.#name} was sent <${number}>, which is not meant for it`,
			);
	}

	onMessage(message: ChatMessage): Entry {
		const {position} = message;
		const entry = this.#checkMessage(message, 0);
		this.#demand(position > this.#position!, `got #${position} after #${this.#position}`);
		this.#demand(this.#withAmendments || isShown(entry), `got the amendment #${position} unasked`);
		this.#checkReceivedThrough(position - 1);
		this.#position = position;
		return entry;
	}

	/** Checks the result of a read. It must reflect at least the chat up to the position `known`. */
	onRead(request: ReadRequest, messages: readonly ChatMessage[], known: number): void {
		const {after, before = Number.POSITIVE_INFINITY, by, from, limit, room, text} = request;
		const where = `in the read ${JSON.stringify(request)}`;
		const author = from === undefined ? undefined : this.#transcript.ownerOf(from);
		// The replica may not know a later nick yet, and a revoked person's names are no longer theirs.
		const isAuthorCertain = this.#transcript.people.every(
			({isRevoked, nicks}) =>
				from === undefined || !nicks.includes(from) || (!isRevoked && nicks[0] === from),
		);
		const hasWords = (candidate: string) => text?.split(' ').every(word => candidate.includes(word)) ?? true;
		const isSelected = (entry: Entry) =>
			isShown(entry) &&
			(room === undefined || room === (typeof entry.audience === 'string' ? entry.audience : '@')) &&
			(author === undefined || !isAuthorCertain || entry.author === author);
		this.#demand(messages.length <= limit, `got too many messages ${where}`);
		let last = after;
		for (const message of messages) {
			const {position} = message;
			const isWanted = isSelected(this.#checkMessage(message, known)) && hasWords(message.text);
			this.#demand(isWanted && position > last && position < before, `got #${position} ${where}`);
			last = position;
		}

		if (!isAuthorCertain) return;
		const isFull = messages.length === limit;
		const start = isFull && by < 0 ? messages[0]!.position : after;
		const end = isFull && by > 0 ? last : Math.min(before - 1, Math.max(known, last));
		const missed = this.#owedIn(start, end)
			.filter(entry => isSelected(entry) && textsSince(entry, known).every(hasWords))
			.find(entry => !messages.some(({position}) => position === entry.position));
		this.#demand(!missed, `missed #${missed?.position} ${where}`);
	}

	/**
	 * Checks that the store is bounded, accounts for every position, and reflects the amendments that it has
	 * passed.
	 */
	checkStore({entries, originals}: ClientSnapshot): void {
		this.#demand(entries.length <= this.#maxEntries, `stores ${entries.length} entries`);
		const received = entries.at(-1)?.position ?? 0;
		let last = 0;
		for (const stored of entries) {
			const first = 'omitted' in stored ? stored.first : stored.position;
			this.#demand(first === last + 1, `stores #${first} after #${last}`);
			if ('omitted' in stored) {
				const hidden = this.#owedIn(last, stored.position).find(
					entry => isShown(entry) && (stored.omitted === 'unsent' || stored.without === entry.audience),
				);
				this.#demand(!hidden, `hides #${hidden?.position} in its store`);
			} else this.#demand(isShown(this.#checkMessage(stored, received)), `shows the amendment #${first}`);
			last = stored.position;
		}

		for (const [position, message] of originals) {
			if (message) this.#checkMessage(message, received);
			else this.#demand(!this.#owedIn(position - 1, position).some(isShown), `cannot quote #${position}`);
		}
	}

	/** Checks that the client has every message, with its final text and reactions. */
	checkUpToDate(snapshot: ClientSnapshot): void {
		const {entries} = this.#transcript;
		this.#checkReceivedThrough(entries.length);
		this.checkStore(snapshot);
		const stored = snapshot.entries.at(-1)?.position ?? this.#position!;
		this.#demand(stored === entries.length, `stores ${stored} of ${entries.length} positions`);
		for (const message of [...snapshot.messages, ...snapshot.originals.values()]) {
			const entry = message && entries[message.position - 1]!;
			if (!message || !entry || !this.#isOwed(entry)) continue;
			const actual = JSON.stringify([message.text, message.reactions?.map(({position}) => position) ?? []]);
			const expected = JSON.stringify([textsSince(entry, 0).at(-1), finalReactions(entry)]);
			this.#demand(actual === expected, `ends with #${entry.position} as ${actual} instead of ${expected}`);
		}
	}

	#checkReceivedThrough(end: number): void {
		const missed = this.#owedIn(this.#position!, end).find(entry => this.#withAmendments || isShown(entry));
		this.#demand(!missed, `missed #${missed?.position}`);
	}

	#checkMessage({author, nick, position, target, text}: ChatMessage, known: number): Entry {
		const entry = this.#transcript.entries[position - 1];
		demand(entry, 'delivery', () => `${this.#name} has #${position}, which does not exist`);
		const {audience, intent} = entry;
		demand(
			this.#mayRead(entry, 0),
			'privacy',
			() => `${this.#name} has #${position}, which is not meant for it`,
		);
		const texts = textsSince(entry, this.#isOwed(entry) ? known : 0);
		this.#demand(texts.includes(text), `has #${position} as "${text}" instead of "${texts[0]}"`);
		this.#demand(
			author === entry.author.id && entry.author.nicks.includes(nick),
			`has #${position} from ${nick}`,
		);
		const {room = '#main', reference} = target ?? {};
		this.#demand(
			typeof audience === 'string' ? room === audience : room[0] === '@',
			`has #${position} in ${room}`,
		);
		this.#demand(hasTrueReaders(entry, target), `has #${position} with the wrong readers`);
		const original = 'original' in intent ? intent.original.position : undefined;
		this.#demand(reference?.position === original, `has #${position} with a wrong reference`);
		return entry;
	}

	#mayRead(entry: Entry, slot: Slot): boolean {
		if (this.#isOpen && typeof entry.audience === 'string') return true;
		return [...this.devices].some(
			device => isFor(entry, device.person) && isAttachedAt(device, Math.max(slot, entry.slot)),
		);
	}

	#isOwed(entry: Entry): boolean {
		// Subscriptions and searches leave out load tests unless they ask for them.
		if (typeof entry.audience === 'string') return entry.audience !== loadRoom;
		return [...this.owedAfter].some(
			([device, after]) =>
				isAttachedAt(device, Number.POSITIVE_INFINITY) &&
				entry.position > after &&
				isFor(entry, device.person),
		);
	}

	/** Returns the entries in (`after`, `end`] that the client must not miss. */
	#owedIn(after: number, end: number): readonly Entry[] {
		return this.#transcript.entries.slice(after, end).filter(entry => this.#isOwed(entry));
	}

	#demand(condition: boolean, problem: string): void {
		demand(condition, 'delivery', () => `${this.#name} ${problem}`);
	}
}
