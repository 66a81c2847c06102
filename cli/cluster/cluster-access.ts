import {existsSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';
import {Client} from '../../source/chat/client/client.ts';
import type {Credentials} from '../../source/chat/client/credentials.ts';
import {Monitor} from '../../source/chat/client/monitor.ts';
import type {ClusterConfig} from '../../source/chat/cluster.ts';
import {secretPath} from '../../source/chat/directory/cluster-secret.ts';
import type {MemberChange} from '../../source/chat/state/types.ts';
import {UserError} from '../../source/common/errors.ts';
import type {Flags} from '../arguments/flags.ts';
import {adviseWhenOffline, clusterError, timeoutMsOf} from './cluster-flags.ts';
import {credentialsOf} from './credentials.ts';

/** Watches the replicas for as long as `use` runs. */
export async function withMonitor<Result>(
	cluster: ClusterConfig,
	flags: Flags,
	use: (monitor: Monitor) => Promise<Result>,
): Promise<Result> {
	const monitor = new Monitor({cluster, credentials: await credentialsOf(cluster, flags)});
	return use(monitor).finally(() => monitor.close());
}

/** Throws a UserError if the replicas run, but refuse this user. */
export function requireAccess({cluster, refusal}: Monitor, flags: Flags): void {
	if (!refusal) return;
	// A closed chat treats the holder of another secret as a stranger.
	const isOtherSecret = refusal.isOtherSecret || (!cluster.invitation && existsSync(secretPath(flags)));
	const advice = `${secretPath(flags)} is the secret of another cluster; name their directory with --data`;
	throw new UserError(
		`the replicas are running, but ${isOtherSecret ? advice : `refuse you: ${refusal.reason}`}`,
	);
}

/** Throws a UserError if all replicas are down, or refuse this user. */
export function requireAnswer(monitor: Monitor, flags: Flags): void {
	const {store, cluster} = monitor;
	requireAccess(monitor, flags);
	if (store.getSnapshot().replicas.every(({state}) => state === 'down'))
		throw clusterError('no replica can be reached', false, cluster, flags);
}

/** Rejects with a UserError that begins with `problem` if a request takes longer than --timeout. */
type InTime = <Answer>(request: Promise<Answer>, problem?: string) => Promise<Answer>;

/** Has a client for as long as `use` runs. */
export async function withClient<Result>(
	cluster: ClusterConfig,
	credentials: Credentials,
	flags: Flags,
	use: (client: Client, inTime: InTime) => Promise<Result>,
): Promise<Result> {
	const client = new Client({
		cluster,
		credentials,
		...(flags.via !== undefined && {via: flags.via}),
		onConnectionStatus: adviseWhenOffline(cluster, flags),
	});
	const timeoutMs = timeoutMsOf(flags);
	const inTime: InTime = (request, problem = 'nothing was decided') =>
		new Promise((resolve, reject) => {
			const timer = setTimeout(() => {
				const {description} = client.store.getSnapshot().connection;
				const text = `${problem} within ${timeoutMs / 1000} s (${description})`;
				reject(clusterError(text, client.wasReached, cluster, flags));
			}, timeoutMs);
			void request.then(resolve, reject).finally(() => clearTimeout(timer));
		});
	return use(client, inTime).finally(() => client.close());
}

/** Rejects with a UserError if the change is refused. */
export async function changeMembers(
	cluster: ClusterConfig,
	flags: Flags,
	nick: string,
	change: MemberChange,
): Promise<void> {
	const failure = await withClient(cluster, await credentialsOf(cluster, flags), flags, (client, inTime) =>
		inTime(client.changeMembers(change, nick)),
	);
	if (failure !== undefined) throw new UserError(failure.reason);
}

/**
 * Asks `findObstacle` at intervals what is still in the way. Resolves with undefined when nothing is, or with the obstacle after
 * --timeout. With `report`, each new obstacle is progress: it is reported, and the time begins again.
 */
export async function waitOut(
	flags: Flags,
	findObstacle: () => string | undefined | Promise<string | undefined>,
	{report, intervalMs = 50}: {readonly report?: (line: string) => void; readonly intervalMs?: number} = {},
): Promise<string | undefined> {
	let since = performance.now();
	for (let last: string | undefined; ; await sleep(intervalMs)) {
		const obstacle = await findObstacle();
		if (obstacle === undefined) return undefined;
		if (report && obstacle !== last) {
			report(obstacle);
			since = performance.now();
		}

		last = obstacle;
		if (performance.now() - since > timeoutMsOf(flags)) return obstacle;
	}
}
