import {programName} from '../../source/program/program-name.ts';
import type {Flags} from '../arguments/flags.ts';
import {loadContext} from '../cluster/context.ts';
import {credentialsOf} from '../cluster/credentials.ts';
import {followCluster} from '../cluster/follow-cluster.ts';
import {createRecording} from '../cluster/recording-file.ts';
import {log} from '../output.ts';

/** `paxos-chat record FILE`: records the cluster for playback in the playground, until Ctrl+C. */
export async function record([path = '']: readonly string[], flags: Flags): Promise<number> {
	const context = await loadContext(flags);
	const credentials = await credentialsOf(context);
	const file = createRecording(path);
	const {recorder, ended} = followCluster(context, credentials, file.append);
	log(`recording until Ctrl+C; to play ${path}: ${programName} playground, then "Recordings"`);
	return Promise.race([ended, file.synced.then(() => ended)]).finally(() => {
		recorder.close();
		return file.end();
	});
}
