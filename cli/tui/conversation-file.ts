import * as v from 'valibot';
import {decodeDevices} from '../../source/chat/protocol/client-codec.ts';
import {roomPattern} from '../../source/chat/protocol/limits.ts';
import {mainRoom} from '../../source/chat/state/rooms.ts';
import {isCount} from '../../source/common/checks.ts';
import {emptyLine, sanitizeInput} from '../../source/screen/line-editor.ts';
import {type Conversation, newConversation, notifyLevels, type UiState} from '../../source/screen/state.ts';
import {StateFile} from './state-file.ts';

const count = v.custom<number>(isCount);
const inputText = v.pipe(v.string(), v.transform(sanitizeInput));

const conversationSchema = v.pipe(
	v.object({
		name: v.pipe(
			v.string(),
			v.check(name => roomPattern.test(name.replace(/^@/, '#'))),
		),
		isJoined: v.boolean(),
		unreadCount: count,
		mentions: v.array(v.object({position: count, since: count, author: v.string()})),
		firstUnread: v.nullable(count),
		inputHistory: v.optional(v.array(inputText), []),
		draft: inputText,
		reference: v.nullable(v.object({kind: v.picklist(['reply', 'edit']), position: count})),
		isPasted: v.boolean(),
	}),
	v.transform(
		({draft, reference, isPasted, ...saved}): Conversation => ({
			...newConversation(saved.name),
			...saved,
			line: {...emptyLine, text: draft, cursor: draft.length, reference, isPasted},
		}),
	),
);

const savedSchema = v.pipe(
	v.object({
		cluster: v.optional(v.string()),
		position: count,
		devices: v.optional(v.unknown()),
		notifyLevels: v.optional(v.array(v.tuple([v.string(), v.picklist(notifyLevels)])), []),
		conversations: v.array(conversationSchema),
	}),
	v.check(({conversations}) => conversations[0]?.name === mainRoom),
	v.transform(saved => ({
		cluster: saved.cluster,
		conversations: saved.conversations,
		countedPosition: saved.position,
		devices: decodeDevices(saved.devices) ?? null,
		notifyLevels: new Map(saved.notifyLevels),
	})),
);

type SavedConversations = Pick<UiState, 'conversations' | 'countedPosition' | 'devices' | 'notifyLevels'>;

/**
 * Persists open conversations with their drafts, history and unread counts, and the user's devices, so that
 * changes to them are reported at the next start.
 */
export class ConversationFile {
	readonly problem: StateFile['problem'];
	readonly #file: StateFile;
	/** The id of the cluster that the saved positions refer to. */
	#cluster: string | undefined;

	constructor(path: string) {
		this.#file = new StateFile(path);
		this.problem = this.#file.problem;
	}

	/** Records the id of the connected cluster. Returns true if it has changed, which voids all saved positions. */
	changeCluster(id: string): boolean {
		const previous = this.#cluster ?? id;
		this.#cluster = id;
		return previous !== id;
	}

	/** Returns the saved state, or undefined if the file is missing or invalid. */
	read(): SavedConversations | undefined {
		const content = this.#file.read(value => v.parse(savedSchema, value));
		if (!content) return undefined;
		const {cluster, ...saved} = content;
		this.#cluster = cluster;
		return saved;
	}

	/** Saves the state. Unread counts are valid up to `countedPosition`, or `lastPosition` if that is null. */
	write({
		conversations,
		countedPosition,
		devices,
		lastPosition,
		notifyLevels: levels,
	}: SavedConversations & Pick<UiState, 'lastPosition'>): void {
		this.#file.write({
			cluster: this.#cluster,
			position: countedPosition ?? lastPosition,
			devices,
			notifyLevels: [...levels],
			conversations: conversations.map(
				({name, unreadCount, mentions, isJoined, firstUnread, inputHistory, line}) => ({
					name,
					isJoined,
					unreadCount,
					mentions,
					firstUnread,
					inputHistory,
					draft: line.lastEdit === 'refused' ? '' : line.text,
					reference: line.reference,
					isPasted: line.isPasted,
				}),
			),
		});
	}
}
