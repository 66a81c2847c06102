import {expect, test} from '@jest/globals';
import {notificationOf} from '../../../cli/tui/terminal/notification.ts';
import type {Target} from '../../../source/chat/model/state/types.ts';

const mention = {nick: 'bob', text: 'hi alice'};

test.each([
	[{TERM: 'xterm-kitty'}, '\u001b]99;;bob: hi alice\u001b\\'],
	[{TERM: 'xterm-256color', TERM_PROGRAM: 'iTerm.app'}, '\u001b]9;bob: hi alice\u001b\\'],
	[{TERM: 'foot'}, '\u001b]777;notify;bob;hi alice\u001b\\'],
	[{TERM: 'xterm-256color', VTE_VERSION: '7600'}, '\u001b]777;notify;bob;hi alice\u001b\\'],
	[
		{TERM: 'tmux-256color', KITTY_WINDOW_ID: '1', TMUX: '/tmp/tmux'},
		'\u001bPtmux;\u001b\u001b]99;;bob: hi alice\u001b\u001b\\\u001b\\',
	],
	[
		{TERM: 'screen', TERM_PROGRAM: 'tmux', LC_TERMINAL: 'iTerm2', TMUX: '/tmp/tmux'},
		'\u001bPtmux;\u001b\u001b]9;bob: hi alice\u001b\u001b\\\u001b\\',
	],
	[{TERM: 'screen', WEZTERM_EXECUTABLE: '/wezterm-gui'}, '\u001b]777;notify;bob;hi alice\u001b\\'],
	[{TERM: 'xterm-256color'}, ''],
	[{}, ''],
])('picks the notification sequence for the environment %j', (environment, sequence) => {
	expect(notificationOf(mention, environment)).toBe(sequence);
});

test('untrusted text cannot terminate the escape sequence', () => {
	const text = `a\u0007b\u001b\\c\u009cd\n${'x'.repeat(4000)}`;
	const sequence = notificationOf({nick: 'e;ve', text}, {TERM: 'foot'});
	expect(sequence).toMatch(/^\u001b\]777;notify;e\?ve;[^\u0000-\u001f\u007f-\u009f]+\u001b\\$/);
	expect(sequence.length).toBeLessThan(250);
});

test('the title names the room, or marks the message as private', () => {
	const titleOf = (target: Target) =>
		notificationOf({nick: 'bob', text: 'hi', target}, {TERM: 'foot'}).split(';')[2];
	expect(titleOf({room: '#ops'})).toBe('bob in #ops');
	expect(titleOf({room: '@alice', readers: ['c'.repeat(32)]})).toBe('bob to you');
});

test('a semicolon does not end the text in WezTerm, which splits OSC 777 at every one', () => {
	const sequence = notificationOf({nick: 'bob', text: 'done; deploy; now'}, {TERM_PROGRAM: 'WezTerm'});
	const [, , title, body] = sequence.slice(0, -2).split(';');
	expect([title, body!.normalize()]).toEqual(['bob', 'done; deploy; now']);
});
