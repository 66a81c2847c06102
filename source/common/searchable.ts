/** Fast path: matches single-spaced ASCII, Latin-1 and Cyrillic text, which only needs lowercasing. */
const simple = /^[!-~À-ÖØ-Þà-öø-ÿЀ-ҁҊ-ӿ]*(?: [!-~À-ÖØ-Þà-öø-ÿЀ-ҁҊ-ӿ]+)* ?$/;

/**
 * Normalizes text for searching, ignoring case, Unicode composition, invisible characters and differences in
 * whitespace.
 */
export function searchable(text: string): string {
	if (simple.test(text)) return text.toLowerCase();
	return text
		.normalize('NFKC')
		.replace(/\p{Default_Ignorable_Code_Point}/gu, '')
		.replace(/\s+/g, ' ')
		.toLowerCase()
		.toUpperCase()
		.toLowerCase()
		.replaceAll('ς', 'σ')
		.normalize('NFC');
}
