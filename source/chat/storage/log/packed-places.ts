/** The stored form of the index's places, in which a room costs about one byte for each section that has it. */
import {joinPlace, splitPlace} from '../../model/state/places.ts';

type Places = readonly string[] | undefined;

/** Each of the `places` is a set of `parts`, and each of the `sections` is a set of `places`, or null if that is unknown. */
export type PackedPlaces = {
	readonly parts: readonly string[];
	readonly places: readonly string[];
	readonly sections: ReadonlyArray<string | null>;
};

export function packPlaces(all: readonly Places[]): PackedPlaces {
	const [placeNumbers, partNumbers] = [new Map<string, number>(), new Map<string, number>()];
	const sections = all.map(places => (places ? packSet(places, placeNumbers) : null));
	const places = Array.from(placeNumbers.keys(), place => packSet(splitPlace(place), partNumbers));
	return {parts: [...partNumbers.keys()], places, sections};
}

export function unpackPlaces({parts, places, sections}: PackedPlaces): readonly Places[] {
	const names = places.map(place => joinPlace(unpackSet(place, parts)));
	return sections.map(section => (section === null ? undefined : unpackSet(section, names)));
}

const letters = 'abcdefghijklmnopqrstuvwxyz';

/**
 * Numbers the items in `numbers`, and writes the gaps between their sorted numbers. A gap is its quotient by 26 in
 * digits, unless that is 0, and then its remainder as a letter.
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
