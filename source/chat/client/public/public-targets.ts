/**
 * The targets of the client library. Unlike those of the protocol, they always name their room, even #main.
 */

import * as v from 'valibot';
import {isGroup, namesOf} from '../../model/state/group-names.ts';
import {isPrivate, mainRoom, roomOf} from '../../model/state/rooms.ts';
import type {ChatMessage, Destination, Reference} from '../../model/state/types.ts';
import {messageArgument} from './public-arguments.ts';

/** Marks a message as a topic, a notice, a reply or an amendment. */
type PublicKind = {
	/** Whether the text is the room's new topic. */
	readonly isTopic?: boolean | undefined;
	/** Whether the message is a notice, which bots must not answer. */
	readonly isNotice?: boolean | undefined;
	/**
	 * The earlier message that this one replies to or amends, and in whose conversation it appears. Any `room`
	 * but `#main` must be that conversation.
	 */
	readonly reference?: Reference | undefined;
};

/** Where a message goes. The `target` of a received message is not one; use `replyTo`. */
export type PublicDestination = PublicKind &
	Pick<Destination, 'recipient' | 'readers'> & {
		/**
		 * A room such as `#main`, a person such as `@bob` or, with `withGroups`, several such as `@ann,bob`.
		 *
		 * In a group, the user's own names and repeated people drop out. A message reaches everybody or nobody:
		 * if a name is unknown or has changed hands, the result has it as `name`. `!new` works only when it is
		 * sent to that name alone, and then holds for groups too. After one of its people is revoked, a group
		 * accepts only deletions and reactions.
		 */
		readonly room: string;
	};

/**
 * Returns the target for a room such as `#main`, or a person such as `@bob`. It never throws, because `room`
 * may be the word of a member; `submit` reports an invalid one.
 */
export const publicTargetOf = (room: string, kind?: PublicKind): PublicDestination => ({...kind, room});

/**
 * Returns a message whose target names even #main, so that `replyTo` can tell if a stored copy has lost its
 * target.
 */
export const withRoom = (message: ChatMessage): ChatMessage =>
	message.target?.room === undefined ? {...message, target: {...message.target, room: mainRoom}} : message;

/**
 * Returns the target for an answer: the same room, the author of a private message, or a whole group. Throws
 * a TypeError unless `message` is a whole message of this library, which may have been stored as JSON.
 */
export function replyTo(message: ChatMessage): PublicDestination {
	if (!v.is(messageArgument, message))
		throw new TypeError(
			'replyTo: the argument must be one whole message from `onMessages` or `read`, with its `target`; for any other, use session.reply(position, text)',
		);
	if (isGroup(message))
		return {
			room: `@${[message.nick, ...namesOf(roomOf(message))].join(',')}`,
			recipient: message.target.readers!.join(','),
		};
	return isPrivate(message) ? {room: `@${message.nick}`, recipient: message.author} : {room: roomOf(message)};
}
