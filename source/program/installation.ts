/**
 * Finds the program's own files, and starts its own processes. The program runs from its TypeScript sources,
 * from the compiled package, or as a single executable; only this module knows the difference.
 */
import {accessSync, constants, readFileSync} from 'node:fs';
import {basename, join} from 'node:path';
import {fileURLToPath} from 'node:url';
import {messageOf, UserError} from '../common/errors.ts';
import {pathExists} from '../common/files/regular-file.ts';
import {userDirectory} from '../common/files/user-directory.ts';
import {writeUserFile} from '../common/files/user-file.ts';
import {canReplaceProcess} from '../common/platform.ts';
import {toUserError} from '../common/system-errors.ts';

/**
 * Node flags that limit the heap of replicas and other data-heavy processes. By default V8 reserves up to 128
 * MiB for new objects, and lets the heap grow to four times its live size between collections.
 */
export const heapFlags: readonly string[] = ['--max-semi-space-size=8', '--heap-growing-percent=85'];

/** The files that the program reads at run time, relative to the root of the package. */
export const bundledFiles = ['cluster.json', 'dist/playground.html', 'package.json'] as const;
type BundledFile = (typeof bundledFiles)[number];

/** Undefined in versions of Node that are too old for the command line, but can use the client library. */
const sea = process.getBuiltinModule?.('node:sea');
const isExecutable = sea?.isSea() === true;
const isCompiled = !import.meta.url.endsWith('.ts');

const inPackage = (name: string): string =>
	fileURLToPath(new URL(`${isCompiled ? '../../..' : '../..'}/${name}`, import.meta.url));

/** Returns the text of one of the program's files. */
export const readBundledFile = (name: BundledFile): string =>
	isExecutable ? sea.getAsset(name, 'utf8') : readFileSync(inPackage(name), 'utf8');

/**
 * Returns the path of the built-in configuration. In the executable it names no real file: `readConfig`
 * recognizes it, so that the program runs without a writable home directory.
 */
export const builtInConfigPath = (): string =>
	isExecutable ? join(process.execPath, 'cluster.json') : inPackage('cluster.json');

/**
 * Returns a path from which another process can read one of the program's files. The executable writes the
 * file to the user's cache directory, and throws a UserError if it cannot.
 */
export function unpack(name: BundledFile): string {
	if (!isExecutable) return inPackage(name);
	const path = join(userDirectory('CACHE'), basename(name));
	const text = readBundledFile(name);
	try {
		if (!pathExists(path) || readFileSync(path, 'utf8') !== text) writeUserFile(path, text);
		return path;
	} catch (error) {
		throw toUserError(path, error);
	}
}

/**
 * Returns the program and the arguments that run `paxos-chat ARGS` in a new process. `script` replaces the
 * command line's entry point, for tests. The executable has the heap flags built in.
 */
export function ownCommand(
	args: readonly string[],
	{limitsHeap = false, script}: {readonly limitsHeap?: boolean; readonly script?: string | undefined} = {},
): readonly [program: string, args: readonly string[]] {
	if (isExecutable) return [process.execPath, args];
	return [process.execPath, [...(limitsHeap ? heapFlags : []), script ?? entryPoint(), ...args]];
}

/**
 * Replaces this process with one that has `heapFlags`, which V8 reads only at startup. Returns if it has
 * them, or cannot.
 */
export function restartWithHeapFlags(): void {
	const {argv, env, execArgv, execPath} = process;
	// Node 22.15 to 22.21.0, and 23.11 to 24.9, pass on no environment unless they are given one.
	if (canReplaceProcess && !isExecutable && !process.send && !execArgv.includes(heapFlags[0]!))
		process.execve?.(execPath, [execPath, ...heapFlags, ...execArgv, ...argv.slice(1)], env);
}

/** Returns the script that starts the program. `bin.js` enables the compile cache, and loads the bundle. */
const entryPoint = (): string => inPackage(isCompiled ? 'cli/bin.js' : 'cli/main.ts');

/**
 * Throws a UserError if `ownCommand` can no longer be started, as after an upgrade has moved Node or this
 * program.
 */
export function refuseUnstartable(): void {
	try {
		accessSync(process.execPath, constants.X_OK);
		if (isExecutable) return;
		accessSync(entryPoint(), constants.R_OK);
		if (isCompiled) accessSync(inPackage('dist/cli/bundle/main.js'), constants.R_OK);
	} catch (error) {
		throw new UserError(
			`nothing was killed, because paxos-chat can no longer be started from this process (${messageOf(error)}); it may have been upgraded or moved: run \`paxos-chat restart ID\` in a new terminal`,
		);
	}
}
