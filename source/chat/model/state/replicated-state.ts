import {rememberLast} from '../../../common/remember-last.ts';
import {assert, noVoters, type Slot} from '../../../consensus/index.ts';
import type {LogPoint, LogVersion} from '../../../replication/index.ts';
import {logStart, nextHash, RecentHashes} from '../../../replication/index.ts';
import {ChangeOutcomes} from './change-outcomes.ts';
import type {LoggedFounding} from './foundings.ts';
import {encodeLogLine, type LogLine} from './log-lines.ts';
import {firstLogVersion, lastingChangesLogVersion, spellingLogVersion} from './log-version.ts';
import {Members, noMembers} from './members.ts';
import {fieldsOf, objectionToReference, resolvePrivate} from './private-targets.ts';
import {noReferences, References} from './references.ts';
import {noChange, ReplicaList} from './replica-list.ts';
import {requestFunctions} from './requests.ts';
import {isLoad, Rooms} from './rooms.ts';
import {authorOf, type SessionEntry, SessionTable, type Writer} from './session-table.ts';
import type {StateContent} from './state-codec.ts';
import type {
	ChatMessage,
	ChatValue,
	Denial,
	MessageRequest,
	Objection,
	Request,
	RequestResult,
	SessionlessRequest,
	Target,
} from './types.ts';

/** The whole replicated state, with the log point that it corresponds to. */
export type StateSnapshot = StateContent & {readonly end: LogPoint};

const emptyState: StateContent = {
	sessions: [],
	evictedThrough: 0,
	configuration: noVoters,
	members: noMembers,
	rooms: [],
	replicas: noChange,
	logVersion: firstLogVersion,
	foundings: [],
	redacted: [],
	references: noReferences,
	changes: [],
	revoked: [],
};

export type ApplyResult = {
	/** The slot's lines in the chat log. */
	readonly logText: string;
	readonly messages: readonly ChatMessage[];
	readonly results: readonly RequestResult[];
	/** The number of duplicate requests that were answered from the session table. */
	readonly retries: number;
};

/** How many recent slot hashes are kept, so that replicas at different slots can be compared. */
const retainedHashes = 10_000;

/**
 * The chat's state machine. It applies decided values in slot order, and each message exactly once and in
 * session order (rule R11). It executes each change once (see `ChangeOutcomes`), numbers the messages, and
 * maintains the log's hash chain.
 *
 * `apply` turns a value into chat log lines, and every state change follows from those lines alone, so
 * `replay` reaches the same state from the log. All replicas must reach the same state: nothing here may
 * depend on a clock, a locale, randomness or a per-replica setting.
 */
export class ReplicatedState {
	readonly #maxSessions: number;
	#sessions!: SessionTable;
	#changes!: ChangeOutcomes;
	/** See `StateContent.revoked`. */
	readonly #revoked = new Set<string>();
	members!: Members;
	rooms = new Rooms();
	replicas!: ReplicaList;
	logVersion!: LogVersion;
	foundings!: readonly LoggedFounding[];
	/** Maps the position of each redacted message to the nick of the administrator who redacted it. */
	redacted!: ReadonlyMap<number, string>;
	references!: References;
	/** The voters that decide the next slot (rule R12). */
	configuration = noVoters;
	readonly #hashes = new RecentHashes(retainedHashes);
	#end: LogPoint;
	/** The position of the last message. Unlike `#end`, it is also updated within a slot. */
	#position: number;

	/**
	 * `sessions` is the maximum number of sessions, at least 1. It affects which requests are applied, so it
	 * must be the same on every replica. `from` is a snapshot to resume from.
	 */
	constructor({sessions}: {readonly sessions: number}, from: StateSnapshot = {...emptyState, end: logStart}) {
		this.#maxSessions = sessions;
		this.#end = from.end;
		this.#position = from.end.position;
		this.#hashes.add(from.end.slot, from.end.hash);
		this.#restore(from);
	}

	/** The log point that this state corresponds to. */
	get end(): LogPoint {
		return this.#end;
	}

	get appliedSlot(): Slot {
		return this.#end.slot;
	}

	/** The position of the last message, counting from 1, or 0 if there is none. */
	get position(): number {
		return this.#position;
	}

	/** The log hash after the last applied slot, as 64 hex digits. */
	get hash(): string {
		return this.#end.hash;
	}

	/** Returns the log hash after a slot, or undefined if the slot is not applied yet or is too old. */
	hashAt(slot: Slot): string | undefined {
		return this.#hashes.at(slot);
	}

	/**
	 * Returns who opened the session of a message; undefined if that session has expired or is not known yet.
	 */
	writerOf({client, nick, session}: Pick<MessageRequest, 'client' | 'nick' | 'session'>): Writer | undefined {
		const known = this.#sessions.get(client);
		return known?.session === session && known.nick === nick ? known.writer : undefined;
	}

	/** Applies the next slot. Throws if `slot` is any other, which would leave a gap in the log. */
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
			if (request.type === 'fillSlot') continue;
			if (request.type === 'raiseLogVersion') {
				const {version: logVersion, founding} = request;
				if (!this.isObsolete(request))
					add({position: this.#position, slot, logVersion, ...(founding && {founding})});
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
					if (this.#lacksOriginal(request)) {
						const {session, sequence} = request;
						results.push({status: 'busy', client, session, sequence, reason: 'replicaBehind'});
						break;
					}

					if (this.members.mayWrite(known!.writer)) {
						const line = this.#lineFor(request, known!, slot, at);
						add(line);
						assert(known!.sequence === request.sequence, 'an applied request uses up its sequence number');
						if ('text' in line) messages.push(line);
						results.push(storedResult(client, known!));
						break;
					}

					// End the session permanently, because a retry of this request could arrive after the user is
					// invited again.
					add({position: this.#position, slot, endSession: client});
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
		// Evict only once per slot, after all its requests. A session evicted and reopened within one slot would
		// get the same id twice, and could apply a sequence number twice.
		const evicted = this.#sessions.evict();
		if (evicted.length > 0) logText += encodeLogLine({position: this.#position, slot, evicted});
		if (logText === '') add({position: this.#position, slot, noOp: true});
		const bytes = this.#end.bytes + Buffer.byteLength(logText);
		this.#endSlot({slot, position: this.#position, bytes, hash: nextHash(this.#end.hash, logText)});
		return {logText, messages, results, retries};
	}

	/** Applies the next slot from its chat log lines, and returns its messages. */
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
	 * Whether a request can no longer have any effect, because it was applied or denied, or its session has
	 * expired. A session has expired if it was opened in an applied slot and is not in the table. A session
	 * opened in a later slot is merely unknown to a lagging replica.
	 */
	isObsolete(request: Request): boolean {
		if (request.type === 'raiseLogVersion')
			return request.founding === undefined
				? request.version <= this.logVersion.version
				: this.foundings.some(({id}) => id === request.founding);
		if (request.type === 'fillSlot') return request.slot <= this.appliedSlot;
		if (request.type !== 'message') return this.#sessionlessResult(request) !== undefined;
		const kind = classify(request, this.#sessions.get(request.client));
		return kind === 'retry' || kind === 'superseded' || this.#isExpired(request, kind);
	}

	/** Returns the result of an obsolete request, if its client may still be waiting for it. */
	resultOf(request: Request): RequestResult | undefined {
		if (request.type === 'raiseLogVersion' || request.type === 'fillSlot') return undefined;
		if (request.type !== 'message') return this.#sessionlessResult(request);
		const known = this.#sessions.get(request.client);
		const kind = classify(request, known);
		if (kind === 'retry') return storedResult(request.client, known!);
		return this.#isExpired(request, kind) ? this.#expiredResult(request) : undefined;
	}

	/** Returns a snapshot from which another `ReplicatedState` can resume. */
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
			foundings: this.foundings,
			redacted: [...this.redacted],
			references: this.references.state(),
			changes: this.#changes.state(),
			revoked: [...this.#revoked],
		};
	}

	get #hasLastingChanges(): boolean {
		return this.logVersion.version >= lastingChangesLogVersion;
	}

	/** Whether a request refers to an existing position that the receiving replica did not have yet. */
	#lacksOriginal({target, original}: MessageRequest): boolean {
		return (
			target?.reference !== undefined && original === undefined && target.reference.position <= this.#position
		);
	}

	/** Returns the line for a session's next request: its message, or that it was declined. */
	#lineFor(request: MessageRequest, session: SessionEntry, slot: Slot, at: number): LogLine {
		const {client, sequence, text} = request;
		const author = authorOf(session);
		const isLoadSession = session.writer.kind === 'load';
		const target = isLoadSession && !isPlainLoad(request) ? 'loadOnly' : this.#targetOf(request, author);
		if (typeof target === 'string' || (target && 'denial' in target))
			return {position: this.#position, slot, declined: {client, sequence, ...fieldsOf(target)}};
		const position = this.#position + 1;
		const nick = isLoadSession ? labelOf(request.nick) : request.nick;
		// Avoid object spread, which is slower on this hot path.
		return target
			? {position, slot, client, sequence, author, nick, text, at, target}
			: {position, slot, client, sequence, author, nick, text, at};
	}

	/** Returns the target to log a message with, or the reason for declining it. */
	#targetOf(
		{target: requested, original = null}: MessageRequest,
		author: string,
	): Target | Objection | undefined {
		if (!requested?.reference && !requested?.readers) return requested;
		const {reference} = requested;
		if (!reference) return resolvePrivate(requested, author, this.members);
		const target = this.references.resolve(requested, reference, original, author);
		if (typeof target === 'string' || !target.readers) return target;
		// These carry no text, and must remain possible after somebody has left.
		if (reference.kind === 'delete' || reference.kind === 'react') return target;
		return objectionToReference(requested, target, this.members) ?? target;
	}

	/**
	 * Applies one log line. All state changes go through here, except for the evictions that `apply` chooses.
	 */
	#change(line: LogLine): void {
		if ('text' in line) this.#addMessage(line);
		else if ('request' in line) this.#applySessionless(line.request, line.slot, line.at);
		else if ('voters' in line) {
			const {epoch, voters, slot} = line;
			this.replicas.onVoters(this.configuration, {epoch, voters}, slot);
			this.configuration = {epoch, voters};
		} else if ('logVersion' in line) {
			const {founding, logVersion: version, position, slot} = line;
			if (version > this.logVersion.version) this.#setLogVersion({version, slot});
			if (founding) this.foundings = [...this.foundings, {id: founding, after: position}];
		} else if ('state' in line) {
			this.#position = line.position;
			// Keep the rooms derived from earlier messages, because a topic copied into this line could not be
			// redacted.
			this.#restore(this.#end.slot === 0 ? line.state : {...line.state, rooms: this.rooms.state()});
		} else if ('endSession' in line) {
			const session = this.#sessions.get(line.endSession);
			if (session) this.#sessions.use(line.endSession, {...session, ...noRights});
		} else if ('declined' in line) {
			const {client, sequence, denial: code, name} = line.declined;
			const denial = name === undefined ? code : {denial: code, name};
			const session = this.#sessions.get(client);
			if (session) this.#sessions.use(client, Object.assign(session, {sequence, slot: line.slot, denial}));
		} else if ('evicted' in line) for (const client of line.evicted) this.#sessions.forget(client);
	}

	#setLogVersion(logVersion: LogVersion): void {
		this.logVersion = logVersion;
		if (!this.#hasLastingChanges) return;
		for (const person of this.#revoked) this.members.detachRevoked(person);
		this.#revoked.clear();
	}

	#addMessage(message: ChatMessage): void {
		const {position, slot, client, sequence, author, target} = message;
		// In a restored log, messages before the state line may belong to sessions whose opening is missing.
		const known = this.#sessions.get(client);
		const session = known ?? endedSession();
		this.#position = position;
		session.sequence = sequence;
		session.position = position;
		session.slot = slot;
		session.denial = null;
		this.references.add(message);
		this.members.countMessage(author);
		this.#sessions.use(client, session, this.members.isRegular(authorOf(session)));
		if (!known) this.#sessions.evict();
		if (target) this.rooms.apply(message);
	}

	/** Executes a request and stores its outcome, which is used to answer retries. */
	#applySessionless(request: SessionlessRequest, slot: Slot, at: number): void {
		const denial = this.#execute(request, slot, at);
		this.#changes.add(request, denial ?? slot);
		if (denial) this.members.rememberDenial(requestFunctions.keyOf(request), denial);
		else {
			const session = newSession(slot, request, this.#sessions.get(request.client), this.members);
			this.#sessions.use(request.client, session, this.members.isRegular(authorOf(session)));
		}
	}

	#execute(request: SessionlessRequest, slot: Slot, at: number): Denial | undefined {
		switch (request.type) {
			case 'openSession':
				if (request.opener?.intent === 'rename' && this.logVersion.version >= spellingLogVersion)
					return this.members.rename(requestFunctions.keyOf(request), request.opener, request.nick, at);
				return request.opener && this.members.open(request.opener, request.nick, at);
			case 'invite':
				return this.members.invite(request, at);
			case 'revoke':
				return this.#revoke(request.nameKey);
			case 'link':
				return this.members.link(request, at);
			case 'addDevice':
				return this.members.addDevice(request.device, request.name, request.invitation, at);
			case 'removeDevice':
				return this.members.removeDevice(request, request.removed);
			case 'redact':
				return this.#redact(request.position, request.nick);
			case 'changeReplicas':
				return this.replicas.change(request, slot, this.configuration.voters);
		}
	}

	#revoke(nameKey: string): Denial | undefined {
		const owner = this.members.ownerOf(nameKey);
		if (owner !== undefined && !this.#hasLastingChanges) this.#revoked.add(owner);
		return this.members.revoke(nameKey, this.#hasLastingChanges);
	}

	/** Redacts a message and all its edits. `named` is the position of the message or of any edit. */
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
		this.#changes = new ChangeOutcomes(content.changes);
		// State lines before this log version list nobody as revoked, so keep those whom earlier lines have
		// revoked.
		if (content.logVersion.version >= lastingChangesLogVersion) this.#revoked.clear();
		for (const person of content.revoked) this.#revoked.add(person);
		this.logVersion = content.logVersion;
		this.foundings = content.foundings;
		this.redacted = new Map(content.redacted);
		this.references = new References(content.references);
		this.rooms = new Rooms(rooms);
		this.rooms.version = version + 1;
	}

	#endSlot(end: LogPoint): void {
		this.#end = end;
		this.#hashes.add(end.slot, end.hash);
	}

	/** Returns the stored outcome of a request that was already applied, or undefined for a new one. */
	#sessionlessResult(request: SessionlessRequest): RequestResult | undefined {
		const {client, nonce} = request;
		const known = this.#sessions.get(client);
		if (known?.nonce === nonce) return openedResult(client, known);
		const result = this.#hasLastingChanges ? this.#changes.resultOf(request) : undefined;
		if (result) return result;
		const denial = this.members.denialOf(requestFunctions.keyOf(request));
		return denial && {status: 'denied', client, nonce, session: 0, sequence: 0, denial};
	}

	#expiredResult({client, session, sequence}: MessageRequest): RequestResult {
		// If the request was applied at all, it was before the client's current session opened or its old session
		// was evicted.
		const unknownThrough = Math.max(this.#sessions.get(client)?.session ?? 0, this.#sessions.evictedThrough);
		return {status: 'expired', client, session, sequence, unknownThrough};
	}

	#isExpired({session}: MessageRequest, kind: RequestKind): boolean {
		return kind === 'expired' && session <= this.appliedSlot;
	}
}

type RequestKind = 'next' | 'retry' | 'superseded' | 'gap' | 'expired';

/**
 * Classifies a message request by rule R11: a session applies each sequence number once, and k + 1 only after
 * k. A message whose nick differs from its session's is never applied; clients must reopen the session to
 * change it. Its session counts as expired, since a later opening in the same slot may have replaced it. So
 * does a session that has lost its rights, or else the replicas could pass its last message around forever.
 */
function classify({session, sequence, nick}: MessageRequest, known: SessionEntry | undefined): RequestKind {
	if (known?.session !== session) return 'expired';
	if (sequence > known.sequence + 1) return 'gap';
	if (sequence > known.sequence)
		return nick === known.nick && known.writer.kind !== 'nobody' ? 'next' : 'expired';
	// A session that has applied nothing has no stored result, even if it inherited a sequence number.
	if (sequence === known.sequence && known.slot > 0) return 'retry';
	// The result is no longer stored, but the client has sent a later request and so is not waiting for it.
	return 'superseded';
}

/**
 * Creates a session entry, which replaces the client's previous one so that late requests cannot consume the
 * new session's sequence numbers. Sequence numbers carry over, so a pair of session id and sequence number is
 * never reused.
 *
 * An administrative change also gets an entry, but only to deduplicate its retries. That entry cannot be used
 * to send messages.
 */
function newSession(
	slot: Slot,
	request: SessionlessRequest,
	previous: SessionEntry | undefined,
	members: Members,
): SessionEntry {
	const session = {
		...endedSession(previous?.sequence),
		session: slot,
		nonce: request.nonce,
		nick: request.nick,
	};
	if (request.type !== 'openSession') return session;
	if (!request.opener) return {...session, writer: {kind: 'unchecked'}};
	const {claimsName, device, nameKey, standing} = request.opener;
	const sender = {person: members.personOf(device), device, standing};
	return {...session, writer: claimsName ? {kind: 'person', ...sender, nameKey} : {kind: 'load', ...sender}};
}

/** The rights of a session whose owner has lost write access. */
const noRights = {writer: {kind: 'nobody'}, isRegular: false} as const;

/** Returns a session that no request can refer to. The client's next one continues from `sequence`. */
export const endedSession = (sequence = 0): SessionEntry => ({
	session: 0,
	nonce: '',
	nick: '',
	...noRights,
	sequence,
	position: 0,
	slot: 0,
	denial: null,
});

const isPlainLoad = (request: MessageRequest): boolean =>
	isLoad(request) && !request.target?.isTopic && !request.target?.reference;

/** Returns the name under which a load session's messages appear. No nick can contain brackets. */
const labelOf = rememberLast((nick: string) => `[${nick}]`);

const openedResult = (client: string, {session, nonce, sequence}: SessionEntry): RequestResult => ({
	status: 'opened',
	client,
	nonce,
	session,
	sequence,
});

/** Returns the stored result of a session's last message. */
const storedResult = (
	client: string,
	{session, sequence, position, slot, denial}: SessionEntry,
): RequestResult =>
	denial === null
		? {status: 'ok', client, session, sequence, position, slot}
		: {status: 'declined', client, session, sequence, ...fieldsOf(denial)};
