import {setImmediate} from 'node:timers/promises';
import {describe, expect, test} from '@jest/globals';
import {messagesIn} from '../../source/screen/conversations.ts';
import {current} from '../../source/screen/state.ts';
import {onCleanup} from '../support/cleanup.ts';
import {personOf} from '../support/person-of.ts';
import {pollUntil} from '../support/wait.ts';
import {parseKeyScript} from './fixtures.ts';
import {ScreenInChat} from './screen-in-chat.ts';

/** Opens alice's screen in a chat where sam has written to her. */
function openChat() {
	const chat = new ScreenInChat(() => {});
	onCleanup(() => chat.screen.close());
	chat.post('sam', '@alice', 'what is the door code?');
	const press = (script: string) => {
		for (const key of parseKeyScript(script)) chat.screen.dispatch({type: 'key', key});
	};
	return {
		chat,
		press,
		async enter(...lines: readonly string[]): Promise<void> {
			for (const line of lines) {
				press(`'${line}' enter`);
				chat.applyRequests('alice');
				chat.publishMessages();
				await setImmediate();
			}
		},
		untilNick: (nick: string) =>
			pollUntil(() => chat.screen.state.renames.nickOf('sam') === nick, 'the rename'),
		shown: () => messagesIn(chat.screen.state, chat.screen.input).map(({text}) => text),
		received: () =>
			chat.log.flatMap(({target, text}) => (target?.readers?.includes(personOf('newcomer')) ? text : [])),
	};
}

describe('a conversation whose name has passed to another person', () => {
	test('stays with its person when the new owner, who was accepted under another name, is renamed', async () => {
		const {chat, enter, received, shown, untilNick} = openChat();
		chat.publishMessages();
		chat.replace('sam', 'newcomer');
		chat.rename('newcomer', 'zoe');
		await untilNick('zoe');
		await enter('/msg zoe !new', 'welcome', '/msg Sam 1234', '5678');
		expect(received()).toEqual(['!new', 'welcome']);
		expect([current(chat.screen.state).label, ...shown()]).toEqual(['@sam', 'what is the door code?']);
		await enter('!new', '/resend');
		expect(received()).toEqual(['!new', 'welcome', '!new', '1234', '5678']);
		await pollUntil(() => chat.conversation === '@zoe', 'the merge');
	});

	test("is not merged with the new owner's own conversation", async () => {
		const {chat, enter, received, shown, untilNick} = openChat();
		chat.open('newcomer', 'zoe');
		await enter('/msg zoe hello');
		chat.revoke('sam');
		chat.reissue('newcomer', 'sam');
		chat.post('newcomer', '@alice', 'I have a new nick');
		chat.publishMessages();
		await pollUntil(() => shown().length === 2, 'the message');
		await untilNick('sam');
		expect([chat.conversation, ...shown()]).toEqual(['@zoe', 'hello', 'I have a new nick']);
		await enter('/msg sam 1234');
		expect(shown()).toEqual(['what is the door code?']);
		expect(received()).toEqual(['hello', 'I have a new nick']);
	});

	test('gets the lines after /msg, even if its messages are read only then', async () => {
		const {chat, enter, press, received, untilNick} = openChat();
		chat.replace('sam', 'newcomer');
		chat.rename('newcomer', 'zoe');
		chat.post('newcomer', '#main', 'hello');
		chat.publishMessages(1);
		await untilNick('zoe');
		await enter('/msg zoe !new', '/msg sam');
		expect(chat.conversation).toBe('@zoe');
		press("'draft'");
		chat.store.correspondents.add(chat.log[0]!);
		press('enter');
		await enter('second line');
		expect(received()).toEqual(['!new']);
		await pollUntil(() => chat.conversation === '@sam', 'the correction');
	});
});
