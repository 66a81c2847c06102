import type {IndexedResult} from '../../../source/chat/model/protocol/events.ts';
import type {ChatPeerMessage} from '../../../source/chat/model/protocol/messages.ts';
import {encodeValue} from '../../../source/chat/model/protocol/value-codec.ts';
import {decodeLogLines} from '../../../source/chat/model/state/log-lines.ts';
import type {StateSnapshot} from '../../../source/chat/model/state/replicated-state.ts';
import {encodeState} from '../../../source/chat/model/state/state-codec.ts';
import type {
	ChatJournalEntry,
	ChatMessage,
	ChatProposal,
	ChatValue,
	ClientMessage,
	ClientRequest,
	Denial,
	Request,
	RequestResult,
} from '../../../source/chat/model/state/types.ts';
import type {Configuration, Promised, ReplicaId, Slot, View} from '../../../source/consensus/index.ts';
import {epochOf, leaderOf, noView} from '../../../source/consensus/index.ts';
import {violationsIn} from '../../chat/model/state/members-invariants.ts';
import {coversSlot, type Reports} from './received-promises.ts';

/** Thrown when an invariant is violated. The message starts with the name of the invariant. */
export class InvariantViolation extends Error {
	override readonly name = 'InvariantViolation';

	constructor(invariant: string, text: string) {
		super(`${invariant}: ${text}`);
	}
}

/** The durable contents of one storage directory, tracked across restarts. */
type DurableState = {
	readonly id: ReplicaId;
	readonly storageId: string;
	view: View;
	/** Every vote that has been durable for each slot, in the order of their views. */
	readonly votes: Map<Slot, Vote[]>;
	/** The last slot that is durable in the chat log. */
	logSlot: Slot;
};
type Vote = {readonly view: View; readonly text: string};

/** Avoids the core's `majorityOf`, so that a bug in it is detected. */
const isMajority = (count: number, voters: Configuration['voters']) => 2 * count > voters.length;

const describeVote = (vote: Vote | undefined) => (vote ? `${vote.text} from view ${vote.view}` : 'no vote');
const describeReport = (report: ChatProposal | undefined) =>
	describeVote(report && {view: report.view, text: encodeValue(report.value)});

/**
 * Records a durable vote, unless it is known. A vote may become durable after one from a higher view, because
 * a new journal starts with the latest votes while earlier ones are still waiting to be written.
 */
function addVote({votes}: DurableState, {view, slot, value}: ChatProposal) {
	const known = votes.get(slot) ?? [];
	if (known.some(vote => vote.view === view)) return;
	known.push({view, text: encodeValue(value)});
	known.sort((one, other) => one.view - other.view);
	votes.set(slot, known);
}

/** Identifies a deletion or a reaction both as a request and in the log, which omits its session's slot. */
const labelKeyOf = ({client, sequence, target}: ClientMessage | ChatMessage) =>
	`${client}/${sequence}/${target?.reference?.kind}/${target?.reference?.position}`;
const sentKeyOf = ({client, session, sequence, text}: ClientMessage) =>
	`${client}/${session}/${sequence}/${text}`;

/** The result of applying a slot. It must be the same on every replica. */
type SlotResult = {readonly text: string; readonly hash: string; readonly position: number};

/** A request that carries a client message, recorded when it is first sent. */
type Submission = {
	readonly request: ClientMessage;
	/** The highest acknowledged position and the highest applied slot at the time of submission. */
	readonly acknowledgedBefore: number;
	readonly appliedBefore: Slot;
	/** Whether the client was told that this request was not applied, and so that it is safe to resend. */
	isReportedNotApplied: boolean;
};

/**
 * Observes every message, write and applied slot of a simulation. The `on…` hooks call one method per
 * invariant, which throws an `InvariantViolation` if the invariant does not hold.
 */
export class InvariantChecker {
	/** The decided value of each slot, as text. */
	readonly decided = new Map<Slot, string>();
	/** The message at each position of the chat. */
	readonly messageTexts: string[] = [''];
	/** The number of requests acknowledged to clients. */
	acknowledgedCount = 0;
	/** Whether clients report their requests. If not, only consensus, logs and states are checked. */
	readonly checksClients: boolean;
	/** The voters of each epoch. */
	readonly #configurations: Configuration[];
	/**
	 * The latest epoch that has had a leader. A majority of its voters must therefore have the log up to the
	 * start of that epoch.
	 */
	#leadingEpoch = 0;
	readonly #proposedConfigurations = new Map<string, Configuration>();
	/** All storage directories that ever existed, and the current one of each replica. */
	readonly #durableStates: DurableState[] = [];
	readonly #currentStates: DurableState[] = [];
	/**
	 * The submitted messages, indexed by their text, which is unique within a simulation. A message has several
	 * requests if it was resent in a new session.
	 */
	readonly #submissions = new Map<string, Submission[]>();
	/** The labels of the messages without a text, by `labelKeyOf`. */
	readonly #labels = new Map<string, string>();
	/** Every message that was sent, by `sentKeyOf`. */
	readonly #sent = new Set<string>();
	readonly #openings = new Set<string>();
	/** The simulated user who holds each device. */
	readonly #users = new Map<string, string>();
	/**
	 * The users who have asked for each nick, and those whom a revocation may therefore have given a new id.
	 */
	readonly #claimants = new Map<string, Set<string | undefined>>();
	readonly #revokedUsers = new Set<string | undefined>();
	/** The devices that are not the first of their user. */
	readonly #linkedDevices = new Set<string>();
	/** The author of each session's messages, by "client/slot". */
	readonly #sessionAuthors = new Map<string, string>();
	/** The devices that tried to open each session, by "client/slot". Usually there is only one. */
	readonly #sessionDevices = new Map<string, readonly string[]>();
	/** The slot of each device's last message, and the slot in which its acknowledged removal was applied. */
	readonly #lastWrites = new Map<string, Slot>();
	readonly #removals = new Map<string, Slot>();
	readonly #positions = new Map<string, number>();
	/**
	 * The ids of the clients that have restarted, and so may not know which sequence numbers they have used.
	 */
	readonly #resumedClients = new Set<string>();
	/** The refused requests, as "client/session/sequence". Only their numbers may be skipped or reused. */
	readonly #refused = new Set<string>();
	/** The text that each "client/session/sequence" was last used for. */
	readonly #texts = new Map<string, string>();
	readonly #messages = new Map<number, ChatMessage>();
	/** The positions of deleted messages and of their edits. */
	readonly #erased = new Set<number>();
	readonly #sequences = new Map<string, {readonly session: Slot; readonly sequence: number}>();
	readonly #proposals = new Map<string, string>();
	readonly #prepared = new Set<string>();
	readonly #slotResults: SlotResult[] = [];
	/** The complete state after each slot, as JSON. */
	readonly #states: string[] = [];
	/** The complete log, and the offset at which each slot ends. */
	#log = '';
	readonly #logEnds = [0];
	#highestAcknowledged = 0;

	constructor(first: Configuration, checksClients = true) {
		this.checksClients = checksClients;
		this.#configurations = [first];
		for (const {id, storageId} of first.voters) this.onStorageChanged(id, storageId);
	}

	/** The configurations whose voters may still decide a slot, including those that are only proposed. */
	get openConfigurations(): readonly Configuration[] {
		const next = [...this.#proposedConfigurations.values()];
		return [
			...this.#configurations.slice(this.#leadingEpoch),
			...next.filter(({epoch}) => epoch === this.#configurations.length),
		];
	}

	/** The texts of the deleted and redacted messages, and of their edits. */
	get erasedTexts(): readonly string[] {
		return [...this.#erased].flatMap(position => this.messageTexts[position] || []);
	}

	/** Records that a leader has proposed these voters, or has been asked to. */
	onVotersOrdered(next: Configuration) {
		this.#proposedConfigurations.set(JSON.stringify(next), next);
	}

	/** Records that a replica has switched to this storage, which may be new or previously used. */
	onStorageChanged(id: ReplicaId, storageId: string) {
		let state = this.#durableStates.find(one => one.storageId === storageId);
		if (!state) {
			state = {id, storageId, view: noView, votes: new Map(), logSlot: 0};
			this.#durableStates.push(state);
		}

		this.#currentStates[id] = state;
	}

	/**
	 * Records that a replica's storage was rolled back to an older copy, whose contents `onStarted` will
	 * report.
	 */
	onOlderCopyRestored(id: ReplicaId) {
		const copy = {...this.#currentStates[id]!, view: noView, votes: new Map(), logSlot: 0};
		this.#durableStates.push(copy);
		this.#currentStates[id] = copy;
	}

	/**
	 * Records the first submission of a client request. Messages are identified by their text, so a deletion or
	 * a reaction needs a unique `label` in its place.
	 */
	onSubmitted(sent: Request | ClientRequest, label = '') {
		if (sent.type === 'message') this.#sent.add(sentKeyOf(sent));
		if (sent.type === 'message' && sent.text === '') this.#labels.set(labelKeyOf(sent), label);
		const request = sent.type === 'message' ? this.#labeled(sent) : sent;
		if (!('client' in request)) return;
		if (request.type !== 'message') {
			this.#openings.add(request.client);
			return;
		}

		this.oneMessagePerNumber(request);
		const submission = {
			request,
			acknowledgedBefore: this.#highestAcknowledged,
			appliedBefore: Math.max(0, this.#slotResults.length - 1),
			isReportedNotApplied: false,
		};
		this.#submissions.set(request.text, [...(this.#submissions.get(request.text) ?? []), submission]);
	}

	/** Returns the message with its label as its text, if it has none of its own. */
	#labeled<Message extends ClientMessage | ChatMessage>(message: Message): Message {
		return message.text === '' ? {...message, text: this.#labels.get(labelKeyOf(message)) ?? ''} : message;
	}

	/** Checks that a session does not send two messages under one sequence number. */
	oneMessagePerNumber({client, session, sequence, text}: ClientMessage) {
		const id = `${client}/${session}/${sequence}`;
		const known = this.#texts.get(id) ?? text;
		this.#texts.set(id, text);
		if (known === text || this.#refused.has(id)) return;
		throw new InvariantViolation('per-session order', `${id} is used for "${known}" and for "${text}"`);
	}

	/** Records that a client has restarted with its secret. */
	onResumed(client: string) {
		this.#resumedClients.add(client);
	}

	/** Checks a message that a session has reported to its user as `failed`. */
	onFailed(text: string) {
		for (const submission of this.#submissions.get(text) ?? []) submission.isReportedNotApplied = true;
		this.notAppliedMeansNever(text);
	}

	/** Checks a result that a client has received. */
	onAnswered(sent: ClientMessage, answer: RequestResult | IndexedResult) {
		const request = this.#labeled(sent);
		const {client, session, sequence} = request;
		if (answer.status === 'refused') this.#refused.add(`${client}/${session}/${sequence}`);
		if (answer.status === 'gap' && !this.#refused.has(`${client}/${session}/${sequence - 1}`))
			throw new InvariantViolation('per-session order', `${client}/${session}/${sequence} skipped a number`);
		const submission = this.#submissionOf(request);
		if (
			answer.status === 'declined' ||
			(answer.status === 'expired' && answer.unknownThrough <= submission.appliedBefore)
		) {
			submission.isReportedNotApplied = true;
			this.notAppliedMeansNever(request.text);
		}

		if (answer.status === 'declined') this.declinedForAReason(submission, answer.denial);
		if (answer.status !== 'ok') return;
		this.acknowledgedCount++;
		this.acknowledgedIsInLog(request.text, answer.position, answer.slot);
		this.#highestAcknowledged = Math.max(this.#highestAcknowledged, answer.position);
	}

	/** Checks the journal entries that the core has asked to write. */
	onWritten(id: ReplicaId, entries: readonly ChatJournalEntry[]) {
		for (const entry of entries) {
			if (entry.type === 'decided') continue;
			this.promisedViewNeverDecreases(id, entry.view);
			if (entry.type === 'accepted')
				this.acceptedViewNeverDecreases(id, entry.view, entry.slot, encodeValue(entry.value));
		}
	}

	/** Records that journal entries are durable. A restart or a segment rotation may repeat earlier entries. */
	onDurable(id: ReplicaId, entries: readonly ChatJournalEntry[]) {
		const state = this.#currentStates[id]!;
		for (const entry of entries) {
			if (entry.type === 'decided') continue;
			state.view = Math.max(state.view, entry.view);
			if (entry.type === 'accepted') addVote(state, entry);
		}
	}

	/**
	 * Checks the state that a replica has recovered at startup: its `view`, its `votes`, and a log up to
	 * `logSlot`.
	 */
	onStarted(id: ReplicaId, logSlot: Slot, view: View, votes: ReadonlyMap<Slot, ChatProposal>) {
		const state = this.#currentStates[id]!;
		if (view < state.view) {
			throw new InvariantViolation(
				'the promised view never decreases',
				`r${id} promised view ${state.view} and starts in ${view}`,
			);
		}

		for (const [slot, durable] of state.votes)
			if (slot > logSlot) this.noVoteIsForgotten(id, slot, durable.at(-1)!, votes.get(slot));
		// Entries whose sync never completed may still have survived the crash.
		state.view = view;
		for (const vote of votes.values()) addVote(state, vote);
	}

	/** Records that the first `bytes` bytes of a replica's chat log are durable. */
	onLogSynced(id: ReplicaId, bytes: number) {
		this.#currentStates[id]!.logSlot = this.#logEnds.findLastIndex(end => end <= bytes);
	}

	/** Checks a message that a replica is sending to its peers, or a promise that it sends to itself. */
	onSent(id: ReplicaId, run: number, message: ChatPeerMessage) {
		if (!('view' in message)) return;
		this.onlyVotersTakePart(id, message);
		if (message.type === 'accept') {
			const {next} = message.value;
			if (next) this.onVotersOrdered(next);
			this.#leadingEpoch = Math.max(this.#leadingEpoch, epochOf(message.view));
		}

		this.viewDurableBeforeSent(id, message.view, message.type);
		if (message.type === 'accepted') this.voteDurableBeforeSent(id, message.view, message.slot);
		if (message.type === 'promise') {
			for (const {view, slot} of message.accepted) this.voteDurableBeforeSent(id, view, slot);
			this.promiseReportsLatestVotes(id, message);
		}

		if (message.type === 'prepare') {
			this.onlyTheLeaderProposes(id, message.view);
			this.#prepared.add(`${run} ${message.view}`);
		}

		if (message.type === 'accept') {
			this.onlyTheLeaderProposes(id, message.view);
			this.preparedInThisRun(id, run, message.view);
			this.oneProposalPerViewAndSlot(message.view, message.slot, encodeValue(message.value));
		}
	}

	onDecided(id: ReplicaId, previous: Slot, slot: Slot, value: ChatValue) {
		const text = encodeValue(value);
		this.slotsAppliedWithoutGaps(id, previous, slot);
		this.agreement(slot, text);
		if (this.decided.has(slot)) return;
		this.decidedByAMajority(slot, text);
		if (this.checksClients) this.validity(slot, value);
		this.decided.set(slot, text);
		for (const request of value.requests) {
			if (request.type === 'revoke')
				for (const user of this.#claimants.get(request.nick) ?? []) this.#revokedUsers.add(user);
			if (request.type !== 'openSession' || !request.opener) continue;
			const key = `${request.client}/${slot}`;
			this.#sessionDevices.set(key, [...new Set(this.#sessionDevices.get(key)).add(request.opener.device)]);
			const claimants = this.#claimants.get(request.nick) ?? new Set();
			this.#claimants.set(request.nick, claimants.add(this.#users.get(request.opener.device)));
		}

		if (value.next) this.#configurations.push(value.next);
	}

	/** Checks a slot that a replica has applied. `after` describes the resulting chat log. */
	onApplied(id: ReplicaId, slot: Slot, lines: readonly ChatMessage[], after: SlotResult) {
		if (slot >= this.#slotResults.length) {
			for (const line of lines) this.#onMessage(this.#labeled(line));
			this.#onDeclined(after.text);
		}

		this.logsAreIdentical(id, slot, after);
	}

	/** Returns the submission of a message under this session id. Each resend has a new one. */
	#submissionOf({client, text}: Pick<ChatMessage, 'client' | 'text'>): Submission {
		return this.#submissions.get(text)!.findLast(({request}) => request.client === client)!;
	}

	#checkMessage(message: ChatMessage) {
		const {slot, position, text} = message;
		this.exactlyOnce(position, text);
		const {request, acknowledgedBefore} = this.#submissionOf(message);
		this.sessionOrder(slot, request);
		this.realTimeOrder(position, text, acknowledgedBefore);
		this.#positions.set(text, position);
		this.authorsAreTrue(message, request);
		this.referencesAreAllowed(message);
	}

	/** Checks a chat message the first time that any replica applies it. */
	#onMessage(message: ChatMessage) {
		const {position, text} = message;
		if (this.checksClients) this.#checkMessage(message);
		this.messageTexts[position] = text;
		this.#messages.set(position, message);
		this.notAppliedMeansNever(text);
		const reference = message.target?.reference;
		if (reference?.kind === 'delete') this.onErased(reference.position);
	}

	/** Records that a message was deleted or redacted, so that replicas may overwrite its texts. */
	onErased(position: number) {
		this.#erased.add(position);
		for (const {position: each, target} of this.#messages.values())
			if (target?.reference?.kind === 'edit' && target.reference.position === position)
				this.#erased.add(each);
	}

	onDevice(device: string, user: string) {
		if ([...this.#users.values()].includes(user)) this.#linkedDevices.add(device);
		this.#users.set(device, user);
	}

	/** Records that a client was told that `slot` has removed a device. */
	onDeviceRemoved(device: string, slot: Slot) {
		this.#removals.set(device, slot);
		this.removedDevicesAreSilent(device);
	}

	/** Checks that a message is attributed to the user whose device opened its session, and who can read it. */
	authorsAreTrue({author, position, slot, target}: ChatMessage, {client, session}: ClientMessage) {
		const [device, ...others] = this.#sessionDevices.get(`${client}/${session}`) ?? [];
		if (device === undefined) return;
		const isReader = target?.readers?.includes(author) ?? true;
		const user = this.#users.get(device);
		// A new id belongs to the first user who writes under it.
		if (!this.#users.has(author) && this.#revokedUsers.has(user)) this.#users.set(author, user!);
		if (this.#users.get(author) !== user || !isReader)
			throw new InvariantViolation('authors are true', `${author} is not the author of ${position}`);
		this.#sessionAuthors.set(`${client}/${session}`, author);
		if (others.length > 0) return;
		this.#lastWrites.set(device, slot);
		this.removedDevicesAreSilent(device);
	}

	removedDevicesAreSilent(device: string) {
		const [wroteIn, removedIn] = [this.#lastWrites.get(device) ?? 0, this.#removals.get(device)];
		if (removedIn === undefined || wroteIn <= removedIn) return;
		throw new InvariantViolation(
			'a removed device never writes',
			`${device} was removed in slot ${removedIn}, and wrote in slot ${wroteIn}`,
		);
	}

	/** Records the declined requests in `text`, the log lines of one slot. They use up sequence numbers too. */
	#onDeclined(text: string) {
		if (!text.includes('"declined"')) return;
		for (const line of decodeLogLines(text)!) {
			if (!('declined' in line)) continue;
			const {client, sequence} = line.declined;
			this.#sequences.set(client, {session: this.#sequences.get(client)?.session ?? 0, sequence});
		}
	}

	/**
	 * Checks that a reference points to an existing message with the same readers, and that only the author
	 * edits or deletes a message.
	 */
	referencesAreAllowed({author, position, target}: ChatMessage) {
		if (!target?.reference) return;
		const {kind, position: referred} = target.reference;
		const original = this.#messages.get(referred);
		const readers = original?.target?.readers;
		const isAllowed =
			original !== undefined &&
			!this.#erased.has(referred) &&
			`${readers?.toSorted()}` === `${target.readers?.toSorted()}` &&
			(readers?.includes(author) ?? true) &&
			(kind === 'reply' || kind === 'react' || original.author === author);
		if (!isAllowed)
			throw new InvariantViolation(
				'references are valid',
				`the ${kind} at ${position} must not refer to ${referred}`,
			);
	}

	/**
	 * Checks that a reference is declined as unknown or as another person's only if that is true. A message
	 * that was acknowledged before the reference was submitted is known, whichever replica receives the
	 * reference.
	 */
	declinedForAReason({request: {client, session, target}, acknowledgedBefore}: Submission, denial: Denial) {
		if (!target?.reference) return;
		const {position} = target.reference;
		const original = this.#messages.get(position);
		if (!original || position > acknowledgedBefore) return;
		const person = this.#personOf(client, session);
		if (person === undefined) return;
		const {isTopic, readers, reference} = original.target ?? {};
		const isKnown =
			!isTopic && (reference?.kind ?? 'reply') === 'reply' && (readers?.includes(person) ?? true);
		const isAuthor = original.author === person;
		if ((denial === 'messageUnknown' && isKnown) || (denial === 'notAuthor' && isAuthor))
			throw new InvariantViolation(
				'valid references are accepted',
				`a reference to ${position} was declined with ${denial}`,
			);
	}

	/**
	 * Returns the person behind a session. For a device that is linked or may have been detached, that is
	 * known only once the session has written.
	 */
	#personOf(client: string, session: Slot): string | undefined {
		const key = `${client}/${session}`;
		const [device = client, ...others] = this.#sessionDevices.get(key) ?? [];
		const hasOtherId = this.#linkedDevices.has(device) || this.#revokedUsers.has(this.#users.get(device));
		return others.length > 0 || hasOtherId ? this.#sessionAuthors.get(key) : device;
	}

	promisedViewNeverDecreases(id: ReplicaId, view: View) {
		if (view < this.#currentStates[id]!.view) {
			throw new InvariantViolation(
				'the promised view never decreases',
				`r${id} wrote view ${view} after ${this.#currentStates[id]!.view}`,
			);
		}
	}

	acceptedViewNeverDecreases(id: ReplicaId, view: View, slot: Slot, text: string) {
		const known = this.#currentStates[id]!.votes.get(slot)?.at(-1);
		if (!known || view > known.view || (view === known.view && text === known.text)) return;
		throw new InvariantViolation(
			'accepted view never decreases',
			`r${id} voted for slot ${slot} in view ${known.view}, and then in ${view}`,
		);
	}

	noVoteIsForgotten(id: ReplicaId, slot: Slot, vote: Vote, known: ChatProposal | undefined) {
		const isKept =
			known &&
			(known.view > vote.view || (known.view === vote.view && encodeValue(known.value) === vote.text));
		if (isKept) return;
		throw new InvariantViolation(
			'no vote is forgotten',
			`r${id} voted for slot ${slot} in view ${vote.view}, and has ${known ? `one in view ${known.view}` : 'none'} after a restart`,
		);
	}

	/**
	 * Fails the run because a replica reported corruption that was not injected. A torn write is not
	 * corruption.
	 */
	noFalseAlarm(id: ReplicaId, reason: string) {
		throw new InvariantViolation('no false alarm', `r${id} reports: ${reason}`);
	}

	noOlderCopyIsAccepted(id: ReplicaId, peer: ReplicaId) {
		throw new InvariantViolation(
			'no older copy is accepted',
			`r${peer} accepts an older copy of the storage of r${id}`,
		);
	}

	viewDurableBeforeSent(id: ReplicaId, view: View, type: string) {
		if (view <= this.#currentStates[id]!.view) return;
		throw new InvariantViolation(
			'a view is durable before it is sent',
			`r${id} sent ${type} of view ${view}, view ${this.#currentStates[id]!.view} is durable`,
		);
	}

	voteDurableBeforeSent(id: ReplicaId, view: View, slot: Slot) {
		const {votes, logSlot} = this.#currentStates[id]!;
		const vote = votes.get(slot)?.at(-1);
		// Slots in the log are decided, and no leader proposes another value there (rule R8).
		if ((vote && vote.view >= view) || slot <= logSlot) return;
		throw new InvariantViolation(
			'a vote is durable before it is sent',
			`r${id} voted for slot ${slot} in view ${view}, and the vote is not durable`,
		);
	}

	onlyTheLeaderProposes(id: ReplicaId, view: View) {
		if (leaderOf(view, this.#configurations[epochOf(view)]!.voters) === id) return;
		throw new InvariantViolation('only the leader proposes', `r${id} proposed in view ${view}`);
	}

	preparedInThisRun(id: ReplicaId, run: number, view: View) {
		if (this.#prepared.has(`${run} ${view}`)) return;
		throw new InvariantViolation(
			'a leader proposes only in views prepared since its start',
			`r${id} proposed in view ${view}`,
		);
	}

	oneProposalPerViewAndSlot(view: View, slot: Slot, text: string) {
		const key = `${view} ${slot}`;
		const known = this.#proposals.get(key) ?? text;
		this.#proposals.set(key, known);
		if (known === text) return;
		throw new InvariantViolation(
			'one proposal per view and slot',
			`view ${view}, slot ${slot}: ${known} and ${text}`,
		);
	}

	slotsAppliedWithoutGaps(id: ReplicaId, previous: Slot, slot: Slot) {
		if (slot === previous + 1) return;
		throw new InvariantViolation(
			'no slot is applied past a hole',
			`r${id} applied slot ${slot} after slot ${previous}`,
		);
	}

	agreement(slot: Slot, text: string) {
		const known = this.decided.get(slot) ?? text;
		if (known !== text) throw new InvariantViolation('agreement', `slot ${slot} holds ${known} and ${text}`);
	}

	/**
	 * Checks that a majority of the epoch's voters has accepted the value in one and the same view (rule R6).
	 * Votes are attributed to storage, not to replicas.
	 */
	decidedByAMajority(slot: Slot, text: string) {
		const {epoch, voters} = this.#configurations.at(-1)!;
		const votersByView = new Map<View, Set<string>>();
		for (const {storageId, votes} of this.#durableStates) {
			if (!voters.some(voter => voter.storageId === storageId)) continue;
			for (const vote of votes.get(slot) ?? [])
				if (vote.text === text && epochOf(vote.view) === epoch)
					votersByView.set(vote.view, (votersByView.get(vote.view) ?? new Set<string>()).add(storageId));
		}

		const count = Math.max(0, ...[...votersByView.values()].map(({size}) => size));
		if (isMajority(count, voters)) return;
		throw new InvariantViolation(
			'decided by a majority of one view',
			`slot ${slot} was applied, but no view has more than ${count} durable votes of ${voters.length} for its value`,
		);
	}

	/**
	 * Checks that a page of a promise reports, for every slot that it covers, the sender's latest vote from an
	 * earlier view of the same epoch, and nothing else. A repeated promise may instead report a vote from the
	 * promised view itself.
	 */
	promiseReportsLatestVotes(id: ReplicaId, promise: Promised<Request>) {
		const {votes} = this.#currentStates[id]!;
		const reports = new Map(promise.accepted.map(report => [report.slot, report]));
		for (const slot of new Set([...votes.keys(), ...reports.keys()])) {
			if (!coversSlot(promise, slot)) continue;
			const report = reports.get(slot);
			const lastView = report?.view === promise.view ? promise.view : promise.view - 1;
			const latest = votes
				.get(slot)
				?.findLast(({view}) => view <= lastView && epochOf(view) === epochOf(promise.view));
			if (report?.view === latest?.view && (report && encodeValue(report.value)) === latest?.text) continue;
			throw new InvariantViolation(
				'a promise reports the latest votes',
				`r${id} promised view ${promise.view} with ${describeReport(report)} for slot ${slot}, but has ${describeVote(latest)}`,
			);
		}
	}

	/**
	 * Checks that the promises of some majority allow a proposal (rule R4): either none of them reports a vote
	 * for its slot, or the vote from the highest view among them is for its value.
	 */
	proposalFollowsFromPromises(id: ReplicaId, {view, slot, value}: ChatProposal, reports: Reports) {
		const {voters} = this.#configurations[epochOf(view)]!;
		const votes = voters.filter(voter => reports.has(voter.id)).map(voter => reports.get(voter.id));
		const hasMajorityUpTo = (highest: View) =>
			isMajority(votes.filter(vote => (vote?.view ?? noView) <= highest).length, voters);
		if (hasMajorityUpTo(noView)) return;
		const text = encodeValue(value);
		if (votes.some(vote => vote && hasMajorityUpTo(vote.view) && encodeValue(vote.value) === text)) return;
		const received = [...reports].map(([from, report]) => `r${from} reports ${describeReport(report)}`);
		throw new InvariantViolation(
			'a proposal follows from its promises',
			`r${id} proposed ${text} for slot ${slot} in view ${view}, where ${received.join(', ') || 'it has no promise'}`,
		);
	}

	onlyVotersTakePart(id: ReplicaId, {type, view}: Extract<ChatPeerMessage, {readonly view: View}>) {
		if (view === noView) return;
		const configuration = this.#configurations[epochOf(view)];
		const {storageId} = this.#currentStates[id]!;
		if (!configuration)
			throw new InvariantViolation(
				'an epoch begins only after its configuration is delivered',
				`r${id} sent ${type} of view ${view}`,
			);
		if (type === 'heartbeat' || configuration.voters.some(voter => voter.storageId === storageId)) return;
		throw new InvariantViolation('only voters participate', `r${id} sent ${type} of view ${view}`);
	}

	validity(slot: Slot, value: ChatValue) {
		for (const request of value.requests) {
			if (request.type === 'fillSlot') continue;
			const isMessage = request.type === 'message';
			const isOpening = !isMessage && 'client' in request && this.#openings.has(request.client);
			const isSaid = isMessage && this.#sent.has(sentKeyOf(request));
			if (!isOpening && !isSaid)
				throw new InvariantViolation(
					'validity',
					`slot ${slot} holds ${JSON.stringify(request)}, which no client submitted`,
				);
		}
	}

	exactlyOnce(position: number, text: string) {
		if (!this.#submissions.has(text))
			throw new InvariantViolation(
				'validity',
				`position ${position} holds "${text}", which no client submitted`,
			);
		const known = this.#positions.get(text);
		if (known !== undefined)
			throw new InvariantViolation('exactly once', `"${text}" is at ${known} and at ${position}`);
		if (position !== this.messageTexts.length)
			throw new InvariantViolation(
				'exactly once',
				`position ${position} follows ${this.messageTexts.length - 1}`,
			);
	}

	notAppliedMeansNever(text: string) {
		const position = this.#positions.get(text);
		if (position === undefined || !this.#submissionOf(this.#messages.get(position)!).isReportedNotApplied)
			return;
		throw new InvariantViolation(
			'a request reported as not applied is never applied',
			`a client was told that "${text}" was not applied, but it is at ${position}`,
		);
	}

	/**
	 * Checks that a client's sequence numbers are consecutive. They may start again at 1 only in a new
	 * session of a client that has restarted.
	 */
	sessionOrder(slot: Slot, {client, session, sequence}: ClientMessage) {
		const last = this.#sequences.get(client) ?? {session: 0, sequence: 0};
		const mayStartAgain = session !== last.session && this.#resumedClients.has(client);
		const isNext = sequence === last.sequence + 1 || (mayStartAgain && sequence === 1);
		if (!isNext) {
			throw new InvariantViolation(
				'per-session order',
				`slot ${slot} executes ${client}/${session}/${sequence} after ${last.session}/${last.sequence}`,
			);
		}

		this.#sequences.set(client, {session, sequence});
	}

	/** Checks that a message is ordered after every message that was acknowledged before its submission. */
	realTimeOrder(position: number, text: string, after: number) {
		if (position > after) return;
		throw new InvariantViolation(
			'real-time order',
			`"${text}" is at ${position}, and was submitted when ${after} had been acknowledged`,
		);
	}

	acknowledgedIsInLog(text: string, position: number, slot: Slot) {
		if (this.messageTexts[position] !== text) {
			throw new InvariantViolation(
				'acknowledged messages are in the log',
				`"${text}" was acknowledged at ${position}, which holds "${this.messageTexts[position]}"`,
			);
		}

		if (this.#messages.get(position)!.slot !== slot) {
			throw new InvariantViolation(
				'acknowledged messages are in the log',
				`"${text}" was acknowledged in slot ${slot}, which holds ${this.decided.get(slot)}`,
			);
		}
	}

	/** Checks that all replicas produce the same log bytes and the same hash for each slot. */
	logsAreIdentical(id: ReplicaId, slot: Slot, {text, hash, position}: SlotResult) {
		const known = this.#slotResults[slot];
		if (!known) {
			this.#slotResults[slot] = {text, hash, position};
			this.#log += text;
			this.#logEnds[slot] = this.#log.length;
		} else if (known.text !== text || known.position !== position) {
			throw new InvariantViolation(
				'identical logs',
				`r${id} wrote ${JSON.stringify(text)} for slot ${slot}, another ${JSON.stringify(known.text)}`,
			);
		} else if (known.hash !== hash) {
			throw new InvariantViolation(
				'equal hashes at equal slots',
				`r${id} has ${hash} after slot ${slot}, another ${known.hash}`,
			);
		}
	}

	/**
	 * Checks that all replicas have the same state at each slot, whether they applied it or rebuilt it from a
	 * log. A fetched log may already lack a topic that a later slot is known to redact. The state must also
	 * keep the invariants of `Members`.
	 */
	statesAreEqual(id: ReplicaId, {end, ...content}: StateSnapshot) {
		const {slot} = end;
		const text = JSON.stringify({end, ...encodeState(content)});
		const [violation] = this.#states[slot] === undefined ? violationsIn(content.members) : [];
		if (violation) throw new InvariantViolation(violation, `r${id} has ${text} after slot ${slot}`);
		this.#states[slot] ??= text;
		if (this.#states[slot] === text) return;
		const isRedactedLater = (position = 0) =>
			this.#erased.has(position) && !new Map(content.redacted).has(position);
		const withLaterRedactions = (json: string) => {
			const state: Pick<StateSnapshot, 'rooms'> = JSON.parse(json);
			const rooms = state.rooms.map(room => (isRedactedLater(room.position) ? {...room, topic: ''} : room));
			return JSON.stringify({...state, rooms});
		};
		if (withLaterRedactions(this.#states[slot]) === withLaterRedactions(text)) return;
		throw new InvariantViolation(
			'equal states at equal slots',
			`r${id} has ${text} after slot ${slot}, another ${this.#states[slot]}`,
		);
	}

	/**
	 * Checks that `log`, the whole chat log of a replica that has applied `slot`, matches the applied slots.
	 */
	logIsComplete(id: ReplicaId, slot: Slot, log: string) {
		// Replicas overwrite deleted texts at different times; see `requireErased`.
		const withoutErased = (lines: string) =>
			lines.replace(/^(\{"position":(\d+),.*"text":")(.*)(?=","at":)/gm, (line, head, position, text) =>
				this.#erased.has(Number(position)) ? head + ' '.repeat(Buffer.byteLength(text)) : line,
			);
		if (withoutErased(log) !== withoutErased(this.#log.slice(0, this.#logEnds[slot])))
			throw new InvariantViolation(
				'identical logs',
				`the chat.jsonl of r${id} does not match slots 1 to ${slot}`,
			);
	}
}
