/**
 * Finds the latest messages that mention the user. A device remembers their positions, and then searches only
 * what is new.
 */
import {type ReadPart, readPositions} from '../../source/chat/client/reading/log-reads.ts';
import {
	maxMentions,
	mentionsAfter,
	mentionTexts,
	roomMentionText,
} from '../../source/chat/client/reading/mentions.ts';
import {inLogOrder, type Search, searchTogether} from '../../source/chat/client/reading/shared-search.ts';
import {isAmendment} from '../../source/chat/model/state/amendments.ts';
import type {Alternative} from '../../source/chat/model/state/message-filter.ts';
import {loadRoom, roomOf} from '../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {addressesRoom, isMentionOf} from '../../source/chat/model/text/addressing.ts';
import {isCountable, mentionsUser} from '../../source/screen/attention.ts';
import type {ScreenInput} from '../../source/screen/cluster-view.ts';
import {joinedRooms, type UiState} from '../../source/screen/state.ts';

/** How many of a room's latest messages are searched for replies to the user, and for their bare nick. */
const searchedForReplies = 200;

/**
 * The outcome of a search. It holds for a user with no other nicks or rooms, who still ignores these people.
 */
export type KnownMentions = {
	readonly nicks: readonly string[];
	readonly rooms: readonly string[];
	readonly ignored: readonly string[];
	/** The only mentions in the range (`after`, `through`], as the messages were at `through`. */
	readonly positions: readonly number[];
	readonly after: number;
	readonly through: number;
};

type Options = {
	readonly read: ReadPart;
	readonly state: UiState;
	readonly input: ScreenInput;
	readonly through: number;
	readonly known: KnownMentions | undefined;
	/** Other searches that share the pass over the log. They may be given edits. */
	readonly others?: readonly Search[];
};

/**
 * Reads the latest mentions of the user, and in their rooms also `@all` and the recent replies to them.
 * Resolves with them, oldest first, and with what the next search can build on.
 */
export async function readLatestMentions({
	read,
	state,
	input,
	through,
	known: stored,
	others = [],
}: Options): Promise<{
	readonly mentions: readonly ChatMessage[];
	readonly known: KnownMentions;
}> {
	const user = {
		nicks: state.ownNicks,
		rooms: joinedRooms(state).filter(room => room !== loadRoom),
		ignored: [...state.ignored.keys()],
	};
	const isWithin = (part: readonly string[], whole: readonly string[]) =>
		part.every(each => whole.includes(each));
	const holds =
		stored !== undefined &&
		stored.through <= through &&
		isWithin(user.nicks, stored.nicks) &&
		isWithin(user.rooms, stored.rooms) &&
		isWithin(stored.ignored, user.ignored) &&
		(await sendsEdits(read, through));
	const known = holds ? stored : {positions: [], after: 0, through: 0};
	const finder = new MentionFinder(state, input, user.rooms, through);
	await searchTogether(read, [...finder.searches(known.through), ...others], through, {withEdits: holds});
	if (!finder.hasEnough) {
		const earlier = [...finder.edited].filter(
			position => position > known.after && position <= known.through,
		);
		const positions = [...new Set([...known.positions, ...earlier])];
		for (const message of await readPositions(read, positions)) finder.add(message);
		await searchTogether(read, finder.searches(0), known.after);
	}

	const mentions = finder.latest;
	const positions = mentions.map(({position}) => position);
	return {mentions, known: {...user, positions, after: finder.hasEnough ? positions[0]! - 1 : 0, through}};
}

/**
 * A replica that ignores `withEdits` also ignores `any`, so it finds a message although no alternative is
 * given.
 */
async function sendsEdits(read: ReadPart, through: number): Promise<boolean> {
	const {messages} = await read({after: 0, before: through + 1, by: -1, limit: 1, any: []});
	return messages.length === 0;
}

class MentionFinder {
	readonly #state: UiState;
	readonly #input: ScreenInput;
	readonly #rooms: readonly string[];
	readonly #through: number;
	readonly #found = new Map<number, ChatMessage>();
	/** How many messages of each room have been searched for replies. */
	readonly #counts = new Map<string, number>();
	/** The positions of the messages whose edits mention the user. */
	readonly edited = new Set<number>();

	constructor(state: UiState, input: ScreenInput, rooms: readonly string[], through: number) {
		this.#state = state;
		this.#input = input;
		this.#rooms = rooms;
		this.#through = through;
	}

	get hasEnough(): boolean {
		return this.#found.size >= maxMentions;
	}

	get latest(): readonly ChatMessage[] {
		return inLogOrder([...this.#found.values()]).slice(-maxMentions);
	}

	/** Returns the searches behind position `after`. */
	searches(after: number): readonly Search[] {
		const byText = [...mentionTexts(this.#state.ownNicks), roomMentionText].map(text =>
			this.#search({text, after: mentionsAfter(after, this.#through)}, message => {
				if (this.#isExplicit(message)) this.add(message);
			}),
		);
		const countIn = (room: string) => this.#counts.get(room) ?? 0;
		const byRoom = this.#rooms.map(room => {
			const search = this.#search({room, after}, message => {
				if (countIn(room) >= searchedForReplies) return;
				if (!isAmendment(message)) this.#counts.set(room, countIn(room) + 1);
				this.add(message);
			});
			return {...search, wanted: () => (countIn(room) < searchedForReplies ? search.wanted() : undefined)};
		});
		return [...byText, ...byRoom];
	}

	/** Keeps a message if it mentions the user. */
	add(message: ChatMessage): void {
		if (!isCountable(message, this.#state, this.#input)) return;
		const isInRooms = this.#rooms.includes(roomOf(message));
		if (!(isInRooms && mentionsUser(message, this.#state)) && !this.#isExplicit(message)) return;
		if (isAmendment(message)) this.edited.add(message.target!.reference!.position);
		else this.#found.set(message.position, message);
	}

	/** Returns a search that ends where enough later mentions are known. */
	#search(wanted: Alternative, add: Search['add']): Search {
		const after = () => Math.max(wanted.after, this.hasEnough ? this.latest[0]!.position : 0);
		return {wanted: () => ({...wanted, after: after()}), add};
	}

	#isExplicit(message: ChatMessage): boolean {
		return (
			isMentionOf(message, this.#state.ownNicks) ||
			(this.#rooms.includes(roomOf(message)) && addressesRoom(message))
		);
	}
}
