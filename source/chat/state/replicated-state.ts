import type {Slot} from '../../consensus/index.ts';
import {noVoters} from '../../consensus/index.ts';
import type {LogPoint, LogVersion} from '../../replication/index.ts';
import {logStart, nextHash, RecentHashes} from '../../replication/index.ts';
import {encodeLogLine, type LogLine} from './log-lines.ts';
import {firstLogVersion} from './log-version.ts';
import {Members, noMembers} from './members.ts';
import {noReferences, References} from './references.ts';
import {noChange, ReplicaList} from './replica-list.ts';
import {requestFunctions} from './requests.ts';
import {Rooms} from './rooms.ts';
import {type SessionEntry, SessionTable} from './session-table.ts';
import type {StateContent} from './state-codec.ts';
import type {
	ChatMessage,
	ChatValue,
	Denial,
	MessageRequest,
	Request,
	RequestResult,
	SessionlessRequest,
} from './types.ts';

/** The whole replicated state, and the end of the log that leads to it. */
export type StateSnapshot = StateContent & {readonly end: LogPoint};

const emptyState: StateContent = {
	sessions: [],
	evictedThrough: 0,
	configuration: noVoters,
	members: noMembers,
	rooms: [],
	replicas: noChange,
	logVersion: firstLogVersion,
	redacted: [],
	references: noReferences,
};

/** What a slot changed. */
export type ApplyResult = {
	/** Its lines in the chat log. */
	readonly logText: string;
	readonly messages: readonly ChatMessage[];
	readonly results: readonly RequestResult[];
	/** Requests that had been applied before, and were answered from the session table. */
	readonly retries: number;
};

/** Slots whose hashes are kept, so that replicas that are not equally far can be compared. */
const retainedHashes = 10_000;

/**
 * The replicated state: applies decided values in slot order, each request once and in the order of its
 * session (rule R11), numbers the messages and chains their hashes.
 *
 * `apply` turns a value into lines of the chat log, and everything that changes follows from these lines alone. So
 * `replay` comes from the log to the same state. Every replica must come to the same state, so nothing here may depend on a
 * clock, a locale, a random number or a setting that differs between replicas.
 */
export class ReplicatedState {
	readonly #maxSessions: number;
	#sessions!: SessionTable;
	/** Members, invitations, and the owners of names. */
	members!: Members;
	rooms = new Rooms();
	replicas!: ReplicaList;
	logVersion!: LogVersion;
	/** The nick of the administrator who redacted a message, by its position. */
	redacted!: ReadonlyMap<number, string>;
	references!: References;
	/** The voters that decide the next slot (rule R12). */
	configuration = noVoters;
	readonly #hashes = new RecentHashes(retainedHashes);
	#end: LogPoint;
	/** Position of the last message, also within a slot. */
	#position: number;

	/**
	 * `sessions`: how many are kept, at least 1. The same on every replica, because it changes what is applied.
	 * `from`: a state to continue from.
	 */
	constructor({sessions}: {readonly sessions: number}, from: StateSnapshot = {...emptyState, end: logStart}) {
		this.#maxSessions = sessions;
		this.#end = from.end;
		this.#position = from.end.position;
		this.#hashes.add(from.end.slot, from.end.hash);
		this.#restore(from);
	}

	/** Where the log ends that leads to this state. */
	get end(): LogPoint {
		return this.#end;
	}

	get appliedSlot(): Slot {
		return this.#end.slot;
	}

	/** Position of the last message, from 1; 0 before the first. */
	get position(): number {
		return this.#position;
	}

	/** The hash chain after the applied slot: 64 hex digits. */
	get hash(): string {
		return this.#end.hash;
	}

	/** Undefined if the slot is not applied yet, or too old. */
	hashAt(slot: Slot): string | undefined {
		return this.#hashes.at(slot);
	}

	/** Applies the next slot. Throws if it is another one, as that would leave a gap in the log. */
	apply(slot: Slot, {at, requests, next}: ChatValue): ApplyResult {
		if (slot !== this.appliedSlot + 1)
			throw new Error(`cannot apply slot ${slot} after slot ${this.appliedSlot}`);
		const messages: ChatMessage[] = [];
		const results: RequestResult[] = [];
		let logText = '';
		let retries = 0;
		const add = (line: LogLine) => {
			logText += encodeLogLine(line);
			this.#change(line);
		};

		for (const request of requests) {
			if (request.type === 'raiseLogVersion') {
				if (!this.isObsolete(request)) add({position: this.#position, slot, logVersion: request.version});
				continue;
			}

			if (request.type !== 'message') {
				if (!this.#sessionlessResult(request)) add({position: this.#position, slot, at, request});
				results.push(this.#sessionlessResult(request)!);
				continue;
			}

			const {client} = request;
			const known = this.#sessions.get(client);
			const kind = classify(request, known);
			switch (kind) {
				case 'next': {
					if (this.members.mayWrite(known!)) {
						const line = this.#lineFor(request, known!.person, slot, at);
						add(line);
						if ('text' in line) messages.push(line);
						results.push(storedResult(client, known!));
						break;
					}

					// For ever: a copy of this request may follow when the person has been invited again.
					if (hasRights(known!)) add({position: this.#position, slot, endSession: client});
					results.push(this.#expiredResult(request));
					break;
				}
				case 'retry':
					retries++;
					results.push(storedResult(client, known!));
					break;
				case 'gap': {
					const {session, sequence} = request;
					results.push({status: kind, client, session, sequence});
					break;
				}
				case 'expired':
					results.push(this.#expiredResult(request));
					break;
				case 'superseded':
					break;
			}
		}

		if (next) add({position: this.#position, slot, ...next});
		// Once a slot, after all of its requests. A session that was evicted and opened again within one slot
		// would get the same name twice, and could apply a number twice.
		const evicted = this.#sessions.evict();
		if (evicted.length > 0) logText += encodeLogLine({position: this.#position, slot, evicted});
		if (logText === '') add({position: this.#position, slot, noOp: true});
		const bytes = this.#end.bytes + Buffer.byteLength(logText);
		this.#endSlot({slot, position: this.#position, bytes, hash: nextHash(this.#end.hash, logText)});
		return {logText, messages, results, retries};
	}

	/** Applies the lines of the next slot from a chat log. Returns its messages. */
	replay(lines: readonly LogLine[], end: LogPoint): readonly ChatMessage[] {
		const messages: ChatMessage[] = [];
		for (const line of lines) {
			this.#change(line);
			if ('text' in line) messages.push(line);
		}

		this.#endSlot(end);
		return messages;
	}

	/**
	 * True if this request can have no effect any more, because it was applied or denied, or its session has expired. A
	 * session has expired if it was opened in an applied slot and is not in the table. One that was opened in a
	 * later slot is unknown to a replica that is behind.
	 */
	isObsolete(request: Request): boolean {
		if (request.type === 'raiseLogVersion') return request.version <= this.logVersion.version;
		if (request.type !== 'message') return this.#sessionlessResult(request) !== undefined;
		const kind = classify(request, this.#sessions.get(request.client));
		return kind === 'retry' || kind === 'superseded' || this.#isExpired(request, kind);
	}

	/** The result of an obsolete request, if its client may still wait for it. */
	resultOf(request: Request): RequestResult | undefined {
		if (request.type === 'raiseLogVersion') return undefined;
		if (request.type !== 'message') return this.#sessionlessResult(request);
		const known = this.#sessions.get(request.client);
		const kind = classify(request, known);
		if (kind === 'retry') return storedResult(request.client, known!);
		return this.#isExpired(request, kind) ? this.#expiredResult(request) : undefined;
	}

	/** The present state, from which another one can continue. */
	state(): StateSnapshot {
		return {
			end: this.#end,
			sessions: this.#sessions.state(),
			evictedThrough: this.#sessions.evictedThrough,
			configuration: this.configuration,
			members: this.members.state(),
			rooms: this.rooms.state(),
			replicas: this.replicas.state,
			logVersion: this.logVersion,
			redacted: [...this.redacted],
			references: this.references.state(),
		};
	}

	/** Returns the log line for the next request of a session: its message, or the record that it was declined. */
	#lineFor(request: MessageRequest, person: string, slot: Slot, at: number): LogLine {
		const position = this.#position;
		const {client, sequence, target: requested} = request;
		if (!requested?.reference) return messageOf(request, position + 1, slot, at);
		const target = this.references.resolve(requested, requested.reference, person);
		return typeof target === 'string'
			? {position, slot, declined: {client, sequence, denial: target}}
			: messageOf({...request, target}, position + 1, slot, at);
	}

	/** The only place where the state changes, except that `apply` decides which sessions are evicted. */
	#change(line: LogLine): void {
		if ('text' in line) this.#addMessage(line);
		else if ('request' in line) this.#applySessionless(line.request, line.slot, line.at);
		else if ('voters' in line) {
			const {epoch, voters, slot} = line;
			this.replicas.onVoters(this.configuration, {epoch, voters}, slot);
			this.configuration = {epoch, voters};
		} else if ('logVersion' in line) this.logVersion = {version: line.logVersion, slot: line.slot};
		else if ('state' in line) {
			this.#position = line.position;
			// Rooms follow from the messages, if the log has them: where else a topic is written, it could not be removed.
			this.#restore(this.#end.slot === 0 ? line.state : {...line.state, rooms: this.rooms.state()});
		} else if ('endSession' in line) {
			const session = this.#sessions.get(line.endSession);
			if (session) this.#sessions.use(line.endSession, {...session, ...noRights});
		} else if ('declined' in line) {
			const {client, sequence, denial} = line.declined;
			const session = this.#sessions.get(client);
			if (session) this.#sessions.use(client, Object.assign(session, {sequence, slot: line.slot, denial}));
		} else if ('evicted' in line) for (const client of line.evicted) this.#sessions.forget(client);
	}

	#addMessage(message: ChatMessage): void {
		const {position, slot, client, sequence, target} = message;
		// Before the state in a restored log, messages may belong to sessions whose opening is not in it.
		const known = this.#sessions.get(client);
		const session = known ?? endedSession();
		this.#position = position;
		session.sequence = sequence;
		session.position = position;
		session.slot = slot;
		session.denial = null;
		this.references.add(message, session.person);
		this.members.countMessage(session.person);
		this.#sessions.use(client, session, this.members.isRegular(session.person));
		if (!known) this.#sessions.evict();
		if (target) this.rooms.apply(message);
	}

	/** Executes the request and stores its outcome, from which retries are answered. */
	#applySessionless(request: SessionlessRequest, slot: Slot, at: number): void {
		const denial = this.#execute(request, slot, at);
		if (denial) this.members.rememberDenial(requestFunctions.keyOf(request), denial);
		else {
			const session = newSession(slot, request, this.#sessions.get(request.client));
			this.#sessions.use(request.client, session, this.members.isRegular(session.person));
		}
	}

	#execute(request: SessionlessRequest, slot: Slot, at: number): Denial | undefined {
		switch (request.type) {
			case 'openSession':
				return request.opener && this.members.open(request.opener, at);
			case 'invite':
				return this.members.invite(request, request.nameKey, at);
			case 'revoke':
				return this.members.revoke(request.nameKey);
			case 'redact':
				return this.#redact(request.position, request.nick);
			case 'changeReplicas':
				return this.replicas.change(request, slot, this.configuration.voters);
		}
	}

	/** Redacts a message with all its edits. `named` may be the position of any of them. */
	#redact(named: number, by: string): Denial | undefined {
		if (named < 1 || named > this.#position) return 'messageUnknown';
		if (this.references.erased.has(named)) return 'messageRedacted';
		const position = this.references.originalOf(named);
		this.references.erase(position);
		this.redacted = new Map([...this.redacted, [position, by]]);
		this.rooms.redact(position);
		return undefined;
	}

	#restore(content: StateContent): void {
		const {sessions, evictedThrough, configuration, members, rooms, replicas} = content;
		const {version} = this.rooms;
		this.#sessions = new SessionTable(this.#maxSessions, sessions, evictedThrough);
		this.configuration = configuration;
		this.members = new Members(members);
		this.replicas = new ReplicaList(replicas);
		this.logVersion = content.logVersion;
		this.redacted = new Map(content.redacted);
		this.references = new References(content.references);
		this.rooms = new Rooms(rooms);
		this.rooms.version = version + 1;
	}

	#endSlot(end: LogPoint): void {
		this.#end = end;
		this.#hashes.add(end.slot, end.hash);
	}

	/** The stored outcome of a request that was applied before; undefined for a new one. */
	#sessionlessResult(request: SessionlessRequest): RequestResult | undefined {
		const {client, nonce} = request;
		const known = this.#sessions.get(client);
		if (known?.nonce === nonce) return openedResult(client, known);
		const denial = this.members.denialOf(requestFunctions.keyOf(request));
		return denial && {status: 'denied', client, nonce, session: 0, sequence: 0, denial};
	}

	#expiredResult({client, session, sequence}: MessageRequest): RequestResult {
		// Until the client opened the session that it has now, or the one that it had was evicted.
		const unknownThrough = Math.max(this.#sessions.get(client)?.session ?? 0, this.#sessions.evictedThrough);
		return {status: 'expired', client, session, sequence, unknownThrough};
	}

	#isExpired({session}: MessageRequest, kind: RequestKind): boolean {
		return kind === 'expired' && session <= this.appliedSlot;
	}
}

type RequestKind = 'next' | 'retry' | 'superseded' | 'gap' | 'expired';

/**
 * Rule R11: a session applies number k + 1 only after k, and each number once. A message under another name than that of
 * the session is not applied. Honest clients open the session again to change it.
 */
function classify({session, sequence, nick}: MessageRequest, known: SessionEntry | undefined): RequestKind {
	if (known?.session !== session) return 'expired';
	if (sequence > known.sequence + 1) return 'gap';
	if (sequence > known.sequence) return nick === known.nick ? 'next' : 'gap';
	// A session that has applied nothing yet has no stored result, whatever number it continues from.
	if (sequence === known.sequence && known.slot > 0) return 'retry';
	// The result is no longer stored. No client waits for it, because it has sent a later request.
	return 'superseded';
}

/**
 * Opening a session ends the one before, so that its late requests cannot use numbers of the new one. The
 * numbers continue, so that a client and a number identify one message for ever.
 *
 * A change takes a session entry too, but only to deduplicate its retries: the entry has no right to write.
 */
function newSession(
	slot: Slot,
	request: SessionlessRequest,
	previous: SessionEntry | undefined,
): SessionEntry {
	const session = {
		...endedSession(previous?.sequence),
		session: slot,
		nonce: request.nonce,
		nick: request.nick,
	};
	if (request.type !== 'openSession') return session;
	const {isTrusted, nameKey, person} = request.opener ?? {isTrusted: true, nameKey: '', person: ''};
	return {...session, person, nameKey, isTrusted};
}

/** The rights of a session that its person may not use any more. */
const noRights = {person: '', isTrusted: false, isRegular: false};
const hasRights = ({person, isTrusted}: SessionEntry): boolean => isTrusted || person !== '';

/** No request can name a session of slot 0. Its client opens another one, and continues its numbers. */
export const endedSession = (sequence = 0): SessionEntry => ({
	session: 0,
	nonce: '',
	nick: '',
	nameKey: '',
	...noRights,
	sequence,
	position: 0,
	slot: 0,
	denial: null,
});

function messageOf(request: MessageRequest, position: number, slot: Slot, at: number): ChatMessage {
	const {client, sequence, nick, text, target} = request;
	// Not with a spread, which takes longer.
	return target
		? {position, slot, client, sequence, nick, text, at, target}
		: {position, slot, client, sequence, nick, text, at};
}

const openedResult = (client: string, {session, nonce, sequence}: SessionEntry): RequestResult => ({
	status: 'opened',
	client,
	nonce,
	session,
	sequence,
});

/** The result of the last message of a session. */
const storedResult = (
	client: string,
	{session, sequence, position, slot, denial}: SessionEntry,
): RequestResult =>
	denial === null
		? {status: 'ok', client, session, sequence, position, slot}
		: {status: 'declined', client, session, sequence, denial};
