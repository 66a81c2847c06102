import {dirname, join} from 'node:path';
import * as v from 'valibot';
import type {Correspondents} from '../../source/chat/client/store/correspondents.ts';
import {decodeDevices} from '../../source/chat/model/protocol/client-codec.ts';
import {roomPattern} from '../../source/chat/model/protocol/limits.ts';
import {type Schema, validItems} from '../../source/chat/model/protocol/schema-parts.ts';
import {namesOf, namesSeveral} from '../../source/chat/model/state/group-names.ts';
import {mainRoom} from '../../source/chat/model/state/rooms.ts';
import {isCount, isRandomId} from '../../source/common/checks.ts';
import {safeLine} from '../../source/common/text/safe-text.ts';
import {renameLevels} from '../../source/screen/conversations.ts';
import {keptTextOf, maxHistoryEntries} from '../../source/screen/input-history.ts';
import {emptyLine, lineDoubts, sanitizeInput} from '../../source/screen/line-editor.ts';
import {type Conversation, newConversation, notifyLevels, type UiState} from '../../source/screen/state.ts';
import {withoutPositionsIn} from '../../source/screen/update/conversations.ts';
import {StateFile} from './state-file.ts';

const count = v.custom<number>(isCount);
const personId = v.custom<string>(isRandomId);
const inputText = v.pipe(v.string(), v.transform(sanitizeInput));

/** Builds the schema of a list, which either fails on an invalid item or drops it. */
type ListOf = <Item>(item: Schema<Item>) => Schema<readonly Item[]>;

const conversationSchema = (listOf: ListOf) =>
	v.pipe(
		v.object({
			name: v.pipe(
				v.string(),
				v.check(name =>
					name.startsWith('@')
						? namesOf(name).every(nick => roomPattern.test(`#${nick}`))
						: roomPattern.test(name),
				),
			),
			label: v.exactOptional(v.pipe(v.string(), v.transform(safeLine))),
			key: v.exactOptional(v.string()),
			isJoined: v.boolean(),
			unreadCount: count,
			mentions: listOf(v.object({position: count, since: count, author: v.string()})),
			firstUnread: v.nullable(count),
			inputHistory: listOf(inputText),
			draft: inputText,
			reference: v.nullable(v.object({kind: v.picklist(['reply', 'edit']), position: count})),
			isPasted: v.boolean(),
			// A doubt that only a later release knows must still raise a question.
			doubt: v.exactOptional(v.fallback(v.picklist(lineDoubts), 'misplaced')),
		}),
		v.transform(
			({draft, reference, isPasted, doubt, key, ...saved}): Conversation => ({
				...newConversation(saved.name),
				...saved,
				...(key !== undefined && {markName: key}),
				line: {...emptyLine, text: draft, cursor: draft.length, reference, isPasted, ...(doubt && {doubt})},
			}),
		),
	);

const savedSchema = (listOf: ListOf) =>
	v.pipe(
		v.object({
			cluster: v.optional(v.string()),
			correspondents: v.optional(
				v.object({user: personId, people: listOf(v.object({room: v.string(), person: personId}))}),
			),
			position: count,
			order: listOf(v.string()),
			mentioning: listOf(count),
			devices: v.optional(v.unknown()),
			notifyLevels: listOf(v.tuple([v.string(), v.picklist(notifyLevels)])),
			conversations: listOf(conversationSchema(listOf)),
		}),
		v.transform(saved => ({
			cluster: saved.cluster,
			correspondents: saved.correspondents,
			conversations: [
				saved.conversations.find(({name}) => name === mainRoom) ?? newConversation(mainRoom),
				...saved.conversations.filter(({name}) => name !== mainRoom),
			],
			order: saved.order,
			savedMentions: saved.mentioning,
			// A file without conversations has only the levels that line mode has saved, so no window has counted
			// yet.
			countedPosition: saved.position === 0 && saved.conversations.length === 0 ? null : saved.position,
			devices: decodeDevices(saved.devices) ?? null,
			notifyLevels: new Map(saved.notifyLevels),
		})),
	);

const schemas = {
	whole: savedSchema(item => v.optional(v.array(item), [])),
	salvaged: savedSchema(validItems),
};

type Content = v.InferOutput<typeof schemas.whole>;

/** Adds the groups that an earlier release has saved in a file of their own, possibly for another cluster. */
function withGroups(main: Content | undefined, groups: Content | undefined): Content | undefined {
	if (!main || !groups) return main ?? groups;
	const conversations = [...main.conversations];
	const isMissing = (name: string) => !main.conversations.some(each => each.name === name);
	for (const group of groups.conversations.filter(({name}) => isMissing(name)))
		conversations.splice(
			Math.max(1, groups.order.indexOf(group.name)),
			0,
			groups.cluster === main.cluster ? group : withoutPositionsIn(group),
		);
	const {user, people = []} = main.correspondents ?? groups.correspondents ?? {};
	const inGroups = groups.correspondents?.user === user ? (groups.correspondents?.people ?? []) : [];
	return {
		...main,
		conversations,
		correspondents: user === undefined ? undefined : {user, people: [...people, ...inGroups]},
	};
}

type SavedConversations = Pick<
	UiState,
	'conversations' | 'countedPosition' | 'devices' | 'notifyLevels' | 'savedMentions'
>;

/**
 * Adds to a window's `own` conversations the drafts and history that other windows have saved. `before` is
 * the window's own list at its last save, so that nothing comes back that it has since sent, cleared or
 * closed. If both have a draft, the other window's moves to the history.
 */
function withOtherWindows(
	own: readonly Conversation[],
	before: readonly Conversation[],
	saved: readonly Conversation[],
): readonly Conversation[] {
	const merged = new Map(own.map(each => [each.name, each]));
	for (const {name, label, line, inputHistory} of saved) {
		const earlier = before.find(each => each.name === name);
		const hasOtherDraft = line.text !== '' && line.text !== sanitizeInput(earlier?.line.text ?? '');
		if (!merged.has(name) && !hasOtherDraft) continue;
		const conversation = merged.get(name) ?? {...newConversation(name), label};
		const loses = hasOtherDraft && !['', line.text].includes(conversation.line.text);
		const savedHistory = loses ? [...inputHistory, keptTextOf(line)] : inputHistory;
		merged.set(name, {
			...conversation,
			line: hasOtherDraft && conversation.line.text === '' ? line : conversation.line,
			inputHistory: mergeHistories(conversation.inputHistory, earlier?.inputHistory ?? [], savedHistory),
		});
	}

	return [...merged.values()];
}

/**
 * Merges input histories in the order in which their entries were saved, so that a full one loses its oldest.
 */
function mergeHistories(
	own: readonly string[],
	before: readonly string[],
	saved: readonly string[],
): readonly string[] {
	const lastSaved = own.indexOf(before.at(-1) ?? '');
	const added = own.filter((text, index) => index > lastSaved || !before.includes(text));
	const kept = saved.filter(text => own.includes(text) || !before.includes(text));
	const newestFirst = new Set([...own, ...kept, ...added].reverse());
	return [...newestFirst].slice(0, maxHistoryEntries).reverse();
}

/**
 * Persists the open conversations, and the user's devices, so that changes to those are reported at the next
 * start.
 */
export class ConversationFile {
	readonly problem: Promise<string>;
	readonly #file: StateFile<Content>;
	/** The file in which earlier releases have saved groups. `write` leaves only a position in it. */
	readonly #groupFile: StateFile<Content>;
	readonly #correspondents: Correspondents;
	/** This window's conversations as it last read or saved them. */
	#own: readonly Conversation[] = [];
	/** This window's notification levels as it last read or saved them. */
	#ownLevels: UiState['notifyLevels'] = new Map();
	/** The id of the cluster that the saved positions refer to. */
	#cluster: string | undefined;

	constructor(path: string, correspondents: Correspondents) {
		this.#correspondents = correspondents;
		this.#file = new StateFile(path, schemas);
		this.#groupFile = new StateFile(join(dirname(path), 'groups.json'), schemas);
		this.problem = Promise.race([this.#file.problem, this.#groupFile.problem]);
	}

	/**
	 * Records the id of the connected cluster. Returns true if it has changed, which voids all saved positions.
	 */
	changeCluster(id: string): boolean {
		const previous = this.#cluster ?? id;
		this.#cluster = id;
		return previous !== id;
	}

	/**
	 * Restores the correspondents. Returns the rest of the state, or undefined if the file is missing or
	 * invalid.
	 */
	read(): SavedConversations | undefined {
		const content = withGroups(this.#file.read(), this.#groupFile.read());
		if (!content) return undefined;
		const {cluster, correspondents, order: _, ...saved} = content;
		if (correspondents) this.#correspondents.restore(correspondents);
		this.#own = saved.conversations;
		this.#ownLevels = saved.notifyLevels;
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
		renames,
		savedMentions,
	}: SavedConversations & Pick<UiState, 'lastPosition' | 'renames'>): void {
		const groups = this.#groupFile.read();
		const saved = withGroups(this.#file.read(), groups);
		// A draft must not refer to a position in another cluster.
		const others = (saved?.conversations ?? []).map(each =>
			saved?.cluster === this.#cluster ? each : {...each, line: {...each.line, reference: null}},
		);
		const merged = withOtherWindows(conversations, this.#own, others);
		this.#own = conversations;
		// Another window may have saved newer levels, so this one overwrites only those that it has changed.
		const levelsBefore = renameLevels(this.#ownLevels, renames);
		const changedLevels = [...levels].filter(([name, level]) => level !== levelsBefore.get(name));
		const savedLevels = renameLevels(saved?.notifyLevels ?? levels, renames);
		this.#ownLevels = levels;
		if (saved?.correspondents) {
			// This window may know nothing of a conversation that only another one has open.
			const {user, people} = saved.correspondents;
			const elsewhere = people.filter(({room}) => !conversations.some(({name}) => name === room));
			this.#correspondents.restore({user, people: elsewhere});
		}

		const counted = {cluster: this.#cluster, position: countedPosition ?? lastPosition};
		const isSaved = this.#file.write({
			...counted,
			correspondents: this.#correspondents.save(merged.map(({name}) => name)),
			conversations: merged.map(toSaved),
			devices,
			...(savedMentions.length > 0 && {mentioning: savedMentions}),
			notifyLevels: [...new Map([...savedLevels, ...changedLevels])],
		});
		// Without this file, the previous release would count the groups' messages again. An open window of it
		// would also miss a deletion, and take its groups for saved.
		const hasGroups = groups !== undefined || merged.some(({name}) => namesSeveral(name));
		if (hasGroups && isSaved) this.#groupFile.write(counted);
	}
}

const toSaved = ({line, ...conversation}: Conversation) => ({
	name: conversation.name,
	label: conversation.label,
	key: conversation.markName,
	isJoined: conversation.isJoined,
	unreadCount: conversation.unreadCount,
	mentions: conversation.mentions,
	firstUnread: conversation.firstUnread,
	inputHistory: conversation.inputHistory,
	draft: line.lastEdit === 'refused' ? '' : line.text,
	reference: line.reference,
	isPasted: line.isPasted,
	doubt: line.doubt,
});
