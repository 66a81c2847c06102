import {isAmendment} from './amendments.ts';
import {isLoad, mainRoom} from './rooms.ts';
import type {ChatMessage, Denial, Reaction, Reference, Target} from './types.ts';

/** The number of recent messages that can be referred to. */
export const referenceWindow = 2000;
export const maxEditsPerMessage = 50;
export const maxReactionsPerMessage = 100;
/** Maximum total number of reactions. Beyond it, the messages least recently reacted to lose theirs. */
const maxReactions = 100_000;

/** The metadata of a recent message, as needed to validate a reference to it. */
export type RecentMessage = {
	readonly position: number;
	/** The author's person id; empty if the session had none. */
	readonly person: string;
	readonly nick: string;
	readonly room: string;
	/** The people who may read the message, or null if it is public. Empty for a private amendment. */
	readonly readers: readonly string[] | null;
};

/** A reaction and the id of the person who added it, who alone may remove it. */
export type OwnedReaction = Reaction & {readonly person: string};

/** The state of `References` as plain data. */
export type ReferencesState = {
	readonly recent: readonly RecentMessage[];
	readonly edits: ReadonlyArray<readonly [position: number, edits: readonly number[]]>;
	readonly reactions: ReadonlyArray<readonly [position: number, reactions: readonly OwnedReaction[]]>;
	readonly erased: readonly number[];
};

export const noReferences: ReferencesState = {recent: [], edits: [], reactions: [], erased: []};

/**
 * Part of the replicated state: decides which replies and amendments are allowed, and records their effects.
 * It stores positions, never texts. See "References between messages" in docs/protocol.md.
 */
export class References {
	/**
	 * Recent messages by position. Only the last `referenceWindow` count; older ones are trimmed in batches.
	 */
	#recent: RecentMessage[];
	/** The positions of each message's edits, oldest first. */
	readonly #edits: Map<number, readonly number[]>;
	/** Reactions by message, ordered by latest change. */
	readonly #reactions = new Map<number, readonly OwnedReaction[]>();
	#reactionCount = 0;
	readonly #erased: Set<number>;

	constructor({recent, edits, reactions, erased}: ReferencesState = noReferences) {
		this.#recent = [...recent];
		this.#edits = new Map(edits);
		this.#erased = new Set(erased);
		for (const [position, list] of reactions) this.#setReactions(position, list);
	}

	state(): ReferencesState {
		return {
			recent: this.#recent.slice(-referenceWindow),
			edits: [...this.#edits],
			reactions: [...this.#reactions],
			erased: [...this.#erased],
		};
	}

	/**
	 * The positions whose texts must be removed from the log: deleted and redacted messages, and their edits.
	 */
	get erased(): ReadonlySet<number> {
		return this.#erased;
	}

	/** Returns the position of a message's latest edit, if it has one. */
	lastEditOf(position: number): number | undefined {
		return this.#edits.get(position)?.at(-1);
	}

	/** Returns the reactions to a message, oldest first, without person ids. */
	reactionsOf(position: number): readonly Reaction[] | undefined {
		return this.#reactions.get(position)?.map(({person: _, ...reaction}) => reaction);
	}

	/**
	 * Returns the message that the edit at `position` belongs to, or `position` itself if that is not an edit.
	 */
	originalOf(position: number): number {
		for (const [original, edits] of this.#edits) if (edits.includes(position)) return original;
		return position;
	}

	/**
	 * Validates a reply or amendment by `person`. Returns the target to log it with, which has the original
	 * message's room and readers, or the reason for declining it.
	 */
	resolve(requested: Target, reference: Reference, person: string): Target | Denial {
		const {position} = reference;
		const first = this.#recent.at(-referenceWindow);
		if (first && position < first.position) return 'messageTooOld';
		const original = this.#recent.findLast(each => each.position <= position);
		const place = original?.position === position ? placeOf(original, requested, person) : undefined;
		if (!original || !place) return 'messageUnknown';
		if (this.#erased.has(position)) return 'messageRedacted';
		const checked = this.#check(reference, original, person);
		if (typeof checked === 'string') return checked;
		return {
			...place,
			...(requested.isNotice && {isNotice: true}),
			reference: {...checked, nick: original.nick},
		};
	}

	/** Applies a logged message written by `person`. */
	add(message: ChatMessage, person: string): void {
		const {position, nick, target} = message;
		const room = target?.room ?? mainRoom;
		if (target?.reference && isAmendment(message)) {
			this.#amend(target.reference, message, person);
			// Anyone can probe where the window starts, so it must move as it does for a private message.
			if (target.readers) this.#remember({position, person, nick, room, readers: []});
		} else if (!isLoad(message) && !target?.isTopic)
			this.#remember({position, person, nick, room, readers: target?.readers ?? null});
	}

	/** Marks a message and all its edits for removal, and drops its reactions. */
	erase(position: number): void {
		for (const each of [position, ...(this.#edits.get(position) ?? [])]) this.#erased.add(each);
		this.#edits.delete(position);
		this.#setReactions(position, []);
	}

	#remember(message: RecentMessage): void {
		this.#recent.push(message);
		if (this.#recent.length >= 2 * referenceWindow) this.#recent = this.#recent.slice(-referenceWindow);
	}

	#check(reference: Reference, original: RecentMessage, person: string): Reference | Denial {
		const {position} = reference;
		if (reference.kind === 'reply') return reference;
		if (reference.kind === 'react') {
			const {kind, emoji} = reference;
			const reactions = this.#reactions.get(position) ?? [];
			const own = reactions.find(each => each.person === person && each.emoji === emoji);
			if (own) return {kind, position, emoji, undoes: own.position};
			return reactions.length < maxReactionsPerMessage ? {kind, position, emoji} : 'tooManyReactions';
		}

		if (person === '' || person !== original.person) return 'notAuthor';
		const editCount = this.#edits.get(position)?.length ?? 0;
		return reference.kind === 'edit' && editCount >= maxEditsPerMessage ? 'tooManyEdits' : reference;
	}

	#amend(reference: Reference, {nick, position}: ChatMessage, person: string): void {
		const original = reference.position;
		if (reference.kind === 'react') {
			const {emoji, undoes} = reference;
			const others = (this.#reactions.get(original) ?? []).filter(each => each.position !== undoes);
			this.#setReactions(
				original,
				undoes === undefined ? [...others, {position, nick, emoji, person}] : others,
			);
			while (this.#reactionCount > maxReactions) this.#setReactions(this.#reactions.keys().next().value!, []);
		} else if (reference.kind === 'edit')
			this.#edits.set(original, [...(this.#edits.get(original) ?? []), position]);
		else this.erase(original);
	}

	#setReactions(position: number, reactions: readonly OwnedReaction[]): void {
		this.#reactionCount += reactions.length - (this.#reactions.get(position)?.length ?? 0);
		this.#reactions.delete(position);
		if (reactions.length > 0) this.#reactions.set(position, reactions);
	}
}

/**
 * Returns the room and readers for a reply or amendment to `original`. Returns undefined if `person` may not
 * read the original or addressed a different conversation, so a private reply can never become public.
 */
function placeOf(original: RecentMessage, {room, salt}: Target, person: string): Target | undefined {
	const {readers} = original;
	if (readers === null) {
		if (room !== undefined && room !== original.room) return undefined;
		return original.room === mainRoom ? {} : {room: original.room};
	}

	if (!readers.includes(person) || salt === undefined || room?.startsWith('#')) return undefined;
	// The first reader of a private message is its author.
	return readers[0] === person
		? {room: original.room, readers, salt}
		: {room: `@${original.nick}`, readers: readers.toReversed(), salt};
}
