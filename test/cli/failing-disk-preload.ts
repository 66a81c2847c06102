/**
 * Preloaded into a command with `node --import`. Makes one system call fail on one file or directory, as described by
 * the `DiskFault` in the query of this module's URL.
 */
import fs from 'node:fs';
import {open} from 'node:fs/promises';
import {syncBuiltinESMExports} from 'node:module';
import {constants} from 'node:os';
import {getSystemErrorName} from 'node:util';

export type DiskFault = {
	readonly syscall: 'fsync' | 'read' | 'realpath' | 'scandir' | 'stat';
	/** A glob pattern, of which the first match fails. */
	readonly path: string;
	readonly errno: keyof typeof constants.errno;
	/** The number of calls that succeed before all others fail. */
	readonly after?: number;
};

const fault: DiskFault = JSON.parse(new URL(import.meta.url).searchParams.get('fault')!);
const {existsSync, fstatSync, globSync, statSync} = fs;
let calls = 0;

function inodeOf(file: string | number): number | undefined {
	if (typeof file === 'number') return fstatSync(file).ino;
	return existsSync(file) ? statSync(file).ino : undefined;
}

function isFailing(syscall: string, file: string | number): boolean {
	if (syscall !== fault.syscall) return false;
	const [path] = globSync(fault.path);
	return path !== undefined && inodeOf(file) === inodeOf(path) && calls++ >= (fault.after ?? 0);
}

/** Throws if the call is to fail. Like Node's, the error has no path if the call was given a descriptor. */
function check(syscall: string, file: string | number): void {
	if (!isFailing(syscall, file)) return;
	const code = getSystemErrorName(-constants.errno[fault.errno]);
	const path = typeof file === 'string' ? file : undefined;
	throw Object.assign(new Error(`${code}: ${syscall}${path ? ` '${path}'` : ''}`), {code, syscall, path});
}

const checked = (syscall: string, call: (...args: never[]) => unknown) =>
	new Proxy(call, {
		apply(target, self, args) {
			check(syscall, self?.fd ?? args[0]);
			return Reflect.apply(target, self, args);
		},
	});

const handle = await open(import.meta.filename);
Object.assign(Object.getPrototypeOf(handle), {
	read: checked('read', handle.read),
	readFile: checked('read', handle.readFile),
});
await handle.close();
Object.assign(fs.realpathSync, {native: checked('realpath', fs.realpathSync.native)});
Object.assign(fs, {
	existsSync: (path: string) => !isFailing('stat', path) && existsSync(path),
	fsync: checked('fsync', fs.fsync),
	fsyncSync: checked('fsync', fs.fsyncSync),
	readdirSync: checked('scandir', fs.readdirSync),
	statSync: checked('stat', statSync),
});
// Makes named imports of node:fs see the new functions.
syncBuiltinESMExports();
