/** Returns the entries of a map sorted by key, so that the result does not depend on insertion order. */
export const sortedEntries = <Value>(
	map: ReadonlyMap<number, Value>,
): readonly (readonly [number, Value])[] => [...map].sort(([one], [other]) => one - other);
