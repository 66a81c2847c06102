import {dirname, join} from 'node:path';
import {textOf} from '../source-files.ts';

/**
 * Returns the packages that a file imports, directly or transitively, ignoring type-only and dynamic imports.
 */
export function packagesOf(start: string): readonly string[] {
	const files = new Set([start]);
	const packages = new Set<string>();
	const pattern = /^(?:import|export) (?!type )(?:[^;']*? from )?'([^']+)';$/gm;
	for (const path of files)
		for (const [, name = ''] of textOf(path).matchAll(pattern))
			if (name.startsWith('.')) files.add(join(dirname(path), name));
			else packages.add(name);
	return [...packages];
}
