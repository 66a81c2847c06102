import {describe, expect, test} from '@jest/globals';
import {Renames} from '../../../source/chat/model/people/names.ts';
import {normalMode} from '../../../source/screen/modes.ts';
import {current} from '../../../source/screen/state.ts';
import {chatMessageOf, enterLine, pictureOf, press, screenInputOf, shownIn, uiStateOf} from '../fixtures.ts';
import {inLineMode} from '../line-mode-answer.ts';

const messages = ['Carol', 'dave', 'dana'].map((nick, index) => chatMessageOf(index + 1, {nick}));
const people = [{nick: 'dave', rooms: ['#dev', '#devops', '#ops'], away: null}];
const input = screenInputOf({client: {messages, people}});
const member = screenInputOf({info: {isMember: true}});
const typed = (script: string) => press(uiStateOf(), script, input);
const sent = (script: string) =>
	typed(script).effects.flatMap(each => (each.type === 'say' ? each.text : []));

describe('Tab', () => {
	test('keeps the complete nick of somebody who is neither present nor a member', () => {
		const known = screenInputOf({client: {members: ['samantha'], guests: ['sam']}});
		expect(current(press(uiStateOf(), "'/msg sam' tab", known).state).line.text.trim()).toBe('/msg sam');
	});

	test.each([
		["'ca' tab", '@Carol '],
		["'hi CA' tab", 'hi @Carol '],
		["'da' tab tab", '@dana '],
		["'da' tab down enter", '@dave '],
		["'da' tab 'v' enter", '@dave '],
		["'@da' down enter", '@dave '],
		["'see #o' tab", 'see #ops '],
		["':tad' tab", '🎉 '],
		["':smile' tab enter", '😄 '],
		["':SMILE:' tab", '😄 '],
		["'/msg ca' tab", '/msg Carol'],
		["'/msg dave ask ca' tab", '/msg dave ask @Carol '],
		["'/me waves :tad' tab", '/me waves 🎉 '],
		["'/j o' tab", '/j #ops'],
		["'zz' tab", 'zz'],
		["'hi ' tab", 'hi '],
	])('%s leaves %j', (script, expected) => {
		expect(current(typed(script).state).line.text).toBe(expected);
	});

	test.each([
		["'/msg sam' tab", '/msg sam'],
		["'/msg SAM' tab", '/msg sam'],
		["'/msg sam' down tab", '/msg samuel'],
		["'hi @sam' tab", 'hi @sam '],
		["'sam' tab tab", '@sam '],
		["'/msg alice' tab", '/msg alice'],
		["'/msg tim' tab", '/msg tim'],
		["'@tim' tab", '@tim '],
		["'/join #dev' tab", '/join #dev'],
		["'/join dev' tab", '/join #dev'],
		["'/join dev' down tab", '/join #devops'],
	])('keeps a complete name: %s leaves %j', (script, expected) => {
		const crowd = Array.from({length: 60}, (_, index) => `guest${index}`);
		const authors = [...crowd, 'alice2', 'ṭim', 'ṣam', 'samuel'];
		const messages = authors.map((nick, index) => chatMessageOf(index + 1, {nick}));
		const renames = new Renames({people: [{person: 't', nick: 'tom', formerNicks: ['tim']}], slot: 1});
		const client = {messages, people, renames, members: ['sam', 'tom']};
		expect(current(press(uiStateOf({renames}), script, screenInputOf({client})).state).line.text).toBe(
			expected,
		);
	});

	test('lists several choices, and the hint says what Enter does', () => {
		const picture = (script: string) => pictureOf(typed(script).state, input);
		expect(picture("':smil' tab")).toMatch(/▸ 😄 :smile:[\s\S]*:smiley:[\s\S]*Enter insert/);
		expect(picture("'hi @da'")).toContain('Enter send');
	});

	test.each(['da', 'nice :D', 'see #dev', 'hi @da', '/me da'])('is not needed to send %j as typed', text => {
		expect(sent(`'${text}' enter`)).toEqual([text.replace('/me', '* alice')]);
	});

	test('stops offering choices when the word ends', () => {
		expect(sent("'da' tab ' da' enter")).toEqual(['da da']);
	});
});

describe('a command prefix', () => {
	test('runs the only command that starts with it, with its arguments as typed', () => {
		expect(typed("'/j dev' enter").state.conversation).toBe('#dev');
		expect(typed("'/kil r1' enter").state.mode).toMatchObject({title: 'Kill replica r1?'});
	});

	test('names the candidates if it is ambiguous', () => {
		expect(typed("'/s x' enter").state.toast?.text).toMatch(/^\/s is ambiguous: \/skip, \/split/);
	});

	test.each(['/kil', '/kil r1', '/kll r1'])('%s does not lead a member to an operator command', line => {
		const {state, effects} = enterLine(line, member);
		expect([state.mode, effects]).toEqual([normalMode, []]);
		expect(state.toast?.text).toMatch(/^unknown command .*\/help lists/);
		expect(pictureOf(state, member)).not.toContain('/kill');
	});

	test('in line mode matches only the commands that work there', () => {
		expect(inLineMode('/j dev', input).state.conversation).toBe('#dev');
		expect(inLineMode('/kil', input).output).toEqual([
			expect.stringMatching(/^unknown command .*\/help lists/),
		]);
	});
});

describe('Alt and a digit', () => {
	const opened = "'/join ops' enter '/msg dave' enter";

	test('shows the conversation at that place in the list', () => {
		const shown = [1, 2, 3].map(digit => typed(`${opened} alt+${digit}`).state.conversation);
		expect(shown).toEqual(['#main', '#ops', '@dave']);
	});

	test('says if there is none, and types nothing', () => {
		expect(shownIn(typed(`${opened} alt+4`).state)).toMatchObject({
			conversation: '@dave',
			line: {text: ''},
			toast: {text: expect.stringContaining('there is no conversation 4')},
		});
	});
});

describe('q', () => {
	test.each(['monitor', 'log', 'events'] as const)('quits paxos-chat monitor in the %s', view => {
		const monitor = screenInputOf({info: {isMonitor: true}});
		expect(pictureOf(uiStateOf({view}), monitor)).toContain('q quit');
		expect(press(uiStateOf({view}), 'q', monitor).effects).toEqual([{type: 'quit'}]);
	});

	test('asks first in a chat session, so that a stray sentence does not end it', () => {
		expect(typed("shift+tab 'quick question' enter").effects).toEqual([]);
		expect(typed('shift+tab q right enter').effects).toEqual([{type: 'quit'}]);
	});
});
