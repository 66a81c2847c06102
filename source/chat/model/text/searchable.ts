/** Printable ASCII, and the usual letters of Latin-1, Cyrillic, Hebrew, Arabic and CJK. */
const simpleLetters = '!-~À-Þà-ÿЀ-ҁҊ-ӿ\\u05d0-\\u05ea\\u0621-\\u064aぁ-ゖァ-ー一-鿿가-힣';
const simplePunctuation = '«»–—‘’“”、。';
/**
 * The characters that `foldCase` only lowercases, and that never combine with each other, for a character
 * class.
 */
export const simpleCharacters = simpleLetters + simplePunctuation;

const simpleText = new RegExp(`^[${simpleCharacters}]*(?: [${simpleCharacters}]+)* ?$`);

/**
 * Normalizes a name or a text, ignoring case, Unicode composition, invisible characters and differences in
 * whitespace. The Turkish İ and ı both become i.
 */
export function foldCase(text: string): string {
	if (simpleText.test(text)) return text.toLowerCase();
	return text
		.normalize('NFKC')
		.replace(/\p{Default_Ignorable_Code_Point}/gu, '')
		.replace(/\s+/g, ' ')
		.toLowerCase()
		.toUpperCase()
		.toLowerCase()
		.replaceAll('ς', 'σ')
		.replaceAll('i\u0307', 'i')
		.normalize('NFC');
}

/**
 * Normalizes text for searching: like `foldCase`, but also drops the accents of Latin and Greek letters. In
 * other scripts, a mark makes a different letter, as in й and が.
 */
export function searchable(text: string): string {
	const folded = foldCase(text);
	if (!/[\u00c0-\u03ff\u1e00-\u1fff]/.test(folded)) return folded;
	return folded
		.normalize('NFD')
		.replace(/(?<=[a-zα-ω])[\u0300-\u036f]+/g, '')
		.normalize('NFC');
}

/** Returns the distinct words of a query in their `searchable` form. */
export const searchWords = (query: string): readonly string[] => [
	...new Set(searchable(query).match(/[^ ]+/g)),
];
