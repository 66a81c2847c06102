/**
 * Returns an object with only the given members of `target`, which cannot be reached through it. Methods are
 * bound to `target`, and other members become getters. The package's entry points hand out such objects, so
 * that programs cannot come to depend on the rest of a class.
 */
export function expose<Target extends object, Key extends keyof Target>(
	target: Target,
	keys: readonly Key[],
): Readonly<Pick<Target, Key>> {
	const exposed = {} as Pick<Target, Key>;
	for (const key of keys) {
		const member = target[key];
		if (typeof member === 'function') exposed[key] = member.bind(target);
		else Object.defineProperty(exposed, key, {enumerable: true, get: () => target[key]});
	}

	return exposed;
}
