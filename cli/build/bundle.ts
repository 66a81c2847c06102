/** The one recipe by which the program is bundled, for the package and for the executable. */
import {globSync, readFileSync} from 'node:fs';
import {resolve} from 'node:path';
import {type BuildOptions, build, type Plugin} from 'esbuild';

export const root = resolve(import.meta.dirname, '../..');

/** Makes Ink use the global `process`, because `define` does not apply to an imported one. */
const globalProcess: Plugin = {
	name: 'global-process',
	setup({onLoad}) {
		onLoad({filter: /[\\/]node_modules[\\/]ink[\\/].*\.js$/}, ({path}) => ({
			contents: readInRoot(path).replace("import process from 'node:process';", ''),
		}));
	},
};

/** Writes one module, and resolves with the licences of the packages that it contains. */
export async function bundle({plugins = [], ...options}: BuildOptions): Promise<readonly string[]> {
	const {metafile} = await build({
		absWorkingDir: root,
		bundle: true,
		format: 'esm',
		platform: 'node',
		metafile: true,
		define: {
			// Selects React's production build.
			'process.env.NODE_ENV': '"production"',
			// With DEV=true, Ink would print a stack trace, and load its developer tools from beside the program,
			// where another user may have put them.
			'process.env.DEV': 'undefined',
			// Yoga would load all of Node's `fetch`, only to read its own WebAssembly from a data URL.
			fetch: 'undefined',
		},
		// `ws` works without its native add-ons.
		external: ['bufferutil', 'utf-8-validate'],
		plugins: [...plugins, globalProcess],
		...options,
	});
	const inputs = Object.keys(Object.values(metafile!.outputs)[0]!.inputs);
	const packages = inputs.flatMap(path => /.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []);
	return [...new Set(packages)].sort().map(licenseOf);
}

export function licenseOf(directory: string): string {
	const {name, version, license, author} = JSON.parse(readInRoot(`${directory}/package.json`));
	// meow lists the packages that it contains in build/licenses.md.
	const files = globSync(`${directory}/{[Ll][Ii][Cc][Ee][Nn][CcSs][Ee],NOTICE,build/licenses}*`, {cwd: root});
	if (files.length === 0 && license === undefined) throw new Error(`${name} states no licence`);
	// A few packages name their licence without including its text.
	const texts =
		files.length > 0 ? files.map(readInRoot) : [`${license} licence; by ${author?.name ?? author}\n`];
	return `${name} ${version}\n\n${texts.join('\n')}`;
}

export const joinLicenses = (licenses: readonly string[]): string => licenses.join(`\n${'='.repeat(80)}\n`);

export const readInRoot = (path: string): string => readFileSync(resolve(root, path), 'utf8');
