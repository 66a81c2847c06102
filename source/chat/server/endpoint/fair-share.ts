import type {Members} from '../../model/state/members.ts';
import type {Principal} from './admission.ts';

export type Standings = Pick<Members, 'isMember' | 'isRegular'>;

const regularsPrefix = 'regulars of ';

/**
 * Returns the path under which a principal is charged for the connection quota, fair queueing and the write
 * budget. The first element names the share; the rest subdivide it fairly, down to a person's devices, so
 * that a stolen one cannot crowd out the others.
 *
 * Only members and holders of the cluster secret have a share of their own. Any other identity is free to
 * create, so it counts against its network. Each network has two shares, so that a flood of new identities
 * cannot lock out established users: one for regulars and people behind a gateway, and one for newcomers.
 */
export function shareOf(
	{device, isBehindGateway, isTrusted, person}: Principal,
	{networks}: {readonly networks: readonly string[]},
	members: Standings,
): readonly string[] {
	if (isTrusted || members.isMember(person)) return [person, device];
	if (!isBehindGateway && !members.isRegular(person)) return networks;
	const [network, ...subnets] = networks;
	return [`${regularsPrefix}${network}`, ...subnets, person, device];
}

/** Whether a share belongs to a network rather than a person. Person ids contain no dots or colons. */
export const isNetwork = (share: string): boolean => /[.:]/.test(share);

/** Whether a share is a network's newcomer share, which has the lowest priority. */
export const isNewcomerShare = (share: string): boolean =>
	isNetwork(share) && !share.startsWith(regularsPrefix);
