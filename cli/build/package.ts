/**
 * Builds dist/cli/bundle: the command line as one module, and Ink with React as another, which only the TUI
 * loads. Node takes longer to find and link the 300 modules of a short command than to run it. The bundle
 * evaluates each part when it is first used.
 */
import {writeFileSync} from 'node:fs';
import {resolve} from 'node:path';
import type {Plugin} from 'esbuild';
import {bundle, joinLicenses, readInRoot, root} from './bundle.ts';
import {leanInk} from './lean-ink.ts';

/**
 * The only packages in main.js. Every command needs them, and they are slow to load: one has many small
 * modules, and the other imports whole parts of Node, which evaluates all of their getters.
 */
const included = /^(?:@exodus\/bytes\/|meow$)/;

/** The source of ink.js. It includes React, which would otherwise choose its build by the user's NODE_ENV. */
const inkWithReact = `
	export * from 'ink';
	export {default as react} from 'react';
	export {default as jsxRuntime} from 'react/jsx-runtime';`;

/**
 * Returns code that loads a package while DEBUG is hidden. socket.io's `debug` reads that variable once, and
 * would then log every packet.
 */
const withoutDebug = (name: string): string => `(() => {
	const {DEBUG} = process.env;
	delete process.env.DEBUG;
	try {
		return require('${name}');
	} finally {
		if (DEBUG !== undefined) process.env.DEBUG = DEBUG;
	}
})()`;

/**
 * The code that loads each package for which a plain `require` does not suffice. Ink has a top-level await.
 */
const loaders: Readonly<Record<string, string>> = {
	ink: "await import('./ink.js')",
	react: "(await import('./ink.js')).react",
	'react/jsx-runtime': "(await import('./ink.js')).jsxRuntime",
	'socket.io': withoutDebug('socket.io'),
	'socket.io-client': withoutDebug('socket.io-client'),
};

/**
 * Returns a module that has the exports of a package, or of a part of Node, and loads it only when it is
 * evaluated.
 */
async function standInFor(name: string): Promise<string> {
	const load = loaders[name] ?? `require('${name}')`;
	const keys = Object.keys(await import(name)).filter(key => /^\w+$/.test(key));
	// Some exports of Node are costly getters. The annotation lets esbuild drop those that are unused.
	const exports = keys.map(key => {
		const value = key === 'default' ? 'loaded.default ?? loaded' : `loaded.${key}`;
		return `const _${key} = /* @__PURE__ */ (() => ${value})(); export {_${key} as ${key}};`;
	});
	return [`const loaded = ${load};`, ...exports].join('\n');
}

/**
 * esbuild would move the import of an external package to the top of the bundle, where every command pays for
 * it.
 */
const lazyPackages: Plugin = {
	name: 'lazy-packages',
	setup({onResolve, onLoad}) {
		onResolve({filter: /./, namespace: 'package'}, ({path}) => ({path, external: true}));
		onResolve({filter: /^[^.]/}, ({path, kind}) => {
			if (included.test(path)) return undefined;
			return kind === 'import-statement' ? {path, namespace: 'package'} : {path, external: true};
		});
		onLoad({filter: /./, namespace: 'package'}, async ({path}) => ({contents: await standInFor(path)}));
	},
};

// As deep as dist/source/common, where installation.js finds the program's files from its own path.
const outdir = 'dist/cli/bundle';
const banner = {
	js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);",
};
// Without the other packages, main.js must fail while bin.js loads it, which then says how to install them.
const mainBanner = {js: `${banner.js}\nrequire.resolve('valibot');`};
const licenses = await Promise.all([
	bundle({entryPoints: ['./cli/main.ts'], outdir, banner: mainBanner, plugins: [lazyPackages]}),
	bundle({
		stdin: {contents: inkWithReact, resolveDir: root},
		outfile: `${outdir}/ink.js`,
		banner,
		plugins: [leanInk],
	}),
]);

// esbuild leaves the characters of regular expressions as they are. A single one beyond ASCII makes Node
// decode the whole file, and keep it with two bytes for each character.
const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
const main = `${outdir}/main.js`;
writeFileSync(resolve(root, main), readInRoot(main).replace(/[\u0080-\uffff]/g, escaped));
writeFileSync(resolve(root, outdir, 'LICENSES.txt'), joinLicenses([...new Set(licenses.flat())]));
