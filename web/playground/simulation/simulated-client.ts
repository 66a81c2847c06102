import {notRunning} from '../../../source/chat/client/connection/connection-failure.ts';
import {describeConnection} from '../../../source/chat/client/connection/connection-state.ts';
import {
	Session,
	type SessionClient,
	type SessionOptions,
} from '../../../source/chat/client/session/session.ts';
import {ClientStore} from '../../../source/chat/client/store/client-store.ts';
import type {MessageRange, ReadRequest, Rejection} from '../../../source/chat/model/protocol/events.ts';
import {newNonce, sessionIdOf} from '../../../source/chat/model/protocol/nonce.ts';
import {decodeLogLines, kindOf} from '../../../source/chat/model/state/log-lines.ts';
import {isLoad} from '../../../source/chat/model/state/rooms.ts';
import type {RequestResult} from '../../../source/chat/model/state/types.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import type {LoadClient} from '../../../source/load/running-load.ts';
import type {ClusterClient, SimulatedCluster} from './simulated-cluster.ts';

/** After this time without a result, a request is sent to the next replica. */
const requestTimeoutMs = 1500;
const redialMs = 300;
/** A hole is reported only after this long, because reordered messages cause brief ones. */
const minHoleMs = 300;

/** A client of a simulated cluster: production sessions, connected to one replica at a time. */
export class SimulatedClient implements ClusterClient, LoadClient, SessionClient {
	readonly store = new ClientStore(request => Promise.resolve(this.#read(request)));
	readonly wasReached = true;
	readonly newNonce = newNonce;
	replica: ReplicaId | null;
	readonly #cluster: SimulatedCluster;
	readonly #person: string;
	readonly #sessions = new Set<Session>();
	/** While true, requests wait. */
	#isPaused = false;
	#hole: {readonly slot: number | null; readonly sinceMs: number} = {slot: null, sinceMs: 0};

	constructor(cluster: SimulatedCluster, via: ReplicaId, person: string) {
		this.#cluster = cluster;
		this.#person = sessionIdOf(person);
		this.replica = via;
		cluster.clients.add(this);
	}

	session(nick: string, options?: SessionOptions): Session {
		const session = new Session(this, nick, options);
		this.#sessions.add(session);
		return session;
	}

	remove(session: Session): void {
		session.close('the session was closed');
		this.#sessions.delete(session);
	}

	close(): void {
		this.#cluster.clients.delete(this);
		for (const session of this.#sessions) this.remove(session);
	}

	set isPaused(isPaused: boolean) {
		this.#isPaused = isPaused;
		if (!isPaused) this.#resend();
	}

	moveTo(id: ReplicaId): void {
		this.replica = id;
		this.#readNewMessages();
		this.#resend();
	}

	// Implementation of `SessionClient`

	/** Nothing to do: results are always matched against the current session id. */
	onSessionIdChanged(): void {}

	sendRequest(session: Session): void {
		const {replica: to} = this;
		const {request} = session;
		if (request === null || to === null || this.#isPaused) return;
		const {network} = this.#cluster;
		network.send('clients', to, () =>
			this.#answer(to, this.#cluster.replica(to)?.submit(request, this.#person) ?? []),
		);
		session.onSent(to);
		setTimeout(() => {
			if (session.request === request && this.replica === to && !this.#isPaused) this.#failOver();
		}, requestTimeoutMs);
	}

	// Implementation of `ClusterClient`

	onApplied(id: ReplicaId, results: readonly RequestResult[]): void {
		const own = new Set(Array.from(this.#sessions, ({id}) => id));
		this.#answer(
			id,
			results.filter(({client}) => own.has(client)),
		);
	}

	/** Copies new chat messages from the connected replica into the store. */
	#readNewMessages(): void {
		const {replica, store} = this;
		const after = store.receivedPosition;
		const messages = this.#cluster.replica(replica)?.messages ?? [];
		const end = messages.at(-1)?.position ?? 0;
		if (end > after)
			store.append({after, end, messages: messages.slice(after - end).filter(each => !isLoad(each))});
	}

	onDisconnected(): void {
		this.replica = null;
		this.#failOver();
	}

	observe(): void {
		const {alive, config, ids} = this.#cluster;
		const run = this.#cluster.replica(this.replica);
		const serviceState = run?.status.serviceState() ?? null;
		if (serviceState) this.store.setServiceState(serviceState, true);
		const slot = serviceState?.hole ?? null;
		if (slot !== this.#hole.slot) this.#hole = {slot, sinceMs: Date.now()};
		const status = describeConnection(
			{
				cluster: config,
				connectedTo: run ? this.replica : null,
				isSilent: false,
				roundTripMs: 20,
				serviceState,
				isStallPersistent: slot === null || Date.now() - this.#hole.sinceMs >= minHoleMs,
				isDelayed: false,
				dialing: null,
				attempts: new Map(
					ids.map(id => [id, this.#cluster.replica(id)?.status.serviceState() ?? notRunning]),
				),
				hasTriedAll: alive.length === 0,
				denial: null,
				retryAt: null,
			},
			Date.now(),
		);
		this.store.setConnection(status);
	}

	#answer(from: ReplicaId, results: ReadonlyArray<RequestResult | Rejection>): void {
		this.#cluster.network.send(from, 'clients', () => {
			this.#readNewMessages();
			for (const session of this.#sessions)
				for (const result of results)
					if (result.client === session.id) session.onResult({...result, sessionIndex: 0});
		});
	}

	/** Connects to the next running replica, or retries later if all are down. */
	#failOver(): void {
		if (!this.#cluster.clients.has(this)) return;
		const {alive} = this.#cluster;
		const next = alive.find(id => id > (this.replica ?? -1)) ?? alive[0];
		if (next === undefined) setTimeout(() => this.#failOver(), redialMs);
		else this.moveTo(next);
	}

	#resend(): void {
		for (const session of this.#sessions) this.sendRequest(session);
	}

	/** Serves slot lookups only. The client receives every message, so it never pages through history. */
	#read({slot = 0}: ReadRequest): MessageRange {
		const lines = decodeLogLines(this.#cluster.chatLog(this.replica ?? 0)) ?? [];
		const found = lines.filter(line => line.slot === slot);
		const messages = found.filter(line => 'text' in line);
		const noOps = lines.filter(line => 'noOp' in line).map(line => line.slot);
		const report = {
			slot,
			kinds: [...new Set(found.map(kindOf))],
			from: 1,
			through: lines.at(-1)?.slot ?? 0,
			noOps,
		};
		return {
			after: (messages[0]?.position ?? 1) - 1,
			end: messages.at(-1)?.position ?? 0,
			messages,
			slot: report,
		};
	}
}
