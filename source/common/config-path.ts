import {existsSync} from 'node:fs';
import {join} from 'node:path';
import {fileURLToPath} from 'node:url';
import {userDirectory} from './user-directory.ts';

/**
 * The path of the cluster.json bundled with the program. Its relative location differs between source and
 * dist.
 */
export const builtInConfig = fileURLToPath(
	new URL(`${import.meta.url.endsWith('.ts') ? '../..' : '../../..'}/cluster.json`, import.meta.url),
);

/** Returns the path of the configuration that `paxos-chat join` writes. */
export const joinedConfig = (): string => join(userDirectory('CONFIG'), 'cluster.json');

/**
 * Returns the default configuration path: ./cluster.json if it exists, else the joined chat's, else the
 * built-in one.
 */
export const defaultConfigPath = (): string =>
	['cluster.json', joinedConfig()].find(existsSync) ?? builtInConfig;
