/**
 * Rules out texts that lack the words of a search, without decoding or normalizing them.
 *
 * It compares skeletons: `searchable` forms that are decomposed and have no marks. Unlike its `searchable`
 * form, the skeleton of a text is that of its characters in a row, because composition and reordering leave
 * no trace in it. So a table can translate one character at a time, in any script, and a text that contains a
 * word always contains the word's skeleton.
 */
import {searchable} from '../text/searchable.ts';

/**
 * Letters are hashed to this many bits, so that three fit into a small integer. A collision only adds a
 * candidate.
 */
const letterBits = 10;
const letterMask = (1 << letterBits) - 1;
/** Enough for a Hangul syllable. */
const maxLettersPerCharacter = 3;
/** The number of letters of a query that are compared, each with one bit. */
const maxQueryLetters = 30;

/** Returns the skeleton of a text in `searchable` form, as hashed letters, none of which is 0. */
const skeletonOf = (text: string): number[] =>
	Array.from(
		text.normalize('NFD').replace(/[\p{M}\p{Cs}]/gu, ''),
		letter => 1 + (letter.codePointAt(0)! % letterMask),
	);

const [notTranslated, noLetters, anyLetters] = [0, -1, -2];
/** The skeleton of each code point seen so far, with its first letter in the lowest bits. */
let translations: Int32Array | undefined;

function translate(code: number): number {
	// Two lone surrogates become one character if only invisible ones are between them.
	if (code >= 0xd800 && code <= 0xdfff) return anyLetters;
	const letters = skeletonOf(searchable(String.fromCodePoint(code)));
	if (letters.length > maxLettersPerCharacter) return anyLetters;
	return letters.reduceRight((packed, letter) => (packed << letterBits) | letter, 0) || noLetters;
}

const [quote, backslash, letterU] = [0x22, 0x5c, 0x75];

/** Looks for all words of a query in one pass, with the shift-and algorithm of Baeza-Yates and Gonnet. */
export class WordScanner {
	/** For each letter, the bits of the offsets at which the words have it. */
	readonly #offsets = new Int32Array(letterMask + 1);
	/** The bits of the words' first and last letters. */
	readonly #firsts: number = 0;
	readonly #lasts: number = 0;

	/** `words` are in their `searchable` form. */
	constructor(words: readonly string[]) {
		let offset = 0;
		// The longest words are likely to be the rarest.
		for (const word of words.map(skeletonOf).sort((one, other) => other.length - one.length)) {
			const letters = word.slice(0, maxQueryLetters - offset);
			if (letters.length === 0) break;
			this.#firsts |= 1 << offset;
			for (const letter of letters) this.#offsets[letter]! |= 1 << offset++;
			this.#lasts |= 1 << (offset - 1);
		}
	}

	/**
	 * Whether the JSON string whose content begins at `start` may contain all the words. Also true if the
	 * string is malformed.
	 */
	mayMatch(bytes: Buffer, start: number): boolean {
		const offsets = this.#offsets;
		const firsts = this.#firsts;
		if (firsts === 0) return true;
		translations ??= new Int32Array(0x110000);
		const table = translations;
		let matching = 0;
		let matched = 0;
		for (let at = start; at < bytes.length; ) {
			let code = bytes[at++]!;
			if (code >= 0x80) {
				const second = bytes[at++]! & 0x3f;
				if (code < 0xe0) code = ((code & 0x1f) << 6) | second;
				else if (code < 0xf0) code = ((code & 0x0f) << 12) | (second << 6) | (bytes[at++]! & 0x3f);
				else {
					code =
						((code & 0x07) << 18) | (second << 12) | ((bytes[at++]! & 0x3f) << 6) | (bytes[at++]! & 0x3f);
					if (code >= table.length) return true;
				}
			} else if (code === quote) return (matched & this.#lasts) === this.#lasts;
			else if (code === backslash) {
				code = bytes[at++]!;
				if (code === letterU) {
					code = Number.parseInt(bytes.toString('latin1', at, at + 4), 16) & 0xffff;
					at += 4;
				} else if (code !== quote && code !== backslash) return true;
			}

			let letters = table[code]!;
			if (letters === notTranslated) letters = table[code] = translate(code);
			if (letters === anyLetters) return true;
			for (; letters > 0; letters >>= letterBits) {
				matching = ((matching << 1) | firsts) & offsets[letters & letterMask]!;
				matched |= matching;
			}
		}

		return true;
	}
}
