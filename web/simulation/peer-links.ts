import type {ChatPeerMessage} from '../../source/chat/protocol/messages.ts';
import {chatCodecs} from '../../source/chat/protocol/peer-codec.ts';
import {isNoOp} from '../../source/chat/server/monitoring/slot-summary.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import {createPacketCodec} from '../../source/replication/index.ts';
import type {Links} from '../../source/simulation/simulated-network.ts';
import type {PacketNetwork} from './packet-network.ts';
import type {SimulatedReplica} from './simulated-replica.ts';

export const hostOf = (id: ReplicaId): string => `r${id}`;
const idOf = (host: string): ReplicaId => Number(host.slice(1));

const codec = createPacketCodec(chatCodecs);

/**
 * Routes the connections between replicas through the packets that the page draws. `replicaOf` returns the
 * current run of a replica, or undefined while it is down.
 */
export const createPeerLinks = (
	network: PacketNetwork,
	replicaOf: (id: ReplicaId) => SimulatedReplica | undefined,
): Links => ({
	transmit: (from, to, _bytes, arrive) => network.signal(idOf(from), idOf(to), arrive),
	carry(fromHost, toHost, packet, arrive) {
		const [from, to] = [idOf(fromHost), idOf(toHost)];
		const [sender, receiver] = [replicaOf(from), replicaOf(to)];
		const messages = codec.decode(JSON.parse(packet))!;
		// The comparison of log hashes is no part of Paxos, so it is not drawn.
		const labels = messages.filter(({type}) => type !== 'logHash').map(labelOf);
		network.send(from, to, labels, () => {
			if (replicaOf(from) === sender && replicaOf(to) === receiver) arrive(packet);
			// TCP would drop it, but the user may hold a leader's proposal to see it arrive after the leader's death.
			else replicaOf(to)?.receiveLate(from, messages);
		});
	},
});

/** The type of a message, and the slots that it is about. */
function labelOf(message: ChatPeerMessage): string {
	if (message.type === 'accept' && isNoOp(message.value)) return `accept ${message.slot} no-op`;
	if (message.type !== 'promise') return 'slot' in message ? `${message.type} ${message.slot}` : message.type;
	const slots = message.accepted.map(({slot}) => slot);
	const lasts = slots.filter(slot => !slots.includes(slot + 1));
	const firsts = slots.filter(slot => !slots.includes(slot - 1));
	const ranges = firsts.map((first, at) => (first === lasts[at] ? first : `${first}–${lasts[at]}`));
	return `promise ${ranges.join(', ') || '(no slot)'}`;
}
