import type {ReplicaId} from '../../../source/consensus/index.ts';

/** One line of text. The diagram draws each `{value}` as a badge in the colour of that value. */
export type Phrase = ReadonlyArray<string | {readonly value: string}>;

export const noOpName = 'no-op';

/** A message between two replicas. */
export type Arrow = {
	readonly from: ReplicaId;
	readonly to: ReplicaId;
	/** The id of the trace's last row when the message was sent. The arrow starts there. */
	readonly sentAfter: number;
	readonly label: readonly Phrase[];
};

/** The style of a note. `down` and `up` also end and resume the replica's lifeline. */
export type NoteTone = 'plain' | 'learned' | 'bad' | 'down' | 'up';

type RowContent =
	| {readonly type: 'note'; readonly replica: ReplicaId; readonly text: Phrase; readonly tone: NoteTone}
	/** The moment at which a value is chosen. It belongs to no replica, so it spans the diagram. */
	| {readonly type: 'chosen'; readonly text: Phrase}
	| ({readonly type: 'arrived' | 'lost'} & Arrow);

/** One event. Every event has a row to itself, so labels never overlap. Ids count from 1. */
export type TraceRow = RowContent & {readonly id: number};

/** The history that a space-time diagram shows, oldest event first. */
export class Trace {
	readonly rows: TraceRow[] = [];
	lastId = 0;
	readonly #maxRows: number;

	/** Only the latest `maxRows` rows are kept. */
	constructor(maxRows = Number.POSITIVE_INFINITY) {
		this.#maxRows = maxRows;
	}

	addNote(replica: ReplicaId, text: Phrase, tone: NoteTone = 'plain'): void {
		this.#add({type: 'note', replica, text, tone});
	}

	addChoice(text: Phrase): void {
		this.#add({type: 'chosen', text});
	}

	addArrow(type: 'arrived' | 'lost', {from, to, sentAfter, label}: Arrow): void {
		this.#add({type, from, to, sentAfter, label});
	}

	#add(content: RowContent): void {
		this.rows.push({...content, id: ++this.lastId});
		if (this.rows.length > this.#maxRows) this.rows.shift();
	}
}

export const plainTextOf = (phrase: Phrase): string =>
	phrase.map(part => (typeof part === 'string' ? part : part.value)).join('');
