import {majorityOf} from '../../consensus/index.ts';
import type {MonitoredReplica} from './monitor-store.ts';

/** How many votes decide. Some of the replicas may be about to come or to go. */
export function neededVoters(replicas: readonly Pick<MonitoredReplica, 'status'>[]): number {
	const statuses = replicas.flatMap(({status}) => status ?? []);
	const newest = Math.max(...statuses.map(({appliedSlot}) => appliedSlot));
	const voters = statuses.find(({appliedSlot}) => appliedSlot === newest)?.voters ?? [];
	return majorityOf(voters.length || replicas.length);
}
