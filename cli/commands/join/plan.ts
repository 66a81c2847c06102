import {
	contextIn,
	foldersOf,
	holdsOtherChat,
	isDerivedName,
	isOpenedElsewhere,
	isSameChat,
	isSeparate,
	readStoredConfig,
	resolveChat,
	stagingFolder,
} from '../../../source/chat/device/chat-folder.ts';
import {type ChatFolder, chatNamed} from '../../../source/chat/device/config-path.ts';
import {isForeignSecret} from '../../../source/chat/model/configuration/certificate.ts';
import type {ClusterConfig} from '../../../source/chat/model/configuration/cluster.ts';
import {readConfig} from '../../../source/chat/model/configuration/config.ts';
import type {DecodedInvitation} from '../../../source/chat/model/people/invitation.ts';
import {includesName} from '../../../source/chat/model/people/names.ts';
import {UsageError} from '../../../source/common/errors.ts';
import {isPresent} from '../../../source/common/files/regular-file.ts';
import {formatAddress} from '../../../source/common/sockets/address.ts';
import {attempt} from '../../../source/common/system-errors.ts';
import {programName} from '../../../source/program/program-name.ts';
import type {Flags} from '../../arguments/flags.ts';
import {type Context, secretOf, withCurrentReplicas} from '../../cluster/context.ts';

/** Where an invitation leads on this device, and what the device already knows about its chat. */
export type JoinPlan = {
	/** The invitation, with the addresses to dial. */
	readonly invited: DecodedInvitation;
	/** The invitation's own addresses, if they are not dialed because the device knows the chat at others. */
	readonly ignored: ClusterConfig | undefined;
	/** The folder to join, with the addresses to dial. */
	readonly context: Context;
	/** Whether the folder is created for a key of its own. */
	readonly isNew: boolean;
	/** Where a new key for this folder waits, so that an attempt with an unknown outcome can be repeated. */
	readonly staging: ChatFolder;
	/** The folder's configuration, unless it is missing or damaged. */
	readonly stored: ClusterConfig | undefined;
	/** The chat's configuration in this folder, or else in another. */
	readonly known: ClusterConfig | undefined;
	/** `known` with the replicas that the device has dialed until now. */
	readonly previous: ClusterConfig | undefined;
	/** Whether the account has used the chat through a configuration outside the folders. */
	readonly wasOpened: boolean;
};

/** Chooses the folder, without changing anything. */
export async function planJoin(invited: DecodedInvitation, flags: Flags): Promise<JoinPlan> {
	const {cluster, invitation} = invited;
	const atHand = [attempt(() => readConfig(flags.config))].find(each => each && isSameChat(each, cluster));
	const isDataForeign = await isForeignSecret(cluster, flags);
	const hasSecret = (await secretOf({cluster: atHand ?? cluster, flags, isDataForeign})) !== undefined;
	const folder =
		flags.chat === undefined ? resolveChat(cluster, {hasSecret}).folder : namedFolder(flags.chat, cluster);
	const stored = readStoredConfig(folder);
	const source = stored ? {...folder, stored} : foldersOf(cluster)[0];
	const known = source?.stored;
	// Keep the id with its addresses: a different id means that a restore has superseded them.
	const token = {...invitation, cluster: ((!flags.force && known?.invitation) || invitation).cluster};
	const previous = source && withCurrentReplicas(contextIn(source, source.stored));
	const home = flags.force ? undefined : findHome(cluster, previous ?? atHand);
	const dialed = home ? {...cluster, f: home.f, replicas: home.replicas} : cluster;
	return {
		invited: {cluster: dialed, invitation},
		ignored: home && cluster,
		context: {...contextIn(folder, {...dialed, invitation: token}), flags, isDataForeign},
		isNew: !isPresent(folder.path) && (flags.chat !== undefined || !hasSecret),
		staging: stagingFolder(cluster, invitation.word, folder),
		stored,
		known,
		previous,
		wasOpened: atHand !== undefined || isOpenedElsewhere(cluster),
	};
}

/**
 * Returns the known configuration if an invitation has other addresses. The certificate does not make those
 * trustworthy, because every backup has its key, and neither does an outage at the known ones.
 */
function findHome(given: ClusterConfig, known?: ClusterConfig): ClusterConfig | undefined {
	if (known?.replicas[0]?.certificate === undefined) return undefined;
	const addresses = known.replicas.map(formatAddress);
	return given.replicas.every(place => addresses.includes(formatAddress(place))) ? undefined : known;
}

/** Throws a UserError if a plain `join` has led to the folder of somebody else, such as a bot. */
export function refuseOthersFolder({context: {flags, folder}, invited, stored}: JoinPlan): void {
	if (flags.chat !== undefined || !isSeparate(folder)) return;
	const owner = stored?.invitation?.nick;
	if (owner !== undefined && includesName([owner], invited.invitation.nick ?? '')) return;
	throw new UsageError(
		`"${folder.name}" was joined under another name than this invitation's: for somebody else, ${separateAdvice}; for the same person, run \`${programName} join --chat ${folder.name}\``,
	);
}

/**
 * Returns the folder that --chat names: a new one, one of this chat, or a damaged one, which joining repairs.
 */
function namedFolder(name: string, cluster: ClusterConfig): ChatFolder {
	if (isDerivedName(name))
		throw new UsageError('--chat: names of 16 hex digits are reserved; choose another');
	const folder = chatNamed(name);
	if (!holdsOtherChat(folder, cluster)) return folder;
	throw new UsageError(`--chat: "${name}" is another chat; choose a new name`);
}

export const separateAdvice = `run \`${programName} join --chat NAME\` with a new name`;
