/**
 * Builds the program as one file for Linux or macOS: a copy of Node with the bundled program inside. See
 * https://nodejs.org/api/single-executable-applications.html.
 */
import {execFileSync} from 'node:child_process';
import {copyFileSync, globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {join, resolve} from 'node:path';
import {UserError} from '../../source/common/errors.ts';
import {bundledFiles, heapFlags} from '../../source/program/installation.ts';
import {bundle, joinLicenses, licenseOf, readInRoot, root} from './bundle.ts';
import {leanInk} from './lean-ink.ts';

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

/**
 * Returns the licence of the running Node, which is the one that gets embedded. The archives of nodejs.org
 * have it beside `bin`, and the package `node` has it in the package that provides its binary.
 */
function nodeLicense(): string {
	const prefix = resolve(process.execPath, '../..');
	const text = globSync(['LICENSE', 'node_modules/node-*/LICENSE'], {cwd: prefix})
		.map(path => readInRoot(join(prefix, path)))
		// A shared prefix, such as a home directory, may have the licence of another program.
		.find(each => each.startsWith('Node.js is licensed'));
	if (text === undefined)
		throw new UserError(
			`the executable must include Node's licence, but ${process.execPath} has none in ${prefix}; unpack nodejs.org's archive of the version that package.json pins, and put its \`bin\` first on your PATH, or run \`npm ci --ignore-scripts=false\``,
		);
	return `Node.js ${process.versions.node}\n\n${text}`;
}

/**
 * Builds the executable and its LICENSES.txt in the directory `destination`, and resolves with the
 * executable's path. Rejects with a UserError if the running Node comes without its licence.
 */
export async function buildExecutable(destination: string): Promise<string> {
	if (process.platform === 'win32') throw new Error('there is no executable for Windows: build it in WSL');
	const executable = resolve(destination, 'paxos-chat');
	const directory = mkdtempSync(join(tmpdir(), 'paxos-executable-'));
	try {
		mkdirSync(destination, {recursive: true});
		const program = join(directory, 'program.mjs');
		const licenses = await bundle({
			entryPoints: ['cli/build/program.ts'],
			outfile: program,
			minifyWhitespace: true,
			minifySyntax: true,
			plugins: [leanInk],
			alias: {debug: './cli/build/silent-debug.cjs'},
			banner: {js: banner},
		});
		writeFileSync(
			join(destination, 'LICENSES.txt'),
			joinLicenses([licenseOf('.'), nodeLicense(), ...licenses]),
		);
		inject(executable, program, directory);
		return executable;
	} finally {
		rmSync(directory, {recursive: true, force: true});
	}
}
