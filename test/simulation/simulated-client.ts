import {isAmendment} from '../../source/chat/state/amendments.ts';
import {createTarget, normalizeRequest} from '../../source/chat/state/requests.ts';
import type {
	MessageRequest,
	Reference,
	RequestResult,
	SessionlessRequest,
	SubmittedRequest,
	Target,
} from '../../source/chat/state/types.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import type {Simulation} from './simulation.ts';

/**
 * A client with one session. It sends one request at a time, and retries it with the same sequence number
 * until a replica returns a result. If the session has expired, the outcome of the message stays unknown, and
 * the next message opens a new session.
 */
export class SimulatedClient {
	readonly name: string;
	/** The client id: 32 hex digits, as on the wire. */
	readonly id: string;
	/** Chooses the replica for the next request. */
	chooseReplica: () => ReplicaId;
	/** The numbers of messages submitted, acknowledged, and abandoned with an unknown outcome. */
	submittedCount = 0;
	answeredCount = 0;
	unknownCount = 0;
	/** Messages whose references the log has declined. */
	declinedCount = 0;
	/** Whether this client also deletes messages. Each deletion forces checkpoints, which keep the journal short. */
	deletesMessages = false;
	/** The longest wait for a result so far, in units of simulated time. */
	longestAnsweredWait = 0;
	#session = 0;
	#sequence = 0;
	/** The current message, until its result is known. */
	#text: string | undefined;
	#request: SubmittedRequest | undefined;
	#submittedAt = 0;
	#chatUntilCount = 0;
	#isChatting = false;
	#openings = 0;
	/** The position of this client's last acknowledged message that is not an amendment. */
	#lastPosition = 0;
	/** Identifies the current request, so that scheduled retries of earlier ones do nothing. */
	#requestNumber = 0;
	readonly #wantedName: string;
	readonly #simulation: Simulation;

	/**
	 * The client tries to claim `wantedName` before its own name, so that several clients can compete for one
	 * name.
	 */
	constructor(simulation: Simulation, name: string, chooseReplica: () => ReplicaId, wantedName = name) {
		this.#wantedName = wantedName;
		this.#simulation = simulation;
		this.name = name;
		this.id = Buffer.from(name).toString('hex').padEnd(32, '0').slice(0, 32);
		this.chooseReplica = chooseReplica;
		simulation.clients.set(this.id, this);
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
		if (!this.#request) this.#nextRequest();
	}

	/** Submits a message. Returns false if the previous message has no result yet. */
	submit(text = `${this.name} says ${this.submittedCount + 1}`): boolean {
		if (this.isWaiting) return false;
		this.submittedCount++;
		this.#text = text;
		this.#submittedAt = this.#simulation.eventQueue.now;
		if (!this.#request) this.#nextRequest();
		return true;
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

	/**
	 * Simulates a client crash that loses everything but the client id. The current message may or may not be
	 * in the log.
	 */
	restart(): void {
		this.#simulation.cover('a client restarted with its secret');
		if (this.isWaiting) this.unknownCount++;
		this.#session = 0;
		this.#request = undefined;
		this.#text = undefined;
	}

	/** Handles a result from a replica to which this client has sent requests. */
	onAnswer(result: RequestResult): void {
		const request = this.#request;
		if (!request || result.client !== this.id) return;
		if (result.status === 'opened') {
			// Ignore a late result for an earlier session, which has already ended.
			if (request.type === 'message' || result.nonce !== request.nonce) return;
			if (request.type !== 'openSession') {
				this.#nextRequest();
				return;
			}

			this.#session = result.session;
			this.#sequence = result.sequence;
			this.#request = undefined;
			if (this.isWaiting) this.#nextRequest();
			return;
		}

		if (result.status === 'denied') {
			if (request.type === 'message' || result.nonce !== request.nonce) return;
			this.#simulation.cover('a client received the status denied');
			this.#nextRequest();
			return;
		}

		if (request.type !== 'message') return;
		if (result.session !== request.session || result.sequence !== request.sequence) return;
		this.#simulation.checker.onAnswered(request, result);
		this.#simulation.trace.add('client', () => `${this.name} gets result: ${describeResult(result)}`);
		if (result.status !== 'ok') this.#simulation.cover(`a client received the status ${result.status}`);
		if (result.status === 'ok') {
			this.#sequence = result.sequence;
			if (!isAmendment(request)) this.#lastPosition = result.position;
			this.answeredCount++;
		} else if (result.status === 'declined') {
			this.#sequence = result.sequence;
			this.declinedCount++;
		} else {
			this.#session = 0;
			this.unknownCount++;
		}

		this.longestAnsweredWait = this.longestWait;
		this.#request = undefined;
		this.#text = undefined;
	}

	/** Sends the next request: the current message, or the opening of a session if there is none. */
	#nextRequest(): void {
		this.#request = this.#session === 0 ? this.#sessionlessRequest() : this.#messageRequest();
		this.#simulation.checker.onSubmitted(this.#request);
		this.#sendWithRetry(++this.#requestNumber);
	}

	/** Varies the target, so that some messages are topics, notices, direct messages or go to other rooms. */
	#target(): Pick<MessageRequest, 'target'> {
		const targets: readonly Target[] = [
			{room: `#room${this.submittedCount}`},
			{room: '#ops', isTopic: true},
			{room: '@bob', readers: [this.id]},
			{isNotice: true},
		];
		const target = targets[this.submittedCount % 8] ?? this.#referringTarget();
		return target ? {target: createTarget(target)} : {};
	}

	/**
	 * Returns a target that refers to the client's last message or a nearby one, which may be private, someone
	 * else's or not written yet. A client's first eight messages have no references. Unlike real deletions and
	 * reactions, these have a text, because the checker identifies messages by their text.
	 */
	#referringTarget(): Target | undefined {
		const count = this.submittedCount;
		if (count < 8 || count % 8 === 4) return undefined;
		const position = this.#lastPosition + [0, -1, 0, -2, 0, 3, 0][count % 7]!;
		const references: readonly Reference[] = [
			{kind: 'edit', position},
			{kind: 'react', position, emoji: 'tada'},
			{kind: 'reply', position},
			{kind: 'react', position, emoji: 'tada'},
			{kind: this.deletesMessages ? 'delete' : 'edit', position},
		];
		return position < 1 ? undefined : {reference: references[count % 5]!, salt: this.id};
	}

	#messageRequest(): MessageRequest {
		return {
			type: 'message',
			client: this.id,
			session: this.#session,
			sequence: this.#sequence + 1,
			nick: this.name,
			text: this.#text!,
			...this.#target(),
		};
	}

	/**
	 * Returns a request to open a session, or occasionally to revoke a name, which ends other clients'
	 * sessions.
	 */
	#sessionlessRequest(): SessionlessRequest {
		const head = {client: this.id, nonce: `opening ${++this.#openings}`, nick: this.name};
		const nameKey = this.#openings % 2 === 1 ? this.#wantedName : this.name;
		if (this.#openings % 5 === 3)
			return normalizeRequest({...head, type: 'revoke', person: this.id, nameKey});
		const opener = {person: this.id, nameKey, claimsName: true, isTrusted: true, invitation: null};
		return normalizeRequest({...head, type: 'openSession', opener});
	}

	#sendWithRetry(requestNumber: number): void {
		if (!this.#request || requestNumber !== this.#requestNumber) return;
		this.#simulation.submit(this.chooseReplica(), this.#request);
		this.#simulation.eventQueue.schedule(this.#simulation.random.between(200, 400), () =>
			this.#sendWithRetry(requestNumber),
		);
	}
}

function describeResult(result: RequestResult): string {
	if (result.status === 'ok') return `position ${result.position}, slot ${result.slot}`;
	return result.status;
}
