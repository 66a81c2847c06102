/**
 * Keeps the wrong cluster.json away from a stored chat. Each replica records with which replicas its chat has
 * run, and whether with TLS, so that a command can refuse another file before it creates anything.
 */

import {join} from 'node:path';
import {isDeepStrictEqual} from 'node:util';
import * as v from 'valibot';
import {UsageError} from '../../../common/errors.ts';
import {decodeText} from '../../../common/files/decode-text.ts';
import {openRegularSync} from '../../../common/files/regular-file.ts';
import {maxSettingsBytes, readSmallFile} from '../../../common/files/small-file.ts';
import {writeUserFile} from '../../../common/files/user-file.ts';
import {shellQuote} from '../../../common/platform.ts';
import {attempt} from '../../../common/system-errors.ts';
import type {ReplicaId} from '../../../consensus/index.ts';
import {builtInConfigPath} from '../../../program/installation.ts';
import {programName} from '../../../program/program-name.ts';
import {systemDisk} from '../../../replication/index.ts';
import {wrongConfigAdvice} from '../../model/advice.ts';
import type {ClusterConfig} from '../../model/configuration/cluster.ts';
import {knownReplicasPath, readKnownReplicas} from '../../model/configuration/known-replicas.ts';
import {listOf} from '../../model/protocol/event-text.ts';
import {hasMarker, hasStorage} from './local-storage.ts';
import {replicaIds, replicaPath} from './paths.ts';

const setupSchema = v.object({
	/** The lists of replica ids that the chat has had, the latest last. */
	lists: v.array(v.array(v.number())),
	tls: v.boolean(),
});
type Setup = v.InferOutput<typeof setupSchema>;

/** The data directory and the path of cluster.json. */
type Selection = {readonly data: string; readonly config: string};

const setupPath = (directory: string): string => join(directory, 'setup');
const idsOf = (replicas: ClusterConfig['replicas']): ReplicaId[] => replicas.map(({id}) => id);
const usesTls = ({replicas}: ClusterConfig): boolean => replicas[0]!.certificate !== undefined;

/** Returns undefined if the file is missing or unusable. The replica then writes it again. */
const readSetup = (directory: string): Setup | undefined =>
	attempt(() =>
		v.parse(
			setupSchema,
			JSON.parse(decodeText(readSmallFile(setupPath(directory), maxSettingsBytes, openRegularSync))),
		),
	);

async function readSetups(data: string): Promise<readonly Setup[]> {
	const ids = await replicaIds(systemDisk, data).catch(() => []);
	return ids.flatMap(id => readSetup(replicaPath(data, id)) ?? []);
}

/** Resolves with the latest replica ids that a replica in the data directory has recorded, if any has. */
export const recordedIds = async (data: string): Promise<readonly ReplicaId[] | undefined> =>
	(await readSetups(data)).flatMap(({lists}) => lists).at(-1);

/**
 * Records in a replica's directory that its chat runs with `cluster`. The list in cluster.json counts only
 * once the log's `voters` confirm it, or another list supersedes it. Throws the system's error.
 */
export function recordSetup(directory: string, cluster: ClusterConfig, voters: readonly ReplicaId[]): void {
	const before = readSetup(directory);
	const {replicas, listed = replicas} = cluster;
	const isSuperseded = listed !== replicas;
	const ids = idsOf(replicas);
	const isConfirmed = isSuperseded || ids.every(id => voters.includes(id));
	// A growing cluster passes through smaller sets of voters, one of which may have matched a wrong file.
	const isRefuted = !isSuperseded && voters.some(id => !ids.includes(id));
	const lists = isRefuted ? [] : [...(before?.lists ?? []), ...(isConfirmed ? [idsOf(listed), ids] : [])];
	const unique = lists.filter((list, at) => !lists.slice(at + 1).some(each => isDeepStrictEqual(each, list)));
	const setup: Setup = {lists: unique, tls: usesTls(cluster)};
	if (!isDeepStrictEqual(setup, before))
		writeUserFile(setupPath(directory), `${JSON.stringify(setup)}\n`, {replaceLink: true});
}

/**
 * Rejects with a UserError if the chat in the data directory has never had the replicas of cluster.json, or
 * uses TLS while the file does not. Addresses may differ, since they change, and may be forwarded.
 */
export async function refuseOtherSetup(file: ClusterConfig, selection: Selection): Promise<void> {
	if (file.invitation) return;
	const {data} = selection;
	const setups = await readSetups(data);
	const dropTls = `; to keep its messages without TLS, stop it, and repeat this command after \`${programName} restore ${shellQuote(data)} --replace\` with the same --config and --data`;
	if (setups.some(({tls}) => tls) && !usesTls(file))
		throw wrongFile(selection, `has no TLS, but the chat in ${data} is encrypted`, dropTls);
	const ids = idsOf(file.listed ?? file.replicas);
	const lists = setups.flatMap(setup => setup.lists);
	if (lists.length === 0 || lists.some(list => isDeepStrictEqual(list, ids))) return;
	// A replica that was added later has not seen the earlier lists, and the current one supersedes them
	// anyway.
	const known = readKnownReplicas(knownReplicasPath(data));
	if (known && ids.every(id => id < known.nextId)) return;
	const current = known?.places.map(({id}) => id) ?? lists.at(-1)!;
	throw wrongFile(selection, `lists ${listOf(ids)}, but the chat in ${data} has ${listOf(current)}`);
}

/**
 * Rejects with a UserError if starting a whole unencrypted cluster would create storage beside replicas that
 * have run here without a record of their setup. They would have had company, if they were that cluster's.
 */
export async function refuseMissingReplicas(cluster: ClusterConfig, selection: Selection): Promise<void> {
	const {data} = selection;
	const ids = idsOf(cluster.replicas);
	const missing = ids.filter(id => !hasStorage(data, id));
	const hasRun = ids.some(id => hasMarker(data, id));
	if (missing.length === 0 || !hasRun || cluster.listed || usesTls(cluster)) return;
	if ((await readSetups(data)).length > 0) return;
	throw wrongFile(selection, `lists ${listOf(missing)}, which the chat in ${data} has never run here`);
}

const wrongFile = ({config}: Selection, problem: string, more = ''): UsageError =>
	new UsageError(
		`${config === builtInConfigPath() ? 'the built-in cluster.json' : config} ${problem}: ${wrongConfigAdvice}${more}`,
	);
