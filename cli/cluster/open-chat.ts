import {connectTimeoutAfter, ReplicaConnection} from '../../source/chat/client/connection/connection.ts';
import {admitsGuests, type ReplicaAddress} from '../../source/chat/model/configuration/cluster.ts';
import {type Credentials, helloOf} from '../../source/chat/model/people/credentials.ts';
import {log} from '../output.ts';
import type {Context} from './context.ts';

/** Warns if any of the replicas admits guests, although the configuration closes the chat. */
export async function warnIfStillOpen(
	replicas: readonly ReplicaAddress[],
	credentials: Credentials,
	{cluster, flags}: Context,
): Promise<void> {
	// The configuration of a joined chat does not say whether that is open.
	if (admitsGuests(cluster) || cluster.invitation) return;
	if (!(await Promise.all(replicas.map(address => isOpen(address, credentials)))).includes(true)) return;
	log(
		`warning: ${flags.config} closes the chat, but a running replica still admits guests: set "open": false in the cluster.json of every machine, and restart all replicas`,
	);
}

/** Resolves with whether a replica says that it admits guests, or with false if it does not answer. */
function isOpen(address: ReplicaAddress, credentials: Credentials): Promise<boolean> {
	return new Promise(resolve => {
		const connection: ReplicaConnection = new ReplicaConnection({
			address,
			connectTimeoutMs: connectTimeoutAfter(1),
			lookupTimeoutMs: connectTimeoutAfter(1),
			secret: credentials.secret,
			hello: challenge => helloOf('client', credentials, challenge, address.certificate),
			onWelcome({profile}) {
				connection.close();
				resolve(profile?.isChatOpen === true);
			},
			onServerEvent: () => {},
			onClosed: () => resolve(false),
		});
	});
}
