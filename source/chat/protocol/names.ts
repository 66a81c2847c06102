import unhomoglyph from 'unhomoglyph';
import {maxNameKeyLength} from '../state/requests.ts';

/**
 * A name in a form that is equal for names that look alike (Unicode TR39, `confusables.txt`). The replica that receives
 * a name writes the key into the log, as the tables differ between versions.
 */
export function nameKeyOf(nick: string): string {
	// Normalization changes what some letters look like: the long s (ſ) looks like an f. Others are in the table only
	// afterwards. Some look alike only as capitals, others only as small letters. The capital I is an l in the table.
	const withoutForeignCapitals = replaceForeign(shorten(replaceForeign(nick).normalize('NFKC')));
	const key = unhomoglyph(withoutForeignCapitals.toLowerCase()).normalize('NFKC').toLowerCase();
	return shorten(key.replace(/\P{ASCII}/gu, letter => smallCapitals[letter] ?? letter).replaceAll('i', 'l'));
}

const replaceForeign = (text: string): string => text.replace(/\P{ASCII}+/gu, unhomoglyph);

/** The table takes these for letters of their own. They look like capitals, and so do some Cyrillic letters. */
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

/** A single letter may stand for eighteen. */
const shorten = (text: string): string =>
	text.length <= maxNameKeyLength / 2
		? text
		: Array.from(text.slice(0, maxNameKeyLength))
				.slice(0, maxNameKeyLength / 2)
				.join('');
