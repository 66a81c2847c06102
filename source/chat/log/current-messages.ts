import type {MessageRange} from '../protocol/events.ts';
import {isAmendment, withoutContent} from '../state/amendments.ts';
import type {ReplicatedState} from '../state/replicated-state.ts';
import type {ChatMessage} from '../state/types.ts';
import type {ChatLog} from './chat-log.ts';

type Chat = Pick<ReplicatedState, 'redacted' | 'references'>;
type Log = Pick<ChatLog, 'read' | 'written'>;

/** Edits that are fewer than this many positions apart are read together. */
const editRunMessages = 200;

/**
 * Like `ChatLog.read`, but returns each message as it is now: with its latest text and its reactions, or
 * without text once a deletion or redaction has been applied. Ends the page early if edits or reactions make
 * it exceed `pageBytes`.
 */
export async function readCurrentMessages(
	log: Log,
	chat: Chat,
	after: number,
	limit: number,
	pageBytes: number,
): Promise<MessageRange> {
	const range = await log.read(after, limit, pageBytes);
	const editLists = range.messages.map(({position}) => chat.references.editsOf(position));
	const texts = await readTexts(
		log,
		editLists.filter(edits => edits !== undefined).map(edits => edits.at(-1)!),
	);
	const messages: ChatMessage[] = [];
	let bytes = 0;
	for (const [index, stored] of range.messages.entries()) {
		if (bytes >= pageBytes) break;
		const edits = editLists[index] ?? [];
		const lastEdit = edits.at(-1);
		const reactions = chat.references.reactionsOf(stored.position);
		const reacted = reactions ? {...stored, reactions} : stored;
		const message = lastEdit
			? {...reacted, text: texts.get(lastEdit) ?? '', lastEdit, editCount: edits.length}
			: reacted;
		messages.push(message);
		bytes += 2 * message.text.length + 100 * (1 + (reactions?.length ?? 0));
	}

	const end = messages.length < range.messages.length ? messages.at(-1)!.position : range.end;
	return {after: range.after, end, messages: messages.map(message => withoutErasedText(message, chat))};
}

function withoutErasedText(message: ChatMessage, {redacted, references}: Chat): ChatMessage {
	if (!references.erased.has(message.position)) return message;
	const isDeleted = !redacted.has(message.position) && !isAmendment(message);
	return {...withoutContent(message), ...(isDeleted && {isDeleted})};
}

/** Reads the texts at these positions in log order, so that each part of the file is read about once. */
async function readTexts(log: Log, positions: readonly number[]): Promise<ReadonlyMap<number, string>> {
	const texts = new Map<number, string>();
	if (positions.length === 0) return texts;
	// The state is ahead of the file until the pending appends are written.
	await log.written();
	const wanted = new Set(positions);
	const sorted = positions.toSorted((one, other) => one - other);
	for (const first of sorted) {
		if (texts.has(first)) continue;
		const last = sorted.findLast(position => position < first + editRunMessages)!;
		const {messages} = await log.read(first - 1, last - first + 1);
		for (const {position, text} of messages) if (wanted.has(position)) texts.set(position, text);
	}

	return texts;
}
