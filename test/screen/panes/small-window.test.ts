import {describe, expect, test} from '@jest/globals';
import {safeLine} from '../../../source/common/text/safe-text.ts';
import {formatDate} from '../../../source/screen/cluster-view.ts';
import type {UiEvent} from '../../../source/screen/ui-events.ts';
import {
	applyEvents,
	chatMessageOf,
	downReplica,
	enterLine,
	news,
	noon,
	pictureOf,
	press,
	replicasOf,
	screenInputOf,
	uiStateOf,
} from '../fixtures.ts';

const small = (change: Parameters<typeof screenInputOf>[0] = {}) =>
	screenInputOf({columns: 80, rows: 24, monitor: {replicas: replicasOf(3)}, ...change});

describe('a window of 80x24', () => {
	test('tells a member that the certificate has changed, and whom to ask', () => {
		const connection = {state: 'offline', hasOtherCertificate: true} as const;
		const input = small({connection, info: {isMember: true}});
		const picture = pictureOf(applyEvents(uiStateOf({view: 'chat'}), [news, news], input).state, input);
		expect(picture).toContain('certificate has changed: ask whoever runs the chat');
		expect(picture).not.toContain('unavailable');
	});

	test('keeps a warning below later messages and notices, until the user sends a message', () => {
		const input = small({
			client: {messages: Array.from({length: 40}, (_, index) => chatMessageOf(index + 1))},
		});
		const notices = ['one', 'two', 'three', 'four', 'five', 'six'].map(
			(text): UiEvent => ({type: 'notice', text: safeLine(text)}),
		);
		const warning = {type: 'notice', text: safeLine('using another chat'), isPinned: true} as const;
		const {state} = applyEvents(uiStateOf(), [warning, ...notices], input);
		expect(pictureOf(press(state, "'/join ops' enter", input).state, input)).toContain(warning.text);
		expect(pictureOf(state, input)).toContain(warning.text);
		expect(pictureOf(press(state, "'hi' enter", input).state, input)).not.toContain(warning.text);
	});

	test('keeps a warning in a read-only window for half a minute', () => {
		const input = small({info: {isReadOnly: true}});
		const warning = {type: 'notice', text: safeLine('using another chat'), isPinned: true} as const;
		const {state} = applyEvents(uiStateOf(), [warning], input);
		const kindAfter = (ms: number) =>
			applyEvents(state, [{type: 'storeUpdate'}], {...input, now: input.now + ms}).state.notices[0]!.kind;
		expect([kindAfter(29_000), kindAfter(30_000)]).toEqual(['pinned', undefined]);
	});

	test.each([0, 3])('shows the date of a full pane from %d days ago unless it is today', days => {
		const at = noon - days * 86_400_000;
		const messages = Array.from({length: 40}, (_, index) => chatMessageOf(index + 1, {at}));
		expect(pictureOf(uiStateOf(), small({client: {messages}})).includes(formatDate(at))).toBe(days > 0);
	});

	test('names the slot of the hashes above them', () => {
		expect(pictureOf(uiStateOf(), small())).toMatch(/APPLIED.* LOG HASH AT 20 /);
	});

	test('shows the whole of an error that is longer than the bottom row', () => {
		expect(pictureOf(enterLine('/join q\u0301', small()).state, small())).toContain('Burmese');
	});

	describe('with replicas on other machines', () => {
		const input = small({
			monitor: {replicas: replicasOf(5, downReplica(0), downReplica(2))},
			info: {refusalToRestart: id => (id < 3 ? `run restart ${id} on host${id}` : null)},
		});

		test('says for each one what to run there, and promises nothing', () => {
			const {state} = press(uiStateOf({view: 'monitor'}), 'R', input);
			const later = {...input, now: noon + 60_000};
			const picture = pictureOf(applyEvents(state, [news], later).state, later);
			expect(picture).toMatch(/run restart 0 on host0[\s\S]*run restart 2 on host2/);
			expect(picture).not.toContain('After:');
			expect(press(state, 'right enter', input)).toMatchObject({
				state: {mode: {type: 'normal'}},
				effects: [],
			});
		});

		test('restarts only the others, after saying so', () => {
			const {state} = enterLine('/restart r0 r4!', input);
			expect(pictureOf(state, input)).toContain('run restart 0 on host0');
			expect(press(state, 'right enter', input).effects).toEqual([
				{type: 'fault', fault: {kind: 'restart', ids: [4]}},
			]);
		});
	});
});
