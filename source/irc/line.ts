import {safeLine} from '../common/text/safe-text.ts';

/** A parsed line from an IRC client (RFC 1459, section 2.3.1), without its tags and prefix. */
export type IrcLine = {readonly command: string; readonly parameters: readonly string[]};

/** Matches IRC formatting codes, which the chat does not support. \x03 and \x04 take color arguments. */
const formatting =
	/\u0003(?:\d{1,2}(?:,\d{1,2})?)?|\u0004(?:[\da-f]{6}(?:,[\da-f]{6})?)?|[\u0002\u000f\u0011\u0016\u001d-\u001f]/gi;

/** Parses a line without its terminator. Returns undefined if it has no command. */
export function parseLine(line: string): IrcLine | undefined {
	const [head = '', ...trailing] = line
		.replace(formatting, '')
		.replace(/^(?:@\S+ +)?(?::\S+ +)?/, '')
		.split(/ +:(.*)/s);
	const [command = '', ...parameters] = head.split(/ +/).filter(word => word !== '');
	if (command === '') return undefined;
	return {
		command: command.toUpperCase(),
		parameters: trailing[0] === undefined ? parameters : [...parameters, trailing[0]],
	};
}

/** Sanitizes untrusted text for one IRC line. */
export const ircText = (text: string): string => safeLine(text, {keepsJoiners: true});

/** Maximum line length in bytes, including CRLF but excluding tags. */
export const maxLineBytes = 512;

/**
 * Completes a line without tags, whatever it quotes: replaces control characters, cuts it to fit, and adds
 * CRLF.
 */
export const formatLine = (line: string): string =>
	`${splitText(line.replace(/\p{Cc}/gu, '?'), maxLineBytes - 2)[0]}\r\n`;

/** Cuts a text to `maxBytes` of UTF-8, and marks the cut with an ellipsis. */
export const excerptOf = (text: string, maxBytes: number): string =>
	Buffer.byteLength(text) <= maxBytes ? text : `${splitText(text, maxBytes - Buffer.byteLength('…'))[0]}…`;

/** Splits text losslessly into parts of at most `maxBytes` of UTF-8, at word boundaries where possible. */
export function splitText(text: string, maxBytes: number): readonly string[] {
	const parts: string[] = [];
	let rest = text;
	while (Buffer.byteLength(rest) > maxBytes) {
		let end = 0;
		let bytes = 0;
		for (const {segment} of graphemes.segment(rest)) {
			bytes += Buffer.byteLength(segment);
			if (bytes > maxBytes) break;
			end += segment.length;
		}

		// A single grapheme may be longer than a line.
		if (end === 0)
			end = Array.from(rest)
				.slice(0, Math.floor(maxBytes / 4))
				.join('').length;
		const space = rest.lastIndexOf(' ', end - 1);
		if (space > end / 2) end = space + 1;
		parts.push(rest.slice(0, end));
		rest = rest.slice(end);
	}

	return [...parts, rest];
}

const graphemes = new Intl.Segmenter(undefined, {granularity: 'grapheme'});
