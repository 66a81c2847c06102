import {readdirSync, readFileSync} from 'node:fs';
import {dirname, join, resolve} from 'node:path';

/** The repository root, for tests that read the sources as text instead of running them. */
export const root = resolve(import.meta.dirname, '..');

/**
 * Returns the files under these folders, as `/`-separated paths relative to the repository root. Hidden
 * files, which editors and file managers leave behind, are omitted.
 */
export function filesIn(...folders: readonly string[]): readonly string[] {
	return folders.flatMap(folder =>
		readdirSync(join(root, folder), {recursive: true, withFileTypes: true})
			.filter(entry => entry.isFile() && !entry.name.startsWith('.'))
			.map(({parentPath, name}) => resolve(parentPath, name).slice(root.length + 1))
			.sort(),
	);
}

export const textOf = (path: string): string => readFileSync(join(root, path), 'utf8');

/**
 * Returns a file's static and dynamic imports: packages by name, and files by their path from the repository
 * root.
 */
export function importsOf(path: string): readonly string[] {
	const pattern =
		/(?:^|\n)(?:import|export)\b[^;'"]*?from\s*'([^']+)'|\bimport\(\s*'([^']+)'|\nimport '([^']+)'/g;
	return [...textOf(path).matchAll(pattern)].map(([, one, two, three]) => {
		const name = one ?? two ?? three!;
		return name.startsWith('.') ? resolve(root, dirname(path), name).slice(root.length + 1) : name;
	});
}

/** Returns the code of a source file, with comments removed and string literals emptied. */
export const codeOf = (path: string): string =>
	textOf(path)
		.replace(/\/\*[\s\S]*?\*\/|(?<![:'"`\\])\/\/.*$/gm, '')
		.replace(/'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"/g, "''");
