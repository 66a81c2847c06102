import {Client} from '../../../source/chat/client/client.ts';
import {ReplicaConnection} from '../../../source/chat/client/connection.ts';
import {helloOf} from '../../../source/chat/client/credentials.ts';
import {clusterSecret} from '../founding.ts';
import {InvariantViolation} from '../invariant-checker.ts';
import type {Simulation} from '../simulation.ts';
import {chooseReplica} from './terminal.ts';
import {demand, type Transcript} from './transcript.ts';

const address = '192.0.2.1';
/** How long a monitor stays connected, in time units. */
const monitorUnits = 200;

/** Requires that a new key cannot take somebody else's nick, with an invitation that is not valid for it. */
export async function intrude(simulation: Simulation, nick: string, invitation?: string): Promise<void> {
	const host = simulation.clientNetwork.addHost(address);
	const client = new Client({
		cluster: simulation.cluster,
		environment: host.environment,
		credentials: {identity: host.newIdentity(), invitation},
		via: chooseReplica(simulation),
	});
	const failure = await client.session(nick).open();
	client.close();
	demand(failure, 'privacy', () => `a stranger has taken the nick ${nick}`);
}

/** Monitors a replica for a while. Even with the cluster secret, that must reveal no private text. */
export function monitor(simulation: Simulation, transcript: Transcript): void {
	const {clientNetwork, cluster, eventQueue, random} = simulation;
	const host = clientNetwork.addHost(address);
	const credentials = {identity: host.newIdentity(), ...(random.chance(0.5) && {secret: clusterSecret})};
	host.onReceived = (event, data) => {
		if (event === 'status') simulation.cover('a monitor received a status');
		for (const {entry, number} of transcript.quotedIn(JSON.stringify(data)))
			if (typeof entry?.audience !== 'string')
				simulation.fail(new InvariantViolation('privacy', `a monitor was sent <${number}>`));
	};
	const connection = new ReplicaConnection({
		environment: host.environment,
		address: random.pick(cluster.replicas),
		connectTimeoutMs: 1000,
		hello: challenge => helloOf('monitor', credentials, challenge, undefined),
		onWelcome() {},
		onServerEvent() {},
		onClosed() {},
	});
	eventQueue.schedule(monitorUnits, () => connection.close());
}
