import {readFileSync, renameSync, writeFileSync} from 'node:fs';
import {dirname} from 'node:path';
import * as v from 'valibot';
import type {ClusterConfig} from '../../source/chat/cluster.ts';
import {decodeDevices} from '../../source/chat/protocol/client-codec.ts';
import {roomPattern} from '../../source/chat/protocol/limits.ts';
import {mainRoom} from '../../source/chat/state/rooms.ts';
import {isCount} from '../../source/common/checks.ts';
import {createPrivateDirectory} from '../../source/replication/index.ts';
import {emptyLine, sanitizeInput} from '../../source/screen/line-editor.ts';
import {type Conversation, newConversation, notifyLevels, type UiState} from '../../source/screen/state.ts';
import {statePathOf} from '../cluster/state-file.ts';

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
		position: count,
		devices: v.optional(v.unknown()),
		notifyLevels: v.optional(v.array(v.tuple([v.string(), v.picklist(notifyLevels)])), []),
		conversations: v.array(conversationSchema),
	}),
	v.check(({conversations}) => conversations[0]?.name === mainRoom),
	v.transform(
		(saved): SavedConversations => ({
			conversations: saved.conversations,
			countedPosition: saved.position,
			devices: decodeDevices(saved.devices) ?? null,
			notifyLevels: new Map(saved.notifyLevels),
		}),
	),
);

type SavedConversations = Pick<UiState, 'conversations' | 'countedPosition' | 'devices' | 'notifyLevels'>;

/**
 * Persists open conversations with their drafts, history and unread counts, and the user's devices, so that
 * changes to them are reported at the next start. I/O errors are ignored.
 */
export class ConversationFile {
	readonly path: string;
	/** Resolves once the state directory exists, which `write` requires. */
	readonly hasDirectory: Promise<void>;
	#written = '';

	/** Each nick has its own file, because one OS user can run several TUIs at once. */
	constructor(cluster: ClusterConfig, nick: string, environment?: Readonly<NodeJS.ProcessEnv>) {
		this.path = statePathOf('rooms', cluster, nick, environment);
		this.hasDirectory = createPrivateDirectory(dirname(this.path)).catch(() => {});
	}

	/** Returns the saved state, or undefined if the file is missing or invalid. */
	read(): SavedConversations | undefined {
		try {
			return v.parse(savedSchema, JSON.parse(readFileSync(this.path, 'utf8')));
		} catch {
			return undefined;
		}
	}

	/**
	 * Saves the state atomically. Unread counts are valid up to `countedPosition`, or `lastPosition` if that is
	 * null. The write is synchronous because the process may be killed soon after its terminal closes.
	 */
	write({
		conversations,
		countedPosition,
		devices,
		lastPosition,
		notifyLevels: levels,
	}: SavedConversations & Pick<UiState, 'lastPosition'>): void {
		const text = JSON.stringify({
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
		if (text === this.#written) return;
		try {
			writeFileSync(`${this.path}.new`, `${text}\n`, {mode: 0o600});
			renameSync(`${this.path}.new`, this.path);
			this.#written = text;
		} catch {}
	}
}
