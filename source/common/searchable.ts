/**
 * Printable ASCII, and the usual letters of Latin-1, Cyrillic, Hebrew, Arabic, Japanese, Chinese and Korean.
 */
export const simpleLetters = '!-~À-Þà-ÿЀ-ҁҊ-ӿ\\u05d0-\\u05ea\\u0621-\\u064aぁ-ゖァ-ー一-鿿가-힣';
export const simplePunctuation = '«»–—‘’“”、。';
/**
 * The characters that `searchable` only lowercases, and that never combine with each other, as the content of
 * a character class.
 */
export const simpleCharacters = simpleLetters + simplePunctuation;

const simpleText = new RegExp(`^[${simpleCharacters}]*(?: [${simpleCharacters}]+)* ?$`);

/**
 * Normalizes text for searching, ignoring case, Unicode composition, invisible characters and differences in
 * whitespace. The Turkish İ and ı both become i.
 */
export function searchable(text: string): string {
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

/** Returns the distinct words of a query in their `searchable` form. */
export const searchWords = (query: string): readonly string[] => [
	...new Set(searchable(query).match(/[^ ]+/g)),
];
