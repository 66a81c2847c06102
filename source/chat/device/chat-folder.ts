import {hash, X509Certificate} from 'node:crypto';
import {join, resolve} from 'node:path';
import {UsageError, UserError} from '../../common/errors.ts';
import {isPresent, pathExists} from '../../common/files/regular-file.ts';
import {refuseIgnoredData, userDirectory} from '../../common/files/user-directory.ts';
import {createUserDirectory, followLinks} from '../../common/files/user-file.ts';
import {pinOf} from '../../common/sockets/key-pin.ts';
import {isLoopback} from '../../common/sockets/local-address.ts';
import {attempt, lookupError} from '../../common/system-errors.ts';
import type {ClusterConfig} from '../model/configuration/cluster.ts';
import {certificateIn, parseConfig, readConfigFile} from '../model/configuration/config.ts';
import {writeKnownReplicas} from '../model/configuration/known-replicas.ts';
import type {KnownReplicas} from '../model/protocol/events.ts';
import {type ChatFolder, chatFolders, chatNamed} from './config-path.ts';
import {hasIdentity} from './identity-file.ts';

/** One person in one chat: everything that a command or program needs in order to connect. */
export type ChatContext = {
	/** The name of a joined chat. Any other goes by its first address, which no chosen name can equal. */
	readonly name: string;
	readonly cluster: ClusterConfig;
	/** The person's folder, which may not exist yet. */
	readonly folder: ChatFolder;
	/** The directory with the person's key: the folder if `join` made a key for it, else the account's. */
	readonly identityDirectory: string;
	/** Set if the folder and the key only stand in for those of a person who could not be determined. */
	readonly isStandIn?: true;
};

/** Where a configuration was read, if that is known, and whether this machine has the secret of its chat. */
type ConfigOrigin = {readonly config?: string | undefined; readonly hasSecret?: boolean};

/** Decides which person a configuration means. Throws a UserError if that is ambiguous, or a lookup fails. */
export const resolveChat = (cluster: ClusterConfig, origin: ConfigOrigin = {}): ChatContext =>
	contextIn(findFolder(cluster, origin), cluster);

/** Thrown if a file that would decide which key the user has in a chat cannot be examined. */
class UnknownPersonError extends UserError {
	constructor(cause: unknown, alternative?: string) {
		const {message, exitCode} = lookupError('cannot tell which key is yours', cause, alternative);
		super(message, exitCode, {cause});
	}
}

/**
 * Returns the context of the person in a folder. Throws an UnknownPersonError if their key cannot be
 * examined.
 */
export const contextIn = (folder: ChatFolder, cluster: ClusterConfig): ChatContext => ({
	name: attempt(() => pathExists(folder.config)) ? folder.name : addressNameOf(cluster),
	cluster,
	folder,
	identityDirectory: findIdentityDirectory(folder),
});

/**
 * Like `resolveChat`, for a caller that does not depend on which key is the user's, because it acts by the
 * secret or brings a key of its own. If that is unknown, the result is the context of an account that has not
 * joined the chat.
 */
export function resolveChatForAnyKey(cluster: ClusterConfig, origin: ConfigOrigin): ChatContext {
	try {
		return resolveChat(cluster, origin);
	} catch (error) {
		if (!(error instanceof UnknownPersonError)) throw error;
		const folder = chatNamed(chatIdOf(cluster));
		return {
			name: addressNameOf(cluster),
			cluster,
			folder,
			identityDirectory: userDirectory('DATA'),
			isStandIn: true,
		};
	}
}

function findIdentityDirectory(folder: ChatFolder): string {
	try {
		refuseIgnoredData('identity', 'chats');
		if (hasIdentity(folder.path) || isSeparate(folder)) return folder.path;
		// The account may have no key yet, but a temporary key must not stand in for one that cannot be examined.
		hasIdentity(userDirectory('DATA'));
		return userDirectory('DATA');
	} catch (error) {
		throw new UnknownPersonError(error);
	}
}

/** Whether a folder that `join --chat` made has no key. The default identity cannot stand in for it. */
export const hasLostKey = ({folder, identityDirectory}: ChatContext): boolean =>
	identityDirectory === folder.path && !hasIdentity(folder.path);

/**
 * Returns the folder that a configuration comes from. Any other configuration means the account's own folder
 * for the chat, so that nobody turns into their bot. Until the account joins, that folder is named after the
 * chat's id.
 */
function findFolder(cluster: ClusterConfig, {config, hasSecret}: ConfigOrigin): ChatFolder {
	const {matches, failure} = searchFolders(cluster);
	const word = cluster.invitation?.word;
	const named =
		matches.find(folder => config !== undefined && resolve(folder.config) === resolve(config)) ??
		matches.find(({stored}) => word !== undefined && stored.invitation?.word === word);
	if (named) return named;
	// A folder that cannot be examined may be the right one. The secret and a personal chat admit the default
	// identity anyway.
	const doubt = hasSecret || (cluster.isPersonal && word === undefined) ? undefined : failure;
	// A file with an invitation is a copy from one particular folder, such as a bot's.
	if (doubt && word !== undefined && config !== undefined) throw doubt;
	const joined = matches.find(folder => !folder.isSeparate);
	if (joined) return joined;
	const own = chatNamed(chatIdOf(cluster));
	if (attempt(() => pathExists(own.config)))
		throw new UsageError(
			`${own.path} belongs to another chat, but its name is reserved for this one: rename it`,
		);
	if (attempt(() => pathExists(own.path))) return own;
	if (doubt) throw doubt;
	if (hasSecret || matches.length === 0) return own;
	if (matches.length === 1) return matches[0]!;
	const choices = matches.map(({name}) => `--chat ${name}`).join(' or ');
	throw new UsageError(`you have joined this chat more than once: select it with ${choices}`);
}

type JoinedFolder = ChatFolder & {readonly stored: ClusterConfig; readonly isSeparate: boolean};

/** Finds the joined folders of a chat, the account's own first. With a `failure`, it may have missed some. */
function searchFolders(cluster: ClusterConfig): {
	matches: JoinedFolder[];
	failure?: UnknownPersonError | undefined;
} {
	const matches: JoinedFolder[] = [];
	let failure: UnknownPersonError | undefined;
	let folders: readonly ChatFolder[] = [];
	try {
		folders = chatFolders();
	} catch (error) {
		failure = new UnknownPersonError(error);
	}

	for (const folder of folders) {
		try {
			const stored = readStoredConfig(folder);
			if (stored && isSameChat(stored, cluster))
				matches.push({...folder, stored, isSeparate: isSeparate(folder)});
		} catch (error) {
			// Moving a directory to another parent needs write access to it, but renaming it does not.
			failure ??= new UnknownPersonError(
				error,
				`rename ${folder.path} to .${folder.name}, if it is another chat's`,
			);
		}
	}

	return {matches: matches.sort((one, other) => Number(one.isSeparate) - Number(other.isSeparate)), failure};
}

/**
 * Lists the joined folders of a chat that can be examined, with their configurations, the account's own
 * first.
 */
export const foldersOf = (cluster: ClusterConfig): readonly JoinedFolder[] => searchFolders(cluster).matches;

/** Returns the text of a folder's configuration, or '' if it has none. Throws if that cannot be read. */
const readStoredText = ({path, config}: ChatFolder): string =>
	isPresent(path) && pathExists(config) ? readConfigFile(config) : '';

/**
 * Returns a folder's configuration, or undefined if it is missing or damaged. Throws if it cannot be read.
 */
export function readStoredConfig(folder: ChatFolder): ClusterConfig | undefined {
	const text = readStoredText(folder);
	return attempt(() => parseConfig(text, folder.config));
}

/**
 * Creates the folder, if possible, before its person may claim a nick, so that a later `join` keeps their
 * key.
 */
export function keepFolder({folder, isStandIn}: ChatContext): void {
	if (!isStandIn) attempt(() => createUserDirectory(folder.path));
}

/**
 * Whether the account has used a chat through a configuration outside the folders, and has not joined it
 * since.
 */
export function isOpenedElsewhere(cluster: ClusterConfig): boolean {
	const {path} = chatNamed(chatIdOf(cluster));
	return isPresent(path) && !hasIdentity(path);
}

/** The empty file that marks a folder made by `join --chat`, whose person need not be the account's user. */
export const separateMarkerPath = ({path}: ChatFolder): string => join(path, 'separate');
export const isSeparate = (folder: ChatFolder): boolean => isPresent(separateMarkerPath(folder));

export const shortHash = (text: string): string => hash('sha256', text).slice(0, 16);

/** Identifies a chat across restores: by its TLS key or, without TLS, by its ports on this machine. */
function chatIdOf({replicas, listed = replicas}: ClusterConfig): string {
	const {certificate} = replicas[0]!;
	return shortHash(
		certificate ? pinOf(certificate) : listed.map(({host, port}) => `${host}:${port}`).join(' '),
	);
}

/**
 * Returns the folder that holds a new key for `target` until the chat has accepted it for the invitation with
 * the secret `word`. It has no configuration, so no command can select it.
 */
export const stagingFolder = (cluster: ClusterConfig, word: string, target: ChatFolder): ChatFolder =>
	chatNamed(`.joining-${shortHash(chatIdOf(cluster) + word + target.name)}`);

export const isSameChat = (one: ClusterConfig, other: ClusterConfig): boolean =>
	chatIdOf(one) === chatIdOf(other);

/**
 * Whether a folder is known to be another chat's. Even a damaged configuration may still show its
 * certificate. Throws if the configuration cannot be read.
 */
export function holdsOtherChat(folder: ChatFolder, cluster: ClusterConfig): boolean {
	const text = readStoredText(folder);
	const id =
		attempt(() => chatIdOf(parseConfig(text, folder.config))) ??
		attempt(() => {
			const base64 = certificateIn(text) ?? '';
			return shortHash(pinOf(new X509Certificate(Buffer.from(base64, 'base64')).toString()));
		});
	return id !== undefined && id !== chatIdOf(cluster);
}

/** Whether a name could be that of a folder named after its chat's id, even on a disk that ignores case. */
export const isDerivedName = (name: string): boolean => /^[\da-f]{16}$/i.test(name);

function hostNameOf({replicas}: ClusterConfig): string {
	const {host} = replicas[0]!;
	return isLoopback(host) ? 'local' : host.replaceAll(/[^\w.-]/g, '_').slice(0, 60);
}

const addressNameOf = (cluster: ClusterConfig): string =>
	`${hostNameOf(cluster)}:${cluster.replicas[0]!.port}`;

/** Returns an unused folder that is named after a chat's first host. */
export function unusedFolder(cluster: ClusterConfig): ChatFolder {
	for (let count = 1; ; count++) {
		const folder = chatNamed(hostNameOf(cluster) + (count === 1 ? '' : `-${count}`));
		if (!isPresent(folder.path) && !isDerivedName(folder.name)) return folder;
	}
}

/**
 * Returns the path of the cached replica list of a cluster joined by invitation. Other clusters keep the list
 * in DATA, because a new cluster may reuse the same addresses.
 */
export const rememberedPath = ({cluster: {invitation}, folder}: ChatContext): string | undefined =>
	invitation && attempt(() => followLinks(join(folder.path, `replicas-${invitation.cluster}.json`)));

/** Caches the replica list of a cluster joined by invitation, for this user's next run. */
export function rememberReplicas(context: ChatContext, known: KnownReplicas): void {
	const path = rememberedPath(context);
	if (path !== undefined) writeKnownReplicas(path, known);
}
