/** Compares the structure of files whose values differ from run to run. */

/** Parses a file with one JSON value, or with one on each line, into a list. */
export const parseValues = (text: string): unknown[] =>
	text
		.trim()
		.split(/\n(?=[[{])/)
		.map(each => JSON.parse(each));

/**
 * Lists the path of everything in a JSON value, such as `.conversations[].draft`. An array of mixed types is
 * a tuple, whose items are numbered. A key that is an id is written `*`.
 */
function pathsIn(value: unknown, path = ''): string[] {
	if (typeof value !== 'object' || value === null) return [path];
	const isList = Array.isArray(value) && new Set(value.map(item => typeof item)).size <= 1;
	const step = (key: string) =>
		Array.isArray(value) ? `[${isList ? '' : key}]` : `.${/^[\da-f]{32}$/.test(key) ? '*' : key}`;
	return [path, ...Object.entries(value).flatMap(([key, item]) => pathsIn(item, path + step(key)))];
}

/** Returns the paths that occur in some of `values`, but in none of `others`. */
export function pathsMissingFrom(others: readonly unknown[], values: readonly unknown[]): string[] {
	const known = new Set(others.flatMap(each => pathsIn(each)));
	return [...new Set(values.flatMap(each => pathsIn(each)))].filter(path => !known.has(path)).sort();
}
