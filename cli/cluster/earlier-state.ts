import {existsSync, readFileSync, rmSync} from 'node:fs';
import {join} from 'node:path';
import type {ClusterConfig} from '../../source/chat/cluster.ts';
import {addressesOf, shortHash} from '../../source/chat/directory/chat-folder.ts';
import {userDirectory} from '../../source/common/user-directory.ts';
import {writeUserFile} from '../../source/common/user-file.ts';

/**
 * Moves the file that earlier versions kept for `owner` to `path`, unless that exists. Returns the path to use,
 * which is the old one if the file cannot be moved.
 */
export function takeOver(
	path: string,
	kind: 'irc' | 'replicas' | 'rooms',
	cluster: ClusterConfig,
	owner: string,
): string {
	const earlier = join(userDirectory('STATE'), kind, `${shortHash(`${addressesOf(cluster)} ${owner}`)}.json`);
	if (existsSync(path) || !existsSync(earlier)) return path;
	try {
		writeUserFile(path, readFileSync(earlier, 'utf8'));
		rmSync(earlier);
	} catch {}

	return existsSync(path) ? path : earlier;
}
