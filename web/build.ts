import {hash} from 'node:crypto';
import {mkdirSync, readFileSync, writeFileSync} from 'node:fs';
import {fileURLToPath} from 'node:url';
import {build} from 'esbuild';

/**
 * Writes the playground: one HTML file that loads nothing. All other modules of Node than those in `alias` are errors, so what
 * the page shares with the program stays free of Node.
 */
const pathOf = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
const node = pathOf('node.ts');
const {outputFiles} = await build({
	entryPoints: [pathOf('main.ts')],
	bundle: true,
	minify: true,
	write: false,
	format: 'esm',
	platform: 'browser',
	target: ['chrome123', 'firefox128', 'safari18'],
	alias: {'node:crypto': node, 'node:perf_hooks': node},
	// What these files export takes the place of the globals with the same names, in all other files.
	inject: [node, pathOf('simulation/virtual-time.ts')],
});
const script = outputFiles[0]!.text.replaceAll('</script', '<\\/script');
const style = readFileSync(pathOf('style.css'), 'utf8');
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
