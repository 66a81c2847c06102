import {majorityOf} from '../../../consensus/index.ts';
import type {MonitoredReplica} from './monitor-store.ts';

/** Returns the quorum size of the latest voters, since replicas may be joining or leaving. */
export function neededVoters(replicas: readonly Pick<MonitoredReplica, 'status'>[]): number {
	const statuses = replicas.flatMap(({status}) => status ?? []);
	const newest = Math.max(...statuses.map(({appliedSlot}) => appliedSlot));
	const voters = statuses.find(({appliedSlot}) => appliedSlot === newest)?.voters ?? [];
	return majorityOf(voters.length || replicas.length);
}
