import {existsSync} from 'node:fs';
import {join} from 'node:path';
import {builtInConfigPath} from './installation.ts';
import {userDirectory} from './user-directory.ts';

/** Returns the path of the configuration that `paxos-chat join` writes. */
export const joinedConfig = (): string => join(userDirectory('CONFIG'), 'cluster.json');

/**
 * Returns the default configuration path: ./cluster.json if it exists, else the joined chat's, else the
 * built-in one.
 */
export const defaultConfigPath = (): string =>
	['cluster.json', joinedConfig()].find(existsSync) ?? builtInConfigPath();
