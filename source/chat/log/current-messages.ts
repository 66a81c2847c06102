import type {MessageRange} from '../protocol/events.ts';
import {isAmendment, withoutContent} from '../state/amendments.ts';
import type {ReplicatedState} from '../state/replicated-state.ts';
import type {ChatMessage} from '../state/types.ts';
import type {ChatLog} from './chat-log.ts';

type Chat = Pick<ReplicatedState, 'redacted' | 'references'>;
type Log = Pick<ChatLog, 'read' | 'written'>;

/** Edits are read in runs of this many messages, because they tend to follow each other closely. */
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
	const readEdit = createEditReader(log);
	const messages: ChatMessage[] = [];
	let bytes = 0;
	for (const stored of range.messages) {
		if (bytes >= pageBytes) break;
		const lastEdit = chat.references.lastEditOf(stored.position);
		const reactions = chat.references.reactionsOf(stored.position);
		const reacted = reactions ? {...stored, reactions} : stored;
		const message = lastEdit ? {...reacted, text: await readEdit(lastEdit), lastEdit} : reacted;
		messages.push(message);
		bytes += 2 * message.text.length + 100 * (1 + (reactions?.length ?? 0));
	}

	const end = messages.length < range.messages.length ? messages.at(-1)!.position : range.end;
	// Check for erasure last, because a text may have been erased while the edits were being read.
	return {after: range.after, end, messages: messages.map(message => withoutErasedText(message, chat))};
}

function withoutErasedText(message: ChatMessage, {redacted, references}: Chat): ChatMessage {
	if (!references.erased.has(message.position)) return message;
	const isDeleted = !redacted.has(message.position) && !isAmendment(message);
	return {...withoutContent(message), ...(isDeleted && {isDeleted})};
}

/** Returns a function that reads the text of the edit at a position. */
function createEditReader(log: Log): (position: number) => Promise<string> {
	let run: readonly ChatMessage[] = [];
	const find = (position: number) => run.find(each => each.position === position);
	return async position => {
		if (!find(position)) {
			// The state is ahead of the file until the pending appends are written.
			await log.written();
			run = (await log.read(position - 1, editRunMessages)).messages;
		}

		return find(position)?.text ?? '';
	};
}
