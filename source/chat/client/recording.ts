import * as v from 'valibot';
import {
	count,
	createDecoder,
	decodeEvents,
	decodeMessagePage,
	decodeRedactions,
	decodeRooms,
	decodeServiceState,
	decodeStatus,
	encodeMessagePage,
	id,
	maxCount,
	reason,
	replicaIdsSchema,
} from '../protocol/client-codec.ts';
import type {MessagePage, ReplicaEvent} from '../protocol/events.ts';
import {decodePeople} from '../protocol/presence-codec.ts';
import {isPrivate} from '../state/rooms.ts';
import type {ChatMessage} from '../state/types.ts';
import {type ClientSnapshot, ClientStore} from './client-store.ts';
import {indexOfPosition, isMessage, isOmission, isUnloaded} from './message-history.ts';
import {keptEvents, type MonitorSnapshot, MonitorStore} from './monitor-store.ts';

/**
 * What the screens show of a cluster, as lines of JSON: browsers follow them, and files keep them. Each line says what has
 * changed: `[Unix milliseconds, {part: value, …}]`. The first one has everything, and the version of the format.
 */
const format = 1;

/** Messages and events that whoever begins to follow gets from before. */
export const earlierEntries = 200;

/** Writes what has changed in the stores since its last line. Private messages are left out. */
export class RecordingEncoder {
	/** The texts of the parts that are written as a whole, by name. */
	readonly #written = new Map<string, string>();
	#position: number | null = null;
	/** The position after which the recording has messages, and the versions of them that it has. */
	#start = Number.POSITIVE_INFINITY;
	readonly #recorded = new WeakSet<ChatMessage>();
	#event: ReplicaEvent | undefined;

	/** Undefined if nothing has changed. */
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
		if (first < events.length) changed.push(`"events":${JSON.stringify(events.slice(first))}`);
		this.#event = events.at(-1);
		return changed.length === 0 ? undefined : `[${Date.now()},{${changed.join()}}]`;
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

	#newMessages({entries}: ClientSnapshot) {
		const end = entries.at(-1)?.position ?? 0;
		if (end <= (this.#position ?? 0)) return undefined;
		const added =
			this.#position === null
				? entries.slice(-earlierEntries)
				: entries.slice(indexOfPosition(entries, this.#position + 1));
		const [first] = added;
		const before = isUnloaded(first)
			? first.position
			: (isOmission(first) ? first.first : first!.position) - 1;
		const after = this.#position ?? before;
		this.#start = Math.min(this.#start, after);
		this.#position = end;
		return {after, end, messages: added.filter(isMessage).filter(each => !isPrivate(each)), isLive: true};
	}
}

/** A part that a replica sends, too. */
const decodedBy = <T>(decode: (value: unknown) => T | undefined) =>
	v.pipe(
		v.unknown(),
		v.transform(decode),
		v.custom<T>(value => value !== undefined),
	);
/** In milliseconds. */
const time = v.pipe(v.number(), v.minValue(0), v.maxValue(maxCount));
/** Made safe for the screen. */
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
});
const replica = v.object({
	id,
	address: text,
	state: v.picklist(['unknown', 'up', 'electing', 'behind', 'down']),
	sinceMs: time,
	status: v.nullable(decodedBy(decodeStatus)),
	lastSeenAt: v.nullable(time),
	roundTripMs: v.nullable(time),
	isConnected: v.boolean(),
	reachedBy: replicaIdsSchema,
	description: text,
	killedBy: v.nullable(text),
	isStarting: v.boolean(),
	isDenied: v.exactOptional(v.literal(true)),
});
const agreement = v.object({
	state: v.picklist(['identical', 'diverged', 'unknown']),
	comparedAt: v.nullable(count),
	hashes: v.array(v.object({id, hash: text})),
	leftOut: replicaIdsSchema,
	description: text,
});
const tone = v.picklist(['plain', 'accent', 'good', 'warn', 'bad']);
const paragraphs = v.pipe(v.array(v.object({label: text, tone, text})), v.readonly());
const demo = v.object({title: text, phase: text, paragraphs, progress: text});
/** What a demonstration says about the cluster. */
export type DemoText = v.InferOutput<typeof demo>;

/** What a line says. New messages and events are added to those before; each other part replaces the one before. */
const change = v.partial(
	v.object({
		/** A recording begins here, perhaps after another one. */
		recording: v.literal(format),
		connection,
		demo,
		serviceState: decodedBy(decodeServiceState),
		people: decodedBy(decodePeople),
		rooms: decodedBy(decodeRooms),
		redacted: decodedBy(decodeRedactions),
		messages: decodedBy(decodeMessagePage),
		/** New versions of earlier messages. */
		revised: decodedBy(decodeMessagePage),
		replicas: v.pipe(v.array(replica), v.minLength(1), v.maxLength(100)),
		agreement,
		throughput: v.object({perSecond: count, history: v.pipe(v.array(count), v.maxLength(60))}),
		events: decodedBy(decodeEvents),
	}),
);
const decodeLine = createDecoder(v.strictTuple([count, change]));

export type RecordedLine = {readonly at: number; readonly change: v.InferOutput<typeof change>};

/** Decodes untrusted text. Undefined if it is no line of a recording of this version. */
export function decodeRecordedLine(json: string): RecordedLine | undefined {
	try {
		const line = decodeLine(JSON.parse(json));
		return line && {at: line[0], change: line[1]};
	} catch {
		return undefined;
	}
}

/** What the screens have shown up to a line. */
export class RecordedCluster {
	readonly #client = new ClientStore();
	#connection = this.#client.getSnapshot().connection;
	monitor = new MonitorStore([], 0).getSnapshot();
	/** Only of a demonstration. */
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
