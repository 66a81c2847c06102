import {graphemesOf} from './text/text-pieces.ts';
import {endOfGrapheme, widthOf} from './text/text-rows.ts';

export const lineDoubts = ['misplaced', 'interrupted', 'joinedEscape'] as const;

/** The immutable state of the input line; every edit returns a new value. */
export type Line = {
	readonly text: string;
	/** Cursor index in UTF-16 code units, always on a grapheme boundary. */
	readonly cursor: number;
	/** The text that was last killed (cut), as in Emacs and readline. */
	readonly killed: string;
	/** Previous states of the line, newest last. */
	readonly undoStack: ReadonlyArray<{readonly text: string; readonly cursor: number}>;
	/**
	 * The kind of the last edit, used to merge consecutive kills and to undo a word at a time. `refused` marks
	 * rejected input: it can be edited, but typing anything that does not start with whitespace replaces it.
	 */
	readonly lastEdit: 'typed' | 'killed' | 'refused' | 'other';
	/** The mode of the line: the message that its text answers or replaces; null for an ordinary message. */
	readonly reference: {readonly kind: 'reply' | 'edit'; readonly position: number} | null;
	/** During an edit, the draft that it has displaced, as it is stored in the input history. */
	readonly displacedDraft?: string | undefined;
	/** Whether the start of the text was pasted or loaded, so that a slash there may be text. */
	readonly isPasted: boolean;
	/**
	 * Why the text needs a confirmation, until the line is emptied. `misplaced`: it was typed while the
	 * destination was unsure. `interrupted`: Alt and a digit have left it behind. `joinedEscape`: it began with
	 * what may have been Esc and a letter.
	 */
	readonly doubt?: (typeof lineDoubts)[number] | undefined;
};

export const emptyLine: Line = {
	text: '',
	cursor: 0,
	killed: '',
	undoStack: [],
	lastEdit: 'other',
	reference: null,
	isPasted: false,
};
const maxUndo = 200;
/** In UTF-16 code units. A draft that exceeds the size of a message is sent in parts. */
export const maxDraftLength = 20_000;
/**
 * How much of a paste is kept. It exceeds a draft, because control characters and final newlines are dropped.
 */
export const maxPasteLength = 10 * maxDraftLength;

/** Normalizes newlines, and strips a byte order mark and all control characters except newline and tab. */
export const sanitizeInput = (text: string): string =>
	text
		.toWellFormed()
		.replace(/^\uFEFF/, '')
		.replace(/\r\n?|[\u0085\u2028\u2029]/g, '\n')
		.replace(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f]/g, '');

export function insert(line: Line, input: string): Line {
	if (line.lastEdit === 'refused' && /^\S/.test(input)) return insert(withText(line, ''), input);
	const text = sanitizeInput(input).slice(0, Math.max(0, maxDraftLength - line.text.length));
	if (text === '') return line;
	const {cursor} = line;
	const joined = line.text.slice(0, cursor) + text + line.text.slice(cursor);
	const isSameWord = line.lastEdit === 'typed' && !/\s/.test(text);
	const undoStack = isSameWord ? line.undoStack : pushUndo(line);
	return {
		...line,
		text: joined,
		cursor: snapToGrapheme(joined, cursor + text.length),
		undoStack,
		lastEdit: 'typed',
		isPasted: line.isPasted && cursor > 0,
	};
}

export const edits = {
	left: line => moveCursor(line, stepLeft(line.text, line.cursor)),
	right: line => moveCursor(line, stepRight(line.text, line.cursor)),
	home: line => moveCursor(line, line.text.lastIndexOf('\n', line.cursor - 1) + 1),
	end: line => moveCursor(line, endOfRow(line.text, line.cursor)),
	wordLeft: line => moveCursor(line, wordLeft(line.text, line.cursor)),
	wordRight: line => moveCursor(line, wordRight(line.text, line.cursor)),
	backspace: line => deleteRange(line, backspaceTarget(line.text, line.cursor), line.cursor),
	delete: line => deleteRange(line, line.cursor, stepRight(line.text, line.cursor)),
	killWordLeft: line => killRange(line, wordLeft(line.text, line.cursor), line.cursor),
	killWordRight: line => killRange(line, line.cursor, wordRight(line.text, line.cursor)),
	killToStart: line => {
		const start = line.text.lastIndexOf('\n', line.cursor - 1) + 1;
		return killRange(line, start === line.cursor ? stepLeft(line.text, line.cursor) : start, line.cursor);
	},
	killToEnd: line => {
		const end = endOfRow(line.text, line.cursor);
		return killRange(line, line.cursor, end === line.cursor ? stepRight(line.text, end) : end);
	},
	yank: line => replaceRange(line, line.cursor, line.cursor, line.killed),
	transpose: line => {
		const before = stepLeft(line.text, line.cursor);
		const [from, middle, to] =
			line.cursor === line.text.length
				? [stepLeft(line.text, before), before, line.cursor]
				: [before, line.cursor, stepRight(line.text, line.cursor)];
		if (from === middle || middle === to) return line;
		return replaceRange(line, from, to, line.text.slice(middle, to) + line.text.slice(from, middle));
	},
	undo: line => {
		const previous = line.undoStack.at(-1);
		return previous === undefined
			? line
			: {...line, ...previous, undoStack: line.undoStack.slice(0, -1), lastEdit: 'other'};
	},
	newline: line => insert({...line, lastEdit: 'other'}, '\n'),
} as const satisfies Readonly<Record<string, (line: Line) => Line>>;

export type Edit = keyof typeof edits;

/** The part of a line's text that is drawn in one row, in UTF-16 code units and without a newline. */
export type RowRange = {readonly start: number; readonly end: number};

/** Returns a part of a line's text as it is drawn. */
export const drawnText = (text: string): string => text.replaceAll('\t', '    ');

/** Moves the cursor a drawn row up or down, to the same column if possible; null if there is no such row. */
export function moveRow(line: Line, by: -1 | 1, rows: readonly RowRange[]): Line | null {
	const from = rows.findIndex(({end}) => end >= line.cursor);
	const row = rows[from + by];
	if (row === undefined) return null;
	let columnsLeft = widthOf(drawnText(line.text.slice(rows[from]!.start, line.cursor)));
	let cursor = row.start;
	for (const grapheme of graphemesOf(line.text.slice(row.start, row.end))) {
		columnsLeft -= widthOf(drawnText(grapheme));
		// A cursor at a wrap is drawn in the upper row, so it must pass the first character of the lower one.
		const isAtWrap = cursor === rows[from + by - 1]?.end;
		if (columnsLeft < 0 && !isAtWrap) break;
		cursor += grapheme.length;
	}

	return moveCursor(line, cursor);
}

const moveCursor = (line: Line, cursor: number): Line =>
	cursor === line.cursor && line.lastEdit === 'other' ? line : {...line, cursor, lastEdit: 'other'};

/** Replaces a part of the text as one undoable edit, and puts the cursor behind the new part. */
export const replaceRange = (line: Line, from: number, to: number, text: string): Line =>
	withText(line, line.text.slice(0, from) + text + line.text.slice(to), from + text.length);

const deleteRange = (line: Line, from: number, to: number): Line =>
	from === to ? line : replaceRange(line, from, to, '');

function killRange(line: Line, from: number, to: number): Line {
	if (from === to) return line;
	const text = line.text.slice(from, to);
	const earlier = line.lastEdit === 'killed' ? line.killed : '';
	const killed = from === line.cursor ? earlier + text : text + earlier;
	return {...deleteRange(line, from, to), killed, lastEdit: 'killed'};
}

/** Replaces the whole text as one undoable edit. */
export const withText = (line: Line, text: string, cursor = text.length): Line => ({
	...line,
	text,
	cursor: snapToGrapheme(text, cursor),
	undoStack: pushUndo(line),
	lastEdit: 'other',
	...(text === '' && line.doubt && {doubt: undefined}),
});

const pushUndo = ({undoStack, text, cursor}: Line): Line['undoStack'] => [
	...undoStack.slice(1 - maxUndo),
	{text, cursor},
];

const endOfRow = (text: string, from: number): number => {
	const end = text.indexOf('\n', from);
	return end === -1 ? text.length : end;
};

function stepLeft(text: string, cursor: number): number {
	const row = text.lastIndexOf('\n', cursor - 1) + 1;
	if (row === cursor) return Math.max(0, cursor - 1);
	return cursor - (graphemesOf(text.slice(row, cursor)).at(-1)?.length ?? 0);
}

const emojiPart = /[\p{Extended_Pictographic}\p{Regional_Indicator}\p{Variation_Selector}]/u;

/**
 * Returns the index back to which Backspace erases: the last character that was typed, even if that is one
 * mark of a syllable, or else a whole emoji.
 */
export function backspaceTarget(text: string, cursor = text.length): number {
	const start = stepLeft(text, cursor);
	const grapheme = text.slice(start, cursor);
	if (emojiPart.test(grapheme)) return start;
	const kept = Array.from(grapheme).slice(0, -1);
	// A remaining virama would join the letter after the cursor, and move the cursor past it.
	while (kept.length > 0 && stepRight(kept.join('') + text.slice(cursor), 0) > kept.join('').length)
		kept.pop();
	return start + kept.join('').length;
}

const stepRight = (text: string, cursor: number): number =>
	cursor + (graphemesOf(text.slice(cursor, cursor + 64))[0]?.length ?? 0);

const wordLeft = (text: string, cursor: number): number =>
	text
		.slice(0, cursor)
		.replace(/(?<![^\p{L}\p{N}_])[^\p{L}\p{N}_]+$/u, '')
		.replace(/(?<![\p{L}\p{N}_\p{M}])[\p{L}\p{N}_\p{M}]+$/u, '').length;
const wordRight = (text: string, cursor: number): number => {
	const rest = text.slice(cursor);
	return cursor + (/^[^\p{L}\p{N}_]*[\p{L}\p{N}_\p{M}]*/u.exec(rest)?.[0].length ?? 0);
};

/** Rounds an index up to the next grapheme boundary. */
function snapToGrapheme(text: string, cursor: number): number {
	const row = text.lastIndexOf('\n', cursor - 1) + 1;
	return cursor <= row ? row : row + endOfGrapheme(text.slice(row, endOfRow(text, row)), cursor - row - 1);
}
