import {join} from 'node:path';
import {compilePreload} from '../../support/preload.ts';
import {runCommand} from '../test-process.ts';
import type {DiskFault} from './failing-disk-preload.ts';

const preload = compilePreload('test/cli/disks/failing-disk-preload.ts');

/** Returns the variables that put the user's files into `share` below `cwd`, and inject the fault, if any. */
export const environmentOf = (cwd: string, fault?: DiskFault) => ({
	XDG_DATA_HOME: join(cwd, 'share'),
	...(fault && {NODE_OPTIONS: `--import=${preload}?fault=${encodeURIComponent(JSON.stringify(fault))}`}),
});

export const runIn = (cwd: string, args: readonly string[], fault?: DiskFault, input = '') =>
	runCommand(args, {cwd, input, environment: environmentOf(cwd, fault)});

/** Returns the fault that keeps every path that matches a glob pattern from being examined or opened. */
export const unreadable = (path: string): DiskFault => ({syscall: 'lookup', path, errno: 'EIO'});
