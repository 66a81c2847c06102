/** Created on first use, because that loads locale data. */
let listFormat: Intl.ListFormat | undefined;

/** Formats a list for use in a sentence: `a`, `a and b`, `a, b and c`. */
export function joinWithAnd(items: readonly string[]): string {
	listFormat ??= new Intl.ListFormat('en-GB');
	return listFormat.format(items);
}
