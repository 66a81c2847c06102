import {hash} from 'node:crypto';
import {join} from 'node:path';
import {type ChatFolder, chatNamed, joinedChats} from '../../common/config-path.ts';
import {pinOf} from '../../common/sockets/key-pin.ts';
import {attempt} from '../../common/system-errors.ts';
import type {ClusterConfig} from '../cluster.ts';
import {readConfig} from '../config.ts';
import type {Identity} from '../protocol/identity.ts';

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

/**
 * Returns a chat's folder, which may not exist yet. A joined chat is recognized by the configuration in its folder,
 * so replacing that file keeps the key. Any other chat's folder is named after its id.
 */
export function chatFolderOf(cluster: ClusterConfig): ChatFolder {
	const id = chatIdOf(cluster);
	const matches = joinedChats().flatMap(folder => {
		const stored = attempt(() => readConfig(folder.config));
		return stored && chatIdOf(stored) === id ? [{folder, word: stored.invitation?.word}] : [];
	});
	// Two folders match if the user joined anew after a change of certificate, and then updated the old one.
	return (matches.find(({word}) => word === cluster.invitation?.word) ?? matches[0])?.folder ?? chatNamed(id);
}

/** Returns the directory for everything that was typed under one key in one chat. It may not exist yet. */
export const keyDirectory = (cluster: ClusterConfig, {publicKey}: Identity): string =>
	join(chatFolderOf(cluster).path, shortHash(publicKey));
