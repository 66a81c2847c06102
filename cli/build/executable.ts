/**
 * Builds the program as one file for Linux or macOS: a copy of Node with the bundled program inside. See
 * https://nodejs.org/api/single-executable-applications.html.
 */
import {execFileSync} from 'node:child_process';
import {copyFileSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {join, resolve} from 'node:path';
import {build} from 'esbuild';
import {UserError} from '../../source/common/errors.ts';
import {bundledFiles} from '../../source/common/installation.ts';
import {heapFlags} from '../../source/common/node-flags.ts';

const root = resolve(import.meta.dirname, '../..');

/** Bundles the program into one module. Resolves with the directories of the packages that it contains. */
async function bundle(outfile: string): Promise<readonly string[]> {
	const {metafile} = await build({
		absWorkingDir: root,
		entryPoints: ['cli/build/program.ts'],
		outfile,
		bundle: true,
		format: 'esm',
		platform: 'node',
		minifyWhitespace: true,
		minifySyntax: true,
		metafile: true,
		// Select React's production build. With DEV=true, Ink would load its developer tools from beside the
		// executable, where another user may have put them, unless it fails to resolve their package.
		define: {'process.env.NODE_ENV': '"production"', 'import.meta.resolve': 'undefined'},
		// `ws` works without its native add-ons, and Ink without its developer tools.
		external: ['bufferutil', 'utf-8-validate', '*/devtools.js'],
		banner: {js: banner},
	});
	const inputs = Object.keys(Object.values(metafile.outputs)[0]!.inputs);
	const packages = inputs.flatMap(path => /.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []);
	return [...new Set(packages)].sort();
}

/** CommonJS packages in the bundle can require Node's built-in modules, and nothing from the disk. */
const banner = `const require = name => {
	const builtIn = process.getBuiltinModule(name);
	if (builtIn === undefined) throw Object.assign(new Error('cannot find ' + name), {code: 'MODULE_NOT_FOUND'});
	return builtIn;
};`;

/** Copies Node to `executable`, and adds the program and its files. */
function inject(executable: string, program: string, directory: string): void {
	const blob = join(directory, 'blob');
	const config = join(directory, 'sea.json');
	const settings = {
		main: 'cli/build/start.cjs',
		output: blob,
		assets: {program, ...Object.fromEntries(bundledFiles.map(name => [name, name]))},
		execArgv: [...heapFlags, '--disable-sigusr1', '--disable-warning=ExperimentalWarning'],
		// NODE_OPTIONS is meant for the user's own Node, which may be a different version.
		execArgvExtension: 'none',
		disableExperimentalSEAWarning: true,
	};
	writeFileSync(config, JSON.stringify(settings));
	run(process.execPath, '--experimental-sea-config', config);
	rmSync(executable, {force: true});
	copyFileSync(process.execPath, executable);
	const isMac = process.platform === 'darwin';
	if (isMac) run('codesign', '--remove-signature', executable);
	run(
		process.execPath,
		'node_modules/postject/dist/cli.js',
		executable,
		'NODE_SEA_BLOB',
		blob,
		'--sentinel-fuse=NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2',
		...(isMac ? ['--macho-segment-name=NODE_SEA'] : []),
	);
	// macOS refuses to run an unsigned program. This signature is ad hoc: it names no developer.
	if (isMac) run('codesign', '--sign', '-', executable);
}

const run = (program: string, ...args: readonly string[]) =>
	execFileSync(program, args, {cwd: root, stdio: 'pipe'});

/** Returns the licences of this program, of Node, and of the bundled packages. */
function licensesOf(packages: readonly string[]): string {
	const sections = [licenseOf('.'), nodeLicense(), ...packages.map(licenseOf)];
	return sections.join(`\n${'='.repeat(80)}\n`);
}

/**
 * Returns the licence of the running Node, which is the one that gets embedded. The archives of nodejs.org have it
 * beside `bin`, and the package `node` has it in the package that provides its binary.
 */
function nodeLicense(): string {
	const prefix = resolve(process.execPath, '../..');
	const text = globSync(['LICENSE', 'node_modules/node-*/LICENSE'], {cwd: prefix})
		.map(path => read(join(prefix, path)))
		// A shared prefix, such as a home directory, may have the licence of another program.
		.find(each => each.startsWith('Node.js is licensed'));
	if (text === undefined)
		throw new UserError(
			`the executable must include Node's licence, but ${process.execPath} has none in ${prefix}; unpack nodejs.org's archive of the version that package.json pins, and put its \`bin\` first on your PATH, or run \`npm ci --ignore-scripts=false\``,
		);
	return `Node.js ${process.versions.node}\n\n${text}`;
}

function licenseOf(directory: string): string {
	const {name, version, license, author} = JSON.parse(read(`${directory}/package.json`));
	const files = globSync(`${directory}/{[Ll][Ii][Cc][Ee][Nn][CcSs][Ee],NOTICE}*`, {cwd: root});
	if (files.length === 0 && license === undefined) throw new Error(`${name} states no licence`);
	// A few packages name their licence without including its text.
	const texts = files.length > 0 ? files.map(read) : [`${license} licence; by ${author?.name ?? author}\n`];
	return `${name} ${version}\n\n${texts.join('\n')}`;
}

const read = (path: string): string => readFileSync(resolve(root, path), 'utf8');

/**
 * Builds the executable and its LICENSES.txt in the directory `destination`, and resolves with the executable's path.
 * Rejects with a UserError if the running Node comes without its licence.
 */
export async function buildExecutable(destination: string): Promise<string> {
	if (process.platform === 'win32') throw new Error('there is no executable for Windows: build it in WSL');
	const executable = resolve(destination, 'paxos-chat');
	const directory = mkdtempSync(join(tmpdir(), 'paxos-executable-'));
	try {
		mkdirSync(destination, {recursive: true});
		const program = join(directory, 'program.mjs');
		writeFileSync(join(destination, 'LICENSES.txt'), licensesOf(await bundle(program)));
		inject(executable, program, directory);
		return executable;
	} finally {
		rmSync(directory, {recursive: true, force: true});
	}
}
