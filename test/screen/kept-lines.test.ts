import {expect, jest, test} from '@jest/globals';
import {onCleanup} from '../support/cleanup.ts';
import {noon, parseKeyScript} from './fixtures.ts';
import {LineModeInChat} from './line-mode-in-chat.ts';

test('a refused /edit that an earlier window has left is offered for another try, not for sending', async () => {
	jest.useFakeTimers({now: noon, doNotFake: ['nextTick', 'queueMicrotask', 'setImmediate']});
	onCleanup(() => void jest.useRealTimers());
	const chat = new LineModeInChat(() => {});
	chat.open('bob', 'bob');
	chat.post('bob', '@alice', 'hello');
	chat.publishMessages();
	await jest.advanceTimersByTimeAsync(1000);
	for (const key of parseKeyScript("'/edit 1 mine' enter")) chat.dispatch({type: 'key', key});
	await jest.advanceTimersByTimeAsync(1000);
	chat.output.length = 0;
	chat.reopen(false);
	await jest.advanceTimersByTimeAsync(1000);
	expect(chat.output).toContain('/send 1! (with the exclamation mark) tries it again; /drop 1 discards it');
	chat.close();
});
