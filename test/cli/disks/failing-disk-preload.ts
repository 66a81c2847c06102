/**
 * Preloaded into a command with `node --import`. Makes one system call fail on one file or directory, as
 * described by the `DiskFault` in the query of this module's URL.
 */
import fs from 'node:fs';
import {syncBuiltinESMExports} from 'node:module';
import {constants} from 'node:os';
import {dirname, join, matchesGlob, resolve} from 'node:path';
import {getSystemErrorName} from 'node:util';

export type DiskFault = {
	/**
	 * `lookup` stands for every call that examines or opens a path. `search` stands for all such calls inside a
	 * directory, as if it had an unreadable block.
	 */
	readonly syscall: 'fsync' | 'lookup' | 'open' | 'read' | 'realpath' | 'scandir' | 'search' | 'stat';
	/**
	 * A glob pattern, of which the first match fails, or every match for `lookup`. For `search`, the name of a
	 * file that marks the directory, so that the fault follows it when it is renamed.
	 */
	readonly path: string;
	readonly errno: keyof typeof constants.errno;
	/** The number of calls that succeed before all others fail. */
	readonly after?: number;
};

const fault: DiskFault = JSON.parse(new URL(import.meta.url).searchParams.get('fault')!);
const {existsSync, fstatSync, globSync, statSync} = fs;
const {open} = fs.promises;
let calls = 0;

function inodeOf(file: string | number): number | undefined {
	if (typeof file === 'number') return fstatSync(file).ino;
	return existsSync(file) ? statSync(file).ino : undefined;
}

function isInMarkedDirectory(path: string): boolean {
	const parent = dirname(path);
	return parent !== path && (existsSync(join(parent, fault.path)) || isInMarkedDirectory(parent));
}

function matches(path: string): boolean {
	const pattern = resolve(fault.path);
	// `matchesGlob` compiles its pattern at each call, and most paths are those of modules.
	return path.startsWith(/^[\w/-]*(?=\/)/.exec(pattern)![0]) && matchesGlob(path, pattern);
}

function isFailing(syscall: string, file: string | number): boolean {
	if (fault.syscall === 'lookup') return typeof file === 'string' && matches(resolve(file));
	if (fault.syscall === 'search') return typeof file === 'string' && isInMarkedDirectory(resolve(file));
	if (syscall !== fault.syscall) return false;
	const [path] = globSync(fault.path);
	return path !== undefined && inodeOf(file) === inodeOf(path) && calls++ >= (fault.after ?? 0);
}

/** Throws if the call is to fail. Like Node's, the error has no path if the call was given a descriptor. */
function check(syscall: string, file: string | number): void {
	if (!isFailing(syscall, file)) return;
	const errno = -constants.errno[fault.errno];
	const code = getSystemErrorName(errno);
	const path = typeof file === 'string' ? file : undefined;
	const message = `${code}: failed, ${syscall}${path ? ` '${path}'` : ''}`;
	throw Object.assign(new Error(message), {code, errno, syscall, path});
}

const checked = (syscall: string, call: (...args: never[]) => unknown) =>
	new Proxy(call, {
		apply(target, self, args) {
			check(syscall, self?.fd ?? args[0]);
			return Reflect.apply(target, self, args);
		},
	});

const checkedAsync =
	(syscall: string, call: (...args: never[]) => unknown) =>
	async (...args: never[]) =>
		checked(syscall, call)(...args);

const handle = await open(import.meta.filename);
Object.assign(Object.getPrototypeOf(handle), {
	read: checked('read', handle.read),
});
await handle.close();
Object.assign(fs.realpathSync, {native: checked('realpath', fs.realpathSync.native)});
Object.assign(fs, {
	existsSync: (path: string) => !isFailing('stat', path) && existsSync(path),
	fsync: checked('fsync', fs.fsync),
	fsyncSync: checked('fsync', fs.fsyncSync),
	lstatSync: checked('lstat', fs.lstatSync),
	openSync: checked('open', fs.openSync),
	readdirSync: checked('scandir', fs.readdirSync),
	readFile: checked('read', fs.readFile),
	readFileSync: checked('open', fs.readFileSync),
	statSync: checked('stat', statSync),
});
Object.assign(fs.promises, {open: checkedAsync('open', open)});
// Makes named imports of node:fs see the new functions.
syncBuiltinESMExports();
