import {repliedPosition} from '../../model/state/amendments.ts';
import {positionOfLine} from '../../model/state/log-lines.ts';
import type {MessageFilter} from '../../model/state/message-filter.ts';
import {privately, roomOf} from '../../model/state/rooms.ts';
import {
	type InTurn,
	messageIn,
	type Positions,
	type ReadableSection,
	type SectionBuffer,
} from './section-buffer.ts';

/** No text can imitate this, because its quotes are escaped. */
const replyField = /"reference":\{"kind":"reply","position":(\d+)/g;

/**
 * Collects the positions of a thread in one pass from its root, since a reply always follows what it answers.
 * A connection keeps it between the pages of one thread.
 */
export class ThreadWalk {
	/** The message that the thread was asked for. */
	readonly asked: number;
	/** Selects the thread's room or private conversation, unless the connection cannot read that message. */
	readonly filter: MessageFilter;
	/**
	 * The root, which may have been dropped from the log, and the replies up to `through`, in ascending order.
	 */
	readonly #positions: number[];
	/** The position up to which the log has been searched. */
	through: number;

	/** Follows the message at `asked` back to the root of its thread. Each section on the way is read once. */
	static async begin(asked: number, sections: SectionBuffer, inTurn: InTurn): Promise<ThreadWalk> {
		let filter: MessageFilter = {};
		let root = asked;
		const climb = (section: ReadableSection): boolean => {
			while (root > section.after) {
				const message = messageIn(section.lines(), root);
				if (!message) return false;
				const readers = message.target?.readers;
				filter = readers ? {room: privately, with: readers.map(id => [id])} : {room: roomOf(message)};
				const parent = repliedPosition(message) ?? root;
				if (parent >= root) return false;
				root = parent;
			}

			return root > 0;
		};

		for (let isEarlier = root > 0; isEarlier; ) {
			const section = await sections.read(root);
			isEarlier = root > section.after && (await inTurn(() => climb(section)));
		}

		return new ThreadWalk(asked, root, filter);
	}

	private constructor(asked: number, root: number, filter: MessageFilter) {
		this.asked = asked;
		this.filter = filter;
		this.#positions = [root];
		this.through = root;
	}

	get root(): number {
		return this.#positions[0]!;
	}

	/** Adds the replies in a section. The sections between `through` and that one must have none. */
	add(section: ReadableSection): void {
		if (section.end <= this.through) return;
		const lines = section.lines().bytes.toString('latin1');
		for (const {1: parent, index} of lines.matchAll(replyField)) {
			if (this.#positions[this.#countUpTo(Number(parent)) - 1] !== Number(parent)) continue;
			const position = positionOfLine(lines, lines.lastIndexOf('\n', index) + 1);
			if (position > this.through) this.#positions.push(position);
		}

		this.through = section.end;
	}

	positionsIn({after, end}: Positions): number[] {
		return this.#positions.slice(this.#countUpTo(after), this.#countUpTo(end));
	}

	#countUpTo(position: number): number {
		let [from, to] = [0, this.#positions.length];
		while (from < to) {
			const middle = (from + to) >>> 1;
			if (this.#positions[middle]! <= position) from = middle + 1;
			else to = middle;
		}

		return from;
	}
}
