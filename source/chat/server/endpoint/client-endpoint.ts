import {isRandomId} from '../../../common/checks.ts';
import type {AccessLog} from '../../../common/sockets/access-log.ts';
import type {ReplicaId, Slot} from '../../../consensus/index.ts';
import {type Cancel, type ClusterIdentity, type Host, proofOf, randomId} from '../../../replication/index.ts';
import {challengeHandshake} from '../../model/protocol/authentication.ts';
import {
	clientDecoders,
	createRejection,
	decodeDeviceReadMarks,
	decodeOtherHello,
	type EndpointHello,
	encodeResult,
	type OtherHello,
	validateRequest,
} from '../../model/protocol/client-codec.ts';
import {describeDifferentSecret, isDenial} from '../../model/protocol/event-text.ts';
import {
	type AdminRequest,
	type Challenge,
	type CommandResult,
	type DeviceReadMarks,
	type HashResponse,
	isOperatorCommand,
	type Rejection,
	type ServiceState,
	type Status,
	secretDiffers,
} from '../../model/protocol/events.ts';
import {nameKeyOf} from '../../model/protocol/names.ts';
import type {LoggedFounding} from '../../model/state/foundings.ts';
import type {Members} from '../../model/state/members.ts';
import {withoutErasedText} from '../../model/state/references.ts';
import type {ReplicatedState} from '../../model/state/replicated-state.ts';
import type {ChatMessage, ClientRequest, RequestResult, SubmittedRequest} from '../../model/state/types.ts';
import {
	Admission,
	type AdmissionOptions,
	isUnknownDevice,
	mayMultiplex,
	type Principal,
} from './admission.ts';
import {ClientConnection} from './client-connection.ts';
import type {ClientNetwork, ClientSocket, SocketListener} from './client-network.ts';
import {shareOf} from './fair-share.ts';
import {defaultEndpointLimits, type EndpointLimits} from './limits.ts';
import {type LogHandlers, LogReader} from './log-reader.ts';
import {MessageGate} from './message-gate.ts';
import {loggedNameOf, ownersOf} from './nicks.ts';
import {PresenceExchange, type SendToPeers} from './presence-exchange.ts';
import {ProfilePublisher} from './profile-publisher.ts';
import {Publisher} from './publisher.ts';
import {ReadMarkExchange} from './read-mark-exchange.ts';
import {SessionRouter} from './session-router.ts';
import {SubscriberGroups} from './subscriber-groups.ts';
import {WorkScheduler} from './work-scheduler.ts';

/** The endpoint's interface to its replica. Handlers must not throw on client input; doing so is a bug. */
export type EndpointHandlers = {
	/** Submits validated requests from authenticated clients. */
	readonly submit: (requests: readonly SubmittedRequest[], connection: ClientConnection) => void;
	readonly hash: (slot: Slot) => HashResponse;
	/** Linearizable read: calls `done` with the applied slot. Returns a function that cancels it. */
	readonly confirm: (done: (slot: Slot) => void) => () => void;
	/** Returns the time in Unix milliseconds with which this replica would stamp a message. */
	readonly clusterTime: () => number;
	readonly executeCommand: (command: AdminRequest) => Promise<CommandResult>;
	readonly chat: () => Pick<
		ReplicatedState,
		'logVersion' | 'members' | 'redacted' | 'references' | 'rooms' | 'writerOf'
	>;
	readonly serviceState: () => ServiceState;
	/** See `ChatMachine.foundings`. */
	readonly foundings: () => readonly LoggedFounding[] | null;
	/** Returns the initial status for a new monitor. Updates are sent with `Publisher.sendStatus`. */
	readonly status: () => Status;
	readonly sendToPeers: SendToPeers;
	readonly saveReadMarks: (marks: DeviceReadMarks) => Promise<void>;
	/** Reports a bug that `MessageGate` has contained. Unlike `onError`, it does not stop the replica. */
	readonly onPrivacyViolation: (line: string) => void;
} & LogHandlers &
	Pick<AdmissionOptions, 'readDenial' | 'isUpToDate'>;

export type EndpointOptions = Pick<AdmissionOptions, 'id' | 'secret' | 'isOpen' | 'certificate'> & {
	readonly identity: Pick<Challenge, keyof ClusterIdentity | 'directory'>;
	/** Whether the programs that prove `accountKey` may read and write without an invitation. */
	readonly isPersonal?: boolean | undefined;
	/** The key with which this replica proves its account to local clients; see `keyForListener`. */
	readonly accountKey?: Buffer | undefined;
	readonly hasFaultInjection: boolean;
	readonly host: Pick<Host, 'clock' | 'randomBytes'>;
	readonly network: ClientNetwork;
	readonly handlers: EndpointHandlers;
	readonly limits?: Partial<EndpointLimits> | undefined;
	readonly accessLog?: AccessLog;
};

/** Handles one client event. Returns the protocol error if the event is invalid. */
type EventHandler = (
	connection: ClientConnection,
	payload: unknown,
) => 'unexpected' | 'malformed' | undefined;
const allRoles: ReadonlyArray<ClientConnection['role']> = ['client', 'monitor', 'administrator'];

/**
 * Creates a handler for an event that only `roles` may send. A payload that `decode` rejects is malformed.
 */
function createEventHandler<Event>(
	roles: ReadonlyArray<ClientConnection['role']>,
	decode: (payload: unknown, connection: ClientConnection) => Event | undefined,
	handle: (connection: ClientConnection, event: Event) => void,
): EventHandler {
	return (connection, payload) => {
		if (!roles.includes(connection.role)) return 'unexpected';
		const event = decode(payload, connection);
		if (event === undefined) return 'malformed';
		handle(connection, event);
		return undefined;
	};
}

/**
 * Serves clients, monitors and administrators. All input is untrusted: events are validated
 * by `../../model/protocol/client-codec.ts`, invalid input never throws, and all per-connection state is
 * bounded.
 *
 * A connection is in `#connections` from its challenge until it disconnects, and gets its principal and its
 * role with the welcome. Between calls:
 *
 * - A connection without a role has no session and no subscription, so it receives nothing of the chat. It
 *   can only say hello, and any other known event is a protocol error. If it still has no role after
 *   `helloTimeoutMs`, the sweep closes it.
 * - `#clients` is the number of connections whose role is `client`.
 * - Every removal that `#checked` counts has been enforced on all connections. Later removals are enforced
 *   right after results are sent, and before an event is handled or a message is published, so a device that
 *   loses access gets no later message. In an open chat, or with the cluster secret, a removed device stays
 *   connected, and can still read public messages.
 * - The expiry of an invitation is not a removal, so its holder may stay connected until the next sweep.
 */
export class ClientEndpoint {
	readonly #options: EndpointOptions;
	readonly #handlers: EndpointHandlers;
	readonly #limits: EndpointLimits;
	readonly #admission: Admission;
	readonly #connections = new Set<ClientConnection>();
	readonly #scheduler: WorkScheduler;
	readonly #sessionRouter: SessionRouter;
	readonly #subscriptions: SubscriberGroups;
	readonly #logReader: LogReader;
	readonly #presence: PresenceExchange;
	readonly #profiles: ProfilePublisher;
	readonly readMarks: ReadMarkExchange;
	readonly publisher: Publisher;
	/** The accepted events by name, each with its allowed roles, decoder and handler. */
	readonly #eventHandlers = new Map<unknown, EventHandler>(
		Object.entries({
			hello: createEventHandler(
				[null],
				value => clientDecoders.hello(value) ?? decodeOtherHello(value),
				(connection, hello) => this.#onHello(connection, hello),
			),
			attachSessions: createEventHandler(
				['client'],
				clientDecoders.attachSessions,
				(connection, sessions) => {
					const owner = this.#sessionRouter.attach(connection, sessions);
					if (!owner) return;
					this.#introduce(connection, owner);
					if (owner.denial) connection.socket.emit('peopleDenied', [owner.device]);
					// A gateway that was disconnected has missed the moment at which its user lost access.
					else if (!this.#admission.hasAccess(owner)) this.#checkAccess(connection);
				},
			),
			detachSessions: createEventHandler(['client'], clientDecoders.detachSessions, (connection, indexes) =>
				this.#sessionRouter.detach(connection, indexes),
			),
			submit: createEventHandler(
				['client'],
				(rows, {sessionIds}) => clientDecoders.submit(rows, sessionIds),
				(connection, requests) => this.#onSubmit(connection, requests),
			),
			subscribe: createEventHandler(['client'], clientDecoders.subscribe, (connection, request) =>
				this.#subscriptions.subscribe(connection, request),
			),
			// The arrival of this event is all that matters: it keeps the connection alive.
			received: createEventHandler(allRoles, clientDecoders.received, () => {}),
			read: createEventHandler(['client'], clientDecoders.read, (connection, request) => {
				void this.#logReader.answer(connection, request);
			}),
			presence: createEventHandler(
				['client'],
				(list, {announced}) => announced.replace(list),
				(connection, people) => this.#presence.setClient(connection, people),
			),
			presenceChanges: createEventHandler(
				['client'],
				(changes, {announced}) => announced.change(changes),
				(connection, people) => this.#presence.setClient(connection, people),
			),
			readMarks: createEventHandler(['client'], clientDecoders.readMarks, ({principal}, marks) =>
				this.readMarks.addFromClient(principal!, marks),
			),
			hash: createEventHandler(allRoles, clientDecoders.hash, ({receipts, socket}, {slot}) => {
				receipts.reset();
				socket.emit('hash', this.#handlers.hash(slot));
			}),
			confirm: createEventHandler(['client', 'monitor'], clientDecoders.confirm, (connection, {round}) => {
				connection.cancelConfirm();
				connection.cancelConfirm = this.#handlers.confirm(slot =>
					connection.socket.emit('confirmed', {round, slot}),
				);
			}),
			faultCommand: createEventHandler(
				[null, ...allRoles],
				clientDecoders.faultCommand,
				(connection, command) => {
					void this.#onFaultCommand(connection, command);
				},
			),
		}),
	);
	/** The `SideChannel` for the presence and read marks that replicas exchange outside consensus. */
	readonly peerEvents = {
		greeting: (peer: ReplicaId) =>
			[
				['people', this.#presence.greetingFor(peer)],
				['readMarks', this.readMarks.all],
			] as const,
		receive: (peer: ReplicaId, event: unknown, data: unknown): boolean => {
			if (event === 'people' || event === 'peopleChanges') return this.#presence.setPeer(peer, event, data);
			const readMarks = event === 'readMarks' ? decodeDeviceReadMarks(data) : undefined;
			if (readMarks) this.readMarks.add(readMarks);
			return readMarks !== undefined;
		},
		onGone: (peer: ReplicaId): void => this.#presence.losePeer(peer),
	};
	#cancelSweep: Cancel = () => {};
	/** The members, and their count of removals, when the access of all connections was last checked. */
	#checked: {readonly members: Members; readonly removalCount: number} | undefined;
	#clients = 0;
	#isClosed = false;

	constructor(options: EndpointOptions) {
		const {certificate, handlers, host, id, identity, isOpen, network, secret} = options;
		const {chat} = handlers;
		const limits = {...defaultEndpointLimits, ...options.limits};
		this.#options = options;
		this.#handlers = handlers;
		this.#limits = limits;
		const scheduler = new WorkScheduler(host.clock, () => network.dispatched());
		this.#scheduler = scheduler;
		this.#admission = new Admission({
			id,
			identity,
			secret,
			isOpen,
			accountKey: options.isPersonal ? options.accountKey : undefined,
			certificate,
			chat,
			readDenial: handlers.readDenial,
			isUpToDate: handlers.isUpToDate,
			newSalt: () => randomId(host),
		});
		const gate = new MessageGate(network, handlers.onPrivacyViolation);
		this.#subscriptions = new SubscriberGroups({
			gate,
			scheduler,
			limits,
			clock: host.clock,
			withoutErasedText: message => withoutErasedText(message, chat()),
			readMessages: handlers.readMessages,
			lastPosition: handlers.lastPosition,
			onError: handlers.onError,
		});
		this.#logReader = new LogReader({
			gate,
			scheduler,
			limits,
			readMessages: handlers.readMessages,
			readSection: handlers.readSection,
			skipTo: handlers.skipTo,
			readSlot: handlers.readSlot,
			lastEditOf: handlers.lastEditOf,
			onError: handlers.onError,
			ownerOf: nick => chat().members.ownerOf(nameKeyOf(nick)),
			ownersOf: (nick, isAsking) => ownersOf(nick, chat().members, isAsking),
		});
		this.#presence = new PresenceExchange({
			network,
			scheduler,
			limits,
			chat,
			clock: host.clock,
			admission: this.#admission,
			sendToPeers: handlers.sendToPeers,
			subscribers: () => this.#subscriptions.connections,
		});
		this.#profiles = new ProfilePublisher({
			network,
			limits,
			chat,
			appliedSlot: () => handlers.serviceState().appliedSlot,
		});
		this.readMarks = new ReadMarkExchange({
			limits,
			chat,
			lastPosition: handlers.lastPosition,
			saveReadMarks: handlers.saveReadMarks,
			sendToPeers: handlers.sendToPeers,
		});
		this.publisher = new Publisher({
			network,
			limits,
			chat,
			status: handlers.status,
			connections: this.#connections,
		});
		this.#sessionRouter = new SessionRouter(limits, this.#admission);
		network.listen(socket => this.#accept(socket), scheduler, limits);
		this.#scheduleSweep();
	}

	/** Number of connected clients, excluding monitors and administrators. */
	get clients(): number {
		return this.#clients;
	}

	/** Disconnects the clients, so that they get a new welcome. */
	disconnectClients(): void {
		for (const {role, socket} of this.#connections) if (role === 'client') socket.close();
	}

	/** Routes results to their clients, batched into one event per connection. */
	sendResults(results: ReadonlyArray<RequestResult | Rejection>): void {
		this.#scheduler.onDecided();
		for (const {client, status} of results) {
			const connection = status === 'opened' && this.#sessionRouter.connectionOf(client);
			// This replica may have learned whose key it is only after the session was attached.
			if (connection) this.#introduce(connection, connection.principalOf(client));
		}

		this.#sessionRouter.sendResults(results);
		// Enforce a removal along with its result, instead of waiting for the next message or sweep.
		if (!this.#isClosed) this.#enforceRemovals();
	}

	/**
	 * Sends newly applied messages to subscribers, in order. The messages must already be in the on-disk log.
	 */
	publishMessages(messages: readonly ChatMessage[]): void {
		if (this.#isClosed) return;
		this.#enforceRemovals();
		// A client recognizes its private messages and mentions by its nicks, so it must learn of a new one
		// first.
		this.#profiles.publishProfiles(this.#connections);
		this.#profiles.publishRoster(this.#connections, this.#options.host.clock.now());
		this.#subscriptions.publish(messages);
	}

	/** Closes all connections, refuses new ones, and saves the read marks. */
	async close(): Promise<void> {
		this.#isClosed = true;
		this.#cancelSweep();
		await this.#options.network.close();
		await this.readMarks.flush();
	}

	#accept(socket: ClientSocket): SocketListener {
		const onRefused = (reason: string) =>
			this.#options.accessLog?.refuse(
				socket.address,
				reason === secretDiffers ? describeDifferentSecret(this.#options.id) : reason,
			);
		const connection = new ClientConnection(socket, randomId(this.#options.host), onRefused, {
			devicesOf: person => this.#handlers.chat().members.devicesOf(person),
			hasAccess: principal => this.#admission.hasAccess(principal),
		});
		this.#connections.add(connection);
		socket.emit('challenge', this.#challengeFor(connection));
		return {
			usage: connection,
			onBytes: count => this.#onBytes(connection, count),
			onEvent: (event, payload) => this.#onEvent(connection, event, payload),
			onLimit: reason => connection.refuse(reason),
			onClose: () => this.#onDisconnect(connection),
		};
	}

	#challengeFor({nonce, socket, version}: ClientConnection): Challenge {
		const {accountKey, id, identity, secret} = this.#options;
		const challenge = {...identity, version, id, nonce};
		const dialerNonce = socket.query.nonce;
		if (!isRandomId(dialerNonce)) return challenge;
		const prove = (key: Buffer) => proofOf(key, 'server', challengeHandshake(challenge, dialerNonce));
		return {...challenge, proof: prove(secret), ...(accountKey && {account: prove(accountKey)})};
	}

	#onDisconnect(connection: ClientConnection): void {
		this.#connections.delete(connection);
		this.#subscriptions.unsubscribe(connection);
		this.#presence.loseClient(connection);
		this.#sessionRouter.detach(connection);
		connection.cancelConfirm();
		if (connection.role === 'client') this.#clients--;
	}

	#onBytes({receipts, role, socket}: ClientConnection, count: number): void {
		if (role !== 'client') return;
		const bytes = receipts.add(count, this.#options.host.clock.now());
		if (bytes !== undefined) socket.emit('received', {bytes});
	}

	#onEvent(connection: ClientConnection, event: unknown, payload: unknown): void {
		this.#enforceRemovals();
		if (connection.isClosed || this.#isClosed) return;
		try {
			// An event without a handler may come from a later release, and is ignored.
			const error = this.#eventHandlers.get(event)?.(connection, payload);
			if (error === 'malformed') connection.refuse(`the client sent a malformed ${event} event`);
			if (error === 'unexpected') this.#countProtocolError(connection, 'an unexpected event');
		} catch (error) {
			this.#fail(connection, error);
		}
	}

	#onHello(connection: ClientConnection, hello: EndpointHello | OtherHello): void {
		const identify = () => this.#admission.identify(hello, connection);
		const principal = connection.hasSentHello ? 'a second hello' : identify();
		connection.hasSentHello = true;
		connection.takesRuns = 'takesRuns' in hello;
		connection.takesGuests = !('withoutGuests' in hello);
		// A denial stops the client, and even a replica that reaches the leader may lack the slot that admits it.
		// A skipped slot would hold up the read, and nothing behind it has been acknowledged.
		if (isUnknownDevice(principal) && !this.#handlers.serviceState().isHoleSkipped)
			connection.cancelConfirm = this.#handlers.confirm(() => this.#answerHello(connection, identify()));
		else this.#answerHello(connection, principal);
	}

	#answerHello(connection: ClientConnection, principal: Principal | string): void {
		if (connection.isClosed) return;
		if (typeof principal === 'string') {
			connection.refuse(principal);
			return;
		}

		const {device, invitation, role} = principal;
		if (role !== 'client' || !this.#handlers.chat().members.mayBeLinked(device, invitation)) {
			this.#welcome(connection, principal);
			return;
		}

		// Catch up first. A replica that has missed the link would skip the person's private messages for good.
		connection.cancelConfirm = this.#handlers.confirm(() => {
			const refusal = this.#admission.refusalOf(principal);
			if (refusal) connection.refuse(refusal);
			else if (!connection.isClosed) this.#welcome(connection, principal);
		});
	}

	#welcome(connection: ClientConnection, principal: Principal): void {
		const {proof, role} = principal;
		const {hasFaultInjection, id} = this.#options;
		const {socket} = connection;
		connection.principal = principal;
		this.#assignShare(connection);
		if (role === 'client') this.#clients++;
		const serviceState = this.#handlers.serviceState();
		// The publisher sends only changes, so it must know even a brief state that a client is welcomed with.
		this.publisher.setServiceState(serviceState);
		const profile = role === 'client' && this.#profiles.changedProfileOf(principal);
		const mayLag = !this.#handlers.isUpToDate();
		socket.emit('welcome', {
			id,
			proof,
			serviceState,
			hasFaultInjection,
			...(profile && {profile}),
			...(mayLag && {mayLag}),
			time: Math.ceil(this.#handlers.clusterTime()),
			foundings: this.#handlers.foundings(),
		});
		this.publisher.greet(connection);
		if (role !== 'client') return;
		this.#profiles.greet(connection);
		this.readMarks.send(connection);
	}

	/**
	 * Charges the connection to its share of the quota (trusted connections are exempt) and sets its maximum
	 * packet size. Runs periodically, because a principal can become a regular or a gateway.
	 */
	#assignShare(connection: ClientConnection, isRepeated = false): void {
		const {socket, principal} = connection;
		if (!principal) return;
		const {members} = this.#handlers.chat();
		connection.isGateway = mayMultiplex(principal, members);
		const sharePath = shareOf(principal, connection, members);
		// Fast path: the share rarely changes, and there may be thousands of connections.
		if (!isRepeated || sharePath[0] !== connection.sharePath[0]) connection.sharePath = sharePath;
		socket.admit();
	}

	/**
	 * Tells a client which person a key acts as. Withheld pages go first, because a gateway relies on every
	 * page after a login to include that person's private messages.
	 */
	#introduce(connection: ClientConnection, principal: Principal): void {
		this.#subscriptions.flush(connection);
		this.#profiles.send(connection, principal);
	}

	#onSubmit(connection: ClientConnection, requests: readonly ClientRequest[]): void {
		const accepted: SubmittedRequest[] = [];
		const rejected: Rejection[] = [];
		for (const request of requests) {
			const principal = connection.principalOf(request.client);
			const completed =
				validateRequest(request, principal.isTrusted) ?? this.#admission.complete(request, principal);
			if (typeof completed === 'string') rejected.push(this.#rejectionOf(request, principal, completed));
			else if ('denial' in completed)
				rejected.push(this.#rejectionOf(request, principal, completed.denial, completed.name));
			else if (this.#sessionRouter.trackRequest(connection, request)) accepted.push(completed);
			else rejected.push(createRejection(request, 'busy', 'too many pending requests on this connection'));
		}

		if (accepted.length > 0) this.#handlers.submit(accepted, connection);
		if (rejected.length === 0) return;
		const {sessionIndexes, socket} = connection;
		socket.emit(
			'results',
			rejected.map(rejection => encodeResult(sessionIndexes.get(rejection.client)!, rejection)),
		);
	}

	/** A replica cannot deny a request until it has applied the sender's invitation and session opening. */
	#rejectionOf(request: ClientRequest, principal: Principal, reason: string, name?: string): Rejection {
		if (!isDenial(reason)) return createRejection(request, 'refused', reason);
		const isEarly =
			this.#admission.awaitsConfirmation(principal) ||
			((reason === 'readOnly' || reason === 'notMember' || reason === 'groupsUnsupported') &&
				!this.#handlers.isUpToDate()) ||
			(request.type === 'message' && request.session > this.#handlers.serviceState().appliedSlot);
		return isEarly
			? createRejection(request, 'busy', 'this replica does not know your session yet')
			: {...createRejection(request, 'refused', reason), ...(name !== undefined && {name})};
	}

	async #onFaultCommand(connection: ClientConnection, command: AdminRequest): Promise<void> {
		const reason = this.#validateCommand(connection, command);
		// Log before executing, because the command may kill this replica.
		const refusal = reason === undefined ? '' : `; refused: ${reason}`;
		const {address, role, principal} = connection;
		const isAdministrator = role === 'administrator';
		const by = isAdministrator
			? command.by
			: loggedNameOf(principal?.person ?? '', this.#handlers.chat().members);
		this.#options.accessLog?.add(
			address,
			`${by} sent the command ${command.kind}${refusal}`,
			isAdministrator,
		);
		if (reason !== undefined) {
			connection.socket.emit('commandResult', {ok: false, reason});
			return;
		}

		connection.isExecutingCommand = true;
		try {
			connection.socket.emit('commandResult', await this.#handlers.executeCommand(command));
		} catch (error) {
			this.#fail(connection, error);
		} finally {
			connection.isExecutingCommand = false;
		}
	}

	#validateCommand(connection: ClientConnection, command: AdminRequest): string | undefined {
		if (connection.role !== 'administrator') {
			this.#countProtocolError(connection, 'a fault command from a non-administrator');
			return 'only administrators may send fault commands: prove the cluster secret first';
		}

		if (!this.#options.hasFaultInjection && !isOperatorCommand(command))
			return `replica ${this.#options.id} does not accept fault commands: start it with --faults`;
		if (connection.isExecutingCommand) return 'the previous fault command is still running: try again later';
		return undefined;
	}

	#countProtocolError(connection: ClientConnection, error: string): void {
		connection.protocolErrors++;
		if (connection.protocolErrors >= this.#limits.protocolErrors)
			connection.refuse(`too many protocol errors, the last one: ${error}`);
	}

	#fail(connection: ClientConnection, error: unknown): void {
		connection.refuse(`replica ${this.#options.id} failed: try another`);
		this.#handlers.onError(error);
	}

	/** Stops serving revoked members and removed devices, before anything else is sent to them. */
	#enforceRemovals(): void {
		const {members} = this.#handlers.chat();
		if (members === this.#checked?.members && members.removalCount === this.#checked.removalCount) return;
		this.#checked = {members, removalCount: members.removalCount};
		for (const connection of this.#connections) this.#checkAccess(connection);
		// A gateway that has the secret stays connected, and learns of its owner's removal only from the profile.
		this.#profiles.publishProfiles(this.#connections);
	}

	#checkAccess(connection: ClientConnection): void {
		const reason = connection.principal && this.#admission.refusalOf(connection.principal);
		if (reason) connection.refuse(reason);
		// Fast path: most connections carry no additional people.
		if (connection.others.size === 0) return;
		connection.forgetAbsentPeople();
		const denied = this.#admission.removeDenied(connection.others);
		if (denied.length > 0) connection.socket.emit('peopleDenied', denied);
	}

	#scheduleSweep(): void {
		this.#cancelSweep = this.#options.host.clock.schedule(() => this.#sweep(), this.#limits.sweepIntervalMs);
	}

	#sweep(): void {
		this.#scheduleSweep();
		for (const connection of this.#connections) {
			this.#assignShare(connection, true);
			connection.advanceTime(this.#limits.sweepIntervalMs);
			if (connection.role === null && connection.ageMs > this.#limits.helloTimeoutMs)
				connection.refuse(`no hello within ${this.#limits.helloTimeoutMs / 1000} s`);
			// An invitation can expire without any change to the log.
			this.#checkAccess(connection);
		}

		this.#subscriptions.sweep();
		const now = this.#options.host.clock.now();
		// A client that saw a new nick in the presence list first would take its owner for somebody else.
		if (this.#profiles.publishRoster(this.#connections, now)) this.#presence.publish();
		this.#profiles.publishProfiles(this.#connections);
		this.readMarks.publish(this.#connections, now);
		this.publisher.sendChanges(now);
	}
}
