/**
 * The characters of nicks and room names: visible letters, digits, `_` and `-`, and marks in the scripts that
 * cannot be written without them. Names are checked on receipt and never while a slot is applied, so these
 * rules may grow.
 */

import {lazy} from '../../../common/lazy.ts';

const scriptsWithMarks = [
	'Bengali',
	'Devanagari',
	'Gujarati',
	'Gurmukhi',
	'Kannada',
	'Khmer',
	'Lao',
	'Malayalam',
	'Meetei_Mayek',
	'Myanmar',
	'Oriya',
	'Sinhala',
	'Tamil',
	'Telugu',
	'Thaana',
	'Thai',
].map(script => `\\p{Script=${script}}`);

// These are sources for patterns with the flag `v`.
const visible = (characters: string) => `[[${characters}]--\\p{Default_Ignorable_Code_Point}]`;
const plain = visible('\\p{L}\\p{N}_\\-');
const markOf = (scripts: string) => visible(`\\p{M}&&[${scripts}]`);
const markedLetters = scriptsWithMarks.map(script => `[\\p{L}&&${script}]${markOf(script)}{1,4}`);
const repeatedMark = '.\\p{M}{0,3}(?<mark>\\p{M})\\p{M}{0,3}\\k<mark>';
/** One character with its marks, which are up to four different ones of its own script. */
const unit = `(?:(?!${repeatedMark})(?:${markedLetters.join('|')})|${plain})`;
const unitOrOther = lazy(() => new RegExp(`(${unit})|.`, 'gsv'));

/** A class of all characters that can occur in a name, for patterns with the flag `v`. */
export const nameCharacter = `[${plain}${markOf(scriptsWithMarks.join(''))}]`;

/** The length limit of a nick, in code points. */
export const maxNickLength = 16;

export type Pattern = Pick<RegExp, 'test'>;

/**
 * Returns a pattern for `start`, followed by a name of up to `maxLength` code points. A name in ASCII is
 * accepted without the full pattern, which takes milliseconds to build. `asciiStart` is `start` for such a
 * name.
 */
export function namePattern(maxLength: number, start: string, asciiStart = start): Pattern {
	const ascii = new RegExp(`^${asciiStart}[\\w-]{1,${maxLength}}$`);
	const full = lazy(() => new RegExp(`^${start}(?=.{1,${maxLength}}$)${unit}+$`, 'v'));
	return {test: text => ascii.test(text) || full().test(text)};
}

export const nickPattern = namePattern(maxNickLength, '(?=.*[\\p{L}\\p{N}])', '(?=.*[A-Za-z0-9])');

/**
 * Describes `namePattern` for error messages, including the first character of `name` that breaks the rule.
 */
export function nameRule(maxLength: number, name: string): string {
	const rule = `1 to ${maxLength} letters, digits, _ or -`;
	// Nobody means such a name, and scanning it would take time.
	if (name === '' || name.length > 8 * maxLength) return rule;
	for (const [character, valid] of name.matchAll(unitOrOther()))
		if (valid === undefined) return `${rule}, without ${describeCharacter(character)}`;
	const isLongerByMarks = name.length > maxLength && name.replace(/\p{M}/gu, '').length <= maxLength;
	return isLongerByMarks ? `${rule}, counting marks` : rule;
}

/** Names an invalid character. Only punctuation and symbols are safe to print. */
function describeCharacter(character: string): string {
	const code = `U+${character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0')}`;
	if (character === ' ') return 'spaces';
	if (/[!-~]/.test(character)) return `"${character}"`;
	if (/[\p{P}\p{S}]/u.test(character)) return `"${character}" (${code})`;
	if (!/(?=\p{M})\P{Default_Ignorable_Code_Point}/u.test(character)) return code;
	return `the mark ${code} there (a letter may have up to 4 different ones, in Indian scripts, Sinhala, Thaana, Thai, Lao, Khmer and Burmese)`;
}

/** Replaces each character that cannot stand at its place in a name. */
export const replaceInvalid = (text: string, replacement: string): string =>
	/^[\w-]*$/.test(text) ? text : text.replace(unitOrOther(), (_, kept?: string) => kept ?? replacement);
