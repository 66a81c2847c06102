import {homedir} from 'node:os';
import {join} from 'node:path';

const defaultPaths = {CONFIG: '.config', DATA: '.local/share', STATE: '.local/state'} as const;

/** Returns the program's per-user directory of this kind, following the XDG Base Directory Specification. */
export const userDirectory = (
	kind: keyof typeof defaultPaths,
	environment: Readonly<NodeJS.ProcessEnv> = process.env,
): string =>
	join(
		environment[`XDG_${kind}_HOME`] || join(environment.HOME || homedir(), defaultPaths[kind]),
		'paxos-chat',
	);
