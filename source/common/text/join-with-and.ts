import {lazy} from '../lazy.ts';

/** Created on first use, because that loads locale data. */
const listFormat = lazy(() => new Intl.ListFormat('en-GB'));

/** Formats a list for use in a sentence: `a`, `a and b`, `a, b and c`. */
export const joinWithAnd = (items: readonly string[]): string => listFormat().format(items);
