import {readFileSync, writeFileSync} from 'node:fs';
import {stripTypeScriptTypes} from 'node:module';
import {join} from 'node:path';
import {pathToFileURL} from 'node:url';
import {temporaryDirectory} from './temporary-directory.ts';

/**
 * Returns the URL of a JavaScript copy of a preload that imports only parts of Node. Node caches stripped
 * types by URL, so each command with a new query would otherwise load the compiler first.
 */
export function compilePreload(path: string): URL {
	const copy = join(temporaryDirectory(), 'preload.mjs');
	writeFileSync(copy, stripTypeScriptTypes(readFileSync(path, 'utf8')));
	return pathToFileURL(copy);
}
