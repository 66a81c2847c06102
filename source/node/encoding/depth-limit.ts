/**
 * devalue is recursive, and the depth at which it overflows the stack depends on how far V8 has optimized it.
 * Without a fixed limit, a node could write a snapshot that it cannot read after a restart.
 */
export const maxDepth = 500;

/**
 * Returns hooks that track the depth of one call of devalue's `stringify`, without a second pass over the
 * data. `enter` must be its first reducer, and throws above the limit.
 *
 * devalue does not report when it has finished an object, so that is inferred when it visits the next child
 * of an enclosing object. It reads a Map entry's key and value together, so the value counts as nested in the
 * key.
 */
export function limitDepth() {
	/** The objects that are being encoded, outermost first. */
	const path: object[] = [];

	function enter(value: unknown): false {
		if (typeof value === 'object' && value !== null && path.push(value) > maxDepth)
			throw new RangeError(`it is nested more than ${maxDepth} levels deep`);
		return false;
	}

	function returnTo(parent: object): void {
		while (path.length > 0 && path.at(-1) !== parent) path.pop();
	}

	function get(parent: Record<PropertyKey, unknown>, key: PropertyKey): unknown {
		returnTo(parent);
		return parent[key];
	}

	function* childrenOf<Child>(parent: Iterable<Child>): Iterable<Child> {
		for (const child of parent) {
			returnTo(parent);
			yield child;
		}
	}

	return {enter, operations: {get, valuesOf: childrenOf, entriesOf: childrenOf}};
}
