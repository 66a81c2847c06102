import {Client} from '../../../source/chat/client/client.ts';
import {ReplicaConnection} from '../../../source/chat/client/connection/connection.ts';
import {helloOf} from '../../../source/chat/model/people/credentials.ts';
import {protocolVersion} from '../../../source/chat/model/protocol/events.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {InvariantViolation} from '../checkers/invariant-checker.ts';
import {clusterSecret} from '../founding.ts';
import type {Simulation} from '../simulation.ts';
import {chooseReplica} from './terminal.ts';
import {demand, type Transcript} from './transcript.ts';

const address = '192.0.2.1';
/** How long a monitor stays connected, in time units. */
const monitorUnits = 200;

/** Creates a client with a new key, on a computer of its own. */
export function connectStranger(simulation: Simulation, invitation?: string, from = address) {
	const host = simulation.clientNetwork.addHost(from);
	const client = new Client({
		withGuests: true,
		cluster: simulation.cluster,
		environment: host.environment,
		credentials: {identity: host.newIdentity(), invitation},
		via: chooseReplica(simulation),
	});
	return {client, host};
}

/** Requires that a new key cannot take somebody else's nick, with an invitation that is not valid for it. */
export async function intrude(simulation: Simulation, nick: string, invitation?: string): Promise<void> {
	const {client} = connectStranger(simulation, invitation);
	const failure = await client.session(nick).open();
	client.close();
	demand(failure, 'privacy', () => `a stranger has taken the nick ${nick}`);
}

/** Keeps more requests pending at a replica than its queue holds, until the run ends. All must be denied. */
export function flood(simulation: Simulation, id: ReplicaId, invitation: string): void {
	const {client, host} = connectStranger(simulation, invitation, '198.51.100.1');
	host.restrictTo([id]);
	host.onReceived = (event, data) => {
		if (event === 'results' && JSON.stringify(data).includes('too many requests are queued'))
			simulation.cover('a flood filled the queue of a replica');
	};
	const keepOpening = async () => {
		const session = client.session('gateway');
		for (;;) demand(await session.open(), 'privacy', () => 'a flood has taken the nick gateway');
	};
	for (let count = 0; count < 2 * simulation.cluster.queueRequests; count++)
		keepOpening().catch(error => simulation.fail(error));
}

/** Connects without a hello, and sends a few requests or none. The replica must serve none of them. */
export function skipHello(simulation: Simulation): void {
	const {clientNetwork, cluster, random} = simulation;
	const {environment} = clientNetwork.addHost(address);
	const channel = environment.dial(
		random.pick(cluster.replicas),
		{version: protocolVersion},
		{
			onProgress() {},
			onBytes() {},
			onClosed() {},
			onEvent(event) {
				if (event === 'challenge')
					for (let count = random.below(4); count > 0; count--)
						channel.send(random.pick(['subscribe', 'read']), {id: count, after: 0, by: 1, limit: 1});
				else if (event === 'refused') simulation.cover('a connection without a hello was refused');
				else
					simulation.fail(new InvariantViolation('privacy', `a stranger was sent ${event} without a hello`));
			},
		},
	);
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
