import {existsSync, readdirSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {UserError} from './errors.ts';
import {builtInConfigPath} from './installation.ts';
import {attempt} from './system-errors.ts';
import {userDirectory} from './user-directory.ts';
import {writeUserFile} from './user-file.ts';

/** The paths of the folder that holds everything this device keeps about one chat, and of its configuration. */
export type ChatFolder = {readonly name: string; readonly path: string; readonly config: string};

const chatsPath = () => join(userDirectory('DATA'), 'chats');
const defaultChatPath = () => join(userDirectory('DATA'), 'default-chat');

export function chatNamed(name: string): ChatFolder {
	const path = join(chatsPath(), name);
	return {name, path, config: join(path, 'cluster.json')};
}

/** Lists the chats that `paxos-chat join` has added. */
export const joinedChats = (): readonly ChatFolder[] =>
	(attempt(() => readdirSync(chatsPath())) ?? []).map(chatNamed).filter(({config}) => existsSync(config));

/** Returns a joined chat. Throws a UserError that lists the chats if the name is unknown. */
function joinedChat(name: string): ChatFolder {
	const names = joinedChats().map(chat => chat.name);
	if (names.includes(name)) return chatNamed(name);
	throw new UserError(`unknown chat "${name}"; you have joined ${names.join(', ') || 'none'}`, 2);
}

export const setDefaultChat = (name: string): void => writeUserFile(defaultChatPath(), `${name}\n`);

function defaultChat(): ChatFolder | undefined {
	const chats = joinedChats();
	const name = attempt(() => readFileSync(defaultChatPath(), 'utf8').trim());
	return chats.find(chat => chat.name === name || chats.length === 1);
}

/** The path of a configuration, with the reason why it was chosen. */
export type ConfigChoice = {
	readonly config: string;
	readonly chosenBy: 'chat' | 'config' | 'directory' | 'default' | 'builtIn';
};

/** The name of a joined chat, or the path of a configuration. */
type WantedChat = {readonly chat?: string | undefined; readonly config?: string | undefined};

/**
 * Chooses the configuration: the wanted one, else ./cluster.json, else that of the default chat, else the built-in
 * one. Throws a UserError if the wanted chat is unknown.
 */
export function chooseConfig({chat, config}: WantedChat = {}): ConfigChoice {
	if (chat !== undefined) return {config: joinedChat(chat).config, chosenBy: 'chat'};
	if (config !== undefined) return {config, chosenBy: 'config'};
	if (existsSync('cluster.json')) return {config: 'cluster.json', chosenBy: 'directory'};
	const unsupported = join(userDirectory('CONFIG'), 'cluster.json');
	if (existsSync(unsupported))
		throw new UserError(
			`${unsupported} is no longer read: to keep that chat, move the file into the folder ${chatNamed('original').path}`,
			2,
		);
	const folder = defaultChat();
	return folder
		? {config: folder.config, chosenBy: 'default'}
		: {config: builtInConfigPath(), chosenBy: 'builtIn'};
}
