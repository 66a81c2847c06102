import {execFileSync, spawnSync} from 'node:child_process';
import {symlinkSync} from 'node:fs';
import {join} from 'node:path';
import {root} from '../source-files.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';

/** Says why a release cannot be built here, as in a shallow clone. Returns undefined if it can. */
export const obstacleTo = (commit: string): string | undefined =>
	spawnSync('git', ['cat-file', '-e', commit], {cwd: root}).status === 0
		? undefined
		: `it needs a clone with the commit ${commit}`;

/**
 * Builds a release from the git history, with this checkout's packages, and returns its directory. `scripts`
 * are the steps of its build that follow the compiler.
 */
export function buildRelease(commit: string, ...scripts: readonly string[]): string {
	const cwd = temporaryDirectory();
	execFileSync('git', ['archive', '--output', join(cwd, 'source.tar'), commit], {cwd: root});
	execFileSync('tar', ['-xf', 'source.tar'], {cwd});
	symlinkSync(join(root, 'node_modules'), join(cwd, 'node_modules'));
	execFileSync(join(root, 'node_modules/.bin/tsc'), ['--noCheck'], {cwd});
	for (const script of scripts) execFileSync(process.execPath, [script], {cwd});
	return cwd;
}
