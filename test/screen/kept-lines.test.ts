import {expect, jest, test} from '@jest/globals';
import {onCleanup} from '../support/cleanup.ts';
import {noon, parseKeyScript} from './fixtures.ts';
import {LineModeInChat} from './line-mode-in-chat.ts';

/** Opens line mode on a message from bob. `type` and `reopen` return what they have made it print. */
async function openChat() {
	jest.useFakeTimers({now: noon, doNotFake: ['nextTick', 'queueMicrotask', 'setImmediate']});
	onCleanup(() => void jest.useRealTimers());
	const chat = new LineModeInChat(() => {});
	onCleanup(() => chat.close());
	const outputOf = async (act: () => void) => {
		chat.output.length = 0;
		act();
		await jest.advanceTimersByTimeAsync(1000);
		return [...chat.output];
	};
	for (const nick of ['bob', 'carol']) chat.open(nick, nick);
	chat.post('bob', '@alice', 'hello');
	await outputOf(() => chat.publishMessages());
	const type = (script: string) =>
		outputOf(() => {
			for (const key of parseKeyScript(script)) chat.dispatch({type: 'key', key});
		});
	return {type, reopen: () => outputOf(() => chat.reopen(false))};
}

const anotherTry = '/send 1! (with the exclamation mark) tries it again; /drop 1 discards it';

test('a refused /edit that an earlier window has left is offered for another try, not for sending', async () => {
	const {type, reopen} = await openChat();
	await type("'/edit 1 mine' enter");
	expect(await reopen()).toContain(anotherTry);
});

test.each(['/msg carol', '/reply 1'])('"%s" with an arrow key is offered for another try', async command => {
	const {type, reopen} = await openChat();
	await type("'/msg bob' enter");
	expect(await type(`'${command} hi' left enter`)).toContain(anotherTry);
	expect(await reopen()).toContain(anotherTry);
});

test('the advice after a slip does not lead back to the conversation that the user has tried to leave', async () => {
	const {type} = await openChat();
	await type("'/msg bob' enter");
	expect((await type("'/mgs carol hi' enter")).at(-1)).toMatch(/^if it is not for bob, enter \/msg NICK/);
	await type("'/msg carol' enter");
	expect(await type("'/send 1' enter")).toEqual([
		'not sent: it was typed while you wrote to bob, privately; /send 1! (with the exclamation mark) sends it to carol, privately',
	]);
});

test('a room does not lead back to that conversation either', async () => {
	const {type, reopen} = await openChat();
	await type("'/msg bob' enter '/mgs carol hi' enter");
	await reopen();
	expect(await type("'/send 1' enter")).toEqual([
		expect.stringMatching(/^not sent: it may be for somebody else; if it is not for bob, enter \/msg NICK/),
	]);
});

test.each(['/join #main', '/msg bob'])(
	'a /msg that was held after %s is not promised to the people who were chosen later',
	async opener => {
		const {type} = await openChat();
		await type(`'${opener}' enter '/msg carol hi' left enter '/msg bob,carol' enter`);
		expect(await type("'/send 1' enter")).toEqual([
			'not sent: its name may be mistyped; /send 1! (with the exclamation mark) tries it again',
		]);
	},
);

test('an /edit that can no longer be sent is not offered for another try', async () => {
	const {type} = await openChat();
	const advice = (await type("'/msg bob' enter '/edit mine' left enter")).at(-1);
	expect(advice).toMatch(/type it again, and \/drop 1$/);
	expect(await type("'/send 1!' enter")).toEqual([`not sent: ${advice}`]);
});
