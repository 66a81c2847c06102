import type {MessageRange} from '../../model/protocol/events.ts';
import {withoutErasedText} from '../../model/state/references.ts';
import type {ReplicatedState} from '../../model/state/replicated-state.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import type {ChatLog, LogSection} from './chat-log.ts';

type Chat = Pick<ReplicatedState, 'redacted' | 'references'>;
type Log = Pick<ChatLog, 'read' | 'decodeSome' | 'written'>;

/** Edits that are fewer than this many positions apart are read together. */
const editRunMessages = 200;
/** The number of reads for edits after which a page ends. Each costs about as much as the page itself. */
const maxEditReads = 2;

/**
 * Like `ChatLog.read`, but returns each message as it is now: with its latest text and its reactions, or
 * without text once a deletion or redaction has been applied. Ends the page early if edits or reactions make
 * it exceed `pageBytes`, or if its edits are scattered over the log. Edits and reactions are looked up only
 * for the messages that satisfy `isWanted`. The others count as lines, so that the page's end does not tell
 * their lengths. If `only` is set, the page holds only those messages and their edits, as far as its section
 * has them.
 */
export async function readCurrentMessages(
	log: Log,
	chat: Chat,
	after: number,
	limit: number,
	pageBytes: number,
	isWanted: (message: ChatMessage) => boolean,
	only?: {readonly positions: readonly number[]; readonly section: LogSection},
): Promise<MessageRange> {
	const lastEditOf = (position: number) => chat.references.editsOf(position)?.at(-1) ?? [];
	const range = only
		? log.decodeSome(only.section, [...only.positions, ...only.positions.flatMap(lastEditOf)])
		: await log.read(after, limit, pageBytes, isWanted);
	const editLists = range.messages.map(message =>
		isWanted(message) ? chat.references.editsOf(message.position) : undefined,
	);
	const lastEdits = editLists.flatMap(edits => edits?.at(-1) ?? []);
	// Most edits follow their message closely, so the page itself has them.
	const texts = new Map<number, string>();
	if (lastEdits.length > 0) for (const {position, text} of range.messages) texts.set(position, text);
	let editReads = 0;
	const messages: ChatMessage[] = [];
	let bytes = 0;
	for (const [index, stored] of range.messages.entries()) {
		if (bytes >= pageBytes) break;
		const edits = editLists[index] ?? [];
		const lastEdit = edits.at(-1);
		if (lastEdit && !texts.has(lastEdit) && editReads >= maxEditReads) break;
		for (; lastEdit && !texts.has(lastEdit); editReads++) {
			const near = lastEdits.filter(edit => !texts.has(edit) && Math.abs(edit - lastEdit) < editRunMessages);
			for (const [position, text] of await readTexts(log, near)) texts.set(position, text);
		}

		const reactions = isWanted(stored) ? chat.references.reactionsOf(stored.position) : undefined;
		const reacted = reactions ? {...stored, reactions} : stored;
		const message = lastEdit
			? {...reacted, text: texts.get(lastEdit)!, lastEdit, editCount: edits.length}
			: reacted;
		messages.push(message);
		bytes += (isWanted(stored) ? 2 * message.text.length : 0) + 100 * (1 + (reactions?.length ?? 0));
	}

	const end = messages.length < range.messages.length ? messages.at(-1)!.position : range.end;
	return {after: range.after, end, messages: messages.map(message => withoutErasedText(message, chat))};
}

/** Reads one page of texts, from the lowest of these positions, which it always includes, to the highest. */
async function readTexts(log: Log, positions: readonly number[]): Promise<ReadonlyMap<number, string>> {
	// The state is ahead of the file until the pending appends are written.
	await log.written();
	const first = Math.min(...positions);
	const {messages} = await log.read(first - 1, Math.max(...positions) - first + 1);
	const texts = new Map([[first, '']]);
	for (const {position, text} of messages) texts.set(position, text);
	return texts;
}
