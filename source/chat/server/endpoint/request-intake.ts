import type {RequestQueue, Slot} from '../../../consensus/index.ts';
import type {ClusterConfig} from '../../model/configuration/cluster.ts';
import {createRejection} from '../../model/protocol/client-codec.ts';
import {type ClientLimitedEvent, type Rejection, throttledReasons} from '../../model/protocol/events.ts';
import {requestFunctions} from '../../model/state/requests.ts';
import type {Request, RequestResult, SubmittedRequest} from '../../model/state/types.ts';
import type {ChatReplica} from '../chat-replica.ts';
import type {Principal} from './admission.ts';
import type {ClientConnection} from './client-connection.ts';
import {FairQueue} from './fair-queue.ts';
import {isNetwork, isNewcomerShare, type Standings, shareOf} from './fair-share.ts';
import type {EndpointLimits} from './limits.ts';
import {WriteRateLimiter} from './write-rate-limiter.ts';

export type RequestIntakeOptions = {
	readonly cluster: Pick<ClusterConfig, 'batchBytes' | 'queueRequests' | 'writeBytesPerSecond'>;
	readonly limits: Pick<EndpointLimits, 'writeBurstSeconds'>;
	readonly submit: ChatReplica['submit'];
	/** The consensus core's queue of pending requests. */
	readonly queue: Pick<RequestQueue<Request>, 'clientBytes' | 'size'>;
	/** The requests that have been submitted but are not in `queue` yet; see `ReferenceLookups`. */
	readonly lookups: {readonly size: number};
	/** Returns why new requests from strangers, or from anyone, are refused, if they are. */
	readonly refusalReason: (isStranger: boolean) => string | undefined;
	/** Runs a callback after all I/O events of the current event loop iteration. */
	readonly schedule: (run: () => void) => void;
	/** Receives the results of duplicate requests, which had already been applied. */
	readonly onAnswered: (results: readonly RequestResult[]) => void;
	readonly onRejected: (rejections: readonly Rejection[]) => void;
	/** Reports that requests from this address and person are being throttled. */
	readonly onLimited: (address: string, person: string, reason: ClientLimitedEvent['reason']) => void;
	readonly appliedSlot: () => Slot;
	readonly members: () => Standings;
	/** Returns the time in milliseconds on a monotonic clock. */
	readonly now: () => number;
};

/** The batches of client requests that the core may hold: enough to fill one while others are written. */
const maxQueuedBatches = 4;
/**
 * Untrusted requests are admitted only while the core's queue is below this fraction of a batch, since queued
 * requests delay all later ones. By default that is four maximum-size messages, or 160 short ones.
 */
const maxUntrustedBatches = 1 / 8;

/**
 * Limit on the newcomer requests admitted at once, as a fraction of a batch. By default that is one
 * maximum-size message, or forty short ones.
 */
const maxNewcomerBatches = 1 / 32;
/**
 * How long all newcomers must wait after one of their requests is admitted, charged once per request and once
 * per full KiB. This keeps the cluster mostly idle for everyone else, however many networks they come from.
 */
const newcomerPauseMs = 10;
/**
 * How long to stop reading from a newcomer's connection that exceeds its limits. Parsing requests only to
 * reject them would otherwise take most of the replica's time.
 */
const refusedPauseMs = 1000;

/** Maximum number of queued untrusted requests. Rate-limited requests can occupy memory for minutes. */
const maxQueuedUntrusted = 2000;
/**
 * Write budget charged for opening a session; the default burst allows 512 sessions. The session and nick
 * tables are bounded, so an attacker who could open thousands within seconds would evict other users.
 */
const sessionBytes = 8192;
/** Extra write budget per reference: amendments stay in memory, and a deletion causes checkpoints. */
const referenceBytes = {reply: 0, react: 1024, edit: 4096, delete: 32_768};
/**
 * The cost of reading the original of a reply or an amendment, both in write budget and in room among the
 * submitted requests. By default, untrusted senders together have eight reads pending at most.
 */
const lookupBytes = 2048;
/**
 * A member's device has a separate budget for removals, which allows a burst of this many. Such a burst takes
 * less room in the log than was charged for linking that device.
 */
const removalsPerBurst = 32;
/** The fair-queue share for everyone who holds the cluster secret. Its write budget is unlimited. */
const trustedShare = 'trusted';

const lookupBytesOf = (request: SubmittedRequest): number =>
	request.type === 'message' && request.target?.reference ? lookupBytes : 0;

/** Returns the room that a request takes when it is submitted. */
const submittedBytes = (request: SubmittedRequest): number =>
	requestFunctions.sizeOf(request) + lookupBytesOf(request);

/** Returns the write budget that a request costs: for a message, its approximate size in the log. */
const loggedBytes = (request: SubmittedRequest): number =>
	request.type === 'message'
		? 200 + Buffer.byteLength(request.text) + referenceBytes[request.target?.reference?.kind ?? 'reply']
		: sessionBytes;

const isRemovalByMember = ({type}: SubmittedRequest, share: string): boolean =>
	type === 'removeDevice' && !isNetwork(share);

/** Whether a connection carries only newcomers, so that pausing it delays nobody else. */
const hasOnlyNewcomers = (connection: ClientConnection, members: Standings): boolean =>
	[connection.principal!, ...connection.others.values()].every(principal =>
		isNewcomerShare(shareOf(principal, connection, members)[0]!),
	);

type Submission = {readonly requests: readonly SubmittedRequest[]; readonly connection: ClientConnection};
type WaitingRequest = {
	readonly request: SubmittedRequest;
	readonly connection: ClientConnection;
	readonly person: string;
	/** The share whose write budget pays for the request. */
	readonly payer: string;
};

/**
 * Applies backpressure and fair queueing to client requests. The consensus core is first come, first served,
 * so it is given only enough to fill its batches, and the rest wait here in a fair queue.
 */
export class RequestIntake {
	readonly #options: RequestIntakeOptions;
	/** Trusted submissions that have not been queued or passed to the core yet. */
	#received: Submission[] = [];
	/** Queued requests, grouped by fair-share path; see `shareOf`. */
	readonly #waiting = new FairQueue<WaitingRequest>();
	readonly #writeRate: WriteRateLimiter;
	#newcomersPausedUntil = Number.NEGATIVE_INFINITY;
	#isScheduled = false;
	/** Whether the last submission to the core contained only trusted requests, with the fair queue empty. */
	#wereAllTrusted = false;

	constructor(options: RequestIntakeOptions) {
		this.#options = options;
		const {cluster, limits, now} = options;
		this.#writeRate = new WriteRateLimiter(cluster.writeBytesPerSecond, limits.writeBurstSeconds, now);
	}

	/** Whether any requests are queued. They may be waiting only for time to pass, so ticks must continue. */
	get isWaiting(): boolean {
		return this.#waiting.size > 0;
	}

	add(requests: readonly SubmittedRequest[], connection: ClientConnection): void {
		const isTrusted = requests.every(({client}) => connection.principalOf(client).isTrusted);
		if (isTrusted) this.#received.push({requests, connection});
		// Enqueue immediately, so that the work is charged to the sender's turn in the `WorkScheduler`.
		else this.#enqueue({requests, connection});
		// While trusted requests are in flight, batch up further ones until the next decision or tick.
		const isDeciding = this.#wereAllTrusted && this.#options.queue.clientBytes > 0;
		if (!isTrusted || !isDeciding) this.submitSoon();
	}

	/** Schedules one core step with as many queued requests as fit. Call it after every decision and tick. */
	submitSoon(): void {
		if (this.#isScheduled || (this.#received.length === 0 && this.#waiting.size === 0)) return;
		this.#isScheduled = true;
		this.#options.schedule(() => {
			this.#isScheduled = false;
			const requests = this.#nextRequests();
			if (requests.length === 0) return;
			this.#submit(requests, this.#options.refusalReason(false));
			// Duplicates are answered without entering the core, so there may be room for more.
			this.submitSoon();
		});
	}

	reject(requests: readonly Request[], reason: string): void {
		const submitted = requests.filter(request => 'client' in request);
		if (submitted.length === 0) return;
		this.#options.onRejected(submitted.map(request => createRejection(request, 'busy', reason)));
	}

	/** Takes as many requests as the core has room for, which is usually all of them. */
	#nextRequests(): readonly SubmittedRequest[] {
		const {cluster, lookups, queue} = this.#options;
		const room = maxQueuedBatches * cluster.batchBytes - queue.clientBytes - lookupBytes * lookups.size;
		const received = this.#received;
		this.#received = [];
		this.#wereAllTrusted = this.#waiting.size === 0;
		if (this.#wereAllTrusted) {
			// Nested loops, because `flatMap` is too slow for this hot path.
			const requests: SubmittedRequest[] = [];
			for (const submission of received) for (const request of submission.requests) requests.push(request);
			if (requests.reduce((bytes, request) => bytes + submittedBytes(request), 0) <= room) return requests;
		}

		for (const submission of received) this.#enqueue(submission);
		return this.#dequeue(room);
	}

	#enqueue({requests, connection}: Submission): void {
		for (const [principal, own] of Map.groupBy(requests, ({client}) => connection.principalOf(client))) {
			if (principal.isTrusted) this.#enqueueOf(principal, [trustedShare, principal.person], own, connection);
			else this.#enqueueUntrusted(principal, own, connection);
		}
	}

	#enqueueUntrusted(
		principal: Principal,
		requests: readonly SubmittedRequest[],
		connection: ClientConnection,
	): void {
		const {appliedSlot, members} = this.#options;
		const share = shareOf(principal, connection, members());
		const {early, removals, others} = Object.groupBy(requests, request => {
			if (request.type === 'message' && request.session > appliedSlot()) return 'early';
			return isRemovalByMember(request, share[0]!) ? 'removals' : 'others';
		});
		// Anyone can make up a session, and a real one could not be answered before this replica has caught up.
		if (early) this.reject(early, 'this replica does not know your session yet');
		// A stolen device can exhaust its person's budget, which must not delay its removal.
		if (removals) this.#enqueueOf(principal, [`removals by ${principal.device}`], removals, connection);
		if (others) this.#enqueueOf(principal, share, others, connection);
	}

	#enqueueOf(
		{isTrusted, person}: Principal,
		share: readonly string[],
		requests: readonly SubmittedRequest[],
		connection: ClientConnection,
	): void {
		const {cluster, members, onLimited, queue} = this.#options;
		const queued = queue.size;
		const limit = isTrusted ? cluster.queueRequests : Math.min(cluster.queueRequests, maxQueuedUntrusted);
		const path = [...share, connection.nonce];
		const payer = path[0]!;
		const tooMany: SubmittedRequest[] = [];
		for (const request of requests) {
			if (queued + this.#waiting.size >= limit && !this.#waiting.hasRoom(limit, path)) tooMany.push(request);
			else this.#waiting.add(path, requestFunctions.keyOf(request), {request, connection, person, payer});
		}

		this.reject(tooMany, 'too many requests are queued at this replica');
		if (tooMany.length > 0) onLimited(connection.address, person, 'openRequests');
		const mayWrite = this.#mayWrite(payer);
		if ((tooMany.length > 0 || !mayWrite) && hasOnlyNewcomers(connection, members()))
			connection.pausedUntil = this.#options.now() + refusedPauseMs;
		// The rejected requests stay queued, so they keep their position when the client retries them.
		if (!mayWrite) this.reject(requests, throttledReasons[isNetwork(payer) ? 'network' : 'person']);
	}

	#mayWrite(payer: string): boolean {
		return payer === trustedShare || this.#writeRate.mayWrite(payer);
	}

	#dequeue(room: number): SubmittedRequest[] {
		const requests: SubmittedRequest[] = [];
		const strangerRequests: SubmittedRequest[] = [];
		const strangerRefusal = this.#options.refusalReason(true);
		const {batchBytes, writeBytesPerSecond} = this.#options.cluster;
		const untrustedRoom = room - (maxQueuedBatches - maxUntrustedBatches) * batchBytes;
		const now = this.#options.now();
		let newcomerRoom = now < this.#newcomersPausedUntil ? 0 : maxNewcomerBatches * batchBytes;
		for (let bytes = 0; bytes < room; ) {
			const next = this.#waiting.take(
				payer =>
					payer === trustedShare ||
					(bytes < untrustedRoom &&
						(newcomerRoom > 0 || !isNewcomerShare(payer)) &&
						this.#writeRate.mayWrite(payer)),
			);
			if (!next) break;
			const {connection, payer, request} = next;
			// Drop requests from closed connections; the client resends them after reconnecting.
			if (connection.isClosed) continue;
			if (isNetwork(payer) && strangerRefusal !== undefined) {
				strangerRequests.push(request);
				continue;
			}

			requests.push(request);
			const size = submittedBytes(request);
			bytes += size;
			if (payer === trustedShare) continue;
			if (isNewcomerShare(payer)) {
				newcomerRoom -= size;
				this.#newcomersPausedUntil =
					Math.max(now, this.#newcomersPausedUntil) + newcomerPauseMs * (1 + Math.floor(size / 1024));
			}

			const cost = isRemovalByMember(request, payer)
				? (this.#options.limits.writeBurstSeconds / removalsPerBurst) * writeBytesPerSecond
				: loggedBytes(request) + lookupBytesOf(request);
			this.#writeRate.add(payer, cost);
			if (this.#mayWrite(payer)) continue;
			this.#options.onLimited(connection.address, next.person, isNetwork(payer) ? 'network' : 'person');
		}

		if (strangerRequests.length > 0) this.#submit(strangerRequests, strangerRefusal);
		return requests;
	}

	#submit(requests: readonly SubmittedRequest[], refusal: string | undefined): void {
		const {onAnswered, submit} = this.#options;
		const {results, refused} = submit(requests, refusal);
		if (results.length > 0) onAnswered(results);
		if (refusal !== undefined) this.reject(refused, refusal);
	}
}
