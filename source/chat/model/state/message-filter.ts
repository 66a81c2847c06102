import {rememberLast} from '../../../common/remember-last.ts';
import {foldCase, searchable, searchWords} from '../text/searchable.ts';
import {isAmendment} from './amendments.ts';
import {audienceOf, isPrivateAudience, isWith, type Partners, readersIn} from './audiences.ts';
import {decodeLogLines, positionOfLine} from './log-lines.ts';
import {isInPeriod, isUnbounded, type Period, reachesInto, type TimeSpan} from './period.ts';
import {isPrivate, loadRoom, mainRoom, privately, roomOf} from './rooms.ts';
import type {ChatMessage} from './types.ts';
import {WordScanner} from './word-scanner.ts';

/** Selects messages by where they are and what they say. */
type Selection = {
	/** The room to read, such as `#ops`, or `privately` for private messages. */
	readonly room?: string;
	/**
	 * Words that a message's current text must all contain, in any order (see `searchable`). If this is set,
	 * load-test messages match only if their room is selected.
	 */
	readonly text?: string;
	/** Selects among the private messages those of one conversation; see `isWith`. */
	readonly with?: Partners;
	/** Leaves out the messages for these audiences; see `audienceOf`. */
	readonly except?: readonly string[];
};

/** One of several searches that share a read. It selects only messages behind the position `after`. */
export type Alternative = Selection & {readonly after: number};

/** Selects the messages to read. An empty filter matches all of them. */
export type MessageFilter = Period &
	Selection & {
		/** If set, a message must also pass one of these. */
		readonly any?: readonly Alternative[];
		/** Also selects the edits whose room and text pass, since they may change messages outside the range. */
		readonly withEdits?: boolean;
		/**
		 * A nick. Selects everything that its owner has written under any nick or, if nobody owns it, the
		 * messages that were posted under it.
		 */
		readonly from?: string;
	};

/** A filter with the id of the person who owns the nick `from`, if anybody does. */
export type ResolvedFilter = MessageFilter & {
	readonly author?: string | undefined;
};

export type MessageTest = (message: ChatMessage) => boolean;

/** Several searches test each text in turn. */
const searchableText = rememberLast(searchable);

/** Whether a selection covers a room, or `privately`. */
const coversRoom = ({room, text}: Selection, name: string): boolean =>
	room === undefined ? text === undefined || name !== loadRoom : room === name;

const coversAudience = (selection: Selection, audience: string): boolean =>
	coversRoom(selection, isPrivateAudience(audience) ? privately : audience) &&
	!selection.except?.includes(audience) &&
	(!selection.with || (isPrivateAudience(audience) && isWith(audience, selection.with)));

/** Tests only the room and the text, which an edit shares with the edited message. */
function createTextTest(selection: Selection): MessageTest {
	const words = searchWords(selection.text ?? '');
	return message =>
		coversRoom(selection, isPrivate(message) ? privately : roomOf(message)) &&
		words.every(word => searchableText(message.text).includes(word));
}

function createSelectionTest(selection: Selection): MessageTest {
	const passes = createTextTest(selection);
	if (!selection.with && !selection.except) return passes;
	return message => passes(message) && coversAudience(selection, audienceOf(message));
}

/** Returns the test of a filter, which no amendment passes unless it asks for edits. */
export function createTest(filter: ResolvedFilter): MessageTest {
	const {any, author, from, withEdits} = filter;
	const passes = createSelectionTest(filter);
	const alternatives = any?.map(each => ({after: each.after, passes: createSelectionTest(each)}));
	const nick = author === undefined && from !== undefined ? foldCase(from) : undefined;
	return message =>
		(!isAmendment(message) || (withEdits === true && message.target!.reference!.kind === 'edit')) &&
		isInPeriod(message, filter) &&
		(author === undefined || message.author === author) &&
		(nick === undefined || foldCase(message.nick) === nick) &&
		passes(message) &&
		(alternatives?.some(each => message.position > each.after && each.passes(message)) ?? true);
}

/**
 * Returns a test that the latest edit of a message passes if the edited message passes the filter. An edit
 * has the room and the author of its message, but has its own time, and may have been posted under another
 * nick.
 */
export function createEditTest(filter: ResolvedFilter): MessageTest {
	const passes = createTextTest(filter);
	const alternatives = filter.any?.map(createTextTest);
	return message =>
		(filter.author === undefined || message.author === filter.author) &&
		passes(message) &&
		(alternatives?.some(each => each(message)) ?? true);
}

/** The index's summary of the messages in a section. */
export type SectionContents = {
	/** A span that covers their times. */
	readonly times: TimeSpan;
	/** A list that covers their audiences, unless a stored index lacks it; see `audienceOf`. */
	readonly audiences: readonly string[] | undefined;
};

/** Whether a section, whose last position is `end`, may have a wanted message. */
export type SectionTest = (contents: SectionContents, end: number) => boolean;

/**
 * Returns a test that a section passes if one of its messages may pass the filter. A private audience counts
 * only if `mayRead` accepts its readers, so that the time of a read does not tell with whom other people
 * talk.
 */
export function createSectionTest(
	filter: MessageFilter,
	mayRead: (readers: readonly string[]) => boolean,
): SectionTest {
	const {any = [{after: 0}]} = filter;
	/** For each audience seen, the position behind which its messages are wanted. */
	const starts = new Map<string, number>();
	const startFor = (audience: string): number => {
		const isCovered =
			(!isPrivateAudience(audience) || mayRead(readersIn(audience))) && coversAudience(filter, audience);
		const covering = isCovered ? any.filter(each => coversAudience(each, audience)) : [];
		const start = Math.min(...covering.map(({after}) => after));
		starts.set(audience, start);
		return start;
	};
	return ({times, audiences}, end) =>
		(isUnbounded(filter) || reachesInto(times, filter)) &&
		(audiences?.some(audience => (starts.get(audience) ?? startFor(audience)) < end) ?? true);
}

/** Selects lines of chat.jsonl by their bytes. One of its parts selects each line that may pass a filter. */
export type Prefilter = ReadonlyArray<{
	/** Matches a line, read as Latin-1, up to the start of its text. */
	readonly head: RegExp;
	/** One of these must accept the text. */
	readonly scanners: readonly WordScanner[];
}>;

/** The maximum number of search texts in a prefilter. Beyond it, every line is decoded instead. */
const maxTexts = 20;

/**
 * Returns undefined if all lines may pass the filter. Decoding every line instead would be ten times slower.
 */
export function createPrefilter(filter: ResolvedFilter): Prefilter | undefined {
	const {any, author, from, room, text} = filter;
	if (!any && room === undefined && text === undefined && from === undefined) return undefined;
	const writer = author === undefined ? '' : `"author":"${bytesPattern(author)}",[^\\n]*?`;
	const byText = Map.groupBy<string, Selection>(any ?? [filter], each => each.text ?? '');
	if (byText.size > maxTexts) return undefined;
	const searches = Array.from(byText, ([text, selections]) => {
		const rooms = selections.map(each =>
			each.room === undefined && each.text === undefined ? '' : patternOfRoom(each.room),
		);
		const words = searchWords(text);
		const head = `${writer}(?:${[...new Set(rooms)].sort().join('|')})(?:"is\\w+":true,)*(?:"reference":\\{[^}]*\\},)?"text":"${signPattern(words)}`;
		return {head, scanner: new WordScanner(words)};
	});
	return Array.from(
		Map.groupBy(searches, ({head}) => head),
		([head, group]) => ({
			head: new RegExp(head, 'g'),
			scanners: group.map(({scanner}) => scanner),
		}),
	);
}

/**
 * Returns a lookahead that rules out the texts without `@` and `:` in a search for mentions, several times
 * faster than a `WordScanner`. The other forms of these signs begin with the bytes E2 or EF, and a backslash
 * may hide a quote.
 */
const signPattern = (words: readonly string[]): string =>
	/[@:]/.test(words.join('')) ? '(?![^"@:\\\\\\xe2\\xef]*")' : '';

function patternOfRoom(room: string | undefined): string {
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
 * Returns the start and the end of each line in `bytes` that the prefilter selects, by the position in that
 * line.
 */
export function findCandidates(
	bytes: Buffer,
	prefilter: Prefilter,
): ReadonlyMap<number, readonly [number, number]> {
	// Decoding UTF-8 would take longer than the search, and offsets in Latin-1 are those of the bytes.
	const lines = bytes.toString('latin1');
	const found = new Map<number, readonly [number, number]>();
	for (const {head, scanners} of prefilter) {
		head.lastIndex = 0;
		while (head.test(lines)) {
			const text = head.lastIndex;
			// Finding the end of the line is many times faster than letting the pattern pass over the text.
			head.lastIndex = lines.indexOf('\n', text) + 1 || lines.length;
			if (!scanners.some(scanner => scanner.mayMatch(bytes, text))) continue;
			const start = lines.lastIndexOf('\n', text - 1) + 1;
			found.set(positionOfLine(lines, start), [start, head.lastIndex]);
		}
	}

	return found;
}

/** Decodes the messages that `findCandidates` selects. Returns undefined if one of their lines is damaged. */
export function decodeCandidates(bytes: Buffer, prefilter: Prefilter): readonly ChatMessage[] | undefined {
	const messages: ChatMessage[] = [];
	for (const [start, end] of findCandidates(bytes, prefilter).values()) {
		const [line] = decodeLogLines(bytes.toString('utf8', start, end)) ?? [];
		if (!line) return undefined;
		if ('text' in line) messages.push(line);
	}

	return messages;
}
