import {execFileSync} from 'node:child_process';

/**
 * Returns the hash of HEAD, followed by `+` if the working tree is dirty, or `unknown` outside a git
 * repository.
 */
export function currentCommit(): string {
	const git = (...args: string[]) => execFileSync('git', args, {encoding: 'utf8', stdio: 'pipe'}).trim();
	try {
		return `${git('rev-parse', 'HEAD')}${git('status', '--porcelain') === '' ? '' : '+'}`;
	} catch {
		return 'unknown';
	}
}
