import {createHash} from 'node:crypto';
import {join} from 'node:path';
import type {ClusterConfig} from '../../source/chat/cluster.ts';
import {userDirectory} from '../../source/common/user-directory.ts';

/**
 * Returns the path of a file for per-cluster state that persists between runs. `owner` distinguishes programs
 * that run concurrently.
 */
export function statePathOf(
	folder: string,
	{replicas, listed = replicas}: ClusterConfig,
	owner: string,
	environment?: Readonly<NodeJS.ProcessEnv>,
): string {
	const addresses = listed.map(({host, port}) => `${host}:${port}`);
	const name = createHash('sha256')
		.update([...addresses, owner].join(' '))
		.digest('hex')
		.slice(0, 16);
	return join(userDirectory('STATE', environment), folder, `${name}.json`);
}
