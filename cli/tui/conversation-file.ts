import {readFileSync, renameSync, writeFileSync} from 'node:fs';
import {dirname} from 'node:path';
import type {ClusterConfig} from '../../source/chat/cluster.ts';
import {roomPattern} from '../../source/chat/protocol/events.ts';
import {mainRoom} from '../../source/chat/state/rooms.ts';
import {isCount} from '../../source/common/checks.ts';
import {createPrivateDirectory} from '../../source/replication/index.ts';
import {statePathOf} from '../cluster/state-file.ts';
import {emptyLine, type Line, sanitizeInput} from './line-editor.ts';
import {type Conversation, newConversation, type UiState} from './state.ts';

type SavedConversations = Pick<UiState, 'conversations' | 'countedPosition'>;

/** The open conversations, their drafts and what is unread in them, from one start of the screen to the next. Errors are ignored. */
export class ConversationFile {
	readonly path: string;
	/** Resolves when `write` can succeed. */
	readonly hasDirectory: Promise<void>;
	#written = '';

	/** Each nick has a file of its own: several screens of one user can run at once. */
	constructor(cluster: ClusterConfig, nick: string, environment?: Readonly<NodeJS.ProcessEnv>) {
		this.path = statePathOf('rooms', cluster, nick, environment);
		this.hasDirectory = createPrivateDirectory(dirname(this.path)).catch(() => {});
	}

	/** Synchronous, too: the first frame does not wait for it. */
	read(): SavedConversations | undefined {
		try {
			const {position, conversations} = JSON.parse(readFileSync(this.path, 'utf8')) as {
				readonly position?: unknown;
				readonly conversations?: unknown;
			};
			if (!isCount(position) || !Array.isArray(conversations)) return undefined;
			const decoded = conversations.flatMap(decode);
			return decoded[0]?.name === mainRoom ? {conversations: decoded, countedPosition: position} : undefined;
		} catch {
			return undefined;
		}
	}

	/**
	 * `lastPosition`: all messages up to it are counted, unless `countedPosition` says otherwise. Synchronous, because the
	 * process may not live long after its terminal.
	 */
	write({
		conversations,
		countedPosition,
		lastPosition,
	}: SavedConversations & Pick<UiState, 'lastPosition'>): void {
		const text = JSON.stringify({
			position: countedPosition ?? lastPosition,
			conversations: conversations.map(({name, unreadCount, isMentioned, firstUnread, isMuted, line}) => ({
				name,
				unreadCount,
				isMentioned,
				firstUnread,
				isMuted,
				draft: line.lastEdit === 'refused' ? '' : line.text,
			})),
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
	const {name, unreadCount, isMentioned, firstUnread, isMuted, draft} = {...(value as object)} as Partial<
		Record<keyof Conversation | 'draft', unknown>
	>;
	if (typeof name !== 'string' || !roomPattern.test(name.replace(/^@/, '#'))) return [];
	return [
		{
			...newConversation(name),
			unreadCount: isCount(unreadCount) ? unreadCount : 0,
			isMentioned: isMentioned === true,
			firstUnread: isCount(firstUnread) ? firstUnread : null,
			isMuted: isMuted === true,
			...(typeof draft === 'string' && draft !== '' && {line: lineOf(sanitizeInput(draft))}),
		},
	];
}

const lineOf = (text: string): Line => ({...emptyLine, text, cursor: text.length});
