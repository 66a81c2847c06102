import {isCount} from '../../../common/checks.ts';
import {rememberLast} from '../../../common/remember-last.ts';
import {safeLine} from '../../../common/text/safe-text.ts';
import {maxPeople, namesOf, recipientPattern} from '../state/group-names.ts';
import {foldName, mainRoom} from '../state/rooms.ts';
import {emojiNames, type Target} from '../state/types.ts';
import {maxNickLength} from '../text/name-characters.ts';
import {describeDenial} from './event-text.ts';
import {maxTopicBytes, nickPattern, nickRule, roomPattern, roomRule} from './limits.ts';

export const emojiRule = `a reaction is one of: ${emojiNames.join(' ')}`;

const isRoomName = rememberLast(
	(room: string) => roomPattern.test(room) && room === foldName(room) && room !== mainRoom,
);

/** Returns the reason why a message's target or topic is invalid, or undefined if it is valid. */
export function validateTarget(
	{room, recipient, isTopic, reference}: Target,
	text: string,
): string | undefined {
	if (isTopic && reference) return 'a topic cannot refer to a message';
	// A replica closes the connection on a request that it cannot decode, so the session would retry forever.
	if (reference && !isCount(reference.position)) return describeDenial('messageUnknown');
	if (reference?.kind === 'react' && !emojiNames.includes(reference.emoji)) return emojiRule;
	if (isTopic && Buffer.byteLength(text) > maxTopicBytes)
		return `the topic is longer than ${maxTopicBytes} bytes`;
	const names = room?.startsWith('@') ? namesOf(room) : undefined;
	if (names && names.length > maxPeople) return describeDenial('groupTooLarge');
	if (
		recipient !== undefined &&
		!(recipientPattern.test(recipient) && recipient.split(',').length === names?.length)
	)
		return names && names.length > 1
			? 'the recipients are the ids of people, one for each name and separated by commas'
			: 'a recipient is the id of a person, and requires a room such as @bob';
	if (room === undefined) return undefined;
	if (names) {
		if (isTopic) return 'only rooms have topics';
		if (names.length > 1 && names.includes(''))
			return 'a name is missing: separate names by commas without spaces, as in ann,bob';
		const invalid = names.find(name => !nickPattern.test(name));
		if (invalid === undefined) return undefined;
		const subject = names.length > 1 ? `${safeLine(invalid.slice(0, 2 * maxNickLength))}: ` : '';
		return `${subject}a nick is ${nickRule(invalid)}`;
	}

	if (isRoomName(room)) return undefined;
	return `a room name is # followed by ${roomRule(room)}${room === foldName(room) ? '' : ', in lowercase'}`;
}
