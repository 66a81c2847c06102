import {
	latestMentionsOf,
	maxMentions,
	mentionSearches,
	mentionsAfter,
	roomMentionText,
} from '../../source/chat/client/reading/mentions.ts';
import {latestMatches, searchTogether} from '../../source/chat/client/reading/shared-search.ts';
import type {ClientStore} from '../../source/chat/client/store/client-store.ts';
import {mainRoom} from '../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {addressesRoom} from '../../source/chat/model/text/addressing.ts';
import {isIgnored} from '../../source/screen/attention.ts';
import type {ScreenController} from '../../source/screen/screen-controller.ts';
import {joinedRooms} from '../../source/screen/state.ts';
import {ReadPositions} from '../../source/screen/unread-searches.ts';

/**
 * Reads the messages up to position `through` that a new device shows as unread, oldest first: mentions,
 * private messages, and messages in the user's rooms. A read mark or the user's own answer covers everything
 * before it.
 */
export async function readOlderUnread(
	{read}: Pick<ClientStore, 'read'>,
	screen: Pick<ScreenController, 'state' | 'input' | 'dispatch'>,
	through: number,
): Promise<readonly ChatMessage[]> {
	// The read marks, which name the user's rooms, arrive before the first answer.
	await read({after: through - 1, before: through + 1, by: -1, limit: 1});
	screen.dispatch({type: 'storeUpdate'});
	const {state, input} = screen;
	const positions = new ReadPositions(state, input);
	const rooms = joinedRooms(state).filter(room => positions.markOf(room) !== undefined);
	const mentions = mentionSearches(state.ownNicks, 0, through, message => !isIgnored(message, state));
	const others = [
		positions.searchPrivate(),
		...rooms.filter(room => room !== mainRoom).map(room => positions.searchRoom(room)),
		...rooms.map(room =>
			latestMatches(
				{room, text: roomMentionText, after: mentionsAfter(positions.markOf(room)!, through)},
				maxMentions,
				message => addressesRoom(message) && positions.isUnread(message),
			),
		),
	];
	await searchTogether(read, [...mentions, ...others], through);
	return positions.unreadIn(latestMentionsOf(mentions), ...others.map(({found}) => found));
}
