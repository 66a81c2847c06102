import {joinWithAnd} from '../../../common/text/join-with-and.ts';
import {type ReplicaId, viewName} from '../../../consensus/index.ts';
import type {Outage, Warning} from './diagnosis.ts';
import {describeFounding, describeFullDisks, describeSlowSync} from './event-text.ts';
import type {SlowDisk} from './events.ts';

/** The short heading of each outage, which screens may emphasize. */
export const outageLabels = {
	founding: 'founding',
	tooFewRunning: 'no quorum',
	tooFewVoting: 'no quorum',
	cutOff: 'no quorum',
	noQuorum: 'no quorum',
	slowDisk: 'slow disk',
	fullDisk: 'no space',
	hole: 'waiting',
	electing: 'electing',
} as const satisfies Record<Outage['code'], string>;

/** Describes an outage in one line that starts with its label, such as `waiting: slot 12 is a hole`. */
export const describeOutage = (outage: Outage): string =>
	`${outageLabels[outage.code]}: ${explainOutage(outage)}`;

/** Describes an outage without its label. */
export function explainOutage(outage: Outage): string {
	switch (outage.code) {
		case 'founding':
			return outage.replicasToStart > 0
				? describeFounding(outage.replicasToStart, outage.f)
				: 'the replicas of the new cluster are about to get their votes';
		case 'tooFewRunning':
			return `${subject(outage.replicas, 'is', 'are')} not running, ${remainder(outage)}`;
		case 'tooFewVoting': {
			const absent =
				outage.absent.length > 0 ? `, and ${subject(outage.absent, 'does', 'do')} not answer` : '';
			return `${subject(outage.replicas, 'has', 'have')} no vote${absent}, ${remainder(outage)}`;
		}
		case 'noQuorum':
			return `${subject(outage.replicas, 'does', 'do')} not answer, ${remainder(outage)}`;
		case 'cutOff':
			return `${subject(outage.replicas, 'is', 'are')} running, but cut off from the other replicas`;
		case 'slowDisk':
			return describeSlowDisks(outage.disks);
		case 'fullDisk':
			return describeFullDisks(outage.replicas, outage.f);
		case 'hole':
			return `slot ${outage.slot} is a hole`;
		case 'electing':
			return `view ${viewName(Math.max(0, outage.view))} ${outage.isLeaderLost ? 'has no working leader' : 'has no leader yet'}`;
	}
}

/** Describes a warning as a clause, such as `r2 is down`. */
export function describeWarning(warning: Warning): string {
	switch (warning.code) {
		case 'slowDisk':
			return describeSlowDisks(warning.disks);
		case 'catchingUp':
			return `r${warning.replica} is catching up`;
		case 'down':
			return `r${warning.replica} is down`;
		case 'noVote':
			return `r${warning.replica} has no vote`;
		case 'cutOff':
			return `r${warning.replica} is cut off from the other replicas`;
		case 'leaderless':
			return `r${warning.replica} knows no leader`;
		case 'messageLoss':
			return `r${warning.replica} is dropping messages`;
		case 'lowDisk':
			return `the disk of r${warning.replica} is nearly full`;
	}
}

/** Names the slow disks, and the longest of their syncs. */
function describeSlowDisks(disks: readonly SlowDisk[]): string {
	const slowest = disks.reduce((one, other) => (other.ms > one.ms ? other : one));
	const names = namesOf(disks.map(({replica}) => replica));
	return disks.length === 1
		? `the disk of ${names} ${describeSlowSync(slowest)}`
		: `the disks of ${names} are slow, and one ${describeSlowSync(slowest)}`;
}

const namesOf = (replicas: readonly ReplicaId[]): string => joinWithAnd(replicas.map(id => `r${id}`));

const subject = (replicas: readonly ReplicaId[], singular: string, plural: string): string =>
	`${namesOf(replicas)} ${replicas.length === 1 ? singular : plural}`;

const remainder = ({available, voters, needed}: Extract<Outage, {readonly needed: number}>): string =>
	`which leaves ${available} of ${voters} voters (${needed} needed)`;
