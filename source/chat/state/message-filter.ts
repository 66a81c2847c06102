import {searchable} from '../../common/searchable.ts';
import {isAmendment} from './amendments.ts';
import {decodeLogLines} from './log-lines.ts';
import {isLoad, isPrivate, loadRoom, mainRoom, privately, roomOf} from './rooms.ts';
import type {ChatMessage} from './types.ts';

/** Selects the messages to read. An empty filter matches all of them. */
export type MessageFilter = {
	/** The room to read, such as `#ops`, or `privately` for private messages. */
	readonly room?: string;
	/**
	 * A text that messages must contain (see `searchable`). Load-test messages match only if their room is
	 * selected.
	 */
	readonly text?: string;
};

export type MessageTest = (message: ChatMessage) => boolean;

export function createTest({room, text}: MessageFilter): MessageTest {
	const wanted = text === undefined ? undefined : searchable(text);
	return message =>
		!isAmendment(message) &&
		(room === undefined || room === (isPrivate(message) ? privately : roomOf(message))) &&
		(wanted === undefined ||
			((room !== undefined || !isLoad(message)) && searchable(message.text).includes(wanted)));
}

/**
 * Builds a prefilter for chat.log bytes read as Latin-1: it matches every line that may pass the filter.
 * Returns undefined if all lines pass. Decoding every line instead would be ten times slower.
 */
export function createPattern({room, text}: MessageFilter): RegExp | undefined {
	if (room === undefined && text === undefined) return undefined;
	const wanted = text === undefined ? '' : textPattern(searchable(text));
	return new RegExp(
		`${placePattern(room)}(?:"is\\w+":true,)*(?:"reference":\\{[^}]*\\},)?"text":"${wanted}`,
		'gi',
	);
}

function placePattern(room: string | undefined): string {
	if (room === undefined)
		return `"nick":"[^"]*",(?!"room":"${loadRoom}")(?:"(?:room|readers|salt)":(?:"[^"]*"|\\[[^\\]]*\\]),)*`;
	if (room === privately) return '"readers":[^\\n]*?';
	return room === mainRoom
		? '"nick":"[^"]*",'
		: `"room":"${escapePattern(Buffer.from(room).toString('latin1'))}",`;
}

/**
 * Matches escapes and non-ASCII bytes, which may decode to anything and so must count as possible matches.
 */
const anything = '[\\\\\\x80-\\xff]';
const textPattern = (text: string): string =>
	/^[ !#-[\]-~]*$/.test(text)
		? `[^"]*?(?:${escapePattern(text).replaceAll(' ', ' +')}|${anything})`
		: `[^"]*?${anything}`;

const escapePattern = (text: string): string => text.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');

/**
 * Whether any of the lines, read as Latin-1, passes `test`. Also true if a candidate line is damaged, so that
 * the following read reports the damage.
 */
export function hasMatch(lines: string, pattern: RegExp, test: MessageTest): boolean {
	pattern.lastIndex = 0;
	while (pattern.test(lines)) {
		const start = lines.lastIndexOf('\n', pattern.lastIndex) + 1;
		const end = lines.indexOf('\n', pattern.lastIndex) + 1;
		const [line] = decodeLogLines(Buffer.from(lines.slice(start, end), 'latin1').toString()) ?? [];
		if (!line || ('text' in line && test(line))) return true;
		pattern.lastIndex = end;
	}

	return false;
}
