import {ClusterRecorder} from '../../source/chat/admin/monitor/recorder.ts';
import type {ClientOptions} from '../../source/chat/client/client-options.ts';
import type {Credentials} from '../../source/chat/model/people/credentials.ts';
import {log, serviceLog} from '../output.ts';
import {runAsService, untilShutdown} from '../shutdown.ts';
import {startAdvice} from './advice.ts';
import {findRunningClusters} from './cluster-probe.ts';
import {type Context, clientOptionsOf} from './context.ts';

/**
 * Starts recording a cluster. `ended` resolves with the exit code on shutdown, and rejects if the user is not
 * allowed to read the chat.
 */
export function followCluster(
	context: Context,
	credentials: Credentials,
	onLine: (line: string) => void,
	options?: Pick<ClientOptions, 'onMessages' | 'withAmendments'>,
): {readonly recorder: ClusterRecorder; readonly ended: Promise<number>} {
	const {promise: ended, resolve, reject} = Promise.withResolvers<number>();
	// The caller awaits `ended` later; avoid an unhandled rejection in the meantime.
	ended.catch(() => {});
	const recorder = new ClusterRecorder(
		{
			...clientOptionsOf(context),
			...options,
			credentials,
			onDenied: reject,
		},
		onLine,
	);
	void findRunningClusters(context.cluster).then(({size}) => {
		if (size === 0) log(`no replica is responding; ${startAdvice(context)}`);
	});
	runAsService(serviceLog);
	void untilShutdown().then(resolve);
	return {recorder, ended};
}
