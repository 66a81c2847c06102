import {dirname, join} from 'node:path';
import {textOf} from '../source-files.ts';

/** The packages that a file loads, directly or not. Types and `import()` do not count. */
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
