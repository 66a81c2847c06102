import {rmSync} from 'node:fs';
import {contextIn, rememberedPath, rememberReplicas} from '../../../source/chat/device/chat-folder.ts';
import type {ChatFolder} from '../../../source/chat/device/config-path.ts';
import {addressOf, type ClusterConfig} from '../../../source/chat/model/configuration/cluster.ts';
import {readConfig, readConfigText} from '../../../source/chat/model/configuration/config.ts';
import {inviteeConfig} from '../../../source/chat/model/people/invitation.ts';
import type {ReplicaPlace} from '../../../source/chat/model/state/types.ts';
import {withValues} from '../../../source/common/files/jsonc.ts';
import {writeUserFile} from '../../../source/common/files/user-file.ts';
import {formatAddress} from '../../../source/common/sockets/address.ts';
import {programName} from '../../../source/program/program-name.ts';
import {withCurrentReplicas} from '../../cluster/context.ts';
import type {JoinPlan} from './plan.ts';
import type {Redeemed} from './requests.ts';

/**
 * Saves the replicas that the cluster has reported. With --force, they replace even a list that claims to be
 * newer.
 */
export function saveReported({context}: JoinPlan, {reported}: Redeemed): void {
	const path = rememberedPath(context);
	if (path && context.flags.force) rmSync(path, {force: true});
	if (reported) rememberReplicas(context, reported);
}

export function saveConfig(
	{context, known, stored, wasOpened}: JoinPlan,
	word: string,
	{nick, reported}: Redeemed,
): void {
	const {cluster, flags, folder} = context;
	const own = known ?? (wasOpened && reported ? withPlaces(cluster, reported.places) : cluster);
	const addresses = flags.force ? withPlaces(own, cluster.replicas) : own;
	const config = inviteeConfig(addresses, {cluster: cluster.invitation!.cluster, word, nick});
	const text = stored
		? withValues(readConfigText(folder.config), config)
		: `${JSON.stringify(config, null, '\t')}\n`;
	writeUserFile(folder.config, text);
}

/** Returns a configuration with other replicas, and the same certificate. */
function withPlaces(cluster: ClusterConfig, places: readonly ReplicaPlace[]): ClusterConfig {
	const replicas = staying(places).map(({id, host, port}) => ({...cluster.replicas[0]!, id, host, port}));
	return {...cluster, f: (replicas.length - 1) / 2, replicas};
}

const staying = (places: readonly ReplicaPlace[]) => places.filter(({isLeaving}) => !isLeaving);
const describePlaces = (places: readonly ReplicaPlace[]): string =>
	places.map(place => `r${place.id} at ${formatAddress(place)}`).join(', ');

/**
 * Compares the addresses that a folder uses after the join with the invitation's, and with those that it had.
 */
export function compareAddresses(
	{context, ignored, previous, wasOpened}: JoinPlan,
	folder: ChatFolder,
	{reported}: Redeemed,
) {
	const {flags} = context;
	const given = ignored ?? context.cluster;
	const saved = readConfig(folder.config);
	const {replicas} = withCurrentReplicas(contextIn(folder, saved));
	const used = describePlaces(replicas);
	const expected = flags.force ? given : (previous ?? (wasOpened ? undefined : given));
	const notes = flags.force ? [`saved the addresses of this line: ${describePlaces(saved.replicas)}`] : [];
	if (reported?.cluster !== undefined && reported.cluster !== saved.invitation?.cluster)
		notes.push(`the chat was restored from a backup, and this device follows it: ${used}`);
	else if (used !== describePlaces(expected?.replicas ?? [])) notes.push(`this device now uses ${used}`);
	const moved = given.replicas.filter(place => {
		const own = addressOf({replicas}, place.id);
		return own ? formatAddress(own) !== formatAddress(place) : ignored !== undefined;
	});
	if (moved.length > 0 && !flags.force)
		notes.push(describeIgnored(moved, flags.chat === undefined ? undefined : folder.name));
	return {notes, isUpToDate: describePlaces(staying(replicas)) === describePlaces(given.replicas)};
}

/**
 * Says that the device does not use these addresses of an invitation, and how to change that in the chat of
 * --chat.
 */
export function describeIgnored(places: readonly ReplicaPlace[], chat: string | undefined): string {
	const command = `${programName} join --force${chat === undefined ? '' : ` --chat ${chat}`}`;
	return `this line has ${describePlaces(places)}, but this device has kept its own addresses; if the servers have moved, and you trust the sender, give the line to \`${command}\``;
}
