import {isCount} from '../../../common/checks.ts';
import type {Slot} from '../../../consensus/index.ts';
import type {ChatMessage} from './types.ts';

/**
 * The record needed to verify a slot with redacted texts. A replica computes it from its own chat.jsonl
 * before erasing the texts, or receives it from a peer along with the lines.
 */
export type RedactedSlot = {
	readonly slot: Slot;
	/** The byte range in chat.jsonl of each text that spaces have replaced. The end is exclusive. */
	readonly texts: ReadonlyArray<readonly [start: number, end: number]>;
	/** The original log hash after the slot, from which the hash chain continues. */
	readonly hash: string;
	/** The log hash after the slot with its texts erased, which protects the remaining bytes. */
	readonly redactedHash: string;
};

export type RedactedSlots = ReadonlyMap<Slot, RedactedSlot>;

/**
 * Returns a message with an empty text if its line has been overwritten. A replica that fetches a log gets
 * such lines before it gets their deletions.
 */
export const withoutBlanks = (message: ChatMessage, redacted: Pick<RedactedSlots, 'has'>): ChatMessage =>
	redacted.has(message.slot) && /^ +$/.test(message.text) ? {...message, text: ''} : message;

const isText = (value: unknown): value is RedactedSlot['texts'][number] =>
	Array.isArray(value) && value.length === 2 && value.every(isCount);
const isHash = (value: unknown): value is string => typeof value === 'string' && /^[0-9a-f]{64}$/.test(value);

/** Decodes an untrusted redaction record. Returns undefined if it is invalid. */
export function decodeRedactedSlot(data: unknown): RedactedSlot | undefined {
	const {slot, texts, hash, redactedHash} = (data ?? {}) as Readonly<Record<keyof RedactedSlot, unknown>>;
	if (!isCount(slot) || !isHash(hash) || !isHash(redactedHash)) return undefined;
	if (!Array.isArray(texts) || !texts.every(isText)) return undefined;
	return {slot, texts: texts.map(([start, end]) => [start, end] as const), hash, redactedHash};
}

/**
 * Finds the byte range of a message's text in its slot's lines, which start at offset `start`. In a trimmed
 * log, the text may instead be a topic in the initial state line. Returns undefined if it is missing or
 * blank.
 */
export function findText(
	lines: Buffer,
	start: number,
	position: number,
): RedactedSlot['texts'][number] | undefined {
	const message = `^(\\{"position":${position},.*?,"text":")(.*)","at":\\d+\\}$`;
	const topic = `("topic":")((?:[^"\\\\]|\\\\.)*)","topicBy":"[^"]*","topicAt":\\d+,"position":${position}\\}`;
	const text = lines.toString('latin1');
	const match = new RegExp(message, 'm').exec(text) ?? new RegExp(topic).exec(text);
	const [, head = '', found = ''] = match ?? [];
	const from = start + (match?.index ?? 0) + head.length;
	return found.trim() === '' ? undefined : [from, from + found.length];
}

/** Copies the bytes from offset `start` of chat.jsonl, with spaces for the redacted texts. */
export function withoutTexts(bytes: Buffer, start: number, {texts}: Pick<RedactedSlot, 'texts'>): Buffer {
	const blank = Buffer.from(bytes);
	for (const [from, to] of texts)
		if (to > start && from < start + bytes.length)
			blank.fill(' ', Math.max(0, from - start), Math.min(bytes.length, to - start));
	return blank;
}
