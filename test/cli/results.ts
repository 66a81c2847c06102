import {expect} from '@jest/globals';

/** Matches the end of a command that has printed this, and succeeded. */
export const success = (stdout: string | RegExp) =>
	expect.objectContaining({
		code: 0,
		stdout: typeof stdout === 'string' ? stdout : expect.stringMatching(stdout),
	});

/** Matches the end of a command that has printed only an error: this line, or something that matches. */
export const failure = (code: number, error: string | RegExp) => ({
	code,
	stdout: '',
	stderr: typeof error === 'string' ? `paxos-chat: ${error}\n` : expect.stringMatching(error),
});
