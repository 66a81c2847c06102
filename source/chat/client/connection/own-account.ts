/**
 * Any account can listen on a loopback port, so a client does not talk to a replica that it knows only by its
 * port.
 */

import {isLoopback} from '../../../common/sockets/local-address.ts';
import type {ClusterConfig} from '../../model/configuration/cluster.ts';
import type {Credentials} from '../../model/people/credentials.ts';
import type {ConnectionFailure} from './connection-failure.ts';

/** Whether a replica must prove that this account runs it, because the user has nothing else to go by. */
export const needsOwnAccount = (
	{open, invitation, replicas}: Pick<ClusterConfig, 'open' | 'invitation' | 'replicas'>,
	credentials: Pick<Credentials, 'invitation' | 'secret'> = {},
): boolean =>
	!(open || invitation || credentials.invitation || credentials.secret) &&
	replicas.every(({host, certificate}) => isLoopback(host) && certificate === undefined);

/** Returns the failure for the replica at `port`, which has not proved that this account runs it. */
export function unprovenAccount(port: number): ConnectionFailure {
	// Rounding gives the same advice for all replicas of a chat.
	const first = port < 65_000 ? port - (port % 100) + 100 : 7200;
	const replicas = [0, 1, 2].map(id => ({id, host: '127.0.0.1', port: first + id}));
	return {
		kind: 'otherAccount',
		reason: `these ports lead to a chat that this account does not run on them: for a chat of your own, choose other ports, for example by saving this as cluster.json: ${JSON.stringify({f: 1, replicas})}`,
	};
}
