import {
	createEditTest,
	createPrefilter,
	createTest,
	decodeCandidates,
	findCandidates,
	type MessageTest,
	type Prefilter,
	type ResolvedFilter,
} from '../../model/state/message-filter.ts';
import {isUnbounded, type Period, reachesInto, timeSpanOf} from '../../model/state/period.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import {
	type InTurn,
	messageIn,
	type Positions,
	type ReadableSection,
	type SectionBuffer,
} from './section-buffer.ts';

/** A lower bound on the length of a message's line. */
const minLineBytes = 64;

/** Returns the position of a message's latest edit, if it has one. */
export type LastEditOf = (position: number) => number | undefined;

/** The positions of a message, and of its latest edit, which is in a later section. */
type DistantEdit = {readonly position: number; readonly edit: number};

/** Finds the messages that may pass a filter, as written or as edited. */
export class CandidateFinder {
	readonly #period: Period;
	readonly #prefilter: Prefilter | undefined;
	readonly #passes: MessageTest;
	readonly #editPasses: MessageTest;
	readonly #searchesText: boolean;
	readonly #edits: SectionBuffer;
	readonly #lastEditOf: LastEditOf;
	readonly #inTurn: InTurn;

	/** `edits` reads the later sections in which messages were edited. */
	constructor(filter: ResolvedFilter, edits: SectionBuffer, lastEditOf: LastEditOf, inTurn: InTurn) {
		this.#period = filter;
		this.#prefilter = createPrefilter(filter);
		this.#passes = createTest(filter);
		this.#editPasses = createEditTest(filter);
		this.#searchesText = [filter, ...(filter.any ?? [])].some(({text}) => text);
		this.#edits = edits;
		this.#lastEditOf = lastEditOf;
		this.#inTurn = inTurn;
	}

	/** Resolves with the positions in a range of the section that may match, once each and in any order. */
	async find(section: ReadableSection, range: Positions): Promise<number[]> {
		const {candidates, distantEdits} = await this.#inTurn(() => this.#scan(section, range));
		for (const {position, edit} of distantEdits.sort((one, other) => one.edit - other.edit)) {
			const later = await this.#edits.read(edit);
			if (await this.#inTurn(() => this.#mayEditMatch(later, edit))) candidates.push(position);
		}

		return [...new Set(candidates)];
	}

	/** Returns the candidates that the section itself shows, and the edits that remain to be looked up. */
	#scan(
		section: ReadableSection,
		{after, end}: Positions,
	): {candidates: number[]; distantEdits: DistantEdit[]} {
		const {bytes, hidden} = section.lines();
		if (!isUnbounded(this.#period) && !reachesInto(timeSpanOf(bytes.toString('latin1')), this.#period))
			return {candidates: [], distantEdits: []};
		// The first section of a trimmed log may span millions of positions that it does not hold.
		const maxMessages = hidden.size + Math.ceil(bytes.length / minLineBytes);
		const first = Math.max(after + 1, section.end - maxMessages);
		const isInRange = (position: number) => position > after && position <= end;
		// Without words to look for, the prefilter is nearly exact, and decoding its lines here would only repeat
		// later work.
		if (this.#prefilter && !this.#searchesText)
			return {
				candidates: [...findCandidates(bytes, this.#prefilter).keys()].filter(isInRange),
				distantEdits: [],
			};
		const lines = this.#prefilter && decodeCandidates(bytes, this.#prefilter);
		// Without a prefilter, or with a damaged line, no message can be ruled out.
		if (!lines)
			return {
				candidates: Array.from({length: end - first + 1}, (_, index) => first + index),
				distantEdits: [],
			};

		const distantEdits: DistantEdit[] = [];
		for (let position = first; position <= end; position++) {
			const edit = hidden.has(position) ? undefined : this.#lastEditOf(position);
			if (edit !== undefined && edit > section.end) distantEdits.push({position, edit});
		}

		const matches = lines.flatMap(line => this.#matchesOf(line));
		return {candidates: matches.filter(isInRange), distantEdits};
	}

	/**
	 * Returns the line's position if it passes the filter, and that of the message that it edits if that may
	 * pass.
	 */
	#matchesOf(line: ChatMessage): readonly number[] {
		const reference = line.target?.reference;
		const own = this.#passes(line) ? [line.position] : [];
		return reference?.kind === 'edit' && this.#editPasses(line) ? [...own, reference.position] : own;
	}

	/** Whether an edit may make its message match. Also true if its line is damaged or not written yet. */
	#mayEditMatch(section: ReadableSection, position: number): boolean {
		const edit = messageIn(section.lines(), position);
		return !edit || this.#editPasses(edit);
	}
}
