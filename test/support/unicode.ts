/**
 * Inputs for the properties of text. Uniformly drawn code points are nearly all unassigned or Han, and an
 * alphabet picked by hand has only the cases that its author knew. This one gives equal weight to each
 * combination of general category, grapheme break (UAX #29) and width, in the version of Unicode that Node
 * has.
 */
import fc from 'fast-check';
import stringWidth from 'string-width';

const categories =
	'Lu Ll Lt Lm Lo Mn Mc Me Nd Nl No Pc Pd Ps Pe Pi Pf Po Sm Sc Sk So Zs Zl Zp Cc Cf Cs Co Cn';
const categoryPattern = new RegExp(categories.replace(/\w+/g, '(\\p{$&})').replaceAll(' ', '|'), 'u');
/**
 * Patterns have no property for grapheme breaks. These are the properties from which most breaks are derived.
 */
const breakPattern =
	/(\p{Default_Ignorable_Code_Point})|(\p{Extended_Pictographic})|(\p{Script=Hangul})|(.)/su;
const groupOf = (pattern: RegExp, character: string) => pattern.exec(character)!.lastIndexOf(character);
const segmenter = new Intl.Segmenter();

/**
 * Describes which neighbours a character joins: a letter, itself, Hangul jamo, and the parts of an Indic
 * conjunct.
 */
function joinsOf(character: string): string {
	const neighbours = ['a', '', 'a\u1100', '\u11a8\u0915\u094d', '\u0915'];
	const segments = segmenter.segment(neighbours.join(character));
	return Array.from(segments, ({segment}) => [...segment].length).join('');
}

const classOf = (character: string): string =>
	`${groupOf(categoryPattern, character)} ${groupOf(breakPattern, character)} ${joinsOf(character)} ${stringWidth(character)}`;

/** Returns all code points, but only a sample of the huge, uniform ranges. */
function* candidates(): Generator<string> {
	const uniform = /[\p{Cn}\p{Co}\p{Cs}\p{Unified_Ideograph}\p{Script=Tangut}가-힣]/u;
	for (let code = 0; code <= 0x10_ff_ff; code++) {
		const character = String.fromCodePoint(code);
		if (code % 1024 === 0 || !uniform.test(character)) yield character;
	}
}

/** The characters of Unicode, grouped into classes whose members are laid out alike. */
export const characterClasses: ReadonlyArray<readonly string[]> = [
	...Map.groupBy(candidates(), classOf).values(),
];

/** One code point. Every class is equally likely. */
export const anyCharacter = fc.oneof(
	...characterClasses.map(members => fc.nat(members.length - 1).map(index => members[index]!)),
);
