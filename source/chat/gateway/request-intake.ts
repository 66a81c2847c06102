import type {RequestQueue} from '../../consensus/index.ts';
import type {ClusterConfig} from '../cluster.ts';
import {createRejection} from '../protocol/client-codec.ts';
import type {ClientLimitedEvent, Rejection} from '../protocol/events.ts';
import {requestFunctions} from '../state/requests.ts';
import type {Request, RequestResult, SubmittedRequest} from '../state/types.ts';
import type {Visitor} from './admission.ts';
import type {ClientConnection} from './client-connection.ts';
import {isNetwork, isOfNewcomers, type Standings, shareOf} from './fair-share.ts';
import {Turns} from './turns.ts';
import {WriteRate} from './write-rate.ts';

export type RequestIntakeOptions = {
	readonly cluster: Pick<ClusterConfig, 'batchBytes' | 'queueRequests' | 'writeBytesPerSecond'>;
	/** See `ChatReplica.submit`. */
	submit(
		requests: readonly Request[],
		refusal?: string,
	): {readonly results: readonly RequestResult[]; readonly refused: readonly Request[]};
	/** The requests that the consensus core holds. */
	readonly queue: Pick<RequestQueue<Request>, 'clientBytes' | 'size'>;
	/** Why new requests are refused, of everybody or of strangers; undefined if they are not. */
	readonly refusalReason: (isStranger: boolean) => string | undefined;
	/** Calls back after all events of this turn of the event loop. */
	readonly schedule: (run: () => void) => void;
	/** These requests were applied before. */
	readonly onAnswered: (results: readonly RequestResult[]) => void;
	readonly onRejected: (rejections: readonly Rejection[]) => void;
	/** Requests have to wait that came from this address, under this nick. */
	readonly onLimited: (address: string, nick: string, reason: ClientLimitedEvent['reason']) => void;
	/** Part of the replicated state. */
	readonly members: () => Standings;
	/** Milliseconds of a monotonic clock. */
	readonly now: () => number;
};

/** Size of the requests of clients that the core holds: enough to fill a batch while others are being written. */
const maxHeldBatches = 4;
/**
 * Up to which size it takes requests of people who do not know the cluster secret. What it holds is ahead of everybody's
 * next request: with the default settings four longest messages, or 160 short ones.
 */
const maxHeldBatchesOfOthers = 1 / 8;

/** Strangers get a smaller part at a time: with the default settings a longest message, or forty short ones. */
const maxHeldBatchesOfStrangers = 1 / 32;
/**
 * Then they wait for this time for each of these requests, and for each full KiB, which every reader receives. So other people
 * find the core empty and three replicas idle, from however many networks strangers come.
 */
const strangersPauseMs = 10;
/**
 * Time for which nothing is read from strangers who write too much. To read requests and refuse them would take most of the
 * time of a replica.
 */
const refusedPauseMs = 1000;

/** Requests of people who do not know the cluster secret. What they may not write yet would take RAM for minutes. */
const maxQueuedOfOthers = 2000;
/**
 * What a new session costs: with the default settings 512 can be opened at once. As a limited number of sessions and names is
 * kept, whoever could open thousands within seconds would take those of others.
 */
const sessionBytes = 8192;
/** With whom those who know the cluster secret share turns. They may write without a limit. */
const trustedShare = 'trusted';

/** What a request takes in the log, with its other fields. */
const loggedBytes = (request: SubmittedRequest): number =>
	request.type === 'message' ? 200 + Buffer.byteLength(request.text) : sessionBytes;

/** Whether a connection carries only newcomers, so that pausing it delays nobody else. */
const hasOnlyNewcomers = (connection: ClientConnection, members: Standings): boolean =>
	[connection.visitor!, ...connection.others.values()].every(visitor =>
		isOfNewcomers(shareOf(visitor, connection, members)[0]!),
	);

type Submission = {readonly requests: readonly SubmittedRequest[]; readonly connection: ClientConnection};
type WaitingRequest = {
	readonly request: SubmittedRequest;
	readonly connection: ClientConnection;
	/** The share whose write budget pays for the request. */
	readonly payer: string;
};

/**
 * Holds the requests of clients until the core has room for them. The core decides them in the order of their arrival,
 * so it gets no more than it needs for full batches, and clients take turns for the rest.
 */
export class RequestIntake {
	readonly #options: RequestIntakeOptions;
	/** Received in this turn of the event loop from those who know the cluster secret. */
	#received: Submission[] = [];
	/** By those who share turns; see `shareOf`. */
	readonly #waiting = new Turns<WaitingRequest>();
	readonly #writeRate: WriteRate;
	/** When strangers may have requests decided again. */
	#strangersAt = Number.NEGATIVE_INFINITY;
	#isScheduled = false;
	/** The core has got its last requests from those who know the cluster secret, and nobody had to take turns. */
	#wereAllTrusted = false;

	constructor(options: RequestIntakeOptions) {
		this.#options = options;
		this.#writeRate = new WriteRate(options.cluster.writeBytesPerSecond, options.now);
	}

	/** Requests wait for their turn, which may depend on the time only. */
	get isWaiting(): boolean {
		return this.#waiting.size > 0;
	}

	add(requests: readonly SubmittedRequest[], connection: ClientConnection): void {
		const isTrusted = requests.every(({client}) => connection.visitorOf(client).isTrusted);
		if (isTrusted) this.#received.push({requests, connection});
		// At once, as it belongs to the time that others get; see SharedTime.
		else this.#enqueue({requests, connection});
		// While requests of a load are being decided, its next ones collect for one slot: until the next decision or tick.
		const isDeciding = this.#wereAllTrusted && this.#options.queue.clientBytes > 0;
		if (!isTrusted || !isDeciding) this.submitSoon();
	}

	/** To be called after each decision and each tick. All requests that the core gets then are one step for it. */
	submitSoon(): void {
		if (this.#isScheduled || (this.#received.length === 0 && this.#waiting.size === 0)) return;
		this.#isScheduled = true;
		this.#options.schedule(() => {
			this.#isScheduled = false;
			const requests = this.#nextRequests();
			if (requests.length === 0) return;
			this.#submit(requests, this.#options.refusalReason(false));
			// Those that were answered without the core have left room.
			this.submitSoon();
		});
	}

	reject(requests: readonly Request[], reason: string): void {
		const submitted = requests.filter(request => request.type !== 'raiseLogVersion');
		if (submitted.length === 0) return;
		this.#options.onRejected(submitted.map(request => createRejection(request, 'busy', reason)));
	}

	/** What the core has room for: usually all that was received. */
	#nextRequests(): readonly SubmittedRequest[] {
		const {cluster, queue} = this.#options;
		const room = maxHeldBatches * cluster.batchBytes - queue.clientBytes;
		const received = this.#received;
		this.#received = [];
		this.#wereAllTrusted = this.#waiting.size === 0;
		if (this.#wereAllTrusted) {
			// Not with `flatMap`, which is slow.
			const requests: SubmittedRequest[] = [];
			for (const submission of received) for (const request of submission.requests) requests.push(request);
			if (requests.reduce((bytes, request) => bytes + requestFunctions.sizeOf(request), 0) <= room)
				return requests;
		}

		for (const submission of received) this.#enqueue(submission);
		return this.#takeTurns(room);
	}

	#enqueue({requests, connection}: Submission): void {
		for (const [visitor, own] of Map.groupBy(requests, ({client}) => connection.visitorOf(client)))
			this.#enqueueOf(visitor, own, connection);
	}

	#enqueueOf(visitor: Visitor, requests: readonly SubmittedRequest[], connection: ClientConnection): void {
		const {cluster, members, onLimited, queue} = this.#options;
		const {isTrusted, person} = visitor;
		const held = queue.size;
		const limit = isTrusted ? cluster.queueRequests : Math.min(cluster.queueRequests, maxQueuedOfOthers);
		const share = isTrusted ? [trustedShare, person] : shareOf(visitor, connection, members());
		const path = [...share, connection.nonce];
		const payer = path[0]!;
		const tooMany: SubmittedRequest[] = [];
		for (const request of requests) {
			if (held + this.#waiting.size >= limit && !this.#waiting.hasRoom(limit, path)) tooMany.push(request);
			else this.#waiting.add(path, requestFunctions.keyOf(request), {request, connection, payer});
		}

		const {nick} = requests[0]!;
		this.reject(tooMany, 'too many requests wait at this replica');
		if (tooMany.length > 0) onLimited(connection.address, nick, 'openRequests');
		const mayWrite = this.#mayWrite(payer);
		if ((tooMany.length > 0 || !mayWrite) && hasOnlyNewcomers(connection, members()))
			connection.readsAt = this.#options.now() + refusedPauseMs;
		// They keep their turns, also if the client repeats them.
		if (!mayWrite)
			this.reject(
				requests,
				isNetwork(payer) ? 'your network writes too much: wait' : 'you write too much: wait',
			);
	}

	#mayWrite(payer: string): boolean {
		return payer === trustedShare || this.#writeRate.mayWrite(payer);
	}

	#takeTurns(room: number): SubmittedRequest[] {
		const requests: SubmittedRequest[] = [];
		const ofStrangers: SubmittedRequest[] = [];
		const refusalOfStrangers = this.#options.refusalReason(true);
		const {batchBytes} = this.#options.cluster;
		const roomOfOthers = room - (maxHeldBatches - maxHeldBatchesOfOthers) * batchBytes;
		const now = this.#options.now();
		let roomOfStrangers = now < this.#strangersAt ? 0 : maxHeldBatchesOfStrangers * batchBytes;
		for (let bytes = 0; bytes < room; ) {
			const next = this.#waiting.take(
				payer =>
					payer === trustedShare ||
					(bytes < roomOfOthers &&
						(roomOfStrangers > 0 || !isOfNewcomers(payer)) &&
						this.#writeRate.mayWrite(payer)),
			);
			if (!next) break;
			const {connection, payer, request} = next;
			// The client repeats its requests where it is connected now.
			if (connection.isClosed) continue;
			if (isNetwork(payer) && refusalOfStrangers !== undefined) {
				ofStrangers.push(request);
				continue;
			}

			requests.push(request);
			const size = requestFunctions.sizeOf(request);
			bytes += size;
			if (payer === trustedShare) continue;
			if (isOfNewcomers(payer)) {
				roomOfStrangers -= size;
				this.#strangersAt =
					Math.max(now, this.#strangersAt) + strangersPauseMs * (1 + Math.floor(size / 1024));
			}

			this.#writeRate.add(payer, loggedBytes(request));
			if (this.#mayWrite(payer)) continue;
			this.#options.onLimited(connection.address, request.nick, isNetwork(payer) ? 'network' : 'person');
		}

		if (ofStrangers.length > 0) this.#submit(ofStrangers, refusalOfStrangers);
		return requests;
	}

	#submit(requests: readonly SubmittedRequest[], refusal: string | undefined): void {
		const {onAnswered, submit} = this.#options;
		const {results, refused} = submit(requests, refusal);
		if (results.length > 0) onAnswered(results);
		if (refusal !== undefined) this.reject(refused, refusal);
	}
}
