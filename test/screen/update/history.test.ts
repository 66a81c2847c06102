import {describe, expect, test} from '@jest/globals';
import {searchHistory} from '../../../cli/tui/history-search.ts';
import {ClientStore} from '../../../source/chat/client/store/client-store.ts';
import {isLoad, loadRoom} from '../../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import {searchable} from '../../../source/chat/model/text/searchable.ts';
import {partOf} from '../../../source/screen/conversations.ts';
import type {HistorySearch} from '../../../source/screen/message-search.ts';
import {normalMode} from '../../../source/screen/modes.ts';
import {current, type UiState, type UpdateResult} from '../../../source/screen/state.ts';
import {update} from '../../../source/screen/update/update.ts';
import {rangeOf} from '../../support/message-range.ts';
import {readFrom} from '../../support/message-reader.ts';
import {chatMessageOf, news, noon, pictureOf, press, screenInputOf, uiStateOf} from '../fixtures.ts';

const loadMessageOf = (position: number): ChatMessage =>
	chatMessageOf(position, {text: `generated ${position}`, at: noon + position, target: {room: loadRoom}});
/** Returns `messages` as a subscriber receives them, with load messages omitted. */
const sent = (messages: readonly ChatMessage[]) => ({
	...rangeOf(messages),
	messages: messages.filter(message => !isLoad(message)),
});

/** A TUI whose client has loaded the newest messages of a chat and can fetch the rest on demand. */
class Screen {
	readonly store: ClientStore;
	state: UiState;
	/** The successive screens, or their bottom rows, during a search. */
	readonly progress: string[] = [];

	/**
	 * Loads the last `loaded` messages of `all`. Positions up to `start` predate the log and cannot be read.
	 */
	constructor(all: readonly ChatMessage[], loaded: number, start = 0) {
		this.store = new ClientStore(async request => {
			const range = readFrom(all, request);
			return {...range, messages: range.messages.filter(({position}) => position > start)};
		});
		this.store.append(sent(all.slice(all.length - loaded)));
		this.state = update(uiStateOf({view: 'chat'}), news, this.input).state;
	}

	/** Runs history-related effects until the reducer produces no more. */
	async run({state, effects}: UpdateResult): Promise<void> {
		this.state = state;
		for (const effect of effects) {
			if (effect.type === 'atEnd') this.store.releaseHistory();
			if (effect.type === 'loadHistory')
				await this.store.loadHistory(effect.position, effect.by, partOf(this.state));
			if (effect.type === 'search') await this.#search(effect.search);
			if (effect.type === 'readMatches') {
				this.progress.push(this.text);
				const range = await this.store.read(effect.request);
				await this.run(update(this.state, {...effect, type: 'matches', range}, this.input));
			}
		}

		const next = update(this.state, news, this.input);
		if (next.effects.length > 0) await this.run(next);
	}

	press(script: string): Promise<void> {
		return this.run(press(this.state, script, this.input));
	}

	get input() {
		return screenInputOf({client: this.store.getSnapshot(), columns: 80, rows: 24});
	}

	get text(): string {
		// Strip the right border, so that tests can match the end of a message.
		return pictureOf(this.state, this.input).replace(/ *│$/gm, '');
	}

	append(...messages: readonly ChatMessage[]): void {
		this.store.append(sent(messages));
		this.state = update(this.state, news, this.input).state;
	}

	async #search(search: HistorySearch): Promise<void> {
		const onProgress = (reached: number) => {
			this.state = update(this.state, {type: 'searched', reached}, this.input).state;
			this.progress.push(this.text.split('\n').at(-1)!);
		};
		const {signal} = new AbortController();
		const position = await searchHistory(this.store, search, signal, onProgress, partOf(this.state));
		this.state = update(this.state, {type: 'found', position}, this.input).state;
	}
}

describe('load messages', () => {
	const messages = [
		chatMessageOf(1, {text: 'before it'}),
		...Array.from({length: 6000}, (_, index) => loadMessageOf(index + 2)),
		chatMessageOf(6002, {text: 'in between', at: noon + 6002}),
		...Array.from({length: 7000}, (_, index) => loadMessageOf(index + 6003)),
	];

	test('go to a separate room, and leave no trace in #main', async () => {
		const live = new Screen(messages.slice(0, 1), 1);
		live.append(...messages.slice(1));
		const late = new Screen(messages, 500);
		await late.run(update(late.state, news, late.input));
		for (const {text} of [live, late]) {
			expect(text).toMatch(/before it[\s\S]*in between/);
			expect(text).not.toMatch(/not loaded|generated/);
		}
	});

	test('can be read and followed live in their room', async () => {
		const all = [...messages];
		const screen = new Screen(all, 500);
		await screen.press("'/join #load' enter");
		expect(screen.text).toContain('generated 13002');
		all.push(loadMessageOf(13_003));
		screen.append(loadMessageOf(13_003));
		await screen.run(update(screen.state, news, screen.input));
		expect(screen.text).toContain('generated 13003');
		expect(screen.text).not.toMatch(/in between|not loaded/);
	});

	test('never count as unread or as mentions', () => {
		const screen = new Screen(messages.slice(0, 1), 1);
		screen.state = {...screen.state, hasTerminalFocus: false, nick: 'generated'};
		screen.append(...messages.slice(1, 6001));
		const afterLoad = update(screen.state, news, screen.input);
		expect([current(afterLoad.state).firstUnread, afterLoad.effects]).toEqual([null, []]);
		screen.append(...messages.slice(6001), chatMessageOf(13_003, {text: 'hey'}));
		expect(current(screen.state).firstUnread).toBe(6002);
	});
});

describe('searching', () => {
	const messages = Array.from({length: 7000}, (_, index) =>
		chatMessageOf(index + 1, index === 5 ? {text: 'the Cafe\u0301 needle'} : {}),
	);

	test('covers the whole history, and reports its progress', async () => {
		const screen = new Screen(messages, 500);
		screen.store.setConnection({...screen.input.client.connection, state: 'online'});
		await screen.press("'/search café' enter");
		expect(screen.progress[7]).toContain('searching: 49%');
		expect(screen.text).toMatch(/1 of 1 .*needle.*1 message/s);
		await screen.press('enter');
		expect([current(screen.state).foundPosition, screen.state.mode]).toEqual([6, normalMode]);
		expect(screen.text).toMatch(/message 5\n.*needle\n.*message 7\n/);
		await screen.press("'/search nowhere' enter");
		expect(screen.text).toContain('no message matches');
	});

	test('reads further results only as the selection approaches them', async () => {
		const screen = new Screen(messages, 10);
		await screen.press("ctrl+s 'message'");
		expect(screen.progress).toHaveLength(1);
		for (let page = 0; page < 10; page++) await screen.press('pagedown');
		expect(screen.progress).toHaveLength(3);
		expect(screen.text).toMatch(/121 of \d+\+/);
		await screen.press('enter');
		expect(current(screen.state).foundPosition).toBe(6880);
	});

	test('reports its progress towards a mention', async () => {
		const screen = new Screen(messages, 500);
		await screen.press("'/mention' enter");
		expect(screen.progress[0]).toContain('searched back to #6001: no mention yet; Esc stops');
	});

	test('stops at the start of the log', async () => {
		const screen = new Screen(messages, 500, 6000);
		for (const [script, found] of [
			['ctrl+home', 6001],
			["'/goto 6100' enter", 6100],
		] as const) {
			await screen.press(script);
			expect([script, current(screen.state).foundPosition]).toEqual([script, found]);
		}

		await screen.press("'/goto 5999' enter");
		expect(screen.state.toast?.text).toContain('no longer stored');
		const slot = messages[6100]!.slot;
		const search: HistorySearch = {goal: {type: 'slot', slot}, from: 0, by: 1};
		const {signal} = new AbortController();
		expect(await searchHistory(screen.store, search, signal, () => {}, partOf(screen.state))).toBe(6101);
	});

	test('is deferred until the chat has loaded', async () => {
		for (const [script, position] of [
			["'/goto 6' enter", 6],
			["'/goto 3000' enter", 3000],
		] as const) {
			const screen = new Screen(messages, 0);
			await screen.press(script);
			expect([screen.state.search?.isWaiting, screen.state.toast]).toEqual([true, null]);
			screen.store.append(rangeOf(messages.slice(-500)));
			await screen.run(update(screen.state, news, screen.input));
			expect(current(screen.state).foundPosition).toBe(position);
		}
	});

	test('jumps to any message by number, and reports the last number if it is out of range', async () => {
		const screen = new Screen(messages, 500);
		for (const number of [6, 1, 3000, 7000, 6501]) {
			await screen.press(`'/goto ${number}' enter`);
			expect([current(screen.state).foundPosition, screen.state.search]).toEqual([number, null]);
			expect(screen.text).toMatch(new RegExp(`message ${number}\\n|needle`));
		}

		await screen.press("'/goto 999999999' enter");
		expect(screen.state.toast?.text).toBe('there is no #999999999: the last message is #7000');
		await screen.press("ctrl+c '/goto 0' enter");
		expect(screen.state.toast?.isError).toBe(true);
	});

	test('pages in both directions from an old message', async () => {
		const screen = new Screen(messages, 500);
		await screen.press("'/goto 3000' enter");
		for (let page = 0; page < 30; page++) await screen.press('pagedown');
		expect(screen.text).toContain('message 3480');
		for (let page = 0; page < 60; page++) await screen.press('pageup');
		expect(screen.text).toContain('message 2520');
		await screen.press('ctrl+home');
		expect(screen.text).toContain('message 1\n');
		await screen.press('ctrl+end');
		expect(screen.text).toContain('message 7000');
	});

	test('finds the first message of a slot', async () => {
		const screen = new Screen(messages, 500);
		for (const [slot, position] of [
			[2, 1],
			[5001, 5000],
			[7001, 7000],
			[7002, null],
			[1, null],
		] as const) {
			screen.state = {...uiStateOf({view: 'log'}), log: {slot, isIrregularOnly: false}};
			await screen.press('enter');
			expect(current(screen.state).foundPosition).toBe(position);
		}
	});

	test('is not restarted when its key repeats', () => {
		const keys = 'ctrl+home';
		const screen = new Screen(messages, 500);
		const first = press(screen.state, keys, screen.input);
		expect(first.effects).toContainEqual(expect.objectContaining({type: 'search'}));
		const second = press(first.state, keys, screen.input);
		expect(second.effects).toEqual([]);
		expect(second.state.search).toEqual(first.state.search);
		expect(press(first.state, "'/goto 3' enter", screen.input).effects).toContainEqual(
			expect.objectContaining({type: 'search'}),
		);
	});

	test.each(['escape', "'the start of a sentence'"])('stops with %s', keys => {
		const screen = new Screen(messages, 500);
		const {state} = press(screen.state, "'/mention' enter", screen.input);
		expect(state.search).not.toBeNull();
		const stopped = press(state, keys, screen.input);
		expect([stopped.state.search, stopped.effects]).toEqual([null, [{type: 'stopSearch'}]]);
		const late = update(stopped.state, {type: 'found', position: 3}, screen.input).state;
		expect([current(late).anchor, late.toast]).toEqual([null, null]);
	});

	test.each([
		['café', 'CAFE\u0301'],
		['straße', 'STRASSE'],
		['ΟΔΟΣ', 'οδος'],
		['👍', '👍🏽 good'],
		['❤', 'with ❤️'],
		['שלום', 'say \u200fשלום'],
		['a b', 'a\t\n b'],
		['hello', 'he\u200bllo'],
		['abc', 'ＡＢＣ'],
	])('%j finds %j', (query, text) => {
		expect(searchable(text)).toContain(searchable(query));
	});
});
