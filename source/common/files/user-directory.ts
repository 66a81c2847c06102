import {realpathSync} from 'node:fs';
import {homedir, userInfo} from 'node:os';
import {isAbsolute, join, resolve} from 'node:path';
import {UsageError} from '../errors.ts';
import {shellQuote} from '../platform.ts';
import {attempt} from '../system-errors.ts';
import {pathExists} from './regular-file.ts';

const defaultPaths = {
	CACHE: '.cache',
	CONFIG: '.config',
	DATA: '.local/share',
	STATE: '.local/state',
} as const;

const ifAbsolute = (path: string | undefined): string | undefined =>
	path && isAbsolute(path) ? path : undefined;

/**
 * Returns the program's per-user directory of this kind. As the XDG Base Directory Specification demands,
 * relative paths are ignored, so the result never depends on the working directory.
 */
export const userDirectory = (
	kind: keyof typeof defaultPaths = 'DATA',
	environment: Readonly<NodeJS.ProcessEnv> = process.env,
): string =>
	join(
		ifAbsolute(environment[`XDG_${kind}_HOME`]) ??
			join(ifAbsolute(environment.HOME) ?? homeOrRoot(), defaultPaths[kind]),
		'paxos-chat',
	);

/**
 * Returns the user's home directory, or `/` for a user who has no passwd entry, as under systemd's
 * `DynamicUser` without nss-systemd.
 */
const homeOrRoot = (): string =>
	ifAbsolute(attempt(homedir)) ?? ifAbsolute(attempt(() => userInfo().homedir)) ?? '/';

/**
 * Throws a UserError if a relative XDG_DATA_HOME or HOME leads to one of these entries of a data directory.
 * 5e70627a followed such a path, so ignoring it silently would turn the user into another person, or select
 * another chat.
 */
export function refuseIgnoredData(...entries: readonly string[]): void {
	const {HOME, XDG_DATA_HOME} = process.env;
	const base = XDG_DATA_HOME || (HOME && join(HOME, defaultPaths.DATA));
	if (!base || isAbsolute(base)) return;
	const ignored = join(base, 'paxos-chat');
	if (!entries.some(entry => attempt(() => pathExists(join(ignored, entry))))) return;
	const used = userDirectory('DATA');
	if (realpathSync(ignored) === attempt(() => realpathSync(used))) return;
	throw new UsageError(
		`${XDG_DATA_HOME ? 'XDG_DATA_HOME' : 'HOME'} is ignored because it is a relative path, but it leads to keys or chats: to keep them, set XDG_DATA_HOME=${shellQuote(resolve(base))}; to use ${used} instead, move ${resolve(ignored)} aside`,
	);
}
