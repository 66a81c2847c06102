import {relative} from 'node:path';
import {placeOf} from './suites.ts';

const rankOf = ({path}) => placeOf(relative(import.meta.dirname, path)).rank;

/**
 * Starts test files in the order of `suites.ts`. In a fresh clone Jest would go by file size, and could start
 * the longest test last.
 */
export default class Sequencer {
	sort(tests) {
		return tests.toSorted((one, other) => rankOf(one) - rankOf(other));
	}

	cacheResults() {}
}
