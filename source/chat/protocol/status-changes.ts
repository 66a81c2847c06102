type Fields = Readonly<Record<string, unknown>>;

const hasFields = (value: unknown): value is Fields =>
	typeof value === 'object' && value !== null && !Array.isArray(value);

/**
 * Returns the fields of a JSON object that differ from an earlier version, descending into nested objects.
 * Returns undefined if a field was added or removed, in which case the whole object has to be sent.
 */
export function changesBetween(before: Fields, after: Fields): Fields | undefined {
	if (Object.keys(before).join() !== Object.keys(after).join()) return undefined;
	const changes: Record<string, unknown> = {};
	for (const [key, value] of Object.entries(after)) {
		const old = before[key];
		if (JSON.stringify(old) === JSON.stringify(value)) continue;
		changes[key] = hasFields(old) && hasFields(value) ? changesBetween(old, value) : value;
		if (changes[key] === undefined) return undefined;
	}

	return changes;
}

/** The inverse of `changesBetween`. It ignores fields that `before` lacks, and does not validate the result. */
export function withChanges(before: unknown, changes: unknown): unknown {
	if (!hasFields(before) || !hasFields(changes)) return changes;
	return Object.fromEntries(
		Object.entries(before).map(([key, old]) => [
			key,
			Object.hasOwn(changes, key) ? withChanges(old, changes[key]) : old,
		]),
	);
}
