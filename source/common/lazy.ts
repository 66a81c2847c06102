/**
 * Defers `create` to the first call, and returns the same value afterwards. A pattern with Unicode properties
 * takes up to milliseconds to build, which a short command should not pay unless it needs the pattern.
 */
export function lazy<Value extends object>(create: () => Value): () => Value {
	let value: Value | undefined;
	return () => {
		value ??= create();
		return value;
	};
}
