import {keptTextOf} from '../input-history.ts';
import {refersToMessage, sharedCommandOf} from './commands.ts';
import type {TypedLine} from './draft.ts';

/** Where a line was typed. */
export type TypedIn = {
	readonly conversation: string;
	/** Whether the line may instead be for a private conversation that was never reached. */
	readonly isUnsure: boolean;
};

/** Lines that were not sent, in the form in which they outlast their window. */
export type KeptLines = TypedIn & {
	/** The id of the cluster that their message numbers refer to, or null if none was reached. */
	readonly cluster: string | null;
	readonly texts: readonly string[];
};

type Group = TypedIn & {
	readonly lines: TypedLine[];
	/** Set if an earlier window has left the lines. */
	readonly origin?: Pick<KeptLines, 'cluster'>;
};

/**
 * The lines that wait for /send or /drop, in numbered groups. A group is one line, one paste, or what an
 * earlier window has left, so it is always printed whole before its advice. A number is never used twice.
 */
export class HeldLines {
	readonly #groups = new Map<number, Group>();
	#lastNumber = 0;

	constructor(kept: readonly KeptLines[]) {
		for (const {cluster, texts, ...destination} of kept) {
			const lines = texts.map(text => ({text}));
			this.#groups.set(++this.#lastNumber, {...destination, lines, origin: {cluster}});
		}
	}

	get groups(): ReadonlyMap<number, Group> {
		return this.#groups;
	}

	/** The number of lines that this window has held back. */
	get newCount(): number {
		return [...this.#groups.values()].reduce((sum, {lines, origin}) => sum + (origin ? 0 : lines.length), 0);
	}

	/**
	 * Adds a line to the group `number` if that exists, or else to a new one. Returns the number of its group.
	 */
	add(line: TypedLine, destination: TypedIn, number = 0): number {
		const group = this.#groups.get(number);
		group?.lines.push(line);
		if (group) return number;
		this.#groups.set(++this.#lastNumber, {...destination, lines: [line]});
		return this.#lastNumber;
	}

	take(number: number): readonly TypedLine[] {
		const {lines} = this.#groups.get(number)!;
		this.#groups.delete(number);
		return lines;
	}

	/** Whether a group names a message by a number that may have changed in a restore. */
	isOutdated(number: number, cluster: string | null): boolean {
		const {lines, origin} = this.#groups.get(number)!;
		const isElsewhere = origin !== undefined && (cluster === null || origin.cluster !== cluster);
		return isElsewhere && lines.some(line => refersToMessage(sharedCommandOf(line)));
	}

	toKept(cluster: string | null): readonly KeptLines[] {
		return Array.from(this.#groups.values(), ({lines, origin, ...destination}) => ({
			...destination,
			cluster: origin ? origin.cluster : cluster,
			texts: lines.map(keptTextOf),
		}));
	}
}
