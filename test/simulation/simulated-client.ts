import {ClientStore} from '../../source/chat/client/client-store.ts';
import {emptyRange} from '../../source/chat/client/log-reads.ts';
import {Session, type SessionClient, type SubmitResult} from '../../source/chat/client/session.ts';
import type {Rejection, ServiceState} from '../../source/chat/protocol/events.ts';
import {sessionIdOf} from '../../source/chat/protocol/nonce.ts';
import {isAmendment} from '../../source/chat/state/amendments.ts';
import type {
	ClientRequest,
	Destination,
	Opener,
	Reference,
	RequestResult,
} from '../../source/chat/state/types.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import type {Simulation} from './simulation.ts';

/** The name for which clients compete; see `SimulatedClient.competesForName`. */
const contestedName = 'everybody';
/** The pause before a request is repeated after its first `busy` result. */
const busyRetryUnits = 20;

/**
 * A user who writes through a production `Session`, one message at a time. This class replaces only the
 * connection: it carries requests to the replicas, and repeats them until the session has moved on.
 */
export class SimulatedClient implements SessionClient {
	readonly name: string;
	readonly store = new ClientStore(() => Promise.resolve(emptyRange(0)));
	/** Chooses the replica for the next request. */
	chooseReplica: () => ReplicaId;
	/** The numbers of messages submitted, acknowledged, and completed with an unknown outcome. */
	submittedCount = 0;
	answeredCount = 0;
	unknownCount = 0;
	/** The number of this client's first messages that have no references. */
	plainCount = 8;
	/**
	 * Whether this client also deletes messages. Each deletion forces checkpoints, which keep the journal
	 * short.
	 */
	deletesMessages = false;
	/**
	 * Whether this client occasionally claims or revokes a name that others want too, and sends its private
	 * messages to that name. A revocation ends sessions, and makes replicas disagree briefly on the recipient.
	 */
	competesForName = false;
	/**
	 * Whether this client occasionally links a new device, and removes the old one while that is still writing.
	 */
	changesDevices = false;
	/** The longest wait for a result so far, in units of simulated time. */
	longestAnsweredWait = 0;
	#session: Session;
	/** The session of the latest revocation. Like `Client.administer`, each revocation has its own. */
	#adminSession: Session | undefined;
	/** The id of the device that writes, which a real replica derives from a signature. */
	#device: string;
	/** The change of device in progress: the session of its current step, the next device, and its link. */
	#move: {readonly session: Session; readonly device: string; readonly invitation: string} | undefined;
	/** The text of the current message, until its result is known. */
	#text: string | undefined;
	#submittedAt = 0;
	#chatUntilCount = 0;
	#isChatting = false;
	#isConnected = true;
	#nonceCount = 0;
	/** The positions of this client's acknowledged messages that are not amendments. */
	readonly #positions: number[] = [];
	readonly #simulation: Simulation;

	constructor(simulation: Simulation, name: string, chooseReplica: () => ReplicaId) {
		this.#simulation = simulation;
		this.name = name;
		this.#device = sessionIdOf(name);
		simulation.checker.onDevice(this.#device, name);
		this.chooseReplica = chooseReplica;
		this.#session = this.#createSession(this.newNonce());
		simulation.clients.push(this);
	}

	get isWaiting(): boolean {
		return this.#text !== undefined;
	}

	/** The longest wait so far, including the current one. */
	get longestWait(): number {
		return Math.max(
			this.longestAnsweredWait,
			this.isWaiting ? this.#simulation.eventQueue.now - this.#submittedAt : 0,
		);
	}

	/** Opens the session before the first message. */
	openSession(): void {
		void this.#session.open();
	}

	/**
	 * Submits a message, by default to a varying target. Returns false if the previous message has no result
	 * yet.
	 */
	submit(text = `${this.name} says ${this.submittedCount + 1}`, destination?: Destination): boolean {
		if (this.isWaiting) return false;
		this.submittedCount++;
		this.#text = text;
		this.#submittedAt = this.#simulation.eventQueue.now;
		if (this.competesForName) this.#competeForName();
		if (this.changesDevices) this.#beginMove();
		const target = destination ?? this.#target();
		const kind = target?.reference?.kind;
		const onResult = (result: SubmitResult) => this.#onCompleted(text, target, result);
		this.#session.submitUntracked(kind === 'react' || kind === 'delete' ? '' : text, onResult, target);
		return true;
	}

	/** Deletes the last message that was acknowledged. */
	deleteLastMessage(): void {
		this.submit(undefined, {reference: {kind: 'delete', position: this.#positions.at(-1)!}});
	}

	/** Submits `count` messages, with random pauses below `pause`. */
	chat(count: number, pause: number): void {
		this.#chatUntilCount = this.submittedCount + count;
		if (this.#isChatting) return;
		this.#isChatting = true;
		const next = () => {
			this.#isChatting = this.submittedCount < this.#chatUntilCount;
			if (!this.#isChatting) return;
			this.submit();
			this.#simulation.eventQueue.schedule(1 + this.#simulation.random.below(pause), next);
		};
		next();
	}

	stopChatting(): void {
		this.#chatUntilCount = 0;
	}

	/** Drops all results until the next request or retry. */
	disconnect(): void {
		this.#isConnected = false;
	}

	/** Closes the session, whatever it has in flight, and resumes it from nothing but its secret. */
	restart(): void {
		this.#simulation.cover('a client restarted with its secret');
		this.#simulation.checker.onResumed(this.#session.id);
		this.#session.close('the client restarted');
		this.#session = this.#createSession(this.#session.secret);
	}

	/** Returns the device that sends a request, and the invitation that it presents. */
	keyOf({client, type}: ClientRequest): Pick<Opener, 'device' | 'invitation'> {
		const move = this.#move;
		return move?.session.id === client && type !== 'link' ? move : {device: this.#device, invitation: null};
	}

	/** Receives a result from a replica to which this client has sent requests, with that replica's state. */
	onAnswer(result: RequestResult | Rejection, serviceState: ServiceState): void {
		if (!this.#isConnected) return;
		this.store.setServiceState(serviceState);
		const session = [this.#session, this.#adminSession, this.#move?.session].find(
			each => each?.id === result.client,
		);
		if (!session?.request) return;
		const {request} = session;
		const sent = this.#withText(request);
		session.onResult({...result, sessionIndex: 0});
		// Like the real client, repeat a request soon if it only came too early.
		if (result.status === 'busy' && session.request === request && session.busyCount === 1)
			this.#simulation.eventQueue.schedule(busyRetryUnits, () => this.#send(session, request));
		if (session.request === request) return;
		this.#simulation.cover(`a client received the status ${result.status}`);
		if (session === this.#move?.session) this.#continueMove(request, result);
		if (sent.type !== 'message') return;
		this.#simulation.checker.onAnswered(sent, result);
		if (this.isWaiting) this.#simulation.cover('a message was resent after its session expired');
	}

	// Implementation of `SessionClient`

	/** Draws no random numbers, so that the number of nonces does not affect the rest of the run. */
	newNonce(): string {
		return sessionIdOf(`${this.name} ${++this.#nonceCount}`);
	}

	/** Nothing to do: results are always matched against the current session id. */
	onSessionIdChanged(): void {}

	sendRequest(session: Session): void {
		const {checker, eventQueue, random} = this.#simulation;
		const request = session.request!;
		checker.onSubmitted(this.#withText(request));
		const repeat = () => {
			if (this.#send(session, request)) eventQueue.schedule(random.between(200, 400), repeat);
		};
		repeat();
	}

	/** Sends a request, unless it has been answered. Returns whether it was sent. */
	#send(session: Session, request: ClientRequest): boolean {
		if (session.request !== request) return false;
		const replica = this.chooseReplica();
		this.#isConnected = true;
		this.#simulation.submit(replica, this.#withText(request), this);
		session.onSent(replica);
		return true;
	}

	#createSession(secret: string): Session {
		// With this callback, the session picks a similar nick if it has lost its own to another client.
		return new Session(this, this.#session?.nick ?? this.name, {secret, onRenamed() {}});
	}

	/** Gives deletions and reactions a text too, because the checker identifies messages by their text. */
	#withText(request: ClientRequest): ClientRequest {
		return request.type === 'message' && request.text === '' ? {...request, text: this.#text!} : request;
	}

	#onCompleted(text: string, target: Destination | undefined, result: SubmitResult): void {
		const simulation = this.#simulation;
		simulation.trace.add('client', () => `${this.name} gets result: ${describeResult(result)}`);
		if (result.status === 'ok') {
			if (!isAmendment({target})) this.#positions.push(result.position);
			this.answeredCount++;
		} else if (result.status === 'unknown') {
			simulation.cover('the outcome of a message was unknown');
			this.unknownCount++;
		} else simulation.checker.onFailed(text);

		this.longestAnsweredWait = this.longestWait;
		this.#text = undefined;
	}

	#competeForName(): void {
		const {random} = this.#simulation;
		if (random.chance(0.2)) void this.#session.rename(random.pick([this.name, contestedName, contestedName]));
		if (this.#adminSession?.hasPendingRequest || !random.chance(0.1)) return;
		this.#adminSession = new Session(this, contestedName);
		void this.#adminSession.change({type: 'revoke'});
	}

	#beginMove(): void {
		if (this.#move || !this.#simulation.random.chance(0.15)) return;
		const [device, invitation] = [this.newNonce(), this.newNonce()];
		this.#simulation.checker.onDevice(device, this.name);
		this.#move = {session: new Session(this, this.name), device, invitation};
		void this.#move.session.change({type: 'link', invitation});
	}

	/**
	 * Takes the next step after a result: from the link to the new device, and on to the removal of the old
	 * one.
	 */
	#continueMove(request: ClientRequest, result: RequestResult | Rejection): void {
		const move = this.#move!;
		this.#move = undefined;
		if (request.type === 'removeDevice') {
			// Move even after a denial, which a duplicate of a successful removal gets too.
			this.#device = move.device;
			if (result.status !== 'opened') return;
			this.#simulation.cover('a client removed a device');
			this.#simulation.checker.onDeviceRemoved(request.removed, result.session);
		} else if (result.status === 'opened') {
			this.#move = {...move, session: new Session(this, this.name)};
			void this.#move.session.change(
				request.type === 'link'
					? {type: 'addDevice', name: ''}
					: {type: 'removeDevice', removed: this.#device},
			);
		}
	}

	/** Varies the target, so that some messages are topics, notices, direct messages or go to other rooms. */
	#target(): Destination | undefined {
		const targets: readonly Destination[] = [
			{room: `#room${this.submittedCount}`},
			{room: '#ops', isTopic: true},
			{room: `@${this.competesForName ? contestedName : this.name}`},
			{isNotice: true},
		];
		return targets[this.submittedCount % 8] ?? this.#referringTarget();
	}

	/**
	 * Returns a target that refers to the client's last message, to one of its first, or to one near those, which
	 * may be private, someone else's or not written yet.
	 */
	#referringTarget(): Destination | undefined {
		const count = this.submittedCount;
		if (count < this.plainCount || count % 8 === 4) return undefined;
		const own = this.#positions.at(count % 3 === 0 ? count % 4 : -1) ?? 0;
		const position = own + [0, -1, 0, -2, 0, 3, 0][count % 7]!;
		const references: readonly Reference[] = [
			{kind: 'edit', position},
			{kind: 'react', position, emoji: 'tada'},
			{kind: 'reply', position},
			{kind: 'react', position, emoji: 'tada'},
			{kind: this.deletesMessages ? 'delete' : 'edit', position},
		];
		return position < 1 ? undefined : {reference: references[count % 5]!};
	}
}

function describeResult(result: SubmitResult): string {
	if (result.status === 'ok') return `position ${result.position}, slot ${result.slot}`;
	return `${result.status}, ${result.reason}`;
}
