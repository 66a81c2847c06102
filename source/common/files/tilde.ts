import {homedir} from 'node:os';
import {UsageError} from '../errors.ts';
import {shellQuote} from '../platform.ts';
import {attempt} from '../system-errors.ts';

/**
 * Throws a UserError if a path is `~` or begins with `~/`. Shells leave that in `--data=~/chat`, and systemd
 * in a variable, where it would name a folder called `~`. `name` is the flag or the variable.
 */
export function refuseTilde(name: string, path: string): void {
	if (path !== '~' && !path.startsWith('~/')) return;
	const home = attempt(homedir);
	const expanded = home ? shellQuote(home + path.slice(1)) : 'the full path';
	throw new UsageError(
		`${name}: the ~ in ${path} was not expanded: write ${expanded}, or ${shellQuote(`./${path}`)} if you mean a folder named ~`,
	);
}
