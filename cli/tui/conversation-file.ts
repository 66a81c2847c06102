import {readFileSync, renameSync, writeFileSync} from 'node:fs';
import {dirname} from 'node:path';
import * as v from 'valibot';
import type {ClusterConfig} from '../../source/chat/cluster.ts';
import {decodeDevices} from '../../source/chat/protocol/client-codec.ts';
import {roomPattern} from '../../source/chat/protocol/limits.ts';
import {mainRoom} from '../../source/chat/state/rooms.ts';
import {isCount} from '../../source/common/checks.ts';
import {createPrivateDirectory} from '../../source/replication/index.ts';
import {emptyLine, type Line, sanitizeInput} from '../../source/screen/line-editor.ts';
import {type Conversation, newConversation, notifyLevels, type UiState} from '../../source/screen/state.ts';
import {statePathOf} from '../cluster/state-file.ts';

const mentionsSchema = v.array(v.object({position: v.number(), since: v.number(), author: v.string()}));

type SavedConversations = Pick<UiState, 'conversations' | 'countedPosition'> &
	Partial<Pick<UiState, 'devices'>>;

/**
 * Persists open conversations, drafts and unread counts across restarts, and the user's devices, so that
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
			const {position, conversations, devices} = JSON.parse(readFileSync(this.path, 'utf8')) as {
				readonly position?: unknown;
				readonly conversations?: unknown;
				readonly devices?: unknown;
			};
			if (!isCount(position) || !Array.isArray(conversations)) return undefined;
			const decoded = conversations.flatMap(decode);
			if (decoded[0]?.name !== mainRoom) return undefined;
			const known = decodeDevices(devices);
			return {conversations: decoded, countedPosition: position, ...(known && {devices: known})};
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
	}: SavedConversations & Pick<UiState, 'lastPosition'>): void {
		const text = JSON.stringify({
			position: countedPosition ?? lastPosition,
			devices,
			conversations: conversations.map(
				({name, unreadCount, mentions, isJoined, firstUnread, notifyLevel, line}) => ({
					name,
					isJoined,
					unreadCount,
					mentions,
					firstUnread,
					notifyLevel,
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

function decode(value: unknown): readonly Conversation[] {
	const {name, unreadCount, mentions, isJoined, firstUnread, notifyLevel, draft, reference, isPasted} = {
		...(value as object),
	} as Partial<Record<keyof Conversation | keyof Line | 'draft', unknown>>;
	if (typeof name !== 'string' || !roomPattern.test(name.replace(/^@/, '#'))) return [];
	const text = typeof draft === 'string' ? sanitizeInput(draft) : '';
	return [
		{
			...newConversation(name),
			unreadCount: isCount(unreadCount) ? unreadCount : 0,
			mentions: v.is(mentionsSchema, mentions) ? mentions : [],
			isJoined: isJoined !== false,
			firstUnread: isCount(firstUnread) ? firstUnread : null,
			notifyLevel: notifyLevels.find(level => level === notifyLevel) ?? 'mentions',
			line: {
				...emptyLine,
				text,
				cursor: text.length,
				reference: decodeReference(reference),
				isPasted: isPasted === true,
			},
		},
	];
}

function decodeReference(value: unknown): Line['reference'] {
	const {kind, position} = {...(value as object)} as Partial<Record<'kind' | 'position', unknown>>;
	return (kind === 'reply' || kind === 'edit') && isCount(position) ? {kind, position} : null;
}
