import {searchable} from '../../common/searchable.ts';
import {isAmendment} from './amendments.ts';
import {decodeLogLines} from './log-lines.ts';
import {isLoad, isPrivate, loadRoom, mainRoom, privately, roomOf} from './rooms.ts';
import type {ChatMessage} from './types.ts';

/** Which messages somebody wants to read; all if it is empty. */
export type MessageFilter = {
	/** `#ops`, or `privately`. */
	readonly room?: string;
	/** They contain this; see `searchable`. Those of loads do only in their room. */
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
 * Matches where a line of chat.log may pass the test of this filter, its bytes read as Latin-1. Undefined: every line
 * may. To decode all lines would take ten times as long.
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

/** Besides the text itself, escapes and letters outside of ASCII may stand for anything. */
const anything = '[\\\\\\x80-\\xff]';
const textPattern = (text: string): string =>
	/^[ !#-[\]-~]*$/.test(text)
		? `[^"]*?(?:${escapePattern(text).replaceAll(' ', ' +')}|${anything})`
		: `[^"]*?${anything}`;

const escapePattern = (text: string): string => text.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');

/**
 * Whether one of these lines, read as Latin-1, passes the test. Also true if one is damaged, so that whoever reads it finds
 * out.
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
