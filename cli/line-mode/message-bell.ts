import type {Profile} from '../../source/chat/protocol/events.ts';
import {isAmendment} from '../../source/chat/state/amendments.ts';
import {isPrivate} from '../../source/chat/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/state/types.ts';
import {mentions} from '../../source/chat/text/addressing.ts';
import {Bell} from '../bell.ts';

// Standard output may be a pipe or a file, as with `| tee`.
const bell = new Bell(text => process.stderr.write(text));

/**
 * Rings the bell if one of these new messages is somebody else's, and is private or mentions the user. A screen
 * reader may skip a message that arrives during typing. Does nothing unless standard error is a terminal.
 */
export function ringForUser(
	messages: readonly ChatMessage[],
	ownNicks: readonly string[],
	profile: Profile | null,
): void {
	if (!process.stderr.isTTY) return;
	const isNews = (message: ChatMessage) =>
		message.author !== profile?.person &&
		message.text !== '' &&
		!message.target?.isTopic &&
		!isAmendment(message);
	if (messages.some(each => isNews(each) && (isPrivate(each) || mentions(each, ownNicks)))) bell.ring();
}
