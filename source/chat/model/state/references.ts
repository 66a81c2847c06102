import {isAmendment, maxEditsPerMessage, maxReactionsPerMessage, withoutContent} from './amendments.ts';
import {areGroup, recipientsIn} from './group-names.ts';
import {addressedTo} from './private-targets.ts';
import {isLoad, mainRoom, roomOf} from './rooms.ts';
import type {ChatMessage, Denial, Original, Reaction, Reference, RequestTarget, Target} from './types.ts';

/** Maximum total number of reactions. Beyond it, the messages least recently reacted to lose theirs. */
const maxReactions = 100_000;

/** A reaction and the id of the person who added it, who alone may remove it. */
export type OwnedReaction = Reaction & {readonly person: string};

/** The state of `References` as plain data. */
export type ReferencesState = {
	readonly edits: ReadonlyArray<readonly [position: number, edits: readonly number[]]>;
	readonly reactions: ReadonlyArray<readonly [position: number, reactions: readonly OwnedReaction[]]>;
	readonly erased: readonly number[];
};

export const noReferences: ReferencesState = {edits: [], reactions: [], erased: []};

/**
 * Returns the facts that a reference to this message is checked against, or null if it cannot be referred
 * to, because it is an amendment, a topic or part of a load test.
 */
export function toOriginal(message: ChatMessage): Original | null {
	const {author, nick, target} = message;
	if (isAmendment(message) || isLoad(message) || target?.isTopic) return null;
	return {author, nick, room: roomOf(message), readers: target?.readers ?? null};
}

/** Returns a message without its text if a deletion or a redaction has been applied to it. */
export function withoutErasedText(
	message: ChatMessage,
	{redacted, references}: {readonly redacted: ReadonlyMap<number, string>; readonly references: References},
): ChatMessage {
	if (!references.erased.has(message.position)) return message;
	const isDeleted = !redacted.has(message.position) && !isAmendment(message);
	return {...withoutContent(message), ...(isDeleted && {isDeleted})};
}

/**
 * Part of the replicated state: decides which replies and amendments are allowed, and records their effects.
 * It stores positions, never texts. See "References between messages" in docs/chat-protocol.md.
 */
export class References {
	/** The positions of each message's edits, oldest first. */
	readonly #edits: Map<number, readonly number[]>;
	/** Reactions by message, ordered by latest change. */
	readonly #reactions = new Map<number, readonly OwnedReaction[]>();
	#reactionCount = 0;
	readonly #erased: Set<number>;

	constructor({edits, reactions, erased}: ReferencesState = noReferences) {
		this.#edits = new Map(edits);
		this.#erased = new Set(erased);
		for (const [position, list] of reactions) this.#setReactions(position, list);
	}

	state(): ReferencesState {
		return {
			edits: [...this.#edits],
			reactions: [...this.#reactions],
			erased: [...this.#erased],
		};
	}

	/** The positions of deleted and redacted messages and their edits, whose texts must leave the log. */
	get erased(): ReadonlySet<number> {
		return this.#erased;
	}

	/** Returns the positions of a message's edits, oldest first, or undefined if it has none. */
	editsOf(position: number): readonly number[] | undefined {
		return this.#edits.get(position);
	}

	/** Returns the reactions to a message, oldest first, without person ids. */
	reactionsOf(position: number): readonly Reaction[] | undefined {
		return this.#reactions.get(position)?.map(({person: _, ...reaction}) => reaction);
	}

	/** Returns the position of an edit's message, and any other position as it is. */
	originalOf(position: number): number {
		for (const [original, edits] of this.#edits) if (edits.includes(position)) return original;
		return position;
	}

	/**
	 * Validates a reply or amendment by `person`. Returns the target to log it with, which has the original
	 * message's room and readers, or the reason for declining it. `original` is the request's stamp.
	 */
	resolve(
		requested: RequestTarget,
		reference: Reference,
		original: Original | null,
		person: string,
	): Target | Denial {
		const audience = original && audienceFor(original, requested, person);
		if (!original || !audience) return 'messageUnknown';
		if (this.#erased.has(reference.position)) return 'messageRedacted';
		const checked = this.#check(reference, original, person);
		if (typeof checked === 'string') return checked;
		return {
			...audience,
			...(requested.isNotice && {isNotice: true}),
			reference: {...checked, nick: original.nick},
		};
	}

	/** Records the effect of a logged message, if it is an amendment. */
	add(message: ChatMessage): void {
		if (isAmendment(message)) this.#amend(message.target!.reference!, message);
	}

	/** Marks a message and all its edits for removal, and drops its reactions. */
	erase(position: number): void {
		for (const each of [position, ...(this.#edits.get(position) ?? [])]) this.#erased.add(each);
		this.#edits.delete(position);
		this.#setReactions(position, []);
	}

	#check(reference: Reference, original: Original, person: string): Reference | Denial {
		const {position} = reference;
		if (reference.kind === 'reply') return reference;
		if (reference.kind === 'react') {
			const {kind, emoji} = reference;
			const reactions = this.#reactions.get(position) ?? [];
			const own = reactions.find(each => each.person === person && each.emoji === emoji);
			if (own) return {kind, position, emoji, undoes: own.position};
			return reactions.length < maxReactionsPerMessage ? {kind, position, emoji} : 'tooManyReactions';
		}

		if (person === '' || person !== original.author) return 'notAuthor';
		const editCount = this.#edits.get(position)?.length ?? 0;
		return reference.kind === 'edit' && editCount >= maxEditsPerMessage ? 'tooManyEdits' : reference;
	}

	#amend(reference: Reference, {author: person, nick, position}: ChatMessage): void {
		const original = reference.position;
		if (reference.kind === 'react') {
			const {emoji, undoes} = reference;
			const others = (this.#reactions.get(original) ?? []).filter(each => each.position !== undoes);
			const added = undoes === undefined ? [{position, nick, emoji, person}] : [];
			// Unlike a spread, `concat` reserves no room for more elements, which would double the memory used.
			this.#setReactions(original, others.concat(added));
			while (this.#reactionCount > maxReactions) this.#setReactions(this.#reactions.keys().next().value!, []);
		} else if (reference.kind === 'edit')
			this.#edits.set(original, (this.#edits.get(original) ?? []).concat(position));
		else if (reference.kind === 'delete') this.erase(original);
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
function audienceFor(
	original: Original,
	{room, salt, withGroups}: RequestTarget,
	person: string,
): Target | undefined {
	const {readers} = original;
	if (readers === null) {
		if (room !== undefined && room !== original.room) return undefined;
		return original.room === mainRoom ? {} : {room: original.room};
	}

	if (!readers.includes(person) || salt === undefined || room?.startsWith('#')) return undefined;
	if (areGroup(readers) && !withGroups) return undefined;
	// The first reader of a private message is its author.
	if (readers[0] === person) return {room: original.room, readers, salt};
	const people = [
		{name: original.nick, person: readers[0]!},
		...recipientsIn({room: original.room, readers}),
	];
	return {...addressedTo(people, person), salt};
}
