/**
 * Finds the unread messages of a user's conversations in the log, for a screen that has not counted them
 * itself.
 */

import {type Collecting, inLogOrder, latestMatches} from '../chat/client/reading/shared-search.ts';
import {maxExcepted} from '../chat/model/protocol/limits.ts';
import {isAmendment} from '../chat/model/state/amendments.ts';
import {audienceOf} from '../chat/model/state/audiences.ts';
import {isGroup} from '../chat/model/state/group-names.ts';
import {privately} from '../chat/model/state/rooms.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import {isIgnored} from './attention.ts';
import type {ScreenInput} from './cluster-view.ts';
import {isByUser} from './conversations.ts';
import type {UiState} from './state.ts';
import {markNameOf, maxUnread, readPositionsOf} from './update/unread.ts';

/** The read position of each conversation: its read mark, or the user's own latest message in it. */
export class ReadPositions {
	readonly #state: UiState;
	readonly #input: ScreenInput;
	readonly #positions: Map<string | null, number>;

	constructor(state: UiState, input: ScreenInput) {
		this.#state = state;
		this.#input = input;
		this.#positions = readPositionsOf(state, input);
	}

	/** Returns the read mark of a room, if it has one. */
	markOf(room: string): number | undefined {
		return this.#positions.get(room);
	}

	/**
	 * Whether a message is unread, as far as the messages so far show. The user's own one covers those before
	 * it.
	 */
	readonly isUnread = (message: ChatMessage): boolean => {
		if (isAmendment(message)) return false;
		const name = markNameOf(message, this.#state);
		if (message.position <= (this.#positions.get(name) ?? 0)) return false;
		if (!isByUser(message, this.#state, this.#input)) return !isIgnored(message, this.#state);
		this.#positions.set(name, message.position);
		return false;
	};

	/** Returns the search for a room's unread messages. */
	searchRoom(room: string): Collecting {
		const search = latestMatches({room, after: 0}, maxUnread, this.isUnread);
		return {...search, wanted: () => search.wanted() && {room, after: this.markOf(room) ?? 0}};
	}

	/**
	 * Returns the search for the unread private messages behind a position. Once it has nothing more to find in
	 * a conversation, the replica is asked to leave that out, so a bot's many messages neither hide others nor
	 * have to travel.
	 */
	searchPrivate(after = 0): Collecting {
		const found: ChatMessage[] = [];
		const counts = new Map<string, number>();
		/** How many needless messages have come from each audience. */
		const surplus = new Map<string, number>();
		const add = (message: ChatMessage): void => {
			const audience = audienceOf(message);
			const count = counts.get(audience) ?? 0;
			if (count < maxUnread && this.isUnread(message)) {
				found.push(message);
				counts.set(audience, count + 1);
			} else if (count >= maxUnread || this.#endsUnread(message))
				surplus.set(audience, (surplus.get(audience) ?? 0) + 1);
		};
		const wanted = () => {
			const busiest = [...surplus].sort(([, one], [, other]) => other - one).slice(0, maxExcepted);
			return {room: privately, after, except: busiest.map(([audience]) => audience)};
		};
		return {found, add, wanted};
	}

	/**
	 * Whether no earlier message of the same people can be unread. An ignored person's group may have others.
	 */
	#endsUnread(message: ChatMessage): boolean {
		if (message.position <= (this.#positions.get(markNameOf(message, this.#state)) ?? 0)) return true;
		return isIgnored(message, this.#state) && !isGroup(message);
	}

	/** Returns what is still unread among the findings of searches, oldest first. */
	unreadIn(...lists: ReadonlyArray<readonly ChatMessage[]>): readonly ChatMessage[] {
		return inLogOrder(...lists).filter(this.isUnread);
	}
}
