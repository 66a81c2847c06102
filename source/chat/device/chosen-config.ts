import {UsageError} from '../../common/errors.ts';
import {attempt} from '../../common/system-errors.ts';
import type {ClusterConfig} from '../model/configuration/cluster.ts';
import {readConfig} from '../model/configuration/config.ts';
import {isSameChat} from './chat-folder.ts';
import {type ConfigChoice, chooseConfig, defaultChat} from './config-path.ts';

/**
 * Throws a UserError if only the working directory has chosen `cluster`, and the default is another chat.
 * `advise` says how to choose between ./cluster.json and the chat with that name.
 */
export function refuseTwoChats(
	cluster: ClusterConfig,
	{chosenBy}: Pick<ConfigChoice, 'chosenBy'>,
	advise: (name: string) => string,
): void {
	const folder = chosenBy === 'directory' ? defaultChat() : undefined;
	if (folder && !attempt(() => isSameChat(readConfig(folder.config), cluster)))
		throw new UsageError(
			`the cluster.json of this directory is not your default chat "${folder.name}": ${advise(folder.name)}`,
		);
}

/**
 * Reads and validates cluster.json. The default path is the one that `paxos-chat` would use in this
 * directory. Throws a UserError with exit code 2 that names the invalid value, or if ./cluster.json and the
 * default are different chats.
 */
export function readChosenConfig(path?: string): ClusterConfig {
	if (path !== undefined) return readConfig(path);
	const choice = chooseConfig();
	const cluster = readConfig(choice.config);
	refuseTwoChats(cluster, choice, name => `use readConfig('cluster.json') or connect({chat: '${name}'})`);
	return cluster;
}
