import {homedir, userInfo} from 'node:os';
import {isAbsolute, join} from 'node:path';
import {attempt} from './system-errors.ts';

const defaultPaths = {
	CACHE: '.cache',
	CONFIG: '.config',
	DATA: '.local/share',
	STATE: '.local/state',
} as const;

/** Returns the program's per-user directory of this kind, following the XDG Base Directory Specification. */
export const userDirectory = (
	kind: keyof typeof defaultPaths,
	environment: Readonly<NodeJS.ProcessEnv> = process.env,
): string =>
	join(
		environment[`XDG_${kind}_HOME`] || join(environment.HOME || homeOrRoot(), defaultPaths[kind]),
		'paxos-chat',
	);

/**
 * Returns the user's home directory, or `/` for a user who has no passwd entry, as under systemd's
 * `DynamicUser` without nss-systemd.
 */
const homeOrRoot = (): string => attempt(homedir) ?? '/';

/**
 * Like `userDirectory('DATA')`, but ignores relative paths, as the specification demands, so that the result does not
 * depend on the working directory. Throws if the user has no home directory.
 */
export function absoluteDataDirectory(): string {
	const {HOME = '', XDG_DATA_HOME = ''} = process.env;
	if (isAbsolute(XDG_DATA_HOME)) return userDirectory('DATA', {XDG_DATA_HOME});
	return userDirectory('DATA', {HOME: isAbsolute(HOME) ? HOME : userInfo().homedir});
}
