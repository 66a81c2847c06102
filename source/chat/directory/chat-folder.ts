import {hash} from 'node:crypto';
import {join} from 'node:path';
import {pinOf} from '../../common/sockets/key-pin.ts';
import {userDirectory} from '../../common/user-directory.ts';
import type {ClusterConfig} from '../cluster.ts';
import type {Identity} from '../protocol/identity.ts';

const shortHash = (text: string): string => hash('sha256', text).slice(0, 16);
const addressesOf = ({replicas, listed = replicas}: ClusterConfig): string =>
	listed.map(({host, port}) => `${host}:${port}`).join(' ');

/** Identifies a chat across restores: by its TLS key or, without TLS, by its ports on this machine. */
function chatIdOf(cluster: ClusterConfig): string {
	const {certificate} = cluster.replicas[0]!;
	return shortHash(certificate === undefined ? addressesOf(cluster) : pinOf(certificate));
}

/** Returns the directory for everything that was typed under one key in one chat. It may not exist yet. */
export const keyDirectory = (cluster: ClusterConfig, {publicKey}: Identity): string =>
	join(userDirectory('DATA'), 'chats', chatIdOf(cluster), shortHash(publicKey));
