import {expect} from '@jest/globals';
import type {NodeErrorCode} from '../../source/node/index.ts';

/** For `toMatchObject`: an error with this code, whose message contains or matches `text`. */
export const refusedWith = (code: NodeErrorCode, text: string | RegExp) => ({
	code,
	message: typeof text === 'string' ? expect.stringContaining(text) : expect.stringMatching(text),
});
