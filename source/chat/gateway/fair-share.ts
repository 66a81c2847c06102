import type {Members} from '../state/members.ts';
import type {Visitor} from './admission.ts';
import type {ClientConnection} from './client-connection.ts';

export type Standings = Pick<Members, 'isMember' | 'isRegular'>;

const regularsPrefix = 'regulars of ';

/**
 * Returns the path under which a visitor is counted for connection places, turns and the write budget. Its
 * first name is the share; the others divide that share fairly.
 *
 * Only members and holders of the cluster secret have a share of their own. Any other identity is free to
 * create, so it counts against its network. A network has two shares, so that a flood of new identities does
 * not lock out those who already chat there: one for regulars and people behind a gateway, one for newcomers.
 */
export function shareOf(
	{isBehindGateway, isTrusted, person}: Visitor,
	{networks}: Pick<ClientConnection, 'networks'>,
	members: Standings,
): readonly string[] {
	if (isTrusted || members.isMember(person)) return [person];
	if (!isBehindGateway && !members.isRegular(person)) return networks;
	const [network, ...subnets] = networks;
	return [`${regularsPrefix}${network}`, ...subnets, person];
}

/** Whether a share belongs to a network. The id of a person has no dot or colon: see `personIdOf`. */
export const isNetwork = (share: string): boolean => /[.:]/.test(share);

/** Whether a share is that of the newcomers of a network, who are served last. */
export const isOfNewcomers = (share: string): boolean =>
	isNetwork(share) && !share.startsWith(regularsPrefix);
