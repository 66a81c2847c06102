import {indexOfPosition, isUnloaded, messageAt} from '../../chat/client/store/message-history.ts';
import {
	emojiByName,
	hasReachedEditLimit,
	maxReactionsPerMessage,
	repliedPosition,
} from '../../chat/model/state/amendments.ts';
import {isLoad} from '../../chat/model/state/rooms.ts';
import {type ChatMessage, type EmojiName, emojiNames} from '../../chat/model/state/types.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {entriesIn, isAuthor, isRemovedDevice} from '../conversations.ts';
import type {ParsedValues} from '../slash-commands/command.ts';
import {isOffered, type SlashName} from '../slash-commands/slash-commands.ts';
import {type InMode, leaveMode, type UiState, type UpdateResult} from '../state.ts';
import {copyMessage} from './clipboard.ts';
import {toggleFold} from './folding.ts';
import type {Hint, KeyHandler, KeyTable} from './key-table.ts';
import {showError, withEffects} from './results.ts';
import {find, scrollToEnd} from './scrolling.ts';
import {select} from './select-message.ts';
import {runCommand} from './submit.ts';

type Selection = {readonly message: ChatMessage; readonly state: UiState; readonly input: ScreenInput};
type Action = (selection: Selection) => UpdateResult;
/** The hint of an action; false if it does not apply. */
type Label = (selection: Selection) => string | false;

/**
 * Selects the previous (-1) or next (1) message, or loads it first. Passing the last one ends the selection.
 */
const move =
	(by: -1 | 1): KeyHandler<InMode<'message'>> =>
	(state, input) => {
		const entries = entriesIn(state, input);
		const next = entries[indexOfPosition(entries, state.mode.position) + by];
		if (next === undefined) return by > 0 ? endSelection(state) : withEffects(state);
		if (!isUnloaded(next)) return select(state, next.position, input);
		const position = by < 0 ? next.position + 1 : next.first - 1;
		return withEffects(state, {type: 'loadHistory', position, by});
	};

const endSelection = (state: UiState): UpdateResult => scrollToEnd(leaveMode(state));

/**
 * Binds keys to an action on the selected message. The action ends the selection, so that text can follow.
 */
function action(keys: readonly string[], description: string, act: Action, label?: Label) {
	const handler: KeyHandler<InMode<'message'>> = (state, input) => {
		const message = messageAt(input.client.entries, state.mode.position);
		return message ? act({message, state: leaveMode(state), input}) : endSelection(state);
	};
	const hint: Hint<InMode<'message'>> = (state, input) => {
		const message = messageAt(input.client.entries, state.mode.position);
		return (message && label?.({message, state, input})) || undefined;
	};
	return [keys, description, handler, hint] as const;
}

const run =
	(name: SlashName, texts: ParsedValues['texts'] = {}): Action =>
	({message, state, input}) =>
		runCommand(state, name, {numbers: {number: message.position}, texts}, input);
const copy: Action = ({message, state, input}) => copyMessage(state, message, input);

const isReply = ({message}: Selection): boolean => repliedPosition(message) !== undefined;
const canRefer = ({message, input}: Selection): boolean =>
	message.text !== '' &&
	!message.target?.isTopic &&
	!isLoad(message) &&
	!input.info.isReadOnly &&
	!isRemovedDevice(input);
const canAmend = (selection: Selection): boolean =>
	canRefer(selection) && isAuthor(selection.message, selection.state, selection.input);
const canEdit = (each: Selection): boolean => canAmend(each) && !hasReachedEditLimit(each.message);
/** A message with the maximum number of reactions only lets the user take back their own. */
function canReact(selection: Selection, emoji: EmojiName): boolean {
	const {reactions = []} = selection.message;
	const isOwn = reactions.some(each => each.emoji === emoji && selection.state.ownNicks.includes(each.nick));
	return canRefer(selection) && (isOwn || reactions.length < maxReactionsPerMessage);
}

const canRedact = ({message, input: {info}}: Selection): boolean =>
	message.text !== '' && isOffered('redact', info) && info.faultsDisabledReason === null;
const removalOf = (each: Selection) => (canAmend(each) ? 'delete' : canRedact(each) && 'redact');

function showOriginal({message, state, input}: Selection): UpdateResult {
	const position = repliedPosition(message);
	if (position === undefined) return showError(state, 'this message is not a reply', input);
	return messageAt(input.client.entries, position)
		? select(state, position, input)
		: find(state, input, {type: 'position', position});
}

const reactionsOf = (selection: Selection) => emojiNames.filter(emoji => canReact(selection, emoji));
const offerReactions: Action = ({message: {position}, state}) =>
	withEffects({...state, mode: {type: 'message', position, isReacting: true}});
const back = [['escape', 'ctrl+c'], 'back to the input line', endSelection, 'back'] as const;

/**
 * Key bindings for the selected message, in hint bar order. None is a character, because the user may start
 * typing without noticing the selection. Nothing that writes uses Alt, which looks like Esc before a
 * character.
 */
export const selectionKeys: NonNullable<KeyTable['message']> = [
	action(['enter'], 'reply', run('reply'), each => canRefer(each) && 'reply'),
	action(['ctrl+e'], 'edit your own message', run('edit'), each => canEdit(each) && 'edit'),
	action(
		['delete', 'ctrl+d'],
		"delete your own message; with the cluster secret, redact another person's",
		each => run(removalOf(each) || 'delete')(each),
		removalOf,
	),
	action(['right'], 'choose a reaction', offerReactions, each => reactionsOf(each).length > 0 && 'react'),
	back,
	action(['left'], 'select the original of a reply', showOriginal, each => isReply(each) && 'original'),
	action(['ctrl+t'], 'list its whole thread', run('thread'), () => 'thread'),
	action(['ctrl+y'], 'copy the text', copy, () => 'copy'),
	action(['alt+m'], 'unfold or fold a long message', ({message: {position}, state, input}) =>
		withEffects(leaveMode(select(toggleFold(state, position), position, input).state)),
	),
	[['up', 'shift+up', 'ctrl+up'], 'previous message', move(-1), '↓ move'],
	[['down', 'shift+down', 'ctrl+down'], 'next message', move(1)],
];

/** Key bindings once the user has asked to react to the selected message. */
export const reactionKeys: NonNullable<KeyTable['reaction']> = [
	...emojiNames.map((emoji, index) =>
		action(
			[`${index + 1}`],
			`add or remove ${emojiByName[emoji]}`,
			run('react', {emoji}),
			each => canReact(each, emoji) && (each.input.info.isAscii ? emoji : emojiByName[emoji]),
		),
	),
	back,
];
