import type {ClientStore} from '../../source/chat/client/store/client-store.ts';
import {isAmendment} from '../../source/chat/model/state/amendments.ts';
import {isGroup} from '../../source/chat/model/state/group-names.ts';
import {isPrivate, mainRoom} from '../../source/chat/model/state/rooms.ts';
import {annotatedText, describeAmendment} from '../../source/chat/model/text/plain-text.ts';
import {safeNick} from '../../source/chat/model/text/safe-nick.ts';
import {safeLine} from '../../source/common/text/safe-text.ts';
import {labelFrom, noteOf} from '../../source/screen/conversations.ts';
import type {ShownMessage} from '../../source/screen/line-mode/line-screen.ts';
import {printLines} from '../output.ts';

/** Prints each message as one line of text, such as `#1 ann: hello` or `#2 #ops ann: hello`. */
export function printMessages(messages: readonly ShownMessage[], store: ClientStore): void {
	printLines(
		messages.map(message => {
			const {position, room} = message;
			const nick = safeNick(message.nick);
			const content = isAmendment(message)
				? `${nick} ${describeAmendment(message)}`
				: (noteOf(message, store.redacted) ?? `${nick}: ${annotatedText(message)}`);
			const label = isPrivate(message) ? labelFrom(message, room, store.getSnapshot()) : room;
			const prefix = room === mainRoom ? '' : `${label} `;
			return `#${position} ${safeLine(prefix + content, {keepsTabs: true, keepsJoiners: true})}`;
		}),
	);
}

/**
 * Leaves out the messages of groups, which a program that parses these lines could take for those of one
 * person.
 */
export const withoutGroups = (messages: readonly ShownMessage[]): readonly ShownMessage[] =>
	messages.filter(message => !isGroup(message));
