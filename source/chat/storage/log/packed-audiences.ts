/**
 * The stored form of the index's audiences, in which a room costs about one byte for each section that has
 * it.
 */
import {joinAudience, splitAudience} from '../../model/state/audiences.ts';

type Audiences = readonly string[] | undefined;

/**
 * Each of the `audiences` is a set of `parts`, and each of the `sections` is a set of `audiences`, or null if
 * that is unknown.
 */
export type PackedAudiences = {
	readonly parts: readonly string[];
	readonly audiences: readonly string[];
	readonly sections: ReadonlyArray<string | null>;
};

export function packAudiences(all: readonly Audiences[]): PackedAudiences {
	const [audienceNumbers, partNumbers] = [new Map<string, number>(), new Map<string, number>()];
	const sections = all.map(audiences => (audiences ? packSet(audiences, audienceNumbers) : null));
	const audiences = Array.from(audienceNumbers.keys(), audience =>
		packSet(splitAudience(audience), partNumbers),
	);
	return {parts: [...partNumbers.keys()], audiences, sections};
}

export function unpackAudiences({parts, audiences, sections}: PackedAudiences): readonly Audiences[] {
	const names = audiences.map(audience => joinAudience(unpackSet(audience, parts)));
	return sections.map(section => (section === null ? undefined : unpackSet(section, names)));
}

const letters = 'abcdefghijklmnopqrstuvwxyz';

/**
 * Numbers the items in `numbers`, and writes the gaps between their sorted numbers. A gap is its quotient by
 * 26 in digits, unless that is 0, and then its remainder as a letter.
 */
function packSet(items: readonly string[], numbers: Map<string, number>): string {
	const sorted = new Uint32Array(items.length);
	for (const [index, item] of items.entries()) {
		if (!numbers.has(item)) numbers.set(item, numbers.size);
		sorted[index] = numbers.get(item)!;
	}

	let [text, previous] = ['', 0];
	for (const number of sorted.sort()) {
		const gap = number - previous;
		text += `${Math.floor(gap / letters.length) || ''}${letters[gap % letters.length]}`;
		previous = number;
	}

	return text;
}

function unpackSet(text: string, items: readonly string[]): readonly string[] {
	let number = 0;
	return (text.match(/\d*\D/g) ?? []).map(gap => {
		number += letters.length * Number(gap.slice(0, -1)) + letters.indexOf(gap.at(-1)!);
		return items[number]!;
	});
}
