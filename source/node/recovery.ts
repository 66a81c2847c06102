import {resolve} from 'node:path';
import type {Logger} from '../common/logger.ts';
import {type Decision, defaultOptions, epochOf, Replica, type Slot} from '../consensus/index.ts';
import type {Host} from '../replication/index.ts';
import {
	journalPaths,
	randomId,
	readReplicaIdentity,
	readVerdict,
	recoverJournal,
} from '../replication/index.ts';
import {replayAndCompare} from '../replication/runtime.ts';
import {createFounderStorage, lockNodeDirectory, storagePath} from './node-directory.ts';
import {diverged, refusal, replayDiffers, toSourceError} from './node-errors.ts';
import type {RecoveryOptions} from './options.ts';
import {type NodeRequest, nodeCodecs} from './requests.ts';
import {isBackupFile, readBackupFile} from './snapshots/backup-file.ts';
import {SnapshotFiles} from './snapshots/snapshot-files.ts';
import {NodeState} from './state/node-state.ts';
import type {Recovery} from './types.ts';

type Application = RecoveryOptions<unknown, unknown, unknown>;

/** Creates a new cluster's directory from a backup or a surviving node's directory. See `recoverCluster`. */
export async function recoverDirectory(application: Application, host: Host, log: Logger): Promise<Recovery> {
	// Resolve the paths at once, because the working directory may change during the recovery.
	const directory = resolve(application.directory);
	const from = resolve(application.from);
	const {disk} = host;
	const isDirectory = await disk.exists(storagePath(from));
	if (!isDirectory && !(await isBackupFile(disk, from)))
		throw refusal(
			'MISCONFIGURED',
			`${from} is neither the directory of a node nor an intact backup: check \`from\``,
		);
	if (await disk.exists(storagePath(directory)))
		throw refusal(
			'MISCONFIGURED',
			`${directory} already holds a log: choose an empty \`directory\` for the new cluster`,
		);
	const {state, ...found} = await (isDirectory
		? loadDirectory(application, from, host, log)
		: loadBackup(application, from, host));

	// Use the clock to order independent recoveries, such as two from the same directory.
	const generation = Math.max(host.clock.time(), state.generation + 1);
	const identity = {cluster: randomId(host), id: 0, storageId: randomId(host)};
	state.refound({id: identity.id, address: application.address, storageId: identity.storageId}, generation);
	const target = await lockNodeDirectory(disk, directory, log);
	await createFounderStorage(host, target.path, identity, state).finally(target.unlock);

	const recovery = {...found, generation};
	log(describeRecovery(recovery));
	return recovery;
}

async function loadBackup(application: Application, from: string, {disk}: Host) {
	const state = new NodeState(application);
	state.restore(await readBackupFile(disk, from));
	const otherMembers = state.members
		.map(({address}) => address)
		.filter(other => other !== application.address);
	return {state, slot: state.appliedSlot, time: state.time, unconfirmedSlots: 0, otherMembers};
}

async function loadDirectory(application: Application, from: string, host: Host, log: Logger) {
	const source = await lockNodeDirectory(host.disk, from, log, {isReader: true}).catch((error: unknown) => {
		throw toSourceError(error);
	});
	return replay(application, host, source.path, log).finally(source.unlock);
}

/**
 * Replays everything in a storage directory, including undecided votes, whose commands may have been
 * acknowledged.
 */
async function replay(application: Application, host: Host, path: string, log: Logger) {
	const {id, storageId} = await readReplicaIdentity(path, host.disk);
	const divergence = await readVerdict(host.disk, path, 'diverged');
	if (divergence) throw diverged(path, divergence);
	const {start, entries} = await recoverJournal(host.disk, nodeCodecs.values, journalPaths(path).journal);
	const state = new NodeState(application);
	const snapshot = await new SnapshotFiles(host, path, start).readLatest();
	if (snapshot) state.restore(snapshot);
	const core = new Replica({...defaultOptions, id, storageId}, nodeCodecs.commands, entries, {
		slot: state.appliedSlot,
		configuration: state.configuration,
	});
	const machine = {
		apply(decisions: readonly Decision<NodeRequest>[]) {
			for (const {slot, value} of decisions) state.apply(slot, value);
		},
		hashAt: (slot: Slot) => state.hashAt(slot),
	};
	const {decisions} = core.step({type: 'tick', now: 0});
	await replayAndCompare({disk: host.disk, directory: path, machine, decisions, replayDiffers, log});
	const {appliedSlot: slot, time} = state;
	if (slot === 0)
		throw refusal(
			'STORAGE_LOST',
			`${application.from} has not received any of the log: recover from another directory`,
		);
	for (;;) {
		const vote = core.acceptor.accepted.get(state.appliedSlot + 1);
		if (!vote || epochOf(vote.view) !== state.configuration.epoch) break;
		state.apply(vote.slot, vote.value);
	}

	const otherMembers = state.members.flatMap(member => (member.id === id ? [] : [member.address]));
	return {state, slot, time, unconfirmedSlots: state.appliedSlot - slot, otherMembers};
}

function describeRecovery({slot, time, unconfirmedSlots, otherMembers}: Recovery): string {
	const when = time === 0 ? '' : `, proposed at ${new Date(time).toISOString()}`;
	const others = otherMembers.length === 0 ? '' : `; ${otherMembers.join(', ')} may have had some`;
	const votes =
		unconfirmedSlots === 0
			? ''
			: `; unconfirmed votes up to slot ${slot + unconfirmedSlots} were applied, and may have replaced acknowledged commands`;
	return `recovered the log up to slot ${slot}${when}: commands that were acknowledged after it may be missing${others}${votes}`;
}
