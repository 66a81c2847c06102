/**
 * Builds dist/cli/bundle/main.js, the command line as one module. Node takes longer to find and link the 300 modules
 * of a short command than to run it. The bundle evaluates each part when it is first used.
 */
import {readFileSync} from 'node:fs';
import {resolve} from 'node:path';
import {build, type Plugin} from 'esbuild';

/** The only package in the bundle. Every command needs it, and its many small modules are slow to load. */
const included = '@exodus/bytes';
const root = resolve(import.meta.dirname, '../..');
const license = readFileSync(resolve(root, 'node_modules', included, 'LICENSE'), 'utf8');

/** Returns a module that has the exports of a package, or of a part of Node, and loads it only when it is evaluated. */
async function standInFor(name: string): Promise<string> {
	// Ink has a top-level await, which `require` refuses.
	const load = name === 'ink' ? 'await import' : 'require';
	const keys = Object.keys(await import(name)).filter(key => /^\w+$/.test(key));
	// Some exports of Node are costly getters. The annotation lets esbuild drop those that are unused.
	const exports = keys.map(key => {
		const value = key === 'default' ? 'loaded.default ?? loaded' : `loaded.${key}`;
		return `const _${key} = /* @__PURE__ */ (() => ${value})(); export {_${key} as ${key}};`;
	});
	return [`const loaded = ${load}('${name}');`, ...exports].join('\n');
}

/** esbuild would move the import of an external package to the top of the bundle, where every command pays for it. */
const lazyPackages: Plugin = {
	name: 'lazy-packages',
	setup({onResolve, onLoad}) {
		onResolve({filter: /^[^.]/}, ({path, kind}) => {
			if (path.startsWith(`${included}/`)) return undefined;
			return kind === 'import-statement' ? {path, namespace: 'package'} : {path, external: true};
		});
		onLoad({filter: /./, namespace: 'package'}, async ({path}) => ({contents: await standInFor(path)}));
	},
};

await build({
	absWorkingDir: root,
	entryPoints: ['./cli/main.ts'],
	// As deep as dist/source/common/installation.js, which finds the program's files from its own path.
	outfile: 'dist/cli/bundle/main.js',
	bundle: true,
	format: 'esm',
	platform: 'node',
	plugins: [lazyPackages],
	footer: {js: `/* This file includes parts of ${included}.\n\n${license}*/`},
	banner: {js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);"},
});
