import {Client} from '../../source/chat/client/client.ts';
import type {Session} from '../../source/chat/client/session/session.ts';
import type {SubmitResult} from '../../source/chat/client/session/session-results.ts';
import type {Credentials} from '../../source/chat/model/people/credentials.ts';
import type {IndexedResult} from '../../source/chat/model/protocol/events.ts';
import {deviceIdOf, invitationHashOf, newWord} from '../../source/chat/model/protocol/identity.ts';
import {isAmendment} from '../../source/chat/model/state/amendments.ts';
import type {ClientRequest, Destination, Reference} from '../../source/chat/model/state/types.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import type {ClientHost} from './client-network/client-host.ts';
import {clusterSecret} from './founding.ts';
import {tapRequests} from './request-tap.ts';
import type {Simulation} from './simulation.ts';

/** The name for which clients compete; see `SimulatedClient.competesForName`. */
const contestedName = 'everybödy';

/** A key of the user, and the running client that holds it. */
type Device = {readonly id: string; readonly credentials: Credentials; readonly client: Client};

/**
 * A user who writes through a production `Client`, one message at a time, and tells the checker what happens.
 * The user holds the cluster secret, so that no rate limit holds back the requests.
 */
export class SimulatedClient {
	readonly name: string;
	readonly host: ClientHost;
	/** The numbers of messages submitted, acknowledged, and completed with an unknown outcome. */
	submittedCount = 0;
	answeredCount = 0;
	unknownCount = 0;
	/**
	 * Whether this client draws each target at random. Otherwise it follows a fixed cycle, which keeps recorded
	 * traces stable, and its first eight messages have no references.
	 */
	drawsTargets = false;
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
	/**
	 * Whether this client keeps moving to other replicas while it waits, so that several of them propose the
	 * same request.
	 */
	roams = false;
	/**
	 * The probability that a chatting client follows an acknowledged message with the next one at once, so that
	 * late duplicates of the result find another request in flight.
	 */
	burstChance = 0;
	/** The longest wait for a result so far, in units of simulated time. */
	longestAnsweredWait = 0;
	/** The replicas that accept this client's connections. */
	#replicas: readonly ReplicaId[];
	#device: Device;
	/** The device that has removed `#device`, and takes over with the next message. */
	#nextDevice: Device | undefined;
	#session: Session;
	#isChangingDevice = false;
	#isRevoking = false;
	/** The text of the current message, until its result is known. */
	#text: string | undefined;
	#submittedAt = 0;
	#chatUntilCount = 0;
	#isChatting = false;
	/** Whether the current message has been told that its session has expired. */
	#hasExpired = false;
	/** The positions of this client's acknowledged messages that are not amendments. */
	readonly #positions: number[] = [];
	readonly #simulation: Simulation;
	readonly #readsCorrespondents: boolean;

	constructor(
		simulation: Simulation,
		name: string,
		replicas: readonly ReplicaId[],
		{readsCorrespondents = true} = {},
	) {
		this.#simulation = simulation;
		this.#readsCorrespondents = readsCorrespondents;
		this.name = name;
		this.#replicas = replicas;
		this.host = simulation.clientNetwork.addHost(name);
		this.host.restrictTo(replicas);
		tapRequests(this.host, {
			onRequest: request => this.#onRequest(request),
			onFailover: () => simulation.cover('a request was retried at another replica'),
			onLateResult: () => simulation.cover('a late result arrived while the next message was in flight'),
			onResult: (request, result) => this.#onResult(request, result),
		});
		this.#device = this.#newDevice();
		this.#session = this.#createSession(name);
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
	submit(text = `${this.name} 说 🦜 ${this.submittedCount + 1}`, destination?: Destination): boolean {
		if (this.isWaiting) return false;
		this.submittedCount++;
		this.#text = text;
		this.#submittedAt = this.#simulation.eventQueue.now;
		this.#hasExpired = false;
		if (this.changesDevices) this.#changeDeviceSometimes();
		if (this.competesForName) this.#competeForName();
		if (this.roams) this.#roam(text);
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

	/** Lets the client connect only to these replicas from now on. */
	restrictTo(replicas: readonly ReplicaId[]): void {
		this.#replicas = replicas;
		this.host.restrictTo(replicas);
	}

	/** Closes the client, whatever it has in flight, and resumes its session from nothing but its secret. */
	restart(): void {
		const {id, nick, secret} = this.#session;
		this.#simulation.cover('a client restarted with its secret');
		this.#simulation.checker.onResumed(id);
		this.#device.client.close('the client restarted');
		this.#device = {...this.#device, client: this.#connect(this.#device.credentials)};
		this.#session = this.#createSession(nick, secret);
	}

	#newDevice(invitation?: string): Device {
		const credentials = {identity: this.host.newIdentity(), invitation, secret: clusterSecret};
		const id = deviceIdOf(credentials.identity.publicKey);
		this.#simulation.checker.onDevice(id, this.name);
		return {id, credentials, client: this.#connect(credentials)};
	}

	#connect(credentials: Credentials): Client {
		const {cluster, random} = this.#simulation;
		return new Client({
			cluster,
			credentials,
			environment: this.host.environment,
			via: random.pick(this.#replicas),
			readsCorrespondents: this.#readsCorrespondents,
			withGuests: true,
		});
	}

	#createSession(nick: string, secret?: string): Session {
		// With this callback, the session picks a similar nick if it has lost its own to another client.
		return this.#device.client.session(nick, {...(secret && {secret}), onRenamed() {}});
	}

	/** Moves to a random replica from time to time, until the message with this text has a result. */
	#roam(text: string): void {
		const {eventQueue, random} = this.#simulation;
		eventQueue.schedule(random.below(random.pick([30, 400])), () => {
			if (this.#text !== text || !this.roams) return;
			this.#device.client.moveTo(random.pick(this.#replicas));
			this.#roam(text);
		});
	}

	#onRequest(request: ClientRequest): void {
		this.#simulation.checker.onSubmitted(request, this.#text);
		if (request.type === 'message' && this.#hasExpired)
			this.#simulation.cover('a message was resent after its session expired');
	}

	#onResult(request: ClientRequest, result: IndexedResult): void {
		const simulation = this.#simulation;
		simulation.cover(`a client received the status ${result.status}`);
		this.#hasExpired ||= result.status === 'expired';
		if (request.type === 'message') simulation.checker.onAnswered(request, result);
		if (request.type === 'removeDevice' && result.status === 'opened') {
			simulation.cover('a client removed a device');
			simulation.checker.onDeviceRemoved(request.removed, result.session);
		}
	}

	#onCompleted(text: string, target: Destination | undefined, result: SubmitResult): void {
		const simulation = this.#simulation;
		simulation.trace.add('client', () => `${this.name} gets result: ${describeResult(result)}`);
		if (result.status === 'ok') {
			simulation.checker.acknowledgedIsInLog(text, result.position, result.slot);
			if (!isAmendment({target})) this.#positions.push(result.position);
			if (target?.reference?.kind === 'delete') simulation.cover('a client deleted a message');
			this.answeredCount++;
		} else if (result.status === 'unknown') {
			simulation.cover('the outcome of a message was unknown');
			this.unknownCount++;
		} else simulation.checker.onFailed(text);

		this.longestAnsweredWait = this.longestWait;
		this.#text = undefined;
		const mayBurst = result.status === 'ok' && this.submittedCount < this.#chatUntilCount;
		if (mayBurst && this.burstChance > 0 && simulation.random.chance(this.burstChance)) this.submit();
	}

	#competeForName(): void {
		const {random} = this.#simulation;
		if (random.chance(0.2)) void this.#session.rename(random.pick([this.name, contestedName, contestedName]));
		if (this.#isRevoking || !random.chance(0.1)) return;
		this.#isRevoking = true;
		void this.#device.client.administer({type: 'revoke'}, contestedName).then(() => {
			this.#isRevoking = false;
		});
	}

	#changeDeviceSometimes(): void {
		if (this.#nextDevice) {
			this.#device.client.close();
			this.#device = this.#nextDevice;
			this.#nextDevice = undefined;
			this.#session = this.#createSession(this.#session.nick);
		}

		if (this.#isChangingDevice || !this.#simulation.random.chance(0.15)) return;
		this.#isChangingDevice = true;
		this.#replaceDevice().then(
			device => {
				this.#nextDevice = device;
				this.#isChangingDevice = false;
			},
			error => this.#simulation.fail(error),
		);
	}

	/** Links a new device, which removes the current one. Resolves with undefined if the link fails. */
	async #replaceDevice(): Promise<Device | undefined> {
		const {client, id} = this.#device;
		const word = newWord(this.host.environment.randomBytes(32));
		const linkFailure = await client.administer(
			{type: 'link', invitation: invitationHashOf(word)},
			this.name,
		);
		if (linkFailure) return undefined;
		const next = this.#newDevice(word);
		const addFailure = await next.client.administer({type: 'addDevice', name: ''}, this.name);
		if (addFailure) {
			next.client.close();
			return undefined;
		}

		// Ignore a denial, which a duplicate of a successful removal gets too.
		await next.client.administer({type: 'removeDevice', removed: id}, this.name);
		return next;
	}

	/** Varies the target, so that some messages are topics, notices, direct messages or go to other rooms. */
	#target(): Destination | undefined {
		const targets: readonly Destination[] = [
			{room: `#café${this.submittedCount}`},
			{room: '#运维组', isTopic: true},
			{room: `@${this.competesForName ? contestedName : this.name}`},
			{isNotice: true},
		];
		const choice = this.#choose(8);
		const mayRefer = this.drawsTargets || this.submittedCount >= 8;
		return mayRefer && choice > targets.length ? this.#referringTarget() : targets[choice];
	}

	/** Returns an integer from 0 to `limit` - 1 for the current message. */
	#choose(limit: number): number {
		return this.drawsTargets ? this.#simulation.random.below(limit) : this.submittedCount % limit;
	}

	/**
	 * Returns a target that refers to the client's last message, to one of its first, or to one near those,
	 * which may be private, someone else's or not written yet.
	 */
	#referringTarget(): Destination | undefined {
		const own = this.#positions.at(this.#choose(3) === 0 ? this.#choose(4) : -1) ?? 0;
		const position = own + [0, -1, 0, -2, 0, 3, 0][this.#choose(7)]!;
		const references: readonly Reference[] = [
			{kind: 'edit', position},
			{kind: 'react', position, emoji: 'tada'},
			{kind: 'reply', position},
			{kind: 'react', position, emoji: 'tada'},
			{kind: this.deletesMessages ? 'delete' : 'edit', position},
		];
		return position < 1 ? undefined : {reference: references[this.#choose(5)]!};
	}
}

function describeResult(result: SubmitResult): string {
	if (result.status === 'ok') return `position ${result.position}, slot ${result.slot}`;
	return `${result.status}, ${result.reason}`;
}
