import {hash} from 'node:crypto';
import {join} from 'node:path';
import {type ChatFolder, chatNamed, joinedChats} from '../../common/config-path.ts';
import {pinOf} from '../../common/sockets/key-pin.ts';
import {attempt} from '../../common/system-errors.ts';
import {userDirectory} from '../../common/user-directory.ts';
import {followLinks} from '../../common/user-file.ts';
import type {ClusterConfig} from '../cluster.ts';
import {readConfig} from '../config.ts';
import type {KnownReplicas} from '../protocol/events.ts';
import type {Identity} from '../protocol/identity.ts';
import {hasIdentity} from './identity-file.ts';
import {writeKnownReplicas} from './known-replicas.ts';

const shortHash = (text: string): string => hash('sha256', text).slice(0, 16);
/** Whether a name could be that of a folder named after its chat's id, even on a disk that ignores case. */
export const isDerivedName = (name: string): boolean => /^[\da-f]{16}$/i.test(name);
const addressesOf = ({replicas, listed = replicas}: ClusterConfig): string =>
	listed.map(({host, port}) => `${host}:${port}`).join(' ');

/** Identifies a chat across restores: by its TLS key or, without TLS, by its ports on this machine. */
function chatIdOf(cluster: ClusterConfig): string {
	const {certificate} = cluster.replicas[0]!;
	return shortHash(certificate === undefined ? addressesOf(cluster) : pinOf(certificate));
}

/** One person in one chat: everything that a command or program needs in order to connect. */
export type ChatContext = {
	readonly cluster: ClusterConfig;
	/** The person's folder, which may not exist yet. */
	readonly folder: ChatFolder;
	/** The directory with the person's key: the folder if `join` made a key for it, else the account's. */
	readonly identityDirectory: string;
};

/**
 * Decides whose folder a configuration means. A joined chat is recognized by the configuration in its folder, so
 * replacing that file keeps the key. Any other chat's folder is named after its id.
 */
export function resolveChat(cluster: ClusterConfig): ChatContext {
	const id = chatIdOf(cluster);
	const matches = joinedChats().flatMap(folder => {
		const stored = attempt(() => readConfig(folder.config));
		return stored && chatIdOf(stored) === id ? [{folder, word: stored.invitation?.word}] : [];
	});
	// Two folders match if the user joined anew after a change of certificate, and then updated the old one.
	const folder =
		(matches.find(({word}) => word === cluster.invitation?.word) ?? matches[0])?.folder ?? chatNamed(id);
	return {cluster, folder, identityDirectory: hasIdentity(folder.path) ? folder.path : userDirectory('DATA')};
}

/**
 * Returns the path of the cached replica list of a cluster joined by invitation. Other clusters keep the list in
 * DATA, because a new cluster may reuse the same addresses.
 */
export const rememberedPath = ({cluster: {invitation}, folder}: ChatContext): string | undefined =>
	invitation && attempt(() => followLinks(join(folder.path, `replicas-${invitation.cluster}.json`)));

/** Caches the replica list of a cluster joined by invitation, for this user's next run. */
export function rememberReplicas(context: ChatContext, known: KnownReplicas): void {
	const path = rememberedPath(context);
	if (path !== undefined) writeKnownReplicas(path, known);
}

/** Returns the directory for everything that was typed under one key in one chat. It may not exist yet. */
export const keyDirectory = ({folder}: ChatContext, {publicKey}: Identity): string =>
	join(folder.path, shortHash(publicKey));
