import {readdirSync, readFileSync} from 'node:fs';
import {join} from 'node:path';

/**
 * Returns the files under a directory that contain `text`. Ignores files that are deleted during the search.
 */
export const filesWith = (directory: string, text: string): readonly string[] =>
	readdirSync(directory, {recursive: true, withFileTypes: true})
		.filter(entry => entry.isFile())
		.map(entry => join(entry.parentPath, entry.name))
		.filter(path => {
			try {
				return readFileSync(path).includes(text);
			} catch (error) {
				if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
				return false;
			}
		});
