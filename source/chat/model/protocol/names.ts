import {lazy} from '../../../common/lazy.ts';
import {maxNameKeyLength} from '../state/request-schemas.ts';
import {loadUnhomoglyph} from '../text/packages.cjs';

const confusables = lazy(loadUnhomoglyph);
const unhomoglyph = (text: string): string => confusables()(text);

/**
 * Returns a key that is equal for names that look alike (the skeleton of Unicode TR39). The receiving replica
 * writes the key into the log, because the confusables table differs between versions.
 *
 * A rename to a look-alike replaces the old spelling, since both have one key, so messages to that are
 * declined. Khmer names whose subscripts and vowels are in another order look alike, but get different keys.
 */
export function nameKeyOf(nick: string): string {
	// Apply the confusables table before and after each step. Normalization changes how some letters look (the
	// long s, ſ, resembles an f), and others are in the table only once normalized. Some letters are confusable
	// only in uppercase, others only in lowercase. The table maps I to l, so map i to l as well.
	const withoutForeignCapitals = replaceForeign(shorten(replaceForeign(sortMarks(nick)).normalize('NFKC')));
	const key = unhomoglyph(withoutForeignCapitals.toLowerCase()).normalize('NFKC').toLowerCase();
	return shorten(key.replace(/\P{ASCII}/gu, letter => smallCapitals[letter] ?? letter).replaceAll('i', 'l'));
}

/**
 * Gives each letter with marks one spelling, since marks on different sides of a letter look the same in any
 * order. The letter is replaced first, because it may stand for another letter with a mark, as आ does for अा.
 */
const sortMarks = (name: string): string =>
	name.replace(/\p{L}\p{M}+/gu, marked =>
		marked
			.normalize('NFC')
			.replace(/^./u, unhomoglyph)
			.replace(/\p{M}+/gu, marks => [...new Set(marks)].sort().join('')),
	);

const replaceForeign = (text: string): string => text.replace(/\P{ASCII}+/gu, unhomoglyph);

/**
 * Small capitals, which the confusables table treats as distinct letters even though they look like capitals.
 */
const smallCapitals: Readonly<Record<string, string>> = {
	ᴀ: 'a',
	ʙ: 'b',
	ᴅ: 'd',
	ᴇ: 'e',
	ꜰ: 'f',
	ɢ: 'g',
	ʜ: 'h',
	ᴊ: 'j',
	ĸ: 'k',
	ʟ: 'l',
	ʍ: 'rn',
	ɴ: 'n',
	ᴘ: 'p',
	ꞯ: 'q',
	ʀ: 'r',
	ᴛ: 't',
};

/** Truncates a key to its maximum length, since normalization can expand one letter to eighteen. */
const shorten = (text: string): string =>
	text.length <= maxNameKeyLength / 2
		? text
		: Array.from(text.slice(0, maxNameKeyLength))
				.slice(0, maxNameKeyLength / 2)
				.join('');
