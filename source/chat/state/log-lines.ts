import {isCount} from '../../common/checks.ts';
import type {Configuration, Slot} from '../../consensus/index.ts';
import {decodeConfiguration} from '../../replication/wire/configuration-codec.ts';
import {decodeChatMessage, encodeChatMessage, encodeVisibly} from './message-codec.ts';
import {decodeRequest, isLogVersion} from './requests.ts';
import {decodeState, encodeState, type StateContent} from './state-codec.ts';
import type {ChatMessage, Request} from './types.ts';

type LineHead = {
	/** How many messages there are up to this line. */
	readonly position: number;
	readonly slot: Slot;
};

/**
 * A line of chat.log. Together the lines say everything on which the replicated state depends, so that whoever has the log
 * has the state.
 */
export type LogLine =
	| ChatMessage
	/** Somebody opened a session at this time, or was denied it: the state before says which. */
	| (LineHead & {readonly at: number; readonly openSession: Request})
	/** The session of this client has lost its rights, as its person may not write any more. */
	| (LineHead & {readonly endSession: string})
	/** There were too many sessions, so those of these clients are forgotten. The limit is a setting, and may change. */
	| (LineHead & {readonly evicted: readonly string[]})
	/** These voters decide what follows. */
	| (LineHead & Configuration)
	/** See LogVersion. */
	| (LineHead & {readonly logVersion: number})
	/** The state of a log that begins here, or goes on in another cluster: it replaces what the lines before say. */
	| (LineHead & {readonly state: StateContent})
	/** The slot changed nothing: it was filled with a no-op, or has only requests that were applied before. */
	| (LineHead & {readonly noOp: true});

/** What a line is about; for the opening of a session that changes something, the type of the change. */
export const lineKinds = [
	...['message', 'session', 'endSession', 'evicted', 'voters', 'logVersion', 'state', 'noOp'],
	...['invite', 'revoke', 'redact', 'replicas'],
] as const;
export type LineKind = (typeof lineKinds)[number];

export function kindOf(line: LogLine): LineKind {
	if ('text' in line) return 'message';
	if ('openSession' in line) return line.openSession.opener?.change?.type ?? 'session';
	return lineKinds.find(kind => kind in line)!;
}

/** Encodes a line with its newline. The bytes are the same on every replica, because they are hashed. */
export function encodeLogLine(line: LogLine): string {
	if ('text' in line) return encodeChatMessage(line);
	if ('state' in line) return `${encodeVisibly({...line, state: encodeState(line.state)})}\n`;
	if (!('openSession' in line)) return `${encodeVisibly(line)}\n`;
	const {client, nick, text: nonce, opener} = line.openSession;
	return `${encodeVisibly({...line, openSession: {client, nick, nonce, ...opener}})}\n`;
}

/** Decodes whole lines. Returns undefined if one of them is invalid. */
export function decodeLogLines(text: string): readonly LogLine[] | undefined {
	const lines: LogLine[] = [];
	for (const json of text.split('\n').slice(0, -1)) {
		const line = decodeLogLine(json);
		if (!line) return undefined;
		lines.push(line);
	}

	return lines;
}

/**
 * Returns the log version that these lines raise the log to or name in a state, or 0 if there is none. It does
 * not decode them, so it also works on the lines of a newer release.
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
		const request = decodeOpening(openSession);
		return request && {...head, at, openSession: request};
	}

	if (typeof endSession === 'string') return {...head, endSession};
	if (Array.isArray(evicted))
		return evicted.every(client => typeof client === 'string') ? {...head, evicted} : undefined;
	if ('voters' in line) return merge(head, decodeConfiguration(line));
	if (isLogVersion(logVersion)) return {...head, logVersion};
	if (data !== undefined) {
		const state = decodeState(data);
		return state && {...head, state};
	}

	return noOp === true ? {...head, noOp} : undefined;
}

const merge = (head: LineHead, configuration: Configuration | undefined) =>
	configuration && {...head, ...configuration};

function decodeOpening(data: unknown): Request | undefined {
	const {client, nick, nonce, ...opener} = (data ?? {}) as Record<string, unknown>;
	const row = [client, 0, 0, nick, nonce, ...(Object.keys(opener).length > 0 ? [opener] : [])];
	return decodeRequest(typeof client === 'string' ? client : undefined, row);
}
