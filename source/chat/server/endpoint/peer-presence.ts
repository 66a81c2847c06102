import type {ReplicaId} from '../../../consensus/index.ts';
import {ChangeReceiver} from '../../model/protocol/changes.ts';
import {decodePeerPeople} from '../../model/protocol/client-codec.ts';
import type {PeerPeople} from '../../model/protocol/events.ts';
import {ChangeSender, type Receiver} from './change-sender.ts';

/** Sends an event to another replica, or by default to all. They handle it in their endpoint's `peerEvents`. */
export type SendToPeers = (event: string, data: unknown, to?: ReplicaId) => void;

/** Carries the presence lists between this replica and its peers: whole once per connection, and then as changes. */
export class PeerPresence {
	readonly #sender: ChangeSender<'people', PeerPeople, ReplicaId>;
	/** The latest connection on which each peer receives. */
	readonly #receivers = new Map<ReplicaId, Receiver<ReplicaId>>();
	readonly #received = new Map<ReplicaId, ChangeReceiver>();
	#own: PeerPeople = {connected: [], lost: []};
	#ownText = JSON.stringify(this.#own);

	constructor(sendToPeers: SendToPeers) {
		this.#sender = new ChangeSender('people', {
			publish(peers, event, data) {
				for (const peer of peers) sendToPeers(event, data, peer);
			},
		});
	}

	/** Returns the list with which a peer's new connection must be greeted. */
	greeting(peer: ReplicaId, version: number): PeerPeople {
		const receiver = {version, socket: {id: peer}};
		this.#receivers.set(peer, receiver);
		this.#sender.setSent(receiver, this.#own);
		return this.#own;
	}

	/** Sends this replica's list if it has changed. */
	send(own: PeerPeople): void {
		const text = JSON.stringify(own);
		if (text === this.#ownText) return;
		this.#own = own;
		this.#ownText = text;
		this.#sender.send([...this.#receivers.values()], own);
	}

	/** Returns the peer's new list, or undefined if the event is malformed. */
	receive(peer: ReplicaId, event: 'people' | 'peopleChanges', data: unknown): PeerPeople | undefined {
		const changes = this.#received.get(peer) ?? new ChangeReceiver();
		this.#received.set(peer, changes);
		return decodePeerPeople(changes.receive(event, data)[1]);
	}

	/** Forgets what a peer has sent. The connection in the other direction may still be open. */
	lose(peer: ReplicaId): void {
		this.#received.delete(peer);
	}
}
