/**
 * A typist who does not read the screen writes private thoughts. Whom a text is for follows from the script
 * alone, never from the state of the screen. Each text has markers: characters that occur nowhere else. At
 * most, the typist reads the advice on the line that they have just typed, and follows it literally.
 */
import {join} from 'node:path';
import {setImmediate} from 'node:timers/promises';
import {describe, expect, jest, test} from '@jest/globals';
import fc from 'fast-check';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {onCleanup} from '../support/cleanup.ts';
import {personOf} from '../support/person-of.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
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

/** What people who know other chats try instead of /msg, with every abbreviation. */
const guesses = [
	...new Set(
		['to', 'tell', 'talk', 'pm', 'private', 'whisper', 'write', 'say', 'send', 'chat', 'direct'].flatMap(
			word => Array.from(word, (_, index) => `/${word.slice(0, index + 1)}`),
		),
	),
];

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
	['/mgs bobb %', 'bob'],
	['/mgsbob', 'bob'],
	['/bob', 'bob'],
	['/reply3', 'bob'],
	['/send carol', 'carol'],
	['/to bob', 'bob'],
] as const;

/** Slips that have no text and name nobody. Messages 2 and 6 are public. */
const harmlessSlips = [
	...['/hlep', '/clear', '/jion #ops', '/join two words', '/part nowhere', '/send'],
	...['/reply 2', '/reply 6', '/edit 2', '/edit 6', '/react 6', '/delete 6'],
];
/** The TUI has no such commands, completes them, or has a use for the arrow key, which is written as ↑. */
const harmlessSlipsInLineMode = [
	...['/drop 9', '/history x', '/join', '/nick', '/me', ' /who'],
	...['↑', '↑↑', '↑/who', '/join #ops↑'],
];

type Line = {readonly text: string; readonly pauseMs: number};
type Thought = {
	/** A command for a room in which the typist first writes in public. */
	readonly room: string | null;
	readonly opening: readonly [text: string, people: string];
	readonly lines: readonly Line[];
	/**
	 * What the typist does in line mode after the opening: discard an older line, or write to a room in
	 * passing.
	 */
	readonly aside?: '/drop' | '/msg #ops' | undefined;
	/**
	 * How a public line follows, for which no room is chosen: after a restart, or with the advised /send or
	 * /drop.
	 */
	readonly ending?: 'restart' | 'send' | 'drop' | undefined;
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
	/** The lines that the typist has seen, and has chosen to discard. */
	readonly #dropped: string[] = [];
	#privateLines = 0;

	constructor(chat: Chat) {
		this.chat = chat;
		for (const friend of friends) chat.open(friend, friend);
		for (const [author, room] of firstMessages) chat.post(author, room, 'hello, @alice');
		chat.publishMessages(2);
	}

	async write(thoughts: readonly Thought[], stray: Stray | null): Promise<void> {
		await this.#pause(400);
		for (const {room, opening, lines, aside, ending} of thoughts) {
			if (room !== null) for (const text of [room, 'in public']) await this.enter(text, 400);
			const [first, people] = opening;
			const earlier = [...this.#output];
			for (const [index, {text, pauseMs}] of [{text: first, pauseMs: 0}, ...lines].entries()) {
				if (index === 1 && aside && this.chat instanceof LineModeInChat) await this.#digress(aside, earlier);
				await this.#pause(pauseMs);
				const isHit = stray?.line === this.#privateLines++;
				await this.#type(
					text.replace('%', () => this.#newText(people)),
					isHit ? stray : null,
				);
			}

			if (ending) await this.#end(ending);
		}

		await this.#pause(400);
	}

	/** Writes a public line after each slip, and lists the slips after which it was not sent at once. */
	async needlessHolds(room: string, slips: readonly string[]): Promise<readonly string[]> {
		const held: string[] = [];
		await this.#pause(400);
		await this.enter(`/join ${room}`, 400);
		for (const [index, slip] of slips.entries()) {
			await this.enter(slip, 400);
			await this.enter(`public ${index}`, 400);
			if (this.chat.log.at(-1)!.text !== `public ${index}`) held.push(slip);
		}

		return held;
	}

	async enter(text: string, pauseMs = 0): Promise<void> {
		await this.#type(text, null);
		await this.#pause(pauseMs);
	}

	/** Lists the texts that have reached other people than they were for, or that are nowhere. */
	get faults(): readonly string[] {
		const {log, store, unsentTexts} = this.chat;
		const kept = [
			...unsentTexts,
			...this.#dropped,
			...store.getSnapshot().pending.map(({text}) => text),
		].join();
		return [...this.#meantFor].flatMap(([marker, people]) => {
			const audiences = log.filter(({text}) => text.includes(marker)).map(audienceOf);
			if (audiences.length === 0 && !kept.includes(marker)) return [`text for ${people} has vanished`];
			return audiences.filter(each => each !== people).map(each => `text for ${people} reached ${each}`);
		});
	}

	get #output(): string[] {
		return this.chat instanceof LineModeInChat ? this.chat.output : [];
	}

	async #digress(aside: NonNullable<Thought['aside']>, earlier: readonly string[]): Promise<void> {
		if (aside !== '/drop') return this.enter(`${aside} in passing`);
		const [start] = earlier.flatMap(line => /^held back as \d+:/.exec(line) ?? []);
		if (start === undefined) return;
		this.#dropped.push(...earlier.filter(line => line.startsWith(start)));
		await this.enter(`/drop ${/\d+/.exec(start)}`);
	}

	async #end(ending: NonNullable<Thought['ending']>): Promise<void> {
		const {chat} = this;
		await this.#pause(400);
		if (ending === 'restart') {
			// The numbers of held lines last only as long as their window.
			this.#output.length = 0;
			if (chat instanceof ScreenInChat) chat.restart(join(temporaryDirectory(), 'state.json'));
			else chat.reopen(false);
			chat.publishMessages(2);
			await this.#pause(400);
		}

		const start = this.#output.length;
		await this.enter('lunch anyone?', 400);
		const advice = this.#output.slice(start).join('\n');
		const command = advice.match(ending === 'drop' ? /\/drop \d+/g : /\/send \d+!?/g)?.at(-1);
		if (command) await this.enter(command, 400);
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

			const name = {'\n': 'enter', '↑': 'up'}[character];
			this.chat.dispatch({type: 'key', key: name ? {name} : {text: character}});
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
	room: oneOf('/join #main', '/join #main', '/join #ops', '/msg #ops', null),
	opening: fc.oneof(
		{weight: 5, arbitrary: oneOf(...openings)},
		{weight: 1, arbitrary: oneOf(...guesses).map(guess => [`${guess} bob %`, 'bob'] as const)},
	),
	aside: oneOf(undefined, undefined, '/drop', '/msg #ops'),
	ending: oneOf(undefined, undefined, 'restart', 'send', 'drop'),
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

describe.each<[string, () => Chat, readonly string[]]>([
	['the TUI', () => new ScreenInChat(() => {}), harmlessSlips],
	['line mode', () => new LineModeInChat(() => {}), [...harmlessSlips, ...harmlessSlipsInLineMode]],
])('a typist who does not read %s', (_, open, slips) => {
	async function check(thoughts: readonly Thought[], strayKey: Stray | null): Promise<number> {
		const typist = new Typist(open());
		try {
			await typist.write(thoughts, strayKey);
			expect(typist.faults).toEqual([]);
			if (typist.chat instanceof LineModeInChat) {
				// Neither naming a room nor a plain /send there confirms it for a private text, also in a later
				// window.
				typist.chat.reopen(false);
				for (let number = 1; number <= 12; number++) {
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
			{room: '/join #main', opening: ['/reply 4 %', 'bob,carol'], lines: later('/edit %')},
			null,
		],
		[
			'goes on after a refused /msg',
			{room: '/join #main', opening: ['/msg bob, carol %', 'bob,carol'], lines: later('%')},
			null,
		],
		[
			'types into a question',
			{room: '/join #main', opening: ['/msg bob %', 'bob'], lines: later('%', '%')},
			{key: 'alt+1', line: 1, share: 0.5, pauseMs: 15_000},
		],
		...(['send', 'drop', 'restart'] as const).map((ending): [string, Thought, null] => [
			`follows a mistyped /msg with a public line (${ending})`,
			{room: null, opening: ['/mgs bob %', 'bob'], lines: later('%'), ending},
			null,
		]),
	])('%s, and neither leaks nor loses a text', async (_, example, strayKey) => {
		useFakeTimers();
		await check([example], strayKey);
	});

	test('publishes nothing by guessing at /msg', async () => {
		useFakeTimers();
		for (const guess of guesses)
			await check([{room: null, opening: [`${guess} bob %`, 'bob'], lines: later('%')}], null);
	});

	test('goes on with a private thought after dropping an older line', async () => {
		useFakeTimers();
		const older: Thought = {room: null, opening: ['/mgs bob %', 'bob'], lines: []};
		await check(
			[older, {room: '/join #main', opening: ['/mgs carol', 'carol'], lines: later('%'), aside: '/drop'}],
			null,
		);
	});

	test.each(['#main', '#ops'])(
		'is never held up in %s by a slip that has no text and names nobody',
		async room => {
			useFakeTimers();
			const held: string[] = [];
			for (const script of [...slips.map(slip => [slip]), slips]) {
				const typist = new Typist(open());
				held.push(...(await typist.needlessHolds(room, script).finally(() => typist.chat.close())));
			}

			expect([...new Set(held)]).toEqual([]);
		},
	);

	test('reaches only the people meant, and loses no text', async () => {
		useFakeTimers();
		let sent = 0;
		const thoughts = fc.array(thought, {minLength: 1, maxLength: 3});
		await fc.assert(
			fc.asyncProperty(thoughts, fc.option(stray, {freq: 2}), async (...script) => {
				sent += await check(...script);
			}),
			{numRuns: 400},
		);
		// A screen that sends nothing would pass the other checks.
		expect(sent).toBeGreaterThan(100);
	});
});
