/**
 * Writes a ticket's cluster into a machine's files. Whether that is allowed is the caller's decision. Nothing
 * is deleted, and after a crash the same call completes the work.
 */

import {access, constants, rm} from 'node:fs/promises';
import {dirname, join, resolve} from 'node:path';
import {isDeepStrictEqual} from 'node:util';
import {UserError} from '../../../common/errors.ts';
import {withLock} from '../../../common/files/directory-lock.ts';
import {parseJsonc, withValues} from '../../../common/files/jsonc.ts';
import {attempt, codeOf} from '../../../common/system-errors.ts';
import type {ReplicaId} from '../../../consensus/index.ts';
import {
	createStorage,
	randomId,
	readMountedFile,
	readReplicaIdentity,
	systemDisk,
	systemHost,
	writeAtomically,
} from '../../../replication/index.ts';
import {findServerKey} from '../../model/configuration/certificate.ts';
import type {ClusterConfig} from '../../model/configuration/cluster.ts';
import {
	type ClusterSecret,
	readSecret,
	type SecretLocation,
	secretPath,
	writeSecretFile,
} from '../../model/configuration/cluster-secret.ts';
import {certificateIn, parseConfig} from '../../model/configuration/config.ts';
import {encodeKnownReplicas, knownReplicasPath} from '../../model/configuration/known-replicas.ts';
import {writeConfig} from '../../model/configuration/write-config.ts';
import {clusterIdOf} from '../../model/protocol/authentication.ts';
import {chatValues} from '../../model/protocol/value-codec.ts';
import {createDataDirectory} from '../../storage/directory/founding.ts';
import {replicaIds, replicaPath} from '../../storage/directory/paths.ts';
import {originPath} from '../backup/origin.ts';
import {isSettingAside, listReplacedBy, setAside} from '../backup/set-aside.ts';
import type {Ticket} from './ticket.ts';

/** The places of a machine's secret, data directory and cluster.json. */
export type MachinePaths = SecretLocation & {readonly config: string};

/** The storage and credentials on a machine, in relation to one cluster. */
export type Holdings = {
	/** The replicas whose storage is that cluster's. */
	readonly own: readonly ReplicaId[];
	/** The replicas whose storage is another cluster's. */
	readonly foreign: readonly ReplicaId[];
	readonly secret: 'same' | 'other' | 'none';
	/** The text of cluster.json. */
	readonly config: string | undefined;
	/** Set if an enrollment was interrupted, with the replica that it was for. */
	readonly interrupted: {readonly id: ReplicaId | undefined} | undefined;
};

/** The file that exists during an enrollment. It keeps the replica's id while no storage does. */
const intentPath = (data: string): string => join(data, 'enrolling');

/**
 * Examines a machine. Storage belongs to the cluster in its `meta`, or, if that is lost, to the secret beside
 * it.
 */
export async function findHoldings(paths: MachinePaths, secret: ClusterSecret): Promise<Holdings> {
	const {data} = paths;
	const secretText = await readMountedFile(secretPath(paths));
	const isSame = secretText?.trim().startsWith(secret.toString('hex')) === true;
	const [own, foreign]: [ReplicaId[], ReplicaId[]] = [[], []];
	for (const id of await replicaIds(systemDisk, data, '.used')) {
		const identity = await readReplicaIdentity(replicaPath(data, id), systemDisk).catch(() => undefined);
		const isOwn = identity ? identity.cluster === clusterIdOf(secret) : isSame && !isSettingAside(data);
		(isOwn ? own : foreign).push(id);
	}

	const intent = await readMountedFile(intentPath(data));
	return {
		own,
		foreign,
		secret: secretText === undefined ? 'none' : isSame ? 'same' : 'other',
		config: await readMountedFile(paths.config),
		interrupted: intent === undefined ? undefined : {id: /^\d+$/.test(intent) ? Number(intent) : undefined},
	};
}

/** Whether cluster.json is the ticket's, apart from the edits that a machine may make to its own copy. */
export function keepsConfig({own, foreign, secret, config, interrupted}: Holdings, ticket: Ticket): boolean {
	// A restore keeps the certificate, so only the secret or the storage tells the new file from the former
	// one.
	const isMember = own.length > 0 || (secret === 'same' && foreign.length === 0 && !interrupted);
	return isMember && config !== undefined && certificateIn(config) === certificateIn(ticket.config);
}

/**
 * Whether the secret file can stay: it is private, and has the ticket's secret and the key of its
 * certificate.
 */
export async function keepsSecret(paths: MachinePaths, {secret, config}: Ticket): Promise<boolean> {
	if (!(await readSecret(paths).catch(() => undefined))?.equals(secret)) return false;
	const {certificate} = parseConfig(config, 'the ticket').replicas[0]!;
	return certificate === undefined || Boolean(await findServerKey(certificate, paths).catch(() => undefined));
}

export type Enrollment = {
	/**
	 * The directories with the files that the ticket's cluster has replaced, if this enrollment may have made
	 * one.
	 */
	readonly formerDirectories: readonly string[];
	/** The keys of cluster.json whose values were replaced, except the certificate. */
	readonly replacedKeys: readonly string[];
};

/**
 * Gives the machine the ticket's files, and storage without a vote for replica `id`, unless it has storage of
 * that cluster. Sets everything aside that it replaces. Rejects with a UserError if `holdings` no longer
 * holds.
 */
export async function enrollMachine(
	paths: MachinePaths,
	ticket: Ticket,
	holdings: Holdings,
	id: ReplicaId | undefined,
): Promise<Enrollment> {
	const {data} = paths;
	const {own, foreign, secret, config: before, interrupted} = holdings;
	const cluster = clusterIdOf(ticket.secret);
	const config = keepsConfig(holdings, ticket) ? before! : withOwnBind(ticket.config, before, id);
	const replacedKeys = before === undefined ? [] : changedKeys(before, config);
	const writesSecret = !(await keepsSecret(paths, ticket));
	const replacesKey = writesSecret && (await readSecret(paths).catch(() => undefined)) !== undefined;
	if (writesSecret) await refuseReadOnlySecret(paths);
	await createDataDirectory(data);
	return withLock(data, async () => {
		if (!isDeepStrictEqual(await findHoldings(paths, ticket.secret), holdings))
			throw new UserError(`another command has changed ${data} meanwhile: try again`);
		await writeAtomically(intentPath(data), String(id ?? ''), systemDisk);
		const needsCopy =
			(secret === 'other' || replacesKey || replacedKeys.length > 0) &&
			!(interrupted && (await hasCopies(paths, cluster, replacedKeys)));
		const replaces = foreign.length > 0 || needsCopy || isSettingAside(data);
		if (replaces) await setAside(paths, paths.config, cluster, own.length > 0 ? foreign : undefined);
		if (config !== before) await writeConfig(paths.config, config);
		if (own.length === 0) await writeLists(data, ticket);
		if (writesSecret) await writeSecretFile(paths, ticket);
		if (id !== undefined && own.length === 0) {
			const identity = {cluster, id, storageId: randomId(systemHost)};
			await createStorage(systemDisk, chatValues, replicaPath(data, id), identity);
		}

		await rm(intentPath(data));
		await systemDisk.syncDirectory(data);
		const formerDirectories = replaces || interrupted ? await listReplacedBy(data, cluster) : [];
		return {formerDirectories, replacedKeys};
	});
}

/** Rejects with a UserError if a separate secret file cannot be replaced, as is usual for a mounted one. */
async function refuseReadOnlySecret({data, secretFile}: MachinePaths): Promise<void> {
	if (secretFile === undefined || resolve(dirname(secretFile)) === resolve(data)) return;
	await access(dirname(secretFile), constants.W_OK).catch((error: unknown) => {
		throw new UserError(
			`${secretFile} cannot be written (${codeOf(error)}): put the cluster's secret there from another of its machines, and try again; nothing was changed`,
		);
	});
}

/**
 * Whether an interrupted enrollment's former directory already has the secret, and cluster.json if that is
 * about to lose keys.
 */
async function hasCopies(
	paths: MachinePaths,
	cluster: string,
	replacedKeys: readonly string[],
): Promise<boolean> {
	const former = (await listReplacedBy(paths.data, cluster)).at(-1);
	if (former === undefined) return false;
	const isCopied = async (path: string, name: string) =>
		(await readMountedFile(path)) === (await readMountedFile(join(former, name)));
	return (
		(await isCopied(secretPath(paths), 'secret')) &&
		(replacedKeys.length === 0 || isCopied(paths.config, 'cluster.json'))
	);
}

async function writeLists(data: string, {replicas, origin}: Ticket): Promise<void> {
	if (replicas) await writeAtomically(knownReplicasPath(data), encodeKnownReplicas(replicas), systemDisk);
	if (origin !== undefined) await writeAtomically(originPath(data), origin, systemDisk);
}

type ConfigFile = Partial<Pick<ClusterConfig, 'replicas'>> & Record<string, unknown>;

/** Parses a cluster.json without validating it. A damaged file counts as empty. */
const parseFile = (text: string | undefined): ConfigFile => Object(attempt(() => parseJsonc(text!, '')));

/** Carries replica `id`'s listen address over from this machine's file, unless the replica has moved. */
function withOwnBind(text: string, ownText: string | undefined, id: ReplicaId | undefined): string {
	const entryIn = ({replicas}: ConfigFile) => attempt(() => replicas?.find(each => each.id === id));
	const file = parseFile(text);
	const [entry, own] = [entryIn(file), entryIn(parseFile(ownText))];
	if (!entry || own?.host !== entry.host || own.bind === undefined || own.bind === entry.bind) return text;
	return withValues(text, {bind: own.bind}, ['replicas', file.replicas!.indexOf(entry)]);
}

function changedKeys(beforeText: string, afterText: string): readonly string[] {
	const [before, after] = [parseFile(beforeText), parseFile(afterText)];
	const keys = Object.keys({...before, ...after});
	return keys.filter(key => key !== 'certificate' && !isDeepStrictEqual(before[key], after[key]));
}
