import {type Row, span} from './text-rows.ts';

/**
 * Draws something that contains other people's text, and returns undefined if that throws. The log would
 * deliver the same text again at every start, so a bug in its layout must not end the program. The error is
 * not shown, because it may quote the text. In tests, and with PAXOS_CHAT_DEBUG=1, it is rethrown. A prompt
 * that quotes the text is not guarded in this way.
 */
export function tryDrawing<Result>(draw: () => Result): Result | undefined {
	try {
		return draw();
	} catch (error) {
		const {PAXOS_CHAT_DEBUG, PAXOS_CHAT_TEST_SETTINGS} = globalThis.process?.env ?? {};
		if (PAXOS_CHAT_DEBUG === '1' || PAXOS_CHAT_TEST_SETTINGS) throw error;
		return undefined;
	}
}

/** Returns the one row that takes the place of something that cannot be drawn. */
export const failureRows = (subject: string): readonly Row[] => [
	[span(` ${subject} cannot be shown`, 'bad')],
];
