import {expect, test} from '@jest/globals';
import {toListenError} from '../../../cli/listening/listen-error.ts';

test.each([
	['127.0.0.1', '127.0.0.1:8081'],
	['::1', "'[::1]:8081'"],
])('the advice for a busy port on %s can be pasted into zsh', (host, word) => {
	const error = toListenError(Object.assign(new Error('busy'), {code: 'EADDRINUSE'}), {host, port: 8080});
	expect(error).toHaveProperty('message', `port 8080 is in use: choose another with --listen ${word}`);
});
