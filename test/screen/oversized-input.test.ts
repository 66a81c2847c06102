import {describe, expect, test} from '@jest/globals';
import {type KeyboardEvent, maxDeferredEvents} from '../../source/screen/keyboard-events.ts';
import {maxDraftLength, maxPasteLength} from '../../source/screen/line-editor.ts';
import {Draft} from '../../source/screen/line-mode/draft.ts';
import {applyEvents, pictureOf, press, screenInputOf, uiStateOf} from './fixtures.ts';

const input = screenInputOf({columns: 80, rows: 24});
const start = uiStateOf({view: 'chat'});
const paste = (text: string): KeyboardEvent => ({type: 'paste', text});
const typed = (text: string): KeyboardEvent => ({type: 'key', key: {text}});
const enter: KeyboardEvent = {type: 'key', key: {name: 'enter'}};

describe('the TUI', () => {
	test('reports a paste that was cut among empty lines', () => {
		const {state} = applyEvents(start, [paste('a'.padEnd(maxPasteLength, '\n'))], input);
		expect(pictureOf(state, input)).toContain('the paste was truncated');
	});

	test('holds a limited number of unmarked lines, and says so', () => {
		const events = Array.from({length: maxDeferredEvents}, () => [typed('a'), enter]).flat();
		const {state} = applyEvents(start, [{type: 'ambiguousInput', events}], input);
		expect(state.mode.type === 'ambiguous' && state.mode.events.length).toBe(maxDeferredEvents);
		expect(pictureOf(state, input)).toContain('the rest was dropped');
	});

	test('limits a pasted query', () => {
		const searching = press(start, "'/search a' enter", input).state;
		const {mode} = applyEvents(searching, [paste('b'.repeat(2 * maxDraftLength))], input).state;
		expect('query' in mode && mode.query.length).toBe(maxDraftLength);
	});
});

describe('the draft of line mode', () => {
	const notice = 'the text was truncated: a draft holds 20000 characters';

	test('is limited, and says so once for each line', () => {
		const draft = new Draft();
		for (const letter of 'ab') {
			const events = [paste(letter.repeat(maxDraftLength + 1)), typed('c'), typed('d')];
			expect(events.map(event => draft.edit(event).echo.includes(notice))).toEqual([true, false, false]);
			expect(draft.edit(enter).line?.text).toBe(letter.repeat(maxDraftLength));
		}
	});

	test('reports a paste that was cut among control characters', () => {
		expect(new Draft().edit(paste('a'.padEnd(maxPasteLength, '\0'))).echo).toContain(notice);
	});
});
