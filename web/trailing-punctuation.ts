/**
 * Removes what a sentence has left behind a link, such as a full stop, a bracket or a percent-encoded
 * quotation mark. Every link to this page ends in a letter, a digit, `-` or `_`.
 */
export function withoutTrailingPunctuation(text: string): string {
	const last = text.replace(/%[\da-f]{2}/gi, '%%%').search(/[\w-][^\w-]*$/);
	return last === -1 ? text : text.slice(0, last + 1);
}
