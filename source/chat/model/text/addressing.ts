import {lazy} from '../../../common/lazy.ts';
import {everybody, isPrivate, loadRoom} from '../state/rooms.ts';
import type {ChatMessage} from '../state/types.ts';
import {proseOf} from './markdown.ts';
import {maxNickLength, nameCharacter} from './name-characters.ts';
import {foldCase} from './searchable.ts';

/** The scripts in which no space separates a name from the next word or from a suffix, as in `@bobさん`. */
const unspaced = ['Han', 'Hiragana', 'Katakana', 'Hangul', 'Thai', 'Lao', 'Khmer', 'Myanmar']
	.map(script => `\\p{scx=${script}}`)
	.join('');
/** An `@` belongs to an email address if it follows a spaced letter, or joins any letter to a domain. */
const at = `(?<!${nameCharacter})@|(?<=[${unspaced}])@(?![a-z\\d\\-]+\\.[a-z])`;
const wordPattern = lazy(() => new RegExp(`(${at})?(${nameCharacter}+)(:(?=[ ${unspaced}]|$))?`, 'gv'));
const unspacedLetter = lazy(() => new RegExp(`(?!\\p{M})[${unspaced}]`, 'gu'));
const scriptRun = lazy(() => new RegExp(`[${unspaced}]+|[^${unspaced}]+`, 'gu'));
/** The length of the longest nick, in UTF-16 code units. */
const maxNickUnits = 2 * maxNickLength;

/** A word that may be a nick: `@bob`, `bob:` at the start of a text as on IRC, or any other word. */
type Word = {
	readonly kind: 'at' | 'leading' | 'bare';
	/** The nicks that the word may stand for, folded by `foldCase`. The first is the likeliest. */
	readonly nicks: readonly string[];
};

/** Returns the words of a text outside code and links. */
const wordsOf = (text: string): readonly Word[] =>
	[...foldCase(proseOf(text)).matchAll(wordPattern())].flatMap((match): Word[] => {
		const [, sign, word = '', colon] = match;
		const runs = word.match(scriptRun())!;
		if (!sign && !(colon && match.index === 0)) return [{kind: 'bare', nicks: [word, ...runs]}];
		const ends = sign ? [...word.slice(0, maxNickUnits + 2).matchAll(unspacedLetter())] : [];
		const starts = ends.map(end => word.slice(0, end.index));
		// The nick in `@bobさん` is probably bob, while the one in `@田中さん` may end anywhere.
		const nicks = starts[0] === '' ? [word, ...starts.slice(1)] : [...starts, word];
		return [
			{kind: sign ? 'at' : 'leading', nicks},
			{kind: 'bare', nicks: runs.slice(sign ? 1 : 0)},
		];
	});

/** Returns, for each `@` in a text, the nicks that it may address. Unlike `note:`, it surely marks a name. */
export const nicksAfterAt = (text: string): ReadonlyArray<Word['nicks']> =>
	wordsOf(text).flatMap(({kind, nicks}) => (kind === 'at' ? [nicks] : []));

/** A load session chooses its label freely, so its mentions could seem to come from anybody. */
const canMention = ({target}: ChatMessage): boolean => target?.room !== loadRoom;

/** Whether a message has `@all`, which is meant for those who have joined its room. */
export function addressesRoom(message: ChatMessage): boolean {
	if (isPrivate(message) || message.target?.isTopic) return false;
	if (!foldCase(message.text).includes(`@${everybody}`) || !addressedNicks(message).has(everybody))
		return false;
	// It disturbs many, so it does not count in a quotation, an untidy code block, or an address without a
	// scheme.
	const own = message.text
		.replace(/```[\s\S]*?(?:```|(?![\s\S]))|^ {0,3}>+ .*/gm, ' ')
		.replace(/\S+/g, word => (/^[^@/]*\.[^@/.]*\//.test(word) ? '' : word));
	return nicksAfterAt(own).some(nicks => nicks.includes(everybody));
}

/**
 * A cache of `addressedNicks`. Parsing a crafted text takes milliseconds, and the IRC gateway checks each
 * message once for every user.
 */
const addressedByMessage = new WeakMap<ChatMessage, ReadonlySet<string>>();

/**
 * Returns the nicks that a message addresses explicitly, folded by `foldCase`. Only these reach a person who
 * has not joined the room, because a bare nick may be an ordinary word.
 */
export function addressedNicks(message: ChatMessage): ReadonlySet<string> {
	const cached = addressedByMessage.get(message);
	if (cached) return cached;
	const words = canMention(message) && /[@:＠：]/.test(message.text) ? wordsOf(message.text) : [];
	const addressed = new Set(words.flatMap(({kind, nicks}) => (kind === 'bare' ? [] : nicks)));
	addressedByMessage.set(message, addressed);
	return addressed;
}

/**
 * Whether a message is public, was written by someone else, and explicitly mentions one of a person's nicks.
 */
export function isMentionOf(message: ChatMessage, nicks: readonly string[]): boolean {
	if (isPrivate(message) || message.target?.isTopic || nicks.includes(message.nick)) return false;
	return nicks.some(nick => addressedNicks(message).has(foldCase(nick)));
}

/** Whether a message replies to one of a person's nicks or names one, explicitly or as a bare word. */
export function mentions(message: ChatMessage, nicks: readonly string[]): boolean {
	if (!canMention(message)) return false;
	const {target, text} = message;
	if (text !== '' && nicks.some(nick => nick === target?.reference?.nick)) return true;
	// Parsing Markdown is slow, so first look for the nicks in the raw text.
	const folded = foldCase(text);
	const found = nicks.map(foldCase).filter(nick => folded.includes(nick));
	return found.length > 0 && wordsOf(text).some(word => found.some(nick => word.nicks.includes(nick)));
}
