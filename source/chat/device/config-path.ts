import {readdirSync, readFileSync} from 'node:fs';
import {basename, join} from 'node:path';
import {UsageError} from '../../common/errors.ts';
import {decodeText} from '../../common/files/decode-text.ts';
import {isPresent, pathExists, refuseBrokenLinkAbove} from '../../common/files/regular-file.ts';
import {refuseTilde} from '../../common/files/tilde.ts';
import {refuseIgnoredData, userDirectory} from '../../common/files/user-directory.ts';
import {writeUserFile} from '../../common/files/user-file.ts';
import {attempt, lookupError, unlessInaccessible, withPath} from '../../common/system-errors.ts';
import {builtInConfigPath} from '../../program/installation.ts';
import {programName} from '../../program/program-name.ts';

/**
 * The paths of the folder that holds everything this device keeps about one chat, and of its configuration.
 */
export type ChatFolder = {readonly name: string; readonly path: string; readonly config: string};

const chatsPath = () => join(userDirectory('DATA'), 'chats');
const defaultChatPath = () => join(userDirectory('DATA'), 'default-chat');

export function chatNamed(name: string): ChatFolder {
	const path = join(chatsPath(), name);
	return {name, path, config: join(path, 'cluster.json')};
}

/**
 * Whether the user has a directory for keys and chats. Throws like `isPresent`, also for a broken link above
 * it.
 */
function hasUserDirectory(): boolean {
	refuseBrokenLinkAbove(userDirectory('DATA'));
	return isPresent(userDirectory('DATA'));
}

/** Lists the folders that may hold a joined chat, which hidden ones do not. Throws like `isPresent`. */
export function chatFolders(): readonly ChatFolder[] {
	if (!hasUserDirectory() || !isPresent(chatsPath())) return [];
	return (unlessInaccessible(() => readdirSync(chatsPath())) ?? [])
		.filter(name => !name.startsWith('.'))
		.map(chatNamed);
}

/** Lists the chats that `paxos-chat join` has added, for display. It omits those that cannot be examined. */
export const joinedChats = (): readonly ChatFolder[] =>
	(attempt(chatFolders) ?? []).filter(({config}) => attempt(() => pathExists(config)));

/** Whether a folder has a configuration. Throws like `pathExists`. */
const isJoined = ({path, config}: ChatFolder): boolean => [chatsPath(), path, config].every(pathExists);

/**
 * Returns a joined chat. Throws a UserError that lists the chats if the name is unknown, or else like
 * `pathExists`.
 */
function joinedChat(name: string): ChatFolder {
	refuseIgnoredData('chats');
	const folder = chatNamed(name);
	if (name === basename(folder.path) && isJoined(folder)) return folder;
	const names = joinedChats().map(chat => chat.name);
	throw new UsageError(`unknown chat "${name}"; you have joined ${names.join(', ') || 'none'}`);
}

/** Makes a joined chat the default. Throws a UserError if the name is unknown. */
export const setDefaultChat = (name: string): void =>
	writeUserFile(defaultChatPath(), `${joinedChat(name).name}\n`);

/**
 * Returns the default chat, even if its folder cannot be examined; undefined if there is none, or if it was
 * deleted. Throws a UserError if the choice cannot be read, unless the whole home folder is closed to this
 * user.
 */
export function defaultChat(): ChatFolder | undefined {
	refuseIgnoredData('default-chat');
	const path = defaultChatPath();
	try {
		if (!hasUserDirectory() || !pathExists(path)) return undefined;
		const folder = chatNamed(decodeText(readFileSync(path)).trim());
		return attempt(() => isJoined(folder)) === false ? undefined : folder;
	} catch (error) {
		throw lookupError(
			'cannot tell which chat is your default',
			withPath(error, path),
			`choose it again with \`${programName} chats NAME\`, or select a chat with --chat NAME or --config FILE`,
		);
	}
}

function hasOwnConfig(): boolean {
	try {
		return isPresent('cluster.json');
	} catch (error) {
		throw lookupError(
			'cannot look for a chat in the working directory',
			error,
			'change to another directory, or select a chat with --chat NAME or --config FILE',
		);
	}
}

/** The path of a configuration, with the reason why it was chosen. */
export type ConfigChoice = {
	readonly config: string;
	readonly chosenBy: 'chat' | 'config' | 'directory' | 'default' | 'builtIn';
};

/** The name of a joined chat, or the path of a configuration. */
type WantedChat = {readonly chat?: string | undefined; readonly config?: string | undefined};

/** The environment variables that stand for --chat and --config. */
export const chatVariables = {chat: 'PAXOS_CHAT_CHAT', config: 'PAXOS_CHAT_CONFIG'} as const;

function wantedByEnvironment(): WantedChat {
	const chat = process.env[chatVariables.chat];
	const config = process.env[chatVariables.config];
	if (chat && config)
		throw new UsageError(`${chatVariables.chat} and ${chatVariables.config} are both set: unset one of them`);
	refuseTilde(chatVariables.config, config ?? '');
	if (config) return {config};
	// A script whose own variable is unset would otherwise write to the default chat.
	if (chat === '')
		throw new UsageError(
			`${chatVariables.chat} is empty, so it selects no chat: set it to a name from \`${programName} chats\`, or unset it`,
		);
	return {chat};
}

/**
 * Chooses the configuration, as kubectl chooses a context: the wanted one, which by default is that of the
 * environment, else ./cluster.json, else that of the default chat, else the built-in one. Throws a UserError
 * if the wanted chat is unknown, if the environment is ambiguous or has an empty name for the chat, or if a
 * failed lookup leaves the choice open.
 */
export function chooseConfig({chat, config} = wantedByEnvironment()): ConfigChoice {
	if (chat !== undefined) return {config: joinedChat(chat).config, chosenBy: 'chat'};
	if (config !== undefined) return {config, chosenBy: 'config'};
	if (hasOwnConfig()) return {config: 'cluster.json', chosenBy: 'directory'};
	const folder = defaultChat();
	return folder ? {config: folder.config, chosenBy: 'default'} : builtInChoice();
}

export const builtInChoice = (): ConfigChoice => ({config: builtInConfigPath(), chosenBy: 'builtIn'});
