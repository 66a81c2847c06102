import type {Background} from '../../../source/screen/text/theme.ts';

/** Asks the terminal for its background colour (OSC 11). Terminals that do not know the query ignore it. */
export const backgroundRequest = '\u001b]11;?\u0007';

const replyStart = '\u001b]11;rgb';
const replyPattern =
	/^\u001b\]11;rgba?:([\da-f]{1,4})\/([\da-f]{1,4})\/([\da-f]{1,4})(?:\/[\da-f]+)?(?:\u0007|\u001b\\)$/i;
/** The weights of red, green and blue in perceived brightness (ITU-R BT.601). */
const lumaWeights = [0.299, 0.587, 0.114];

/** Interprets the reply to `backgroundRequest`. Returns undefined for any other sequence. */
export function backgroundOfReply(sequence: string): Background | undefined {
	const channels = replyPattern.exec(sequence)?.slice(1);
	if (channels === undefined) return undefined;
	const luma = channels
		.map(digits => Number.parseInt(digits, 16) / (16 ** digits.length - 1))
		.reduce((sum, level, index) => sum + level * lumaWeights[index]!, 0);
	return luma > 0.5 ? 'light' : 'dark';
}

/** Whether `input` starts with the reply to `backgroundRequest`, or is a first part of it. */
export const startsLikeReply = (input: string): boolean =>
	replyStart.startsWith(input.slice(0, replyStart.length)) &&
	/^[\da-f:/]*(?:\u0007|\u001b|$)/i.test(input.slice(replyStart.length));

/**
 * Guesses the background from `COLORFGBG`, whose last field is an index into the 16-colour palette. As in
 * Vim, 7 and 9 to 15 count as light.
 */
export const backgroundOfEnvironment = ({COLORFGBG = ''}: Readonly<NodeJS.ProcessEnv>): Background =>
	/;(?:7|9|1[0-5])$/.test(COLORFGBG) ? 'light' : 'dark';
