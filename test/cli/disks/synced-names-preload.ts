/**
 * Preloaded into a command with `node --import`. Whenever the command syncs its working directory or one
 * below it, prints `synced PATH` to standard error for each entry of that directory. If this module's URL
 * ends in `?failing`, syncs of the working directory itself fail instead.
 */
import fs from 'node:fs';
import {syncBuiltinESMExports} from 'node:module';
import {dirname} from 'node:path';

const {fstatSync, fsync, fsyncSync, readdirSync, statSync, writeSync} = fs;

function report(fd: number): void {
	const synced = fstatSync(fd);
	if (!synced.isDirectory()) return;
	if (import.meta.url.endsWith('?failing') && statSync('.').ino === synced.ino)
		throw Object.assign(new Error('EINVAL: invalid argument, fsync'), {code: 'EINVAL', syscall: 'fsync'});
	for (const path of readdirSync('.', {recursive: true, encoding: 'utf8'}))
		if (statSync(dirname(path)).ino === synced.ino) writeSync(2, `synced ${path}\n`);
}

Object.assign(fs, {
	fsync(fd: number, done: (error: Error | null) => void) {
		report(fd);
		fsync(fd, done);
	},
	fsyncSync(fd: number) {
		report(fd);
		fsyncSync(fd);
	},
});
// Makes named imports of node:fs see the new functions.
syncBuiltinESMExports();
