/**
 * Like `JSON.stringify`, but throws a TypeError for a Map, a Set or a Promise instead of writing `{}`. `what`
 * names the data in the error message.
 */
export function toJson(data: unknown, what: string): string {
	// A replacer would be three times as slow. Cycles throw here, so `findUnserializable` always terminates.
	const json: string | undefined = JSON.stringify(data);
	const lost = json === undefined ? typeof data : findUnserializable(data);
	if (lost === undefined) return json!;
	throw new TypeError(`${what} must be JSON-serializable, not ${lost}: use arrays and plain objects`);
}

/** Returns the type of the first object whose content JSON would drop; undefined if there is none. */
function findUnserializable(data: unknown): string | undefined {
	if (typeof data !== 'object' || data === null || 'toJSON' in data) return undefined;
	if (Symbol.toStringTag in data) return `a ${data[Symbol.toStringTag]}`;
	for (const part of Array.isArray(data) ? data : Object.values(data)) {
		const lost = findUnserializable(part);
		if (lost !== undefined) return lost;
	}

	return undefined;
}
