import type {ReplicaId} from '../../../consensus/index.ts';
import type {Clock} from '../../../replication/index.ts';
import {ChangeReceiver} from '../../model/protocol/changes.ts';
import {decodePeerPeople} from '../../model/protocol/client-codec.ts';
import type {PeerPeople, PeopleList, Presence} from '../../model/protocol/events.ts';
import type {Members} from '../../model/state/members.ts';
import {type Admission, mayMultiplex} from './admission.ts';
import {ChangeSender, type Receiver} from './change-sender.ts';
import type {ClientConnection} from './client-connection.ts';
import type {ClientNetwork} from './client-network.ts';
import type {EndpointLimits} from './limits.ts';
import {charactersOf, PresenceTable} from './presence-table.ts';
import type {WorkScheduler} from './work-scheduler.ts';

/**
 * Sends an event to another replica, or by default to all. They handle it in their endpoint's `peerEvents`.
 */
export type SendToPeers = (event: string, data: unknown, to?: ReplicaId) => void;

type PresenceExchangeOptions = {
	readonly sendToPeers: SendToPeers;
	/** Returns the replicated state, which records who owns each nick. */
	readonly chat: () => {readonly members: Members};
	readonly admission: Pick<Admission, 'writeDenial'>;
	readonly network: Pick<ClientNetwork, 'publish'>;
	readonly clock: Pick<Clock, 'now' | 'time'>;
	readonly scheduler: Pick<WorkScheduler, 'addBroadcast'>;
	readonly limits: Pick<EndpointLimits, 'connectionsPerTurn' | 'listCharactersPerMs'>;
	readonly subscribers: () => Iterable<ClientConnection>;
};

/** Maximum presence entries on a connection that is not a gateway: nine people, some with several nicks. */
const maxPresenceEntries = 20;

/** Sends this replica's presence list to its peers, and the cluster-wide presence list to its clients. */
export class PresenceExchange {
	readonly #options: PresenceExchangeOptions;
	readonly #table: PresenceTable;
	readonly #peerSender: ChangeSender<'people', PeerPeople, ReplicaId>;
	/** The latest connection on which each peer receives. */
	readonly #peers = new Map<ReplicaId, Receiver<ReplicaId>>();
	readonly #fromPeers = new Map<ReplicaId, ChangeReceiver>();
	#own: PeerPeople = {connected: [], lost: []};
	#ownText = JSON.stringify(this.#own);
	/** JSON of the last cluster-wide list, used to detect changes. */
	#allText = '';
	#all: PeopleList = {people: [], isComplete: false};
	readonly #sender: ChangeSender<'people'>;
	#pausedUntil = 0;

	constructor(options: PresenceExchangeOptions) {
		this.#options = options;
		this.#table = new PresenceTable(options.clock, () => options.chat().members, options.admission);
		const {limits, network, scheduler, sendToPeers} = options;
		this.#peerSender = new ChangeSender('people', {
			publish(peers, event, data) {
				for (const peer of peers) sendToPeers(event, data, peer);
			},
		});
		this.#sender = new ChangeSender('people', {
			publish(ids, event, data) {
				for (let start = 0; start < ids.length; start += limits.connectionsPerTurn) {
					const some = ids.slice(start, start + limits.connectionsPerTurn);
					scheduler.addBroadcast(() => network.publish(some, event, data));
				}
			},
		});
	}

	setClient(connection: ClientConnection, people: readonly Presence[]): void {
		const isGateway = mayMultiplex(connection.principal!, this.#options.chat().members);
		const own = isGateway ? people : people.slice(0, maxPresenceEntries);
		this.#table.setClient(connection, own);
		connection.presenceBytes = 2 * own.reduce((sum, each) => sum + charactersOf(each), 0);
	}

	loseClient(connection: ClientConnection): void {
		this.#table.loseClient(connection, this.#options.clock.now());
	}

	/** Returns the list with which a peer's new connection must be greeted. */
	greetingFor(peer: ReplicaId): PeerPeople {
		const receiver = {socket: {id: peer}};
		this.#peers.set(peer, receiver);
		this.#peerSender.setSent(receiver, this.#own);
		return this.#own;
	}

	/** Stores a peer's presence list. Returns false if the event is malformed. */
	setPeer(peer: ReplicaId, event: 'people' | 'peopleChanges', data: unknown): boolean {
		const changes = this.#fromPeers.get(peer) ?? new ChangeReceiver();
		this.#fromPeers.set(peer, changes);
		const people = decodePeerPeople(changes.receive(event, data)[1]);
		if (people) this.#table.setPeer(peer, people);
		return people !== undefined;
	}

	losePeer(peer: ReplicaId): void {
		// The connection in the other direction may still be open.
		this.#fromPeers.delete(peer);
		this.#table.losePeer(peer, this.#options.clock.now());
	}

	/** Sends the presence lists that have changed. Call periodically. */
	publish(): void {
		const now = this.#options.clock.now();
		const {all, own} = this.#table.lists(now);
		const ownText = JSON.stringify(own);
		if (ownText !== this.#ownText) {
			this.#own = own;
			this.#ownText = ownText;
			this.#peerSender.send([...this.#peers.values()], own);
		}

		const allText = JSON.stringify(all);
		if (allText !== this.#allText) this.#all = all;
		this.#allText = allText;
		if (now < this.#pausedUntil) return;
		const {limits, subscribers} = this.#options;
		const receivers = [...subscribers()].filter(({isSlow}) => !isSlow);
		this.#pausedUntil = now + this.#sender.send(receivers, this.#all) / limits.listCharactersPerMs;
	}
}
