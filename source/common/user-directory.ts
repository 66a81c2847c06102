import {homedir} from 'node:os';
import {join} from 'node:path';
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
