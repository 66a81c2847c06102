import {noVoters, type Slot, type Value} from '../../../consensus/index.ts';
import {type LogPoint, logStart, nextHash} from '../../../replication/index.ts';
import {firstLogVersion, latestLogVersion} from '../../state/log-version.ts';
import {encodeChatMessage, encodeVisibly} from '../../state/message-codec.ts';
import {noReferences, References} from '../../state/references.ts';
import {noChange, ReplicaList} from '../../state/replica-list.ts';
import {endedSession, type StateSnapshot} from '../../state/replicated-state.ts';
import {Rooms} from '../../state/rooms.ts';
import {type SessionEntry, SessionTable} from '../../state/session-table.ts';
import type {ChatMessage, MessageRequest} from '../../state/types.ts';
import type {SourceState} from '../source-format.ts';
import type {OldLine, OldRequest, OldSessionless, OldStateLine} from './codec.ts';
import {convertMembers} from './convert-members.ts';
import {dropOldest, OldMembers, type OldRights} from './old-members.ts';

const maxDenials = 100;

/** The state machine of log version 18. It writes the same log, byte for byte, but answers no client. */
export class OldState implements SourceState<OldRequest, OldLine> {
	end = logStart;
	members = new OldMembers();
	readonly #maxSessions: number;
	#sessions: SessionTable;
	/** The rights of the sessions that can send messages. */
	readonly #rights = new WeakMap<SessionEntry, OldRights>();
	/** The spelling of each invited name by its key, which is all that the state of version 18 kept. */
	readonly #invitedNames = new Map<string, string>();
	#denied = new Set<string>();
	#position = 0;
	#configuration = noVoters;
	#logVersion = firstLogVersion;
	#rooms = new Rooms();
	#replicas = new ReplicaList(noChange);
	#references = new References(noReferences);
	#redacted = new Map<number, string>();

	constructor(sessions: number) {
		this.#maxSessions = sessions;
		this.#sessions = new SessionTable(sessions);
	}

	apply(slot: Slot, {at, requests, next}: Value<OldRequest>) {
		let logText = '';
		const add = (line: OldLine | undefined) => {
			if (!line) return;
			logText += 'text' in line ? encodeChatMessage(line) : `${encodeVisibly(line)}\n`;
			this.#change(line);
		};
		for (const request of requests) add(this.#lineFor(request, slot, at));
		const head = {position: this.#position, slot};
		if (next) add({...head, ...next});
		const evicted = this.#sessions.evict();
		if (evicted.length > 0) add({...head, evicted});
		if (logText === '') add({...head, noOp: true});
		const bytes = this.end.bytes + Buffer.byteLength(logText);
		this.end = {...head, bytes, hash: nextHash(this.end.hash, logText)};
		return {logText};
	}

	replay(lines: readonly OldLine[], end: LogPoint): void {
		for (const line of lines) this.#change(line);
		this.end = end;
	}

	/** Returns the state in the current format. */
	state(): StateSnapshot {
		return {
			end: this.end,
			sessions: this.#sessions.state(),
			evictedThrough: this.#sessions.evictedThrough,
			configuration: this.#configuration,
			members: convertMembers(this.members, this.#invitedNames),
			rooms: this.#rooms.state(),
			replicas: this.#replicas.state,
			logVersion: {...this.#logVersion, version: latestLogVersion},
			redacted: [...this.#redacted],
			references: this.#references.state(),
		};
	}

	/** Returns the line that a request adds to the log, if any. */
	#lineFor(request: OldRequest, slot: Slot, at: number): OldLine | undefined {
		const head = {position: this.#position, slot};
		if ('nonce' in request) {
			const isRetry =
				this.#sessions.get(request.client)?.nonce === request.nonce || this.#denied.has(keyOf(request));
			return isRetry ? undefined : {...head, at, openSession: request};
		}

		if (request.type === 'message') return this.#lineForMessage(request, slot, at);
		const isRaise = request.type === 'raiseLogVersion' && request.version > this.#logVersion.version;
		return isRaise ? {...head, logVersion: request.version} : undefined;
	}

	#lineForMessage(request: MessageRequest, slot: Slot, at: number): OldLine | undefined {
		const {client, session, sequence, nick, text, original, target: requested} = request;
		const position = this.#position;
		const known = this.#sessions.get(client);
		if (known?.session !== session || sequence !== known.sequence + 1 || nick !== known.nick)
			return undefined;
		const reference = requested?.reference;
		const rights = this.#rights.get(known);
		if (!rights || (reference && original === undefined && reference.position <= position)) return undefined;
		if (!this.members.mayWrite(rights)) return {position, slot, endSession: client};
		const author = rights.person;
		let target = reference
			? this.#references.resolve(requested, reference, original ?? null, author)
			: requested;
		if (typeof target === 'string') return {position, slot, declined: {client, sequence, denial: target}};
		if (target?.readers && author !== '' && target.readers[0] !== author)
			target = {...target, readers: [...new Set([author, ...target.readers.slice(-1)])]};
		return {position: position + 1, slot, client, sequence, author, nick, text, at, ...(target && {target})};
	}

	#change(line: OldLine): void {
		const {slot} = line;
		this.#position = line.position;
		if ('text' in line) this.#addMessage(line);
		else if ('openSession' in line) this.#applySessionless(line.openSession, slot, line.at);
		else if ('old' in line) this.#restore(line);
		else if ('logVersion' in line) this.#logVersion = {version: line.logVersion, slot};
		else if ('voters' in line) {
			const next = {epoch: line.epoch, voters: line.voters};
			this.#replicas.onVoters(this.#configuration, next, slot);
			this.#configuration = next;
		} else if ('endSession' in line) {
			const session = this.#sessions.get(line.endSession);
			// The copy has no entry in `#rights`.
			if (session) this.#use(line.endSession, {...session});
		} else if ('declined' in line) {
			const {client, sequence} = line.declined;
			const session = this.#sessions.get(client);
			if (session) this.#sessions.use(client, Object.assign(session, {sequence}));
		} else if ('evicted' in line) for (const client of line.evicted) this.#sessions.forget(client);
	}

	#addMessage(message: ChatMessage): void {
		const {client, sequence, author, target} = message;
		const known = this.#sessions.get(client);
		this.#references.add(message);
		this.members.countMessage(author);
		this.#use(client, Object.assign(known ?? endedSession(), {sequence}));
		if (!known) this.#sessions.evict();
		if (target) this.#rooms.apply(message);
	}

	#applySessionless(request: OldSessionless, slot: Slot, at: number): void {
		if (!this.#execute(request, slot, at)) {
			dropOldest(this.#denied.add(keyOf(request)), maxDenials);
			return;
		}

		const {client, nonce, nick} = request;
		const session = {...endedSession(this.#sessions.get(client)?.sequence), session: slot, nonce, nick};
		if (!('change' in request)) {
			const opener = {device: '', isTrusted: true, nameKey: '', ...request};
			this.#rights.set(session, {...opener, person: this.members.personOf(opener.device)});
		}

		this.#use(client, session);
	}

	/** Marks a session as recently used, within its person's eviction group. */
	#use(client: string, session: SessionEntry): void {
		const person = this.#rights.get(session)?.person ?? '';
		// The table reads only the writer's person.
		session.writer = {kind: 'load', person, device: person, standing: 'none'};
		this.#sessions.use(client, session, this.members.isRegular(person));
	}

	/** Returns whether the request was granted. */
	#execute(request: OldSessionless, slot: Slot, at: number): boolean {
		if (!('change' in request)) return !('device' in request) || this.members.open(request, at);
		const {change, nameKey, nick} = request;
		if (change.type === 'replicas')
			return !this.#replicas.change({...change, type: 'changeReplicas'}, slot, this.#configuration.voters);
		if (change.type === 'redact') return this.#redact(change.position, nick);
		if (change.type === 'invite' && nameKey) this.#invitedNames.set(nameKey, nick);
		return this.members.change(request, at);
	}

	#redact(named: number, by: string): boolean {
		if (named < 1 || named > this.#position || this.#references.erased.has(named)) return false;
		const position = this.#references.originalOf(named);
		this.#references.erase(position);
		this.#redacted.set(position, by);
		this.#rooms.redact(position);
		return true;
	}

	#restore({state, old}: OldStateLine): void {
		// Only `restore` wrote state lines, and it ended all sessions before the next value was applied.
		const sessions = old.sessions.map(([client, , , sequence]) => ({client, ...endedSession(sequence)}));
		this.#sessions = new SessionTable(this.#maxSessions, sessions);
		this.members = new OldMembers(old.members);
		this.#denied = new Set(old.members.denials.flat());
		this.#configuration = state.configuration;
		this.#logVersion = state.logVersion;
		this.#replicas = new ReplicaList(state.replicas);
		this.#references = new References(state.references);
		this.#redacted = new Map(state.redacted);
		if (this.end.slot === 0) this.#rooms = new Rooms(state.rooms);
	}
}

const keyOf = ({client, nonce}: OldSessionless): string => `${client}/${nonce}`;
