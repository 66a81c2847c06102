import {Replica} from '../../consensus/index.ts';
import {releasedError, releaseMarkerPath} from '../disk/release-marker.ts';
import type {JournalContent} from '../journal/journal.ts';
import {olderCopyError} from '../journal/journal-lengths.ts';
import {openJournal} from '../journal/open-journal.ts';
import {toCoreOptions} from '../settings.ts';
import type {MachineContext, StateMachine, TransferChannel} from '../state-machine.ts';
import type {Tagged} from '../wire/messages.ts';
import {FileKeeper} from './file-keeper.ts';
import {Lifecycle} from './lifecycle.ts';
import {replayAndCompare} from './replay-check.ts';
import type {ReplicaSetup} from './replica-setup.ts';
import {type OpenMachine, RunningReplica} from './running-replica.ts';
import {readVerdict} from './verdicts.ts';

/**
 * Starts a replica: recovers the journal, lets `openMachine` recover the checkpoint at which it starts,
 * applies the decisions since then, and listens for peers. The replica begins to take part on the next turn
 * of the event loop, so observers that are added as soon as the promise resolves miss nothing.
 *
 * Rejects, after closing and unlocking everything, if the storage is damaged, diverged, outdated or released,
 * if the replay differs from the recorded one, or if listening fails.
 */
export async function startReplica<
	Command,
	Transfer extends Tagged,
	Machine extends StateMachine<Command, Transfer>,
>(
	setup: ReplicaSetup<Command, Transfer>,
	openMachine: (context: MachineContext<Transfer>) => Promise<Machine>,
): Promise<RunningReplica<Command, Transfer, Machine>> {
	const {directory, environment, identity, log, protocol, replayDiffers, settings} = setup;
	const {id, storageId} = identity;
	const lifecycle = new Lifecycle();
	const {fail, guard} = lifecycle;
	directory.lost.catch(fail);
	const files = new FileKeeper({
		disk: environment.disk,
		directory: directory.path,
		storageId,
		isCheckpointFile: setup.isCheckpointFile,
		lifecycle,
		log,
	});
	const {disk} = files;
	let cleanups: Array<() => Promise<void>> = [() => files.close(), directory.unlock];
	try {
		if (await environment.disk.exists(releaseMarkerPath(directory.path))) throw releasedError(id);
		const divergence = await readVerdict(environment.disk, directory.path, 'diverged');
		if (divergence) throw setup.diverged(divergence);
		const outdated = await readVerdict(environment.disk, directory.path, 'outdated');
		if (outdated) throw olderCopyError(directory.path, id, outdated.peer);
		await files.open();
		const transfers = deferredChannel(() => replica.transfers);
		const open = async ({start, run}: JournalContent<Command>): Promise<OpenMachine<Machine>> => {
			const machine = await openMachine({start, run, disk, transfers, guard, fail});
			cleanups.unshift(() => machine.close());
			return {machine, checkpoint: {slot: machine.appliedSlot, configuration: machine.configuration}};
		};
		let replayed: OpenMachine<Machine> | undefined;
		const replay = async (content: JournalContent<Command>) => {
			if (!replayDiffers) return;
			replayed = await open(content);
			const {machine, checkpoint} = replayed;
			// This core only yields the decisions. The one that runs skips those that have been applied.
			const options = {...toCoreOptions(settings), id, storageId, skipSlots: []};
			const core = new Replica(options, protocol.commands, content.entries, checkpoint);
			const {decisions} = core.step({type: 'tick', now: 0});
			await replayAndCompare({
				disk: environment.disk,
				directory: directory.path,
				machine,
				decisions,
				replayDiffers,
				log,
			});
		};
		const {journal, lengths, start, entries} = await openJournal({
			host: {clock: environment.clock, disk},
			directory: directory.path,
			values: protocol.values,
			segmentBytes: settings.segmentBytes,
			onError: fail,
			beforeWriting: replay,
			log,
		});
		cleanups.unshift(() => journal.close());
		const opened = replayed ?? (await open({start, entries, run: journal.run}));
		const replica: RunningReplica<Command, Transfer, Machine> = new RunningReplica(setup, {
			lifecycle,
			journal,
			files,
			lengths,
			entries,
			...opened,
		});
		cleanups = [() => replica.stop()];
		// The disk may have failed in the meantime, while the journal prepared its next segment.
		if (!lifecycle.isStopped) await replica.connect();
		if (lifecycle.isStopped) throw await lifecycle.failure;
		return replica;
	} catch (error) {
		lifecycle.fail(error);
		// Ignore cleanup errors, because the original error explains the failure.
		for (const cleanup of cleanups) await cleanup().catch(() => {});
		throw error;
	}
}

/** Returns a channel that is resolved lazily, because a state machine is opened before its replica exists. */
const deferredChannel = <Transfer>(channel: () => TransferChannel<Transfer>): TransferChannel<Transfer> => ({
	send: (to, message) => channel().send(to, message),
	pageBytes: (to, offset) => channel().pageBytes(to, offset),
	sendPage: (to, message, page) => channel().sendPage(to, message, page),
	leader: () => channel().leader(),
	onProgress: () => channel().onProgress(),
	onComplete: () => channel().onComplete(),
	onMismatch: peer => channel().onMismatch(peer),
});
