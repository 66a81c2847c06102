/**
 * A chat's log on disk with a replica's reader, without sockets or consensus. It counts the bytes that are
 * read.
 */
import {join} from 'node:path';
import type {ReadPart} from '../../source/chat/client/reading/log-reads.ts';
import {defaults} from '../../source/chat/model/configuration/cluster.ts';
import {clientDecoders} from '../../source/chat/model/protocol/client-codec.ts';
import {nameKeyOf} from '../../source/chat/model/protocol/names.ts';
import {isAmendment} from '../../source/chat/model/state/amendments.ts';
import {encodeLogLine} from '../../source/chat/model/state/log-lines.ts';
import {createVersionRequest} from '../../source/chat/model/state/log-version.ts';
import {LogWalk} from '../../source/chat/model/state/log-walk.ts';
import {toOriginal} from '../../source/chat/model/state/references.ts';
import {ReplicatedState} from '../../source/chat/model/state/replicated-state.ts';
import {targetOf} from '../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {defaultEndpointLimits} from '../../source/chat/server/endpoint/limits.ts';
import {LogReader} from '../../source/chat/server/endpoint/log-reader.ts';
import {ChatLog} from '../../source/chat/storage/log/chat-log.ts';
import {readCurrentMessages} from '../../source/chat/storage/log/current-messages.ts';
import {logStart, systemDisk} from '../../source/replication/index.ts';
import {temporaryDirectory} from './temporary-directory.ts';

export const idOf = (nick: string) => Buffer.from(nick).toString('hex').padStart(32, '0');
const salt = '5'.repeat(32);

export class IndexedChat {
	readonly state = new ReplicatedState(defaults);
	readonly path = join(temporaryDirectory(), 'chat.jsonl');
	/** Every line's message as it was written. */
	readonly written: ChatMessage[] = [];
	log!: ChatLog;
	bytesRead = 0;
	messagesSent = 0;
	#text = '';
	#dropped = 0;
	readonly #walk = new LogWalk(logStart, new Map());
	readonly #sessions = new Map<string, {session: number; sequence: number}>();

	constructor(nicks: readonly string[]) {
		this.#apply(createVersionRequest());
		for (const nick of nicks) {
			const client = idOf(nick);
			const opener = {
				claimsName: true,
				device: client,
				nameKey: nameKeyOf(nick),
				standing: 'open',
				invitation: null,
			};
			this.#apply({type: 'openSession', client, nick, nonce: client, opener});
			this.#sessions.set(nick, {session: this.state.appliedSlot, sequence: 0});
		}
	}

	/** Posts to a room such as `#ops` or `@ann,bob`, and returns the position. */
	say(nick: string, room: string, text: string): number {
		const names = room.slice(1).split(',');
		const target = room.startsWith('#')
			? targetOf(room)
			: {
					room,
					nameKey: names.length > 1 ? names.map(nameKeyOf) : nameKeyOf(names[0]!),
					readers: [nick, ...names].map(idOf),
					salt,
					withGroups: true,
				};
		const position = this.#post(nick, {text, ...(target && {target})});
		if (position === undefined) throw new Error(`${nick} cannot write to ${room}`);
		return position;
	}

	/** Replies to a message or amends it. Returns the position, or undefined if the chat declines. */
	refer(nick: string, kind: 'reply' | 'edit' | 'delete', position: number, text = ''): number | undefined {
		const original = toOriginal(this.written[position - 1]!);
		return this.#post(nick, {text, original, target: {reference: {kind, position}, salt, withGroups: true}});
	}

	/** Drops everything so far, as a restore with `--last` does. Call it before the first `flush`. */
	trim(): void {
		const {end, ...state} = this.state.state();
		this.#text = encodeLogLine({position: end.position, slot: end.slot, state});
		this.#dropped = end.position;
	}

	/** Writes the new lines, and erases the deleted texts. */
	async flush(): Promise<void> {
		const rethrow = (error: Error) => {
			throw error;
		};
		this.log ??= await ChatLog.open(this.path, {marks: [logStart], end: logStart}, rethrow, systemDisk);
		for (const {lines, end} of [...this.#walk.add(Buffer.from(this.#text)), ...this.#walk.finish()])
			this.log.append(lines.toString(), end, () => {});
		this.#text = '';
		await this.log.written();
		await this.log.redact([...this.state.references.erased].filter(position => position > this.#dropped));
		await this.log.overwriteTexts(Number.POSITIVE_INFINITY);
	}

	get position(): number {
		return this.state.position;
	}

	/** The messages that a person can read, with their current texts, worked out without the log. */
	currentFor(nick: string): ChatMessage[] {
		const {references} = this.state;
		return this.written
			.filter(
				({position, target}) => position > this.#dropped && target?.readers?.includes(idOf(nick)) !== false,
			)
			.filter(message => !isAmendment(message))
			.map(message => {
				const last = references.editsOf(message.position)?.at(-1) ?? message.position;
				return {
					...message,
					text: references.erased.has(message.position) ? '' : this.written[last - 1]!.text,
				};
			});
	}

	/** Opens a person's connection. `isOld` makes the replica ignore the fields that fa553be6 does not know. */
	connect(nick: string, {hasIndex = true, isOld = false, limits = {}} = {}): ReadPart {
		const {log, state} = this;
		const answers = new Map();
		const reader = new LogReader({
			gate: {answer: (_, id, range) => answers.set(id, range)},
			scheduler: {add: (_, run) => run()},
			limits: {...defaultEndpointLimits, ...limits},
			readMessages: (...page) => readCurrentMessages(log, state, ...page),
			readSection: async (position, spare) => {
				const section = await log.readSection(position, spare);
				this.bytesRead += section.bytes.length;
				return section;
			},
			skipTo: (isWanted, position, by) => (hasIndex ? log.skipTo(isWanted, position, by) : position),
			lastEditOf: position => state.references.editsOf(position)?.at(-1),
			ownerOf: name => state.members.ownerOf(nameKeyOf(name)),
			onError: error => {
				throw error;
			},
		});
		const isAmong = (readers: readonly string[]) => readers.includes(idOf(nick));
		const mayRead = ({target}: ChatMessage) => !target?.readers || isAmong(target.readers);
		const connection = {sharePath: ['member'], isAmong, mayRead, announcePage() {}, refuse() {}};
		let [nextId, previous] = [0, Promise.resolve()];
		return async request => {
			const id = nextId++;
			const sent = clientDecoders.read(JSON.parse(JSON.stringify({...request, id})))!;
			const {any: _any, with: _with, except: _except, withEdits: _withEdits, ...known} = sent;
			previous = previous.then(() => reader.answer(connection, isOld ? known : sent));
			await previous;
			this.messagesSent += answers.get(id).messages.length;
			return answers.get(id);
		};
	}

	/**
	 * Resolves with the result of `work`, the share of the log that it has read, and the messages that it was
	 * sent.
	 */
	async measure<Result>(work: () => Promise<Result>) {
		[this.bytesRead, this.messagesSent] = [0, 0];
		const result = await work();
		return {result, share: this.bytesRead / this.log.marks.at(-1)!.bytes, sent: this.messagesSent};
	}

	#post(nick: string, content: object): number | undefined {
		const session = this.#sessions.get(nick)!;
		session.sequence++;
		const {messages} = this.#apply({type: 'message', client: idOf(nick), nick, ...session, ...content});
		this.written.push(...messages);
		return messages[0]?.position;
	}

	#apply(request) {
		const slot = this.state.appliedSlot + 1;
		const result = this.state.apply(slot, {at: 1000 * slot, requests: [request]});
		this.#text += result.logText;
		return result;
	}
}
