import * as v from 'valibot';
import {steadyTime} from '../../../common/steady-time.ts';
import {attempt} from '../../../common/system-errors.ts';
import {type ClientSnapshot, ClientStore} from '../../client/store/client-store.ts';
import {
	type ChatPart,
	indexOfPosition,
	isMessage,
	isOmittedFrom,
} from '../../client/store/message-history.ts';
import {decodeMessagePage, encodeMessagePage} from '../../model/protocol/client-codec.ts';
import type {MessagePage, ReplicaEvent} from '../../model/protocol/events.ts';
import {maxCount} from '../../model/protocol/limits.ts';
import {count, createDecoder, id, ids, reason} from '../../model/protocol/schema-parts.ts';
import {serverEvents} from '../../model/protocol/schemas.ts';
import {isLoad, isPrivate} from '../../model/state/rooms.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import {keptEvents, type MonitorSnapshot, MonitorStore} from './monitor-store.ts';

/**
 * The version of the recording format. A recording is a sequence of JSON lines, streamed to browsers or saved
 * to a file. Each line is a delta, `[Unix milliseconds, {part: value, …}]`; the first has the full state.
 */
const format = 1;

/** How many earlier messages and events a new recording starts with. */
export const earlierEntries = 200;

/** The messages that count towards `earlierEntries`. */
export const recordedPart: ChatPart = {name: 'recorded', includes: each => !isPrivate(each) && !isLoad(each)};

/** Encodes the stores' changes since the previous line, without private messages and clients' addresses. */
export class RecordingEncoder {
	/** The JSON last written for each part that is replaced as a whole, by name. */
	readonly #written = new Map<string, string>();
	#position: number | null = null;
	/** The position after which the recording starts, and the message versions recorded so far. */
	#start = Number.POSITIVE_INFINITY;
	readonly #recorded = new WeakSet<ChatMessage>();
	#event: ReplicaEvent | undefined;

	/** Returns the next line, or undefined if nothing has changed. */
	encode(client: ClientSnapshot, monitor: MonitorSnapshot, demo?: DemoText): string | undefined {
		const {connection, hasAllPeople: isComplete, people, redacted, rooms, serviceState} = client;
		const {agreement, events, replicas, throughput} = monitor;
		const parts = {
			recording: format,
			connection,
			rooms,
			agreement,
			replicas,
			throughput,
			...(demo && {demo}),
			...(serviceState && {serviceState}),
			...(people && {people: {people, isComplete}}),
			...(redacted.size > 0 && {redacted: [...redacted]}),
		};
		const changed = Object.entries(parts).flatMap(([name, value]) => {
			const json = JSON.stringify(value);
			if (json === this.#written.get(name)) return [];
			this.#written.set(name, json);
			return `"${name}":${json}`;
		});
		const revised = this.#revisedMessages(client);
		if (revised.messages.length > 0) changed.push(`"revised":${JSON.stringify(encodeMessagePage(revised))}`);
		const messages = this.#newMessages(client);
		for (const message of [...revised.messages, ...(messages?.messages ?? [])]) this.#recorded.add(message);
		if (messages) changed.push(`"messages":${JSON.stringify(encodeMessagePage(messages))}`);
		const first = this.#event
			? events.lastIndexOf(this.#event) + 1
			: Math.max(0, events.length - earlierEntries);
		const added = events.slice(first).filter(({type}) => type !== 'connectionRefused');
		if (added.length > 0) changed.push(`"events":${JSON.stringify(added)}`);
		this.#event = events.at(-1);
		return changed.length === 0 ? undefined : `[${steadyTime()},{${changed.join()}}]`;
	}

	/** Returns the recorded messages that have been edited, deleted, redacted or reacted to since. */
	#revisedMessages({messages}: ClientSnapshot): MessagePage {
		const [after, end] = [this.#start, this.#position ?? 0];
		const isRevised = (message: ChatMessage) =>
			message.position > after &&
			message.position <= end &&
			!isPrivate(message) &&
			!this.#recorded.has(message);
		return {after, end, messages: messages.filter(isRevised), isLive: true};
	}

	#newMessages(client: ClientSnapshot) {
		const {entries} = client;
		const end = entries.at(-1)?.position ?? 0;
		if (end <= (this.#position ?? 0)) return undefined;
		const after = this.#position ?? startOf(client);
		const added = entries.slice(indexOfPosition(entries, after + 1));
		this.#start = Math.min(this.#start, after);
		this.#position = end;
		return {after, end, messages: added.filter(isMessage).filter(each => !isPrivate(each)), isLive: true};
	}
}

/** Returns the position after which a new recording starts. Load tests and private messages do not count. */
function startOf({entries, messages}: ClientSnapshot): number {
	const gap = entries.findLast(entry => isOmittedFrom(entry, recordedPart));
	const excess = messages.filter(recordedPart.includes).at(-earlierEntries - 1);
	return Math.max(gap?.position ?? 0, excess?.position ?? 0);
}

const page = v.pipe(v.unknown(), v.transform(decodeMessagePage), v.custom<MessagePage>(Boolean));
/** A time or duration in milliseconds. */
const time = v.pipe(v.number(), v.minValue(0), v.maxValue(maxCount));
/** A string that is sanitized for display. */
const text: v.GenericSchema<unknown, string> = reason;

const connection = v.object({
	state: v.picklist(['connecting', 'online', 'electing', 'no quorum', 'waiting', 'offline']),
	sinceMs: time,
	replica: v.nullable(id),
	address: v.nullable(text),
	roundTripMs: v.nullable(time),
	retryAt: v.nullable(time),
	description: text,
	isDenied: v.exactOptional(v.boolean()),
	isHeldBySkip: v.exactOptional(v.boolean()),
});
const replica = v.object({
	id,
	address: text,
	state: v.picklist(['unknown', 'up', 'electing', 'behind', 'down']),
	sinceMs: time,
	status: v.nullable(serverEvents.status),
	lastSeenAt: v.nullable(time),
	roundTripMs: v.nullable(time),
	isConnected: v.boolean(),
	reachedBy: ids,
	description: text,
	killedBy: v.nullable(text),
	isStarting: v.boolean(),
	isDenied: v.exactOptional(v.literal(true)),
	isStopped: v.exactOptional(v.literal(true)),
});
const agreement = v.object({
	state: v.picklist(['identical', 'diverged', 'unknown']),
	comparedAt: v.nullable(count),
	hashes: v.array(v.object({id, hash: text})),
	leftOut: ids,
	description: text,
});
const tone = v.picklist(['plain', 'accent', 'good', 'warn', 'bad']);
const paragraphs = v.pipe(v.array(v.object({label: text, tone, text})), v.readonly());
const demo = v.object({title: text, phase: text, paragraphs, progress: text});
/** The narration of a demo scenario. */
export type DemoText = v.InferOutput<typeof demo>;

/** The changes in one line. Messages and events are appended, and every other field is replaced. */
const change = v.partial(
	v.object({
		/** Marks the start of a recording, which may follow an earlier one. */
		recording: v.literal(format),
		connection,
		demo,
		serviceState: serverEvents.serviceState,
		people: serverEvents.people,
		rooms: serverEvents.rooms,
		redacted: serverEvents.redacted,
		messages: page,
		/** New versions of earlier messages. */
		revised: page,
		replicas: v.pipe(v.array(replica), v.minLength(1), v.maxLength(100)),
		agreement,
		throughput: v.object({perSecond: count, history: v.pipe(v.array(count), v.maxLength(60))}),
		events: serverEvents.events,
	}),
);
const decodeLine = createDecoder(v.strictTuple([count, change]));

export type RecordedLine = {readonly at: number; readonly change: v.InferOutput<typeof change>};

/** Decodes an untrusted line. Returns undefined if it is invalid or has a different format version. */
export function decodeRecordedLine(json: string): RecordedLine | undefined {
	const line = attempt(() => decodeLine(JSON.parse(json)));
	return line && {at: line[0], change: line[1]};
}

/** The state reconstructed by applying the lines of a recording. */
export class RecordedCluster {
	readonly #client = new ClientStore();
	#connection = this.#client.getSnapshot().connection;
	monitor = new MonitorStore([], 0).getSnapshot();
	/** The current narration, if this is a recording of a demo. */
	demo: DemoText | undefined;

	get client(): ClientSnapshot {
		return {...this.#client.getSnapshot(), connection: this.#connection};
	}

	apply(change: RecordedLine['change']): void {
		const {connection, demo, events, messages, people, redacted, rooms, serviceState} = change;
		const client = this.#client;
		if (demo) this.demo = demo;
		if (connection) this.#connection = connection;
		if (serviceState) client.setServiceState(serviceState);
		if (people) client.setPeople(people);
		if (rooms) client.setRooms(rooms);
		if (change.revised) client.revise(change.revised.messages);
		if (messages) client.append(messages);
		if (redacted) client.onServerEvent({name: 'redacted', data: redacted});
		this.monitor = {
			replicas: change.replicas ?? this.monitor.replicas,
			agreement: change.agreement ?? this.monitor.agreement,
			throughput: change.throughput ?? this.monitor.throughput,
			events: events ? [...this.monitor.events, ...events].slice(-keptEvents) : this.monitor.events,
		};
	}
}
