import {describe, expect, test} from '@jest/globals';
import {drawScreen} from '../../../source/screen/screen-content.ts';
import {pictureOf, press, screenInputOf, uiStateOf} from '../fixtures.ts';

describe.each([true, false])('the name of the chat (member: %s)', isMember => {
	const state = uiStateOf({view: 'chat'});
	const inputOf = (chatName: string, columns = 80) => screenInputOf({info: {chatName, isMember}, columns});
	const headerOf = (name: string, columns: number) => pictureOf(state, inputOf(name, columns)).split('\n')[0];

	test.each([40, 80, 120])('is in a header of %i columns, with the connection and the nick', columns => {
		expect(headerOf('local:7100', columns)).toMatch(/^ local:7100 .*● online.* alice/);
		expect(headerOf('会議'.repeat(32), columns)).toMatch(/^ 会議会議.*… .*● online.* alice/);
	});

	test('is not shortened while the header has room', () => {
		const name = 'chat.research-and-development.example.org-2';
		expect(headerOf(name, 160)).toContain(name);
	});

	test('is in the window title, without control characters', () => {
		expect(drawScreen(state, inputOf('work\u001b]2;x\u0007')).title).toBe('work - paxos-chat');
	});

	test('is in /status', () => {
		const {notices} = press(state, "'/status' enter", inputOf('work')).state;
		expect(notices.at(-1)?.text).toMatch(/^chat work: /);
	});
});
