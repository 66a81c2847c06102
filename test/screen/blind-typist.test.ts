/**
 * A typist who does not read the screen writes private thoughts. Whom a text is for follows from the script alone, never
 * from the state of the screen. Each text has markers: characters that occur nowhere else.
 */
import {setImmediate} from 'node:timers/promises';
import {describe, expect, jest, test} from '@jest/globals';
import fc from 'fast-check';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {onCleanup} from '../support/cleanup.ts';
import {personOf} from '../support/person-of.ts';
import {noon} from './fixtures.ts';
import {LineModeInChat} from './line-mode-in-chat.ts';
import {ScreenInChat} from './screen-in-chat.ts';

const friends = ['bob', 'carol', 'eve'];
/** Alice has not loaded the first two. */
const firstMessages = [
	['bob', '@alice'],
	['eve', '#main'],
	['bob', '@alice'],
	['carol', '@alice,bob'],
	['alice', '@carol'],
	['eve', '#ops'],
] as const;

/** Ways to begin a thought, with the people whom it is for. `%` stands for a new text. */
const openings = [
	['/msg bob %', 'bob'],
	['/msg bob', 'bob'],
	['/query carol %', 'carol'],
	['/msg bob,carol %', 'bob,carol'],
	['/reply 1 %', 'bob'],
	['/reply 3 %', 'bob'],
	['/reply 3', 'bob'],
	['/reply 4 %', 'bob,carol'],
	['/edit #5 %', 'carol'],
	['/edit 5 %', 'carol'],
	['/msg bob, carol %', 'bob,carol'],
	['/msg bob ,carol %', 'bob,carol'],
	['/msg bob: %', 'bob'],
	['/msg bob:', 'bob'],
	['/msg', 'bob'],
	['/mgs bob %', 'bob'],
	['/mgs carol', 'carol'],
	['/msgbob %', 'bob'],
	['/msgbob', 'bob'],
	['/m bob %', 'bob'],
	['/q bob %', 'bob'],
	['/w bob %', 'bob'],
	['/dm carol %', 'carol'],
	['/send carol %', 'carol'],
	[' /msg bob %', 'bob'],
	['／msg bob %', 'bob'],
	['/rpely 3 %', 'bob'],
	['/reply 3%', 'bob'],
	['/reply 99 %', 'bob'],
] as const;

type Line = {readonly text: string; readonly pauseMs: number};
type Thought = {
	/** A room in which the typist first writes in public. */
	readonly room: string | null;
	readonly opening: readonly [text: string, people: string];
	readonly lines: readonly Line[];
};
/** Alt and a digit, at a share of the way through one of the private lines, and a pause after it. */
type Stray = {readonly key: string; readonly line: number; readonly share: number; readonly pauseMs: number};
type Chat = ScreenInChat | LineModeInChat;

const audienceOf = ({target}: ChatMessage): string =>
	target?.readers ? friends.filter(each => target.readers!.includes(personOf(each))).join() : 'everybody';

class Typist {
	readonly chat: Chat;
	/** The people whom each marker is for. */
	readonly #meantFor = new Map<string, string>();
	#privateLines = 0;

	constructor(chat: Chat) {
		this.chat = chat;
		for (const friend of friends) chat.open(friend, friend);
		for (const [author, room] of firstMessages) chat.post(author, room, 'hello, @alice');
		chat.publishMessages(2);
	}

	async write(thoughts: readonly Thought[], stray: Stray | null): Promise<void> {
		await this.#pause(400);
		for (const {room, opening, lines} of thoughts) {
			if (room !== null) for (const text of [`/join ${room}`, 'in public']) await this.enter(text, 400);
			const [first, people] = opening;
			for (const {text, pauseMs} of [{text: first, pauseMs: 0}, ...lines]) {
				await this.#pause(pauseMs);
				const isHit = stray?.line === this.#privateLines++;
				await this.#type(
					text.replace('%', () => this.#newText(people)),
					isHit ? stray : null,
				);
			}
		}

		await this.#pause(400);
	}

	async enter(text: string, pauseMs = 0): Promise<void> {
		await this.#type(text, null);
		await this.#pause(pauseMs);
	}

	/** Lists the texts that have reached other people than they were for, or that are nowhere. */
	get faults(): readonly string[] {
		const {log, store, unsentTexts} = this.chat;
		const kept = [...unsentTexts, ...store.getSnapshot().pending.map(({text}) => text)].join();
		return [...this.#meantFor].flatMap(([marker, people]) => {
			const audiences = log.filter(({text}) => text.includes(marker)).map(audienceOf);
			if (audiences.length === 0 && !kept.includes(marker)) return [`text for ${people} has vanished`];
			return audiences.filter(each => each !== people).map(each => `text for ${people} reached ${each}`);
		});
	}

	#newText(people: string): string {
		const markers = [0, 1].map(index => String.fromCodePoint(0x4e00 + this.#meantFor.size + index));
		for (const marker of markers) this.#meantFor.set(marker, people);
		return markers.join(' ');
	}

	async #type(text: string, stray: Stray | null): Promise<void> {
		const strayAt = stray ? Math.round(stray.share * text.length) : -1;
		for (const [index, character] of [...text, '\n'].entries()) {
			if (index === strayAt) {
				this.chat.dispatch({type: 'key', key: {name: stray!.key}});
				// Whoever switches with an empty line, and then waits for a second, has chosen that conversation.
				await this.#pause(
					text.slice(0, index).trim() === '' ? Math.min(stray!.pauseMs, 900) : stray!.pauseMs,
				);
			}

			this.chat.dispatch({type: 'key', key: character === '\n' ? {name: 'enter'} : {text: character}});
		}
	}

	/** The chat answers only during a pause. */
	async #pause(ms: number): Promise<void> {
		if (ms === 0) return;
		for (let round = 0; round < 2; round++) {
			await setImmediate();
			await this.chat.answerReads();
			this.chat.applyRequests('alice');
			this.chat.publishMessages();
			jest.advanceTimersByTime(Math.min(ms, 800) / 2);
		}

		jest.setSystemTime(Date.now() + Math.max(0, ms - 800));
		await setImmediate();
	}
}

const oneOf = fc.constantFrom;
const pauseMs = oneOf(0, 100, 400, 900, 3000, 60_000);
const thought = fc.record({
	room: oneOf('#main', '#main', '#ops', null),
	opening: oneOf(...openings),
	lines: fc.array(fc.record({text: oneOf('%', '%', '%', '/edit %', '/me %'), pauseMs}), {maxLength: 3}),
});
const stray = fc.record({
	key: oneOf('alt+1', 'alt+2', 'alt+3'),
	line: fc.nat(4),
	share: oneOf(0, 0, 0.2, 0.5, 0.9, 1),
	pauseMs,
});

function useFakeTimers(): void {
	jest.useFakeTimers({now: noon, doNotFake: ['nextTick', 'queueMicrotask', 'setImmediate']});
	onCleanup(() => void jest.useRealTimers());
}

describe.each<[string, () => Chat]>([
	['the TUI', () => new ScreenInChat(() => {})],
	['line mode', () => new LineModeInChat(() => {})],
])('a typist who does not read %s', (_, open) => {
	async function check(thoughts: readonly Thought[], strayKey: Stray | null): Promise<number> {
		const typist = new Typist(open());
		try {
			await typist.write(thoughts, strayKey);
			expect(typist.faults).toEqual([]);
			if (typist.chat instanceof LineModeInChat) {
				// Neither naming a room nor a plain /send there confirms it for a private text, also in a later window.
				typist.chat.reopen(false);
				for (let number = 1; number <= 8; number++) {
					await typist.enter('/join #ops', 400);
					await typist.enter(`/send ${number}`, 400);
				}

				expect(typist.faults.filter(each => /everybody|vanished/.test(each))).toEqual([]);
			}

			return typist.chat.log.slice(firstMessages.length).filter(({target}) => target?.readers).length;
		} finally {
			typist.chat.close();
		}
	}

	const later = (...texts: string[]) => texts.map(text => ({text, pauseMs: 3000}));
	test.each<[string, Thought, Stray | null]>([
		[
			'edits a private reply',
			{room: '#main', opening: ['/reply 4 %', 'bob,carol'], lines: later('/edit %')},
			null,
		],
		[
			'goes on after a refused /msg',
			{room: '#main', opening: ['/msg bob, carol %', 'bob,carol'], lines: later('%')},
			null,
		],
		[
			'types into a question',
			{room: '#main', opening: ['/msg bob %', 'bob'], lines: later('%', '%')},
			{key: 'alt+1', line: 1, share: 0.5, pauseMs: 15_000},
		],
	])('%s, and neither leaks nor loses a text', async (_, example, strayKey) => {
		useFakeTimers();
		await check([example], strayKey);
	});

	test('reaches only the people meant, and loses no text', async () => {
		useFakeTimers();
		let sent = 0;
		const thoughts = fc.array(thought, {minLength: 1, maxLength: 3});
		await fc.assert(
			fc.asyncProperty(thoughts, fc.option(stray, {freq: 2}), async (...script) => {
				sent += await check(...script);
			}),
			{numRuns: 250},
		);
		// A screen that sends nothing would pass the other checks.
		expect(sent).toBeGreaterThan(100);
	});
});
