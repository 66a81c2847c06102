/** Formats a list for use in a sentence: `a`, `a and b`, `a, b and c`. */
export const joinWithAnd = (items: readonly string[]): string => new Intl.ListFormat('en-GB').format(items);
