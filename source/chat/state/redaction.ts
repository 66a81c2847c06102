import {isCount} from '../../common/checks.ts';
import type {Slot} from '../../consensus/index.ts';

/**
 * What is needed to read a slot whose messages have lost texts. Every replica finds it in its own chat.log before it overwrites
 * them, or gets it from a peer with the lines.
 */
export type RedactedSlot = {
	readonly slot: Slot;
	/** The first byte of each text in chat.log, and the one after its end. Spaces are there now. */
	readonly texts: ReadonlyArray<readonly [start: number, end: number]>;
	/** The hash chain after the slot, as it was with the texts. Everything that follows goes on from there. */
	readonly hash: string;
	/** The same without the texts, which protects the rest of the slot. */
	readonly redactedHash: string;
};

export type RedactedSlots = ReadonlyMap<Slot, RedactedSlot>;

const isText = (value: unknown): value is RedactedSlot['texts'][number] =>
	Array.isArray(value) && value.length === 2 && value.every(isCount);
const isHash = (value: unknown): value is string => typeof value === 'string' && /^[0-9a-f]{64}$/.test(value);

/** Validates untrusted data. */
export function decodeRedactedSlot(data: unknown): RedactedSlot | undefined {
	const {slot, texts, hash, redactedHash} = (data ?? {}) as Readonly<Record<keyof RedactedSlot, unknown>>;
	if (!isCount(slot) || !isHash(hash) || !isHash(redactedHash)) return undefined;
	if (!Array.isArray(texts) || !texts.every(isText)) return undefined;
	return {slot, texts: texts.map(([start, end]) => [start, end] as const), hash, redactedHash};
}

/**
 * Where the text of a message is among the lines of its slot, which begin at `start`. If the log begins later, with a state,
 * the message may have set a topic there. Undefined if there is no text, or a blank one.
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

/** Returns bytes of chat.log, which begin at `start`, with spaces instead of the texts. */
export function withoutTexts(bytes: Buffer, start: number, {texts}: Pick<RedactedSlot, 'texts'>): Buffer {
	const blank = Buffer.from(bytes);
	for (const [from, to] of texts)
		if (to > start && from < start + bytes.length) blank.fill(' ', Math.max(0, from - start), to - start);
	return blank;
}
