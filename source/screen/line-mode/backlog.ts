import {countOf} from '../../common/text/count-of.ts';
import {maxUnread} from '../update/unread.ts';

/** How many messages /unread prints. */
const pageMessages = 20;

/**
 * A message that was unread at the start. Its text is read again when it is printed, since it may be deleted
 * by then.
 */
export type UnreadMessage = {
	readonly position: number;
	/** The name of its conversation in read marks; see `markNameOf`. */
	readonly name: string;
	/** The name of its conversation as it is printed. */
	readonly label: string;
};

/** What a person has missed before line mode started, and how far they have read each conversation since. */
export class Backlog {
	/** The messages that have not been printed yet, oldest first. */
	#waiting: readonly UnreadMessage[] = [];
	/** The position up to which each conversation has been printed without a gap. */
	readonly #caughtUp = new Map<string, number>();
	/** The last message that was printed in each conversation. */
	readonly #lastPrinted = new Map<string, number>();
	/** The conversations in which the person has written, which counts as having read them. */
	readonly #answered = new Set<string>();

	/**
	 * Takes the unread messages, of which the start has shown the `printed` ones. Returns a line that counts
	 * them, if any.
	 */
	begin(unread: readonly UnreadMessage[], printed: ReadonlySet<number>): string | undefined {
		const groups = [...Map.groupBy(unread, ({name}) => name).values()];
		const isShown = (group: readonly UnreadMessage[]) => group.every(({position}) => printed.has(position));
		for (const {name, position} of groups.filter(isShown).flat()) this.onPrinted(name, position);
		const open = new Set(groups.filter(group => !isShown(group)).flat());
		this.#waiting = unread.filter(message => open.has(message));
		if (open.size === 0) return undefined;
		const counts = groups.map(group => `${describe(group)}${isShown(group) ? ' (shown above)' : ''}`);
		return `unread: ${counts.join(', ')}; /unread reads them in order, ${pageMessages} at a time`;
	}

	/** The positions that /unread prints next. */
	get next(): readonly number[] {
		return this.#waiting.slice(0, pageMessages).map(({position}) => position);
	}

	/** Records that everything up to a position has been read, and returns a line that says what is left. */
	advance(through: number): string {
		for (const {name, position} of this.#waiting) if (position <= through) this.#caughtUp.set(name, position);
		this.#waiting = this.#waiting.filter(({position}) => position > through);
		const {length} = this.#waiting;
		return length === 0
			? 'nothing more is unread'
			: `${countOf(length, 'more message')}; /unread goes on, and /unread clear skips the rest`;
	}

	/** Records that the latest message of a conversation has been printed. */
	onPrinted(name: string, position: number, isOwn = false): void {
		this.#lastPrinted.set(name, Math.max(position, this.#lastPrinted.get(name) ?? 0));
		if (isOwn) this.#answered.add(name);
	}

	/**
	 * The read position of each conversation. A new message does not move it past older ones that are still
	 * unread.
	 */
	get positions(): ReadonlyMap<string, number> {
		const behind = new Set(this.#waiting.map(({name}) => name).filter(name => !this.#answered.has(name)));
		return new Map([...this.#caughtUp, ...[...this.#lastPrinted].filter(([name]) => !behind.has(name))]);
	}
}

const describe = (group: readonly UnreadMessage[]): string =>
	`${group.length >= maxUnread ? 'at least ' : ''}${group.length} in ${group[0]!.label}`;
