import {foldCase, searchable, searchWords} from '../text/searchable.ts';
import {isAmendment, mayBeInThread} from './amendments.ts';
import {decodeLogLines} from './log-lines.ts';
import {isInPeriod, type Period} from './period.ts';
import {isLoad, isPrivate, loadRoom, mainRoom, privately, roomOf} from './rooms.ts';
import type {ChatMessage} from './types.ts';
import {WordScanner} from './word-scanner.ts';

/** Selects the messages to read. An empty filter matches all of them. */
export type MessageFilter = Period & {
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
export type ResolvedFilter = MessageFilter & {
	readonly author?: string | undefined;
	/** See `mayBeInThread`. */
	readonly thread?: number | undefined;
};

export type MessageTest = (message: ChatMessage) => boolean;

/** Returns the test of a filter, which no amendment passes. */
export function createTest(filter: ResolvedFilter): MessageTest {
	const passes = createEditTest(filter);
	const nick = filter.author === undefined && filter.from !== undefined ? foldCase(filter.from) : undefined;
	return message =>
		!isAmendment(message) &&
		isInPeriod(message, filter) &&
		mayBeInThread(message, filter.thread) &&
		(nick === undefined || foldCase(message.nick) === nick) &&
		passes(message);
}

/**
 * Returns a test that the latest edit of a message passes if the edited message passes the filter. An edit
 * has the room and the author of its message, but has its own time, and may have been posted under another nick.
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

/** Selects lines of chat.jsonl by their bytes. It selects every line that may pass a filter. */
export type Prefilter = {
	/** Matches a line, read as Latin-1, up to the start of its text. */
	readonly head: RegExp;
	readonly words: WordScanner;
};

/** Returns undefined if all lines pass the filter. Decoding every line instead would be ten times slower. */
export function createPrefilter({author, from, room, text, thread}: ResolvedFilter): Prefilter | undefined {
	if (thread !== undefined && !text) {
		const head = `(?:"position":${thread},"slot":|"kind":"reply")[^\\n]*?"text":"`;
		return {head: new RegExp(head, 'g'), words: new WordScanner([])};
	}

	if (room === undefined && text === undefined && from === undefined) return undefined;
	const writer = author === undefined ? '' : `"author":"${bytesPattern(author)}",[^\\n]*?`;
	const place = room === undefined && text === undefined ? '' : placePattern(room);
	const words = searchWords(text ?? '');
	const head = `${writer}${place}(?:"is\\w+":true,)*(?:"reference":\\{[^}]*\\},)?"text":"${signPattern(words)}`;
	return {head: new RegExp(head, 'g'), words: new WordScanner(words)};
}

/**
 * Returns a lookahead that rules out the texts without the `@` or `:` of a search for mentions, several times faster
 * than a `WordScanner`. The other forms of these signs begin with the bytes E2 or EF, and a backslash may hide a quote.
 */
function signPattern(words: readonly string[]): string {
	const sign = /[@:]/.exec(words.join(''))?.[0];
	return sign ? `(?![^"${sign}\\\\\\xe2\\xef]*")` : '';
}

function placePattern(room: string | undefined): string {
	if (room === undefined)
		return `"nick":"[^"]*",(?!"room":"${loadRoom}")(?:"(?:room|readers|salt)":(?:"[^"]*"|\\[[^\\]]*\\]),)*`;
	if (room === privately) return '"readers":[^\\n]*?';
	return room === mainRoom ? '"nick":"[^"]*",' : `"room":"${bytesPattern(room)}",`;
}

/** Returns a pattern that matches the UTF-8 bytes of a text, read as Latin-1. */
const bytesPattern = (text: string): string =>
	Buffer.from(text)
		.toString('latin1')
		.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');

/**
 * Decodes the messages in `bytes` that the prefilter selects, in log order. Returns undefined if one of their
 * lines is damaged.
 */
export function decodeCandidates(
	bytes: Buffer,
	{head, words}: Prefilter,
): readonly ChatMessage[] | undefined {
	// Decoding UTF-8 would take longer than the search, and offsets in Latin-1 are those of the bytes.
	const lines = bytes.toString('latin1');
	const messages: ChatMessage[] = [];
	head.lastIndex = 0;
	while (head.test(lines)) {
		if (!words.mayMatch(bytes, head.lastIndex)) continue;
		const start = lines.lastIndexOf('\n', head.lastIndex - 1) + 1;
		const end = lines.indexOf('\n', head.lastIndex) + 1;
		const [line] = decodeLogLines(bytes.toString('utf8', start, end)) ?? [];
		if (!line) return undefined;
		if ('text' in line) messages.push(line);
		head.lastIndex = end;
	}

	return messages;
}
