import * as v from 'valibot';
import {isCount} from '../../../common/checks.ts';
import type {Configuration, Slot} from '../../../consensus/index.ts';
import {decodeConfiguration} from '../../../replication/index.ts';
import {foundingIdSchema} from './foundings.ts';
import {decodeChatMessage, encodeChatMessage, encodeVisibly} from './message-codec.ts';
import {decodeSessionless} from './request-codec.ts';
import {isLogVersion} from './request-schemas.ts';
import {decodeState, encodeState, type StateContent} from './state-codec.ts';
import {type ChatMessage, type Denial, denials, type SessionlessRequest} from './types.ts';

type LineHead = {
	/** The number of messages up to and including this line. */
	readonly position: number;
	readonly slot: Slot;
};

type Declined = {
	readonly client: string;
	readonly sequence: number;
	readonly denial: Denial;
	readonly name?: string;
};
const declinedSchema = v.object({
	client: v.string(),
	sequence: v.custom<number>(isCount),
	denial: v.picklist(denials),
	name: v.exactOptional(v.string()),
});

/** A line of chat.jsonl. The lines record every input to the replicated state, and suffice to rebuild it. */
export type LogLine =
	| ChatMessage
	/** A request to open a session or make a change. The preceding state tells whether it was denied. */
	| (LineHead & {readonly at: number; readonly request: SessionlessRequest})
	/** Ends a client's session, because its owner has lost write access. */
	| (LineHead & {readonly endSession: string})
	/** Uses up the sequence number of a message with an invalid target, so duplicates are declined too. */
	| (LineHead & {readonly declined: Declined})
	/**
	 * Evicts these clients' sessions. This is logged because the session limit is a setting that may change.
	 */
	| (LineHead & {readonly evicted: readonly string[]})
	/** Sets the voters for the following slots. */
	| (LineHead & Configuration)
	/**
	 * Raises the log version; see `LogVersion`. A cluster's first such line also has the id of its
	 * `LoggedFounding`.
	 */
	| (LineHead & {readonly logVersion: number; readonly founding?: string})
	/** Replaces the state, to start a trimmed log or to continue a log in a restored cluster. */
	| (LineHead & {readonly state: StateContent})
	/** Marks a slot that changed nothing: it held a no-op, or only duplicate requests. */
	| (LineHead & {readonly noOp: true});

/** The kinds of log lines. The kind of a request line is the request's type. */
export const lineKinds = [
	'message',
	'openSession',
	'endSession',
	'declined',
	'evicted',
	'voters',
	'logVersion',
	'state',
	'noOp',
	'invite',
	'revoke',
	'redact',
	'changeReplicas',
	'link',
	'addDevice',
	'removeDevice',
] as const;
export type LineKind = (typeof lineKinds)[number];

export function kindOf(line: LogLine): LineKind {
	if ('text' in line) return 'message';
	if ('request' in line) return line.request.type;
	return lineKinds.find(kind => kind in line)!;
}

/**
 * Encodes a line, including its newline. The bytes are hashed, so they must be identical on every replica.
 */
export function encodeLogLine(line: LogLine): string {
	if ('text' in line) return encodeChatMessage(line);
	if ('state' in line) return `${encodeVisibly({...line, state: encodeState(line.state)})}\n`;
	if (!('request' in line)) return `${encodeVisibly(line)}\n`;
	const {request, ...head} = line;
	return `${encodeVisibly({...head, openSession: encodeRequestField(request)})}\n`;
}

/** Decodes complete lines. Returns undefined if any is invalid. */
export function decodeLogLines(text: string): readonly LogLine[] | undefined {
	const lines: LogLine[] = [];
	for (const json of text.split('\n').slice(0, -1)) {
		const line = decodeLogLine(json);
		if (!line) return undefined;
		lines.push(line);
	}

	return lines;
}

/** Returns the position in the line that begins at `start`, without decoding the line. */
export const positionOfLine = (lines: string, start: number): number =>
	Number(lines.slice(start + '{"position":'.length, lines.indexOf(',', start)));

/**
 * Returns the log version mentioned in these lines, or 0 if there is none. It does not decode them, so it
 * also works on lines written by a newer release.
 */
export const findLogVersion = (text: string): number =>
	Number(/"logVersion":(?:\{"version":)?(\d+)/.exec(text)?.[1] ?? 0);

function decodeLogLine(json: string): LogLine | undefined {
	let line: Record<string, unknown>;
	try {
		line = JSON.parse(json);
	} catch {
		return undefined;
	}

	if (typeof line !== 'object' || line === null) return undefined;
	if ('text' in line) return decodeChatMessage(line);
	const {position, slot, at, openSession, endSession, evicted, logVersion, noOp, state: data} = line;
	if (!isCount(position) || !isCount(slot)) return undefined;
	const head = {position, slot};
	if (isCount(at)) {
		const request = decodeRequestField(openSession);
		return request && {...head, at, request};
	}

	if (typeof endSession === 'string') return {...head, endSession};
	if ('declined' in line) {
		const declined = v.safeParse(declinedSchema, line.declined);
		return declined.success ? {...head, declined: declined.output} : undefined;
	}

	if (Array.isArray(evicted))
		return evicted.every(client => typeof client === 'string') ? {...head, evicted} : undefined;
	if ('voters' in line) return merge(head, decodeConfiguration(line));
	if (isLogVersion(logVersion)) {
		const {founding} = line;
		if (founding === undefined) return {...head, logVersion};
		return v.is(foundingIdSchema, founding) ? {...head, logVersion, founding} : undefined;
	}

	if (data !== undefined) {
		const state = decodeState(data);
		return state && {...head, state};
	}

	return noOp === true ? {...head, noOp} : undefined;
}

const merge = (head: LineHead, configuration: Configuration | undefined) =>
	configuration && {...head, ...configuration};

/**
 * Encodes a request for the file, where every request is stored under the key `openSession`, with a change
 * nested under `change`. The format is fixed, because existing backups use it and `restore` copies their
 * lines unchanged.
 */
function encodeRequestField(request: SessionlessRequest): object {
	if (request.type === 'openSession') {
		const {client, nick, nonce, opener} = request;
		return {client, nick, nonce, ...opener};
	}

	const {client, nick, nonce, device, nameKey, ...change} = {nameKey: undefined, ...request};
	const type = change.type === 'changeReplicas' ? 'replicas' : change.type;
	return {client, nick, nonce, change: {...change, type}, device, nameKey};
}

function decodeRequestField(data: unknown): SessionlessRequest | undefined {
	const {client, nick, nonce, change, ...opener} = (data ?? {}) as Record<string, unknown>;
	const {type = 'openSession', ...details} = (change ?? {}) as Record<string, unknown>;
	const fields = change ? {...opener, ...details} : Object.keys(opener).length > 0 && {opener};
	return decodeSessionless({
		...fields,
		type: type === 'replicas' ? 'changeReplicas' : type,
		client,
		nick,
		nonce,
	});
}
