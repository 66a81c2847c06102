import {hash} from 'node:crypto';
import {mkdirSync, readFileSync, writeFileSync} from 'node:fs';
import {resolve} from 'node:path';
import {fileURLToPath} from 'node:url';
import {build, type Plugin, transform} from 'esbuild';

/** Builds dist/playground.html, a single self-contained file. */
const pathOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
const node = pathOf('shims/node.ts');
const alias = {'node:crypto': node, 'node:path': 'pathe', 'node:perf_hooks': node, 'node:zlib': node};

/**
 * Excludes the real disk and socket modules, which the replication library exports but the page never uses.
 */
const withoutSystem: Plugin = {
	name: 'without-system',
	setup({onResolve}) {
		onResolve({filter: /\/system-(?:disk|environment)\.ts$/}, () => ({path: pathOf('shims/no-system.ts')}));
		onResolve({filter: /^node:/}, ({path}) =>
			path in alias ? undefined : {path, external: true, sideEffects: false},
		);
		// No module in source/ has side effects, so those whose exports are unused can be dropped.
		onResolve({filter: /^\./}, ({path, resolveDir}) => {
			const file = resolve(resolveDir, path);
			return file.startsWith(pathOf('../source/')) ? {path: file, sideEffects: false} : undefined;
		});
	},
};

/** Redirects `require('gemoji')` to emoji.ts, so that the package's other tables are dropped. */
const onlyEmojiNames: Plugin = {
	name: 'only-emoji-names',
	setup({onResolve}) {
		onResolve({filter: /^gemoji$/}, ({kind}) =>
			kind === 'require-call' ? {path: pathOf('shims/emoji.ts')} : undefined,
		);
	},
};

const {metafile, outputFiles} = await build({
	entryPoints: [pathOf('main.ts')],
	bundle: true,
	minify: true,
	charset: 'utf8',
	write: false,
	format: 'esm',
	platform: 'browser',
	target: ['chrome123', 'firefox128', 'safari18'],
	metafile: true,
	alias,
	plugins: [withoutSystem, onlyEmojiNames],
	// The exports of these files replace the globals of the same names throughout the bundle.
	inject: [node, pathOf('playground/simulation/virtual-time.ts')],
});
const missing = new Set(
	Object.values(metafile.outputs).flatMap(({imports}) => imports.map(({path}) => path)),
);
if (missing.size > 0)
	throw new Error(
		`the playground uses ${[...missing].join(', ')}, which browsers lack: avoid that code, or add a replacement to web/shims/node.ts`,
	);
const script = outputFiles[0]!.text.replaceAll('</script', '<\\/script');
const sheets = ['style.css', 'playground/diagram/diagram.css', 'terminal.css'].map(name =>
	readFileSync(pathOf(name), 'utf8'),
);
const {code: style} = await transform(sheets.join(''), {loader: 'css', minifyWhitespace: true});
const sourceOf = (text: string) => `'sha256-${hash('sha256', text, 'base64')}'`;
const policy = `default-src 'none'; script-src ${sourceOf(script)}; style-src ${sourceOf(style)}; connect-src 'self'; base-uri 'none'; form-action 'none'`;
const parts: Readonly<Record<string, string>> = {
	CSP: policy,
	'<!--STYLE-->': `<style>${style}</style>`,
	'<!--SCRIPT-->': `<script type="module">${script}</script>`,
};
const page = readFileSync(pathOf('index.html'), 'utf8').replace(/\bCSP\b|<!--\w+-->/g, name => parts[name]!);
mkdirSync(pathOf('../dist'), {recursive: true});
writeFileSync(pathOf('../dist/playground.html'), page);
