import type {ChatPeerMessage} from '../../../source/chat/model/protocol/messages.ts';
import {chatCodecs} from '../../../source/chat/model/protocol/peer-codec.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {createPacketCodec} from '../../../source/replication/index.ts';
import type {Links} from '../../../source/simulation/simulated-network.ts';
import type {ClusterTrace} from './cluster-trace.ts';
import type {PacketNetwork} from './packet-network.ts';
import type {SimulatedReplica} from './simulated-replica.ts';

export const hostOf = (id: ReplicaId): string => `r${id}`;
const idOf = (host: string): ReplicaId => Number(host.slice(1));

const codec = createPacketCodec(chatCodecs);

/** The diagram leaves out heartbeats, which would bury the rest, and messages that are not part of Paxos. */
const drawnTypes = [
	'prepare',
	'promise',
	'accept',
	'accepted',
	'request',
	'logRequest',
	'logEntries',
] as const;
const isDrawn = (
	message: ChatPeerMessage,
): message is Extract<ChatPeerMessage, {type: (typeof drawnTypes)[number]}> =>
	drawnTypes.some(type => type === message.type);

/**
 * Routes the connections between replicas through the packets that the page draws. `replicaOf` returns the
 * current run of a replica, or undefined while it is down.
 */
export const createPeerLinks = (
	network: PacketNetwork,
	trace: ClusterTrace,
	replicaOf: (id: ReplicaId) => SimulatedReplica | undefined,
): Links => ({
	transmit: (from, to, _bytes, arrive) => network.signal(idOf(from), idOf(to), arrive),
	carry(fromHost, toHost, packet, arrive) {
		const [from, to] = [idOf(fromHost), idOf(toHost)];
		const [sender, receiver] = [replicaOf(from), replicaOf(to)];
		const messages = codec.decode(JSON.parse(packet))!;
		const drawn = messages.filter(isDrawn);
		const arrow = drawn.length > 0 ? trace.onSent(from, to, drawn) : undefined;
		const deliver = () => {
			if (arrow) trace.onArrived(arrow, drawn);
			if (replicaOf(from) === sender && replicaOf(to) === receiver) arrive(packet);
			// TCP would drop the packet, but the user may hold a leader's proposal to see it arrive after the
			// leader is killed.
			else replicaOf(to)?.receiveLate(from, messages);
		};
		network.send(from, to, deliver, arrow);
	},
});
