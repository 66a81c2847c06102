import {releasedError, releaseMarkerPath} from '../disk/release-marker.ts';
import {openJournal} from '../journal/open-journal.ts';
import type {MachineContext, StateMachine, TransferChannel} from '../state-machine.ts';
import type {Tagged} from '../wire/messages.ts';
import {Lifecycle} from './lifecycle.ts';
import type {ReplicaSetup} from './replica-setup.ts';
import {RunningReplica} from './running-replica.ts';

/**
 * Starts a replica: recovers the journal, lets `openMachine` recover the checkpoint at which it starts,
 * applies the decisions since then, and listens for peers. The replica begins to take part on the next turn
 * of the event loop, so observers that are added as soon as the promise resolves miss nothing.
 *
 * Rejects, after closing and unlocking everything, if the storage is damaged or released, or if listening
 * fails.
 */
export async function startReplica<
	Command,
	Transfer extends Tagged,
	Machine extends StateMachine<Command, Transfer>,
>(
	setup: ReplicaSetup<Command, Transfer>,
	openMachine: (context: MachineContext<Transfer>) => Promise<Machine>,
): Promise<RunningReplica<Command, Transfer, Machine>> {
	const {directory, environment, log, protocol, settings} = setup;
	const lifecycle = new Lifecycle();
	const {fail, guard} = lifecycle;
	directory.lost.catch(fail);
	let cleanups: Array<() => Promise<void>> = [directory.unlock];
	try {
		if (await environment.disk.exists(releaseMarkerPath(directory.path)))
			throw releasedError(setup.identity.id);
		const {journal, lengths, start, entries} = await openJournal({
			host: environment,
			directory: directory.path,
			values: protocol.values,
			segmentBytes: settings.segmentBytes,
			onError: fail,
			log,
		});
		cleanups.unshift(() => journal.close());
		const transfers = deferredChannel(() => replica.transfers);
		const machine = await openMachine({start, run: journal.run, transfers, guard, fail});
		cleanups.unshift(() => machine.close());
		const replica: RunningReplica<Command, Transfer, Machine> = new RunningReplica(setup, {
			lifecycle,
			journal,
			lengths,
			entries,
			machine,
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
