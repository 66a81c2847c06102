import {nextVoters} from '../chat/server/voter-changes.ts';
import type {Configuration, Replica} from '../consensus/index.ts';
import type {HeardReplicas} from '../replication/replica/heartbeats.ts';
import type {Member, Request} from './requests.ts';

/**
 * The next voters, if the members that answer and have nearly the whole log get a vote. Undefined if nothing is to change. Only the
 * leader can tell.
 *
 * There is always an odd number of them, because one more would have to answer, and no more could fail. Who is no member any more
 * keeps its vote until the others can do without.
 */
export function nextVotersOf(
	all: readonly Member[],
	replica: Replica<Request>,
	heard: HeardReplicas,
): Configuration | undefined {
	const {voters} = replica.voters.configuration;
	const members = all.filter(({isLeaving}) => !isLeaving);
	const isVoter = ({storageId}: Pick<Member, 'storageId'>) =>
		voters.some(voter => voter.storageId === storageId);
	const kept = members.filter(isVoter);
	const ready = members
		.filter(member => !isVoter(member) && typeof nextVoters([member.id], replica, heard) === 'object')
		.map(({id}) => id);
	if ((kept.length + ready.length) % 2 === 0) ready.pop();
	if ((kept.length + ready.length) % 2 === 0) return undefined;
	const leaving = voters.filter(({id}) => !members.some(member => member.id === id)).map(({id}) => id);
	const next = nextVoters(ready, replica, heard, leaving);
	return typeof next === 'object' ? next : undefined;
}
