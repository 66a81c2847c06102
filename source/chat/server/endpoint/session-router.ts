import {encodeResult} from '../../model/protocol/client-codec.ts';
import type {AttachSessions, Rejection} from '../../model/protocol/events.ts';
import {sessionIdOf} from '../../model/protocol/nonce.ts';
import {resultIdOf} from '../../model/state/requests.ts';
import type {ClientRequest, RequestResult} from '../../model/state/types.ts';
import type {Admission, Principal} from './admission.ts';
import type {ClientConnection} from './client-connection.ts';
import type {EndpointLimits} from './limits.ts';

/**
 * Identifies a pending request. Its text is omitted to save memory, since it can live as long as the
 * connection.
 */
type PendingRequest = ReturnType<typeof resultIdOf>;

/** A client's most recent connection and its pending requests, oldest first. */
type SessionRoute = {
	readonly connection: ClientConnection;
	readonly sessionIndex: number;
	pendingRequests: PendingRequest[];
};

/** Maximum pending requests per client. Clients normally wait for each result, so a small limit is enough. */
const maxPendingRequests = 16;

/**
 * Tracks the sessions attached to each connection and routes results to them. A client may reconnect before
 * this replica notices that the old connection is dead, so results go to the connection that most recently
 * attached the client or sent a request for it.
 */
export class SessionRouter {
	readonly #routes = new Map<string, SessionRoute>();
	readonly #limits: EndpointLimits;
	readonly #admission: Admission;

	constructor(limits: EndpointLimits, admission: Admission) {
		this.#limits = limits;
		this.#admission = admission;
	}

	/**
	 * Attaches the clients whose secrets the connection has sent, or refuses the connection. Returns their
	 * owner if that is an additional person.
	 */
	attach(connection: ClientConnection, {secrets, person}: AttachSessions): Principal | null {
		const limit = this.#limits.clientsPerConnection;
		if (connection.sessionIds.size + secrets.length > limit) {
			connection.refuse(`a connection can attach at most ${limit} clients`);
			return null;
		}

		// Make room for the new person. Gateways have no limit, and scanning their many people would be slow.
		if (person && !connection.isGateway) connection.forgetAbsentPeople();
		const owner = person ? this.#admission.addPerson(connection, person) : null;
		if (typeof owner === 'string') {
			connection.refuse(owner);
			return null;
		}

		for (const secret of secrets) {
			const client = sessionIdOf(secret);
			const index = connection.attachmentCount++;
			// Attaching the same secret again invalidates its previous index.
			connection.sessionIds.delete(connection.sessionIndexes.get(client) ?? index);
			connection.sessionIds.set(index, client);
			connection.sessionIndexes.set(client, index);
			connection.setOwner(client, owner);
			this.#setRoute(connection, client);
		}

		return owner;
	}

	/** Returns the connection that gets a client's results, if there is one. */
	connectionOf(client: string): ClientConnection | undefined {
		return this.#routes.get(client)?.connection;
	}

	/** Records a request of an attached client as pending. Returns false if too many requests are pending. */
	trackRequest(connection: ClientConnection, request: ClientRequest): boolean {
		const {client} = request;
		const id = resultIdOf(request);
		const current = this.#routes.get(client);
		const {pendingRequests} =
			current?.connection === connection ? current : this.#setRoute(connection, client);
		if (pendingRequests.some(each => isSameRequest(each, id))) return true;
		const limit = this.#limits.requestsPerConnection;
		if (connection.pendingRequestCount >= limit || pendingRequests.length >= maxPendingRequests) return false;
		pendingRequests.push({session: id.session, sequence: id.sequence});
		connection.pendingRequestCount++;
		return true;
	}

	/** Sends results, batched into one event per connection. Results for unattached clients are dropped. */
	sendResults(results: ReadonlyArray<RequestResult | Rejection>): void {
		const connections: ClientConnection[] = [];
		for (const result of results) {
			const route = this.#routes.get(result.client);
			if (!route) continue;
			const {connection, sessionIndex} = route;
			resolveRequests(route, result);
			if (connection.queuedResults.length === 0) connections.push(connection);
			connection.queuedResults.push(encodeResult(sessionIndex, result));
		}

		for (const connection of connections) {
			connection.socket.emit('results', connection.queuedResults);
			connection.queuedResults = [];
			connection.receipts.postpone();
		}
	}

	/** Detaches the given clients (by default all) from a connection. Their outstanding results are dropped. */
	detach(
		connection: ClientConnection,
		sessionIndexes: Iterable<number> = connection.sessionIds.keys(),
	): void {
		for (const index of sessionIndexes) {
			const client = connection.sessionIds.get(index);
			if (client === undefined) continue;
			connection.sessionIds.delete(index);
			connection.sessionIndexes.delete(client);
			connection.setOwner(client, null);
			const route = this.#routes.get(client);
			if (route?.connection !== connection) continue;
			connection.pendingRequestCount -= route.pendingRequests.length;
			this.#routes.delete(client);
		}
	}

	#setRoute(connection: ClientConnection, client: string): SessionRoute {
		const previous = this.#routes.get(client);
		// If the same connection reattaches the client, only the index changes and its requests stay pending.
		const pendingRequests = previous?.connection === connection ? previous.pendingRequests : [];
		if (previous && previous.connection !== connection)
			previous.connection.pendingRequestCount -= previous.pendingRequests.length;
		const route = {connection, sessionIndex: connection.sessionIndexes.get(client)!, pendingRequests};
		this.#routes.set(client, route);
		return route;
	}
}

/** Removes the pending requests that `result` answers or supersedes. */
function resolveRequests(route: SessionRoute, result: RequestResult | Rejection): void {
	const {connection, pendingRequests} = route;
	if (pendingRequests.length === 0) return;
	const remaining = pendingRequests.filter(request => !isResolvedBy(result, request));
	connection.pendingRequestCount -= pendingRequests.length - remaining.length;
	route.pendingRequests = remaining;
}

function isResolvedBy(result: RequestResult | Rejection, {session, sequence}: PendingRequest): boolean {
	// An `opened` result carries the new session's id rather than the request's; see `resultIdOf`.
	if (result.status === 'opened') return session === 0 && sequence === 0;
	if (session !== result.session) return false;
	// Success also resolves the session's earlier requests, which will never get a result even if they are
	// resent.
	return result.status === 'ok' ? sequence <= result.sequence : sequence === result.sequence;
}

const isSameRequest = (one: PendingRequest, other: PendingRequest): boolean =>
	one.session === other.session && one.sequence === other.sequence;
