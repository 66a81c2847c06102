/**
 * An esbuild plugin that puts `inkCaches` in front of Ink's text functions. It fails the build if Ink has
 * changed.
 */
import {createHash} from 'node:crypto';
import {readFileSync} from 'node:fs';
import {resolve} from 'node:path';
import type {Plugin} from 'esbuild';
import {inkCaches} from '../tui/terminal/ink-caches.ts';

const cachesPath = resolve(import.meta.dirname, '../tui/terminal/ink-caches.ts');

/** The SHA-256 of the private files of Ink that the caches were written for. */
const knownHashes: Readonly<Record<string, string>> = {
	'./output.js': '5e6c511c0a573f48cd5765d7f1f16583d2595f7b05775608382bdb990b63f225',
	'./sanitize-ansi.js': 'd1f9783713dc610e01188ae37e339ce151abb922c4ea4e119deb55f90c50659e',
};

const hashOf = (path: string): string => createHash('sha256').update(readFileSync(path)).digest('hex');

export const leanInk: Plugin = {
	name: 'lean-ink',
	setup(build) {
		const unused = new Set(Object.keys(inkCaches));
		build.onResolve({filter: /./}, async ({path: name, importer, kind, resolveDir}) => {
			const isInk = /[\\/]node_modules[\\/](?:ink|widest-line)[\\/]/.test(importer);
			if (!isInk || !Object.hasOwn(inkCaches, name)) return undefined;
			const {path} = await build.resolve(name, {kind, resolveDir});
			if (name.startsWith('.') && hashOf(path) === knownHashes[name]) unused.delete(name);
			if (!name.startsWith('.')) unused.delete(name);
			return {path: name, namespace: 'cached', pluginData: path};
		});
		build.onLoad({filter: /./, namespace: 'cached'}, ({path: name, pluginData: path}) => ({
			resolveDir: import.meta.dirname,
			contents: [
				`import {inkCaches} from ${JSON.stringify(cachesPath)};`,
				`import * as original from ${JSON.stringify(path)};`,
				`export * from ${JSON.stringify(path)};`,
				...Object.keys(Reflect.get(inkCaches, name)).map(
					each =>
						`const $${each} = inkCaches['${name}'].${each}(original.${each}); export {$${each} as ${each}};`,
				),
			].join('\n'),
		}));
		build.onEnd(() => ({
			errors: [...unused].map(name => ({
				text: `Ink has changed ${name}, or its use of it: adapt ink-caches.ts, and update the hash in lean-ink.ts`,
			})),
		}));
	},
};
