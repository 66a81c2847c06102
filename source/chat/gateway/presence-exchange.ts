import type {ReplicaId} from '../../consensus/index.ts';
import type {PeerPeople, PeopleList, Presence} from '../protocol/events.ts';
import type {Members} from '../state/members.ts';
import {mayBringMany} from './admission.ts';
import type {ClientConnection, ClientServer} from './client-connection.ts';
import {type GatewayLimits, maxListCharactersPerMs} from './limits.ts';
import {charactersOf, PresenceTable} from './presence-table.ts';
import type {SharedTime} from './shared-time.ts';

type PresenceExchangeOptions = {
	readonly sendToPeers: (event: 'people', people: PeerPeople) => void;
	/** Knows whose a name is. */
	readonly chat: () => {readonly members: Members};
	readonly server: ClientServer;
	readonly time: Pick<SharedTime, 'addForMany'>;
	readonly limits: Pick<GatewayLimits, 'connectionsPerTurn'>;
	/** The connections that follow the chat. */
	readonly subscribers: () => Iterable<ClientConnection>;
};

/** Names on a connection that is no gateway: nine people, some with several names. */
const maxPeopleOfOthers = 20;

/** Tells the peers who is connected to this replica, and the clients who is present anywhere. */
export class PresenceExchange {
	readonly #options: PresenceExchangeOptions;
	readonly #table: PresenceTable;
	/** The people of this replica, as its peers know them. */
	own: PeerPeople = {connected: [], lost: []};
	/** In JSON, to find out whether they have changed. */
	#ownText = '';
	#allText = '';
	#all: PeopleList = {people: [], isComplete: false};
	/** The list that each connection was sent last. */
	readonly #received = new WeakMap<ClientConnection, PeopleList>();
	#pausedUntil = 0;

	constructor(options: PresenceExchangeOptions) {
		this.#options = options;
		this.#table = new PresenceTable(performance.now(), () => options.chat().members);
	}

	setClient(connection: ClientConnection, people: readonly Presence[]): void {
		const isGateway = mayBringMany(connection.visitor!, this.#options.chat().members);
		const own = isGateway ? people : people.slice(0, maxPeopleOfOthers);
		this.#table.setClient(connection, own, isGateway);
		connection.presenceBytes = 2 * own.reduce((sum, each) => sum + charactersOf(each), 0);
	}

	loseClient(connection: ClientConnection): void {
		this.#table.loseClient(connection, performance.now());
	}

	/** Null: the connection to the peer was lost. */
	setPeer(peer: ReplicaId, people: PeerPeople | null): void {
		if (people) this.#table.setPeer(peer, people);
		else this.#table.losePeer(peer, performance.now());
	}

	/** Sends what has changed. To be called at intervals. */
	publish(): void {
		const now = performance.now();
		const {all, own} = this.#table.lists(now);
		const ownText = JSON.stringify(own);
		if (ownText !== this.#ownText) this.#options.sendToPeers('people', own);
		this.own = own;
		this.#ownText = ownText;
		const allText = JSON.stringify(all);
		if (allText !== this.#allText) this.#all = all;
		this.#allText = allText;
		if (now < this.#pausedUntil) return;
		const receivers = [...this.#options.subscribers()].filter(
			connection => !connection.isSlow && this.#received.get(connection) !== this.#all,
		);
		if (receivers.length === 0) return;
		for (const connection of receivers) this.#received.set(connection, this.#all);
		this.#pausedUntil = now + (allText.length * receivers.length) / maxListCharactersPerMs;
		const {limits, server, time} = this.#options;
		const list = this.#all;
		const ids = receivers.map(({socket}) => socket.id);
		while (ids.length > 0) {
			const some = ids.splice(0, limits.connectionsPerTurn);
			time.addForMany(() => server.to(some).emit('people', list));
		}
	}
}
