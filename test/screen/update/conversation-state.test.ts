import {expect, test} from '@jest/globals';
import {settingOf} from '../../../source/screen/settings.ts';
import type {UpdateResult} from '../../../source/screen/state.ts';
import type {UiEvent} from '../../../source/screen/ui-events.ts';
import {applyEvents, chatMessageOf, press, screenInputOf, uiStateOf} from '../fixtures.ts';

const input = screenInputOf({client: {messages: [chatMessageOf(1), chatMessageOf(2)]}});
const withBob = press(uiStateOf({view: 'chat'}), "'/msg bob hi' enter", input).state;
const sent = ({effects}: UpdateResult) =>
	effects.flatMap(each => (each.type === 'say' ? `${each.target?.room ?? '#main'} ${each.text}` : []));

test.each([
	['enter', 'up'],
	['enter', "ctrl+r 'sec' enter"],
	['ctrl+c', 'up'],
	['ctrl+u', 'ctrl+y'],
	['ctrl+u', 'ctrl+_'],
])('after %s, %s brings a line back only in its own conversation', (clear, recall) => {
	const {state} = press(withBob, `'secret' ${clear} alt+1`, input);
	expect(sent(press(state, `${recall} enter`, input)).join()).not.toContain('secret');
	expect(sent(press(state, `alt+2 ${recall} enter`, input))).toEqual(['@bob secret']);
});

test('text from the editor returns to the conversation that opened it', () => {
	const {state, effects} = press(withBob, "'secret' ctrl+x alt+1", input);
	const events = effects.flatMap((each): UiEvent[] =>
		each.type === 'edit' ? [{...each, type: 'edited'}] : [],
	);
	expect(sent(press(applyEvents(state, events, input).state, 'enter', input))).toEqual(['@bob secret']);
});

test('a reply that waits for its original is not sent from another conversation', () => {
	const loading = screenInputOf({client: {messages: [chatMessageOf(2)], lastPosition: 2}});
	const {state, effects} = press(withBob, "'/reply 1 secret' enter alt+1", loading);
	const command = effects.find(each => each.type === 'loadOriginal')!.command!;
	const result = applyEvents(state, [{type: 'originalLoaded', command}], input);
	expect([sent(result), result.state.toast?.text]).toEqual([[], expect.stringContaining('↑ in @bob')]);
});

test('/part keeps the notification level', () => {
	const script = "'/join ops' enter '/set notify never' enter '/part' enter '/join ops' enter";
	expect(settingOf('notify').get(press(withBob, script, input).state)).toBe('never');
});
