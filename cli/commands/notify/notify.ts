import {accessSync, constants} from 'node:fs';
import {hostname} from 'node:os';
import {delimiter, join, resolve} from 'node:path';
import * as v from 'valibot';
import {Client} from '../../../source/chat/client/client.ts';
import {readMatching} from '../../../source/chat/client/reading/log-reads.ts';
import type {ConnectionStatus} from '../../../source/chat/client/store/client-store.ts';
import {systemClock} from '../../../source/chat/client/system-clock.ts';
import {shortHash} from '../../../source/chat/device/chat-folder.ts';
import {personDirectory} from '../../../source/chat/device/typed-texts.ts';
import type {Credentials} from '../../../source/chat/model/people/credentials.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import {UsageError, UserError} from '../../../source/common/errors.ts';
import {lockDirectory} from '../../../source/common/files/directory-lock.ts';
import {createUserDirectory} from '../../../source/common/files/user-file.ts';
import {attempt} from '../../../source/common/system-errors.ts';
import type {Clock} from '../../../source/replication/index.ts';
import {connectionTextFor} from '../../../source/screen/cluster-view.ts';
import {type Notification, NotificationQueue} from '../../../source/screen/notification-queue.ts';
import type {Flags} from '../../arguments/flags.ts';
import {type Context, clientOptionsOf, loadContext, withoutDefaultTimeout} from '../../cluster/context.ts';
import {selectPerson} from '../../cluster/select-person.ts';
import {ConnectionLog} from '../../line-mode/connection-log.ts';
import {log} from '../../output.ts';
import {StateFile} from '../../saved/state-file.ts';
import {runAsService, untilShutdown} from '../../shutdown.ts';
import {runNotifier} from '../../tui/notifier.ts';
import {OutageCalls} from './outage-calls.ts';
import {ringingOn} from './ringing.ts';

const positions = v.array(v.number());
/** A `QueuePosition`, with its cluster, and with the time of the last message. */
const schema = v.object({
	cluster: v.string(),
	at: v.number(),
	position: v.number(),
	pending: positions,
	rung: positions,
});
type Saved = v.InferOutput<typeof schema>;

/**
 * `paxos-chat notify PROGRAM [ARGUMENT…]`: calls a program for each message that would ring in this device's
 * window, and about long outages, which `clock` measures.
 */
export async function notifyOfMessages(
	command: readonly string[],
	flags: Flags,
	clock: Clock = systemClock,
): Promise<number> {
	const program = command[0]!;
	const folders = program.includes('/') ? ['.'] : (process.env.PATH ?? '').split(delimiter);
	if (!folders.some(folder => attempt(() => accessSync(resolve(folder, program), constants.X_OK) ?? true)))
		throw new UsageError(`${program} was not found, or cannot be run; give its arguments as separate words`);
	const context = await loadContext(withoutDefaultTimeout(flags), {isUnattended: true});
	runAsService(log);
	let client: Client | undefined;
	// This starts first, because even finding the person may have to wait for the end of an outage.
	const outages = new OutageCalls({
		clock,
		chat: context.name,
		machine: hostname(),
		isWorking: () => client?.store.connection.state === 'online',
		call: notification => call(command, notification),
	});
	const following = followForever(context, command, next => (client = next));
	return Promise.race([following, untilShutdown()]).finally(() => outages.close());
}

async function call(command: readonly string[], notification: Notification): Promise<boolean> {
	const failure = await runNotifier(command, notification, 'inherit');
	if (failure) log(`${command[0]} ${failure}; it will be called again`);
	return failure === undefined;
}

async function followForever(
	context: Context,
	command: readonly string[],
	onClient: Setup['onClient'],
): Promise<never> {
	const credentials = await selectPerson(context);
	const directory = personDirectory(context, credentials.identity);
	const own = join(directory, `notify-${shortHash(command.join('\0'))}`);
	createUserDirectory(own);
	if (!(await lockDirectory(own))) throw new UserError('the same command is already running on this device');
	const file = new StateFile<Saved>(join(own, 'position.json'), {whole: schema, salvaged: schema});
	void file.problem.then(log);
	for (;;) await follow({context, credentials, directory, file, command, onClient});
}

type Setup = {
	readonly context: Context;
	readonly credentials: Credentials;
	readonly directory: string;
	readonly file: StateFile<Saved>;
	readonly command: readonly string[];
	/** Called with the client on whose connection the messages depend from now on. */
	readonly onClient: (client: Client) => void;
};

/** Follows one cluster. Resolves when a restore has replaced it, and rejects if the user has lost access. */
async function follow({context, credentials, directory, file, command, onClient}: Setup): Promise<void> {
	const ended = Promise.withResolvers<void>();
	const connectionLog = new ConnectionLog(context, true, undefined, connectionText);
	const options = {
		...clientOptionsOf(context),
		credentials,
		onDenied: ({code, message}: {code: string; message: string}) =>
			code === 'otherCluster' ? ended.resolve() : ended.reject(new UserError(message)),
	};
	const asking = new Client({...options, onConnectionStatus: status => connectionLog.onStatus(status)});
	const clients = [asking];
	onClient(asking);
	let isOver = false;
	const start = async () => {
		// Once this is answered, the user's names and read marks are there as well.
		await asking.untilProfile();
		await asking.store.read({after: 0, by: -1, limit: 1}, {outlastsOutages: true});
		const [cluster, end] = [asking.clusterId!, asking.store.lastPosition];
		const saved = file.read() ?? {cluster, at: Date.now(), position: end, pending: [], rung: []};
		// After a restore, a position may be another message's, so only the time tells what is new.
		const position =
			saved.cluster === cluster
				? saved.position
				: Math.min(saved.position, await lastPositionAt(asking, saved.at));
		const isKept = (each: number) => each <= position;
		const progress = {position, pending: saved.pending.filter(isKept), rung: saved.rung.filter(isKept)};
		let {at} = saved;
		const queue = new NotificationQueue(
			{
				schedule: (run, ms) => systemClock.schedule(() => isOver || run(), ms),
				select: ringingOn(asking, directory),
				call: notification => call(command, notification),
				save: next => isOver || file.write({...next, cluster, at}),
			},
			progress,
		);
		queue.add([], 0);
		let missedThrough = end;
		const listening: Client = new Client({
			...options,
			withAmendments: true,
			subscribeFrom: {
				after: progress.pending.reduce((least, each) => Math.min(least, each - 1), progress.position),
				cluster,
			},
			onConnectionStatus({state}) {
				if (state === 'connecting' || state === 'offline') missedThrough = Infinity;
				else if (missedThrough === Infinity) missedThrough = listening.store.lastPosition;
			},
			onRedacted: redactions => queue.redact(redactions.map(([redacted]) => redacted)),
			onMessages(messages: readonly ChatMessage[]) {
				at = Math.max(at, messages.at(-1)!.at);
				queue.add(messages, missedThrough);
			},
		});
		clients.push(listening);
		onClient(listening);
		listening.store.subscribe(() => listening.store.receivedPosition >= missedThrough && queue.endMissed());
		log(`calling ${command[0]} for the messages after #${progress.position} in ${context.name}`);
		return ended.promise;
	};
	await Promise.race([ended.promise, start()]).finally(() => {
		isOver = true;
		connectionLog.close();
		for (const client of clients) client.close();
	});
}

/** Describes a connection as to a member, but for a program that sends nothing. */
const connectionText = (status: ConnectionStatus): string =>
	status.state === 'online' || status.isDenied || status.hasOtherCertificate
		? connectionTextFor(status, true)
		: 'the chat is unavailable; new messages are announced once it is back';

async function lastPositionAt({store: {read, lastPosition}}: Client, at: number): Promise<number> {
	const [next] = await readMatching(read, {
		after: 0,
		before: lastPosition + 1,
		by: 1,
		limit: 1,
		since: at + 1,
	});
	return next ? next.position - 1 : lastPosition;
}
