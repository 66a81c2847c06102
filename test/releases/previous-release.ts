import {execFileSync, spawnSync} from 'node:child_process';
import {symlinkSync} from 'node:fs';
import {join} from 'node:path';
import {root} from '../source-files.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';

const commit = '5e70627a';

/** Why the previous release cannot be built here, as in a shallow clone. Undefined if it can. */
export const obstacle: string | undefined =
	spawnSync('git', ['cat-file', '-e', commit], {cwd: root}).status === 0
		? undefined
		: `it needs a clone with the commit ${commit}`;

/** Builds the previous release from the git history, with this checkout's packages, and returns its directory. */
export function buildPreviousRelease(): string {
	const cwd = temporaryDirectory();
	execFileSync('git', ['archive', '--output', join(cwd, 'source.tar'), commit], {cwd: root});
	execFileSync('tar', ['-xf', 'source.tar'], {cwd});
	symlinkSync(join(root, 'node_modules'), join(cwd, 'node_modules'));
	execFileSync(join(root, 'node_modules/.bin/tsc'), ['--noCheck'], {cwd});
	return cwd;
}
