import {
	foldCase,
	searchable,
	searchWords,
	simpleLetters,
	simplePunctuation,
} from '../../common/searchable.ts';
import {isAmendment} from './amendments.ts';
import {decodeLogLines} from './log-lines.ts';
import {isLoad, isPrivate, loadRoom, mainRoom, privately, roomOf} from './rooms.ts';
import type {ChatMessage} from './types.ts';

/** Selects the messages to read. An empty filter matches all of them. */
export type MessageFilter = {
	/** The room to read, such as `#ops`, or `privately` for private messages. */
	readonly room?: string;
	/**
	 * Words that a message's current text must all contain, in any order (see `searchable`). If this is set,
	 * load-test messages match only if their room is selected.
	 */
	readonly text?: string;
	/**
	 * A nick. Selects everything that its owner has written under any nick or, if nobody owns it, the messages
	 * that were posted under it.
	 */
	readonly from?: string;
};

/** A filter with the id of the person who owns the nick `from`, if anybody does. */
export type ResolvedFilter = MessageFilter & {readonly author?: string | undefined};

export type MessageTest = (message: ChatMessage) => boolean;

/** Returns the test of a filter, which no amendment passes. */
export function createTest(filter: ResolvedFilter): MessageTest {
	const passes = createEditTest(filter);
	const nick = filter.author === undefined && filter.from !== undefined ? foldCase(filter.from) : undefined;
	return message =>
		!isAmendment(message) && (nick === undefined || foldCase(message.nick) === nick) && passes(message);
}

/**
 * Returns a test that the latest edit of a message passes if the edited message passes the filter. An edit
 * has the room and the author of its message, but may have been posted under another nick.
 */
export function createEditTest({author, room, text}: ResolvedFilter): MessageTest {
	const words = searchWords(text ?? '');
	return message => {
		if (author !== undefined && message.author !== author) return false;
		if (room === undefined && text !== undefined && isLoad(message)) return false;
		if (room !== undefined && room !== (isPrivate(message) ? privately : roomOf(message))) return false;
		const searched = words.length === 0 ? '' : searchable(message.text);
		return words.every(word => searched.includes(word));
	};
}

/**
 * Builds a prefilter for lines of chat.jsonl: it matches every line that may pass the filter. Returns undefined
 * if all lines pass. Decoding every line instead would be ten times slower.
 */
export function createPattern({author, from, room, text}: ResolvedFilter): RegExp | undefined {
	if (room === undefined && text === undefined && from === undefined) return undefined;
	const head = author === undefined ? '' : `"author":"${escapePattern(author)}",[^\\n]*?`;
	const place = room === undefined && text === undefined ? '' : placePattern(room);
	// The longest word is likely to be the rarest, and so to rule out a line first.
	const words = searchWords(text ?? '').toSorted((one, other) => other.length - one.length);
	const wanted = words.map(word => `(?=[^"]*?(?:${wordPattern(word)}|${anything}))`).join('');
	return new RegExp(`${head}${place}(?:"is\\w+":true,)*(?:"reference":\\{[^}]*\\},)?"text":"${wanted}`, 'gi');
}

function placePattern(room: string | undefined): string {
	if (room === undefined)
		return `"nick":"[^"]*",(?!"room":"${loadRoom}")(?:"(?:room|readers|salt)":(?:"[^"]*"|\\[[^\\]]*\\]),)*`;
	if (room === privately) return '"readers":[^\\n]*?';
	return room === mainRoom ? '"nick":"[^"]*",' : `"room":"${escapePattern(room)}",`;
}

/** Matches the first code unit of a pictograph, U+1F300 to U+1FAFF, which `searchable` leaves as it is. */
const pictograph = '\\ud83c(?=[\\udf00-\\udfff])|\\ud83d|\\ud83e(?![\\udf00-\\udfff])';
/**
 * Matches escapes and unusual characters, which `searchable` may turn into anything. The rarer characters are
 * ruled out separately, because V8 is three times slower on a class of more than 16 ranges.
 */
const anything = `\\\\|[^ ${simpleLetters}](?<![${simplePunctuation}\\udc00-\\udfff]|${pictograph})`;

const escapePattern = (text: string): string => text.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');

/** The `simpleLetters` that `searchable` turns into each plain letter. */
const accented: Readonly<Record<string, string>> = {
	a: 'à-å',
	c: 'ç',
	e: 'è-ë',
	i: 'ì-ï',
	n: 'ñ',
	o: 'ò-ö',
	u: 'ù-ü',
	y: 'ýÿ',
};

const wordPattern = (word: string): string =>
	escapePattern(word).replace(/[a-z]/g, letter =>
		accented[letter] ? `[${letter}${accented[letter]}]` : letter,
	);

/**
 * Decodes the messages in `lines` that match `pattern`, in log order. Returns undefined if one of their lines
 * is damaged.
 */
export function decodeCandidates(lines: string, pattern: RegExp): readonly ChatMessage[] | undefined {
	const messages: ChatMessage[] = [];
	pattern.lastIndex = 0;
	while (pattern.test(lines)) {
		const start = lines.lastIndexOf('\n', pattern.lastIndex - 1) + 1;
		const end = lines.indexOf('\n', pattern.lastIndex) + 1;
		const [line] = decodeLogLines(lines.slice(start, end)) ?? [];
		if (!line) return undefined;
		if ('text' in line) messages.push(line);
		pattern.lastIndex = end;
	}

	return messages;
}
