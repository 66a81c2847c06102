import type {ReplicaId} from '../../../consensus/index.ts';
import type {Clock} from '../../../replication/index.ts';
import type {PeerPeople, PeopleList, Presence} from '../../model/protocol/events.ts';
import type {Members} from '../../model/state/members.ts';
import {type Admission, mayMultiplex} from './admission.ts';
import {ChangeSender} from './change-sender.ts';
import type {ClientConnection} from './client-connection.ts';
import type {ClientNetwork} from './client-network.ts';
import type {EndpointLimits} from './limits.ts';
import {PeerPresence, type SendToPeers} from './peer-presence.ts';
import {charactersOf, PresenceTable} from './presence-table.ts';
import type {WorkScheduler} from './work-scheduler.ts';

type PresenceExchangeOptions = {
	readonly sendToPeers: SendToPeers;
	/** Returns the replicated state, which records who owns each nick. */
	readonly chat: () => {readonly members: Members};
	readonly admission: Pick<Admission, 'writeDenial'>;
	readonly network: Pick<ClientNetwork, 'publish'>;
	readonly clock: Pick<Clock, 'now' | 'time'>;
	readonly scheduler: Pick<WorkScheduler, 'addBroadcast'>;
	readonly limits: Pick<EndpointLimits, 'connectionsPerTurn' | 'listCharactersPerMs'>;
	/** Returns the connections that are subscribed to the chat. */
	readonly subscribers: () => Iterable<ClientConnection>;
};

/** Maximum presence entries on a connection that is not a gateway: nine people, some with several nicks. */
const maxPresenceEntries = 20;

/** Sends this replica's presence list to its peers, and the cluster-wide presence list to its clients. */
export class PresenceExchange {
	readonly #options: PresenceExchangeOptions;
	readonly #table: PresenceTable;
	readonly #peers: PeerPresence;
	/** JSON of the last cluster-wide list, used to detect changes. */
	#allText = '';
	#all: PeopleList = {people: [], isComplete: false};
	readonly #sender: ChangeSender<'people'>;
	#pausedUntil = 0;

	constructor(options: PresenceExchangeOptions) {
		this.#options = options;
		this.#table = new PresenceTable(options.clock, () => options.chat().members, options.admission);
		this.#peers = new PeerPresence(options.sendToPeers);
		const {limits, network, scheduler} = options;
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
		const isGateway = mayMultiplex(connection.visitor!, this.#options.chat().members);
		const own = isGateway ? people : people.slice(0, maxPresenceEntries);
		this.#table.setClient(connection, own);
		connection.presenceBytes = 2 * own.reduce((sum, each) => sum + charactersOf(each), 0);
	}

	loseClient(connection: ClientConnection): void {
		this.#table.loseClient(connection, this.#options.clock.now());
	}

	/** See `PeerPresence.greeting`. */
	greetingFor(peer: ReplicaId, version: number): PeerPeople {
		return this.#peers.greeting(peer, version);
	}

	/** Stores a peer's presence list. Returns false if the event is malformed. */
	setPeer(peer: ReplicaId, event: 'people' | 'peopleChanges', data: unknown): boolean {
		const people = this.#peers.receive(peer, event, data);
		if (people) this.#table.setPeer(peer, people);
		return people !== undefined;
	}

	losePeer(peer: ReplicaId): void {
		this.#peers.lose(peer);
		this.#table.losePeer(peer, this.#options.clock.now());
	}

	/** Sends the presence lists that have changed. Call periodically. */
	publish(): void {
		const now = this.#options.clock.now();
		const {all, own} = this.#table.lists(now);
		this.#peers.send(own);
		const allText = JSON.stringify(all);
		if (allText !== this.#allText) this.#all = all;
		this.#allText = allText;
		if (now < this.#pausedUntil) return;
		const {limits, subscribers} = this.#options;
		const receivers = [...subscribers()].filter(({isSlow}) => !isSlow);
		this.#pausedUntil = now + this.#sender.send(receivers, this.#all) / limits.listCharactersPerMs;
	}
}
