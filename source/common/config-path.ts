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

/** Returns the configuration path of a joined chat. Throws a UserError that lists the chats if the name is unknown. */
export function joinedConfigPath(name: string): string {
	const names = joinedChats().map(chat => chat.name);
	if (names.includes(name)) return chatNamed(name).config;
	throw new UserError(`--chat: unknown chat "${name}"; you have joined ${names.join(', ') || 'none'}`, 2);
}

export const setDefaultChat = (name: string): void => writeUserFile(defaultChatPath(), `${name}\n`);

/** Returns ./cluster.json if it exists, else the configuration of the default or only chat, else the built-in one. */
export function defaultConfigPath(): string {
	if (existsSync('cluster.json')) return 'cluster.json';
	const unsupported = join(userDirectory('CONFIG'), 'cluster.json');
	if (existsSync(unsupported))
		throw new UserError(
			`${unsupported} is no longer read: to keep that chat, move the file into the folder ${chatNamed('original').path}`,
			2,
		);
	const chats = joinedChats();
	const name = attempt(() => readFileSync(defaultChatPath(), 'utf8').trim());
	return chats.find(chat => chat.name === name || chats.length === 1)?.config ?? builtInConfigPath();
}
