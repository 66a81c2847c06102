import {expect} from '@jest/globals';

/** Matches the result of a command that succeeded with the given output. */
export const success = (stdout: string | RegExp) =>
	expect.objectContaining({
		code: 0,
		stdout: typeof stdout === 'string' ? stdout : expect.stringMatching(stdout),
	});

/**
 * Matches the result of a command that printed only an error: the exact message, or a match for the pattern.
 */
export const failure = (code: number, error: string | RegExp) => ({
	code,
	stdout: '',
	stderr: typeof error === 'string' ? `paxos-chat: ${error}\n` : expect.stringMatching(error),
});
