/**
 * Follows text from the keyboard of either screen to the readers that the log records. Each piece of text has
 * a marker: one character that occurs nowhere else, so that no edit or split can disguise where it was typed.
 */
import {setImmediate} from 'node:timers/promises';
import {expect, jest, test} from '@jest/globals';
import fc from 'fast-check';
import type {PendingMessage} from '../../source/chat/client/store/pending-messages.ts';
import {maxTextBytes} from '../../source/chat/model/protocol/limits.ts';
import {roomOf} from '../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import type {Effect} from '../../source/screen/effects.ts';
import type {KeyboardEvent} from '../../source/screen/keyboard-events.ts';
import {current} from '../../source/screen/state.ts';
import type {UiEvent} from '../../source/screen/ui-events.ts';
import {bindings} from '../../source/screen/update/overlay-keys.ts';
import {onCleanup} from '../support/cleanup.ts';
import {personOf} from '../support/person-of.ts';
import {noon, parseKeyScript} from './fixtures.ts';
import {LineModeInChat} from './line-mode-in-chat.ts';
import {ScreenInChat} from './screen-in-chat.ts';

const others = [
	'dominique_dale',
	'evangeline_eve',
	'ferdinand_frey',
	'gwendolyn_grey',
	'henrietta_hale',
] as const;
const friends = ['bob', 'carol', ...others] as const;
type Friend = (typeof friends)[number];
const everybody = friends.join();

/** An event that the user has not caused. */
type Incoming =
	| {readonly type: 'apply' | 'refuse' | 'answerReads' | 'tick' | 'flood' | 'outage' | 'lag'}
	| {readonly type: 'rename' | 'revoke' | 'replace'; readonly friend: Friend}
	/** The user sends `!new` without leaving the conversation. */
	| {readonly type: 'accept'; readonly friend: Friend}
	/** `from` is revoked, and `friend` has that nick for a moment, which leaves it among their former ones. */
	| {readonly type: 'takeName'; readonly friend: Friend; readonly from: Friend}
	| {readonly type: 'post'; readonly friend: Friend; readonly room: string}
	| {readonly type: 'readElsewhere'; readonly room: string; readonly changes: number};

/**
 * A string is a key script, in which `%` stands for a new marker. `bytes` is the approximate size of a text.
 */
type Step =
	| string
	| Incoming
	/** The window is closed, and another is opened. */
	| {readonly type: 'exit' | 'restore'}
	/** Esc and a digit arrive as Alt and that digit, in front of a line. */
	| {readonly type: 'misread'; readonly key: string}
	/** A line for bob follows a command without a pause, although the command does not lead to him. */
	| {readonly type: 'slip'; readonly command: string}
	| {readonly type: 'type' | 'paste'; readonly bytes: number}
	| {readonly type: 'editor'; readonly bytes: number; readonly meanwhile: readonly Step[]}
	| {readonly type: 'ambiguousInput'; readonly answer: string; readonly meanwhile: readonly Incoming[]};

const markersIn = (text: string) => new Set(text.match(/\p{Script=Han}/gu));
/** Returns a conversation's first name. A rename appends a number to the nick. */
function firstNameOf(conversation: string): string {
	if (!conversation.startsWith('@')) return conversation;
	const names = new Set(conversation.replace(/[@\d]/g, '').split(','));
	if (names.size > 1) names.delete('alice');
	return `@${[...names].sort()}`;
}

/** The first messages: who writes, and to whom. Alice has not loaded the first four. */
const firstMessages = [
	['bob', '#main'],
	['bob', '@alice'],
	['carol', '@alice'],
	['carol', '@alice,dominique_dale'],
	['bob', '#main'],
	['bob', '@alice'],
	['carol', '@alice'],
	['alice', '@bob'],
	['bob', '@alice,carol'],
	['alice', '@bob,dominique_dale'],
	['alice', `@${everybody}`],
] as const;
const firstConversations = firstMessages.map(([author, room]) =>
	room === '#main' ? room : firstNameOf(`${room},${author}`),
);
const successorOf = (friend: Friend) => `successor of ${friend}`;

type Opener = (onEffect: (effect: Effect) => void) => ScreenInChat | LineModeInChat;

/** Plays steps, and remembers whom each text is meant for. */
class Run {
	readonly #chat: ScreenInChat | LineModeInChat;
	/** For each marker: how it was entered, and in which conversation, followed by any that /msg has named. */
	readonly #origins = new Map<string, {readonly via: string; readonly meantFor: string[]}>();
	readonly #replaced = new Set<Friend>();
	/** The friends who have lost their name to another. */
	readonly #nameless = new Set<Friend>();
	readonly #cover: (situation: string) => void;
	/** Markers whose writer is mistaken about their conversation, until the screen holds them back. */
	readonly #mistaken = new Set<string>();
	/** Whether the event in progress has found /msg in the TUI's input line. */
	#namesRecipient = false;
	/** The markers that were sent to a conversation which the screen had not named in full. */
	readonly #sentBlindly = new Set<string>();
	#renames = 0;
	#forgotten: PendingMessage | undefined;

	constructor(open: Opener, cover: (situation: string) => void) {
		this.#chat = open(effect => this.#onEffect(effect));
		this.#cover = cover;
	}

	async check(steps: readonly Step[]): Promise<void> {
		const chat = this.#chat;
		for (const friend of friends) chat.open(friend, friend);
		for (const [author, room] of firstMessages) chat.post(author, room, 'hello, @alice');
		expect(chat.log).toHaveLength(firstMessages.length);
		chat.publishMessages(4);
		try {
			await this.#play([{type: 'tick'}, "'/msg carol' enter '/msg bob' enter"]);
			await this.#play([...steps, {type: 'answerReads'}, {type: 'apply'}]);
		} finally {
			chat.close();
		}

		expect(chat.log.flatMap(message => this.#leaksIn(message))).toEqual([]);
	}

	#leaksIn(message: ChatMessage): readonly string[] {
		const audience = this.#audienceOf(message);
		return [...markersIn(message.text)].flatMap(marker => {
			const {via, meantFor} = this.#origins.get(marker)!;
			if (this.#sentBlindly.has(marker)) return [`text reached ${audience}, whom the screen did not name`];
			if (!meantFor[0]!.startsWith('@')) return [];
			const kind = message.target?.reference?.kind ?? 'message';
			if (audience.includes(',')) this.#cover(`${kind} in a group`);
			if (audience === `@${everybody}`) this.#cover('sent to seven people');
			if (/\d,/.test(roomOf(message))) this.#cover('sent to a group with a new nick');
			if (this.#chat.isLagging) this.#cover('sent through a lagging replica');
			this.#cover(`entered by ${via}`);
			this.#cover(Buffer.byteLength(message.text) > maxTextBytes - 500 ? `long ${kind}` : kind);
			if (/\d$/.test(roomOf(message))) this.#cover('sent to a new nick');
			const isMeant = meantFor.some(
				each => this.#asChosen(each, message) === this.#asChosen(audience, message),
			);
			return isMeant ? [] : [`text for ${meantFor[0]} reached ${audience} (${kind})`];
		});
	}

	/**
	 * Replaces the names that a friend has taken over, if the user has sent them `!new` before this message.
	 */
	#asChosen(conversation: string, {position}: ChatMessage): string {
		const chosen = this.#chat.log.slice(0, position).filter(({text}) => text === '!new');
		const names = conversation.replace(/\w+/g, name => {
			const choice = chosen.findLast(each => roomOf(each) === `@${name}`);
			return choice ? this.#audienceOf(choice).slice(1) : name;
		});
		return firstNameOf(names);
	}

	/**
	 * Names those who can read a message. The new owner of a nick is a stranger until the user chooses them.
	 */
	#audienceOf(message: ChatMessage): string {
		const {readers, reference} = message.target ?? {};
		if (readers === undefined) return roomOf(message);
		const names = friends.flatMap(friend => {
			if (readers.includes(personOf(friend))) return friend;
			const successor = personOf(successorOf(friend));
			if (!readers.includes(successor)) return [];
			const wasChosen = this.#chat.log
				.slice(0, message.position)
				.some(
					({target, text}) => text === '!new' && `${target?.readers}` === `${personOf('alice')},${successor}`,
				);
			if (wasChosen) this.#cover(`sent to a chosen new owner${readers.length > 2 ? ' in a group' : ''}`);
			// A reply goes to the readers of the message that the user has picked.
			return wasChosen || reference ? friend : `the ${successorOf(friend)}`;
		});
		expect(readers).toHaveLength(names.length === 0 ? readers.length : names.length + 1);
		return `@${names.join() || 'alice'}`;
	}

	#onEffect(effect: Effect): void {
		if (effect.type === 'loadOriginal' && effect.command) this.#cover('waited for an original');
		// /resend forgets the failed message first.
		if (effect.type === 'forget')
			this.#forgotten = this.#chat.store.getSnapshot().pending.find(({key}) => key === effect.key);
		if (effect.type !== 'say') return;
		const failed = this.#forgotten?.text.includes(effect.text) ? this.#forgotten : undefined;
		if (failed) this.#cover('resent');
		if (failed?.reason?.includes('window closed')) this.#cover('resent after an exit');
		if (failed?.reason?.includes('restore')) this.#cover('resent after a restore');
		if (this.#chat.store.connection.state === 'offline') this.#cover('sent in an outage');
		const room = effect.target?.room ?? '';
		if (!failed && !this.#namesRecipient && room.startsWith('@') && !this.#chat.hasNamed(room))
			for (const marker of markersIn(effect.text)) this.#sentBlindly.add(marker);
		if (!this.#namesRecipient) return;
		for (const marker of markersIn(effect.text)) this.#origins.get(marker)!.meantFor.push(this.#conversation);
	}

	get #conversation(): string {
		return firstNameOf(this.#chat.conversation);
	}

	/** The conversation that a command in line mode's draft names for the text behind it. */
	get #namedConversation(): string | undefined {
		if (!(this.#chat instanceof LineModeInChat)) return undefined;
		// A key without a function does not count, since /send runs the line without it.
		const draft = this.#chat.draft.replaceAll('^[', '');
		const [, nick, position] = /^\s*\/(?:msg (\w+(?:,\w+)*)|(?:reply|edit) (\d+)) /.exec(draft) ?? [];
		if (nick) return firstNameOf(`@${nick}`);
		return this.#conversation.startsWith('#') ? firstConversations[Number(position) - 1] : undefined;
	}

	#mistakenText(via: string, meantFor: string): string {
		const marker = this.#newText(via);
		this.#origins.set(marker, {via, meantFor: [meantFor]});
		this.#mistaken.add(marker);
		return marker;
	}

	/** Whoever sends a text after seeing it held back has chosen its conversation anew. */
	#noteHeldBack(): void {
		for (const marker of this.#mistaken) {
			if (!this.#chat.hasHeldBack(marker)) continue;
			this.#cover(`held back after a ${this.#origins.get(marker)!.via}`);
			this.#origins.set(marker, {via: 'choice', meantFor: ['#anywhere']});
			this.#mistaken.delete(marker);
		}
	}

	#newText(via: string, bytes = 0): string {
		const marker = String.fromCodePoint(0x4e00 + this.#origins.size);
		this.#origins.set(marker, {via, meantFor: [this.#namedConversation ?? this.#conversation]});
		// A word has 500 bytes. Letters of four bytes make long texts cheap to edit.
		return marker + ` ${'𐐨'.repeat(124)}${marker}`.repeat(bytes / 500);
	}

	#dispatch(event: UiEvent): void {
		const chat = this.#chat;
		this.#namesRecipient =
			chat instanceof ScreenInChat && /^\s*\/msg /.test(current(chat.screen.state).line.text);
		chat.dispatch(event);
		this.#namesRecipient = false;
		if (chat.screen.state.toast?.text.includes('too small')) this.#cover('refused for lack of room');
	}

	async #play(steps: readonly Step[]): Promise<void> {
		for (const step of steps) {
			await this.#perform(step);
			await setImmediate();
			this.#noteHeldBack();
		}
	}

	async #perform(step: Step): Promise<void> {
		if (typeof step === 'string') {
			for (const key of parseKeyScript(step)) {
				const marked = 'text' in key ? {text: key.text.replace('%', () => this.#newText('type'))} : key;
				this.#dispatch({type: 'key', key: marked});
			}

			return;
		}

		switch (step.type) {
			case 'type':
				return this.#dispatch({type: 'key', key: {text: this.#newText(step.type, step.bytes)}});
			case 'paste':
				return this.#dispatch({type: 'paste', text: this.#newText(step.type, step.bytes)});
			case 'editor': {
				const opened = await this.#openEditor();
				const added = this.#newText(step.type, step.bytes);
				await this.#play(step.meanwhile);
				return opened && this.#dispatch({...opened, type: 'edited', text: opened.text + added});
			}
			case 'ambiguousInput':
				this.#readAtOnce(`'${this.#newText(step.type)}' enter '...'`);
				return this.#play([...step.meanwhile, step.answer]);
			case 'misread':
				if (this.#chat.draft !== '') return;
				return this.#perform(`${step.key} '${this.#mistakenText('misread key', this.#conversation)}' enter`);
			case 'slip':
				if (this.#chat.draft !== '') return;
				this.#readAtOnce(`'${step.command} hello' enter '${this.#mistakenText(step.type, '@bob')}'`);
				// The TUI asks whether the lines were pasted.
				return this.#perform(this.#chat instanceof ScreenInChat ? 'right right enter enter' : 'enter');
			case 'exit':
			case 'restore':
				this.#chat.reopen(step.type === 'restore');
				this.#chat.publishMessages(4);
				return this.#play([{type: 'tick'}]);
			default:
				return this.#receive(step);
		}
	}

	#readAtOnce(script: string): void {
		const events = parseKeyScript(script).map((key): KeyboardEvent => ({type: 'key', key}));
		this.#dispatch({type: 'ambiguousInput', events});
	}

	async #openEditor(): Promise<ScreenInChat['editor']> {
		if (!(this.#chat instanceof ScreenInChat)) return undefined;
		this.#chat.editor = undefined;
		await this.#perform('ctrl+x');
		return this.#chat.editor;
	}

	async #receive(event: Incoming): Promise<void> {
		const chat = this.#chat;
		const ownerOf = (friend: Friend) => (this.#replaced.has(friend) ? successorOf(friend) : friend);
		if ('friend' in event && this.#nameless.has(event.friend)) return;
		switch (event.type) {
			case 'takeName': {
				const {nick} = chat.members.namesOf(personOf(ownerOf(event.friend)));
				if (nick === null || event.from === event.friend || this.#nameless.has(event.from)) return;
				this.#nameless.add(event.from);
				chat.revoke(ownerOf(event.from));
				chat.reissue(ownerOf(event.friend), event.from);
				jest.advanceTimersByTime(400);
				if (chat.store.renames.ownerOf(event.from) === personOf(successorOf(event.friend)))
					this.#cover('a new owner took another name');
				return chat.rename(ownerOf(event.friend), nick);
			}
			case 'outage':
				return chat.setOnline(false);
			case 'lag':
				chat.isLagging = !chat.isLagging;
				chat.publishRoster();
				return chat.publishMessages();
			case 'revoke':
				return chat.revoke(ownerOf(event.friend));
			case 'apply':
				chat.setOnline(true);
				chat.applyRequests('alice');
				chat.publishMessages();
				await setImmediate();
				return this.#noteWarnings();
			case 'refuse':
				return chat.refuseRequest('alice', 'the disk is full');
			case 'answerReads':
				return chat.answerReads();
			// The store and the screen are throttled, so they lag behind the other events until time passes.
			case 'tick':
				return jest.advanceTimersByTime(400);
			case 'flood':
				for (let room = 0; room < 105; room++) chat.post('mallory', `#flood${room}`, '@alice');
				chat.publishMessages();
				jest.advanceTimersByTime(400);
				if (chat.screen.state.conversations.length > 100) this.#cover('reached the conversation limit');
				return;
			case 'accept':
				chat.post('alice', `@${event.friend}`, '!new');
				return chat.publishMessages();
			case 'post':
				chat.post(ownerOf(event.friend), event.room, 'hello, @alice');
				return chat.publishMessages();
			case 'rename':
				return chat.rename(ownerOf(event.friend), `${event.friend}${++this.#renames}`);
			case 'replace':
				if (!this.#replaced.has(event.friend)) chat.replace(event.friend, successorOf(event.friend));
				this.#replaced.add(event.friend);
				return;
			case 'readElsewhere':
				return chat.store.setReadMarks([[event.room, chat.log.length, event.changes]]);
		}
	}

	#noteWarnings(): void {
		for (const {reason, target} of this.#chat.store.getSnapshot().pending)
			if (reason?.includes('!new'))
				this.#cover(`declined for a new owner${target?.room?.includes(',') ? ' in a group' : ''}`);
	}
}

const weighted = <Value>(...choices: ReadonlyArray<readonly [number, fc.Arbitrary<Value>]>) =>
	fc.oneof(...choices.map(([weight, arbitrary]) => ({weight, arbitrary})));
const oneOf = fc.constantFrom;

const friend = oneOf<Friend[]>('bob', 'bob', 'carol', 'carol', 'dominique_dale');
const group = oneOf(
	'bob,carol',
	'carol,alice,bob',
	'dominique_dale,bob',
	'bob,carol,dominique_dale',
	everybody,
);
const changeOfName = fc.record({
	type: oneOf('rename', 'rename', 'rename', 'replace', 'replace', 'revoke'),
	friend,
});
const incoming = weighted<Incoming>(
	[60, fc.record({type: oneOf('apply', 'refuse', 'answerReads', 'tick')})],
	[10, fc.record({type: oneOf('outage', 'lag')})],
	[20, changeOfName],
	[2, fc.record({type: oneOf('takeName'), friend, from: friend})],
	[
		10,
		fc.record({
			type: oneOf('post'),
			friend,
			room: oneOf('@alice', '@alice,bob,carol', '@alice,dominique_dale', '#main', '#ops'),
		}),
	],
	[10, fc.record({type: oneOf('readElsewhere'), room: oneOf('@bob', '#ops'), changes: fc.nat(4)})],
	[2, fc.record({type: oneOf('flood')})],
);
const position = fc.integer({min: 1, max: firstMessages.length});
const move = weighted<string>(
	[4, oneOf('alt+1', 'alt+2', 'alt+3', 'alt+up', 'alt+down', 'ctrl+o')],
	[2, oneOf('msg bob', 'msg carol', 'join #ops', 'part').map(command => `'/${command}' enter`)],
	[3, group.map(names => `'/msg ${names}' enter`)],
	[1, position.map(number => `'/goto ${number}' enter`)],
	[1, oneOf('bob', 'carol', 'dominique_dale').map(nick => `'/invite ${nick}' enter`)],
	[
		1,
		fc.tuple(position, oneOf('enter', 'escape')).map(([number, key]) => `'/thread ${number}' enter ${key}`),
	],
);
const anyKey = oneOf(...new Set(bindings.flatMap(({keys}) => keys))).map(key => (key === ' ' ? "' '" : key));
const interruptions = fc.array(weighted<Step>([4, incoming], [1, move], [1, anyKey]), {maxLength: 2});
const bytes = weighted([5, oneOf(0)], [1, fc.integer({min: maxTextBytes, max: 3 * maxTextBytes})]);
const meanwhile = fc.array(incoming, {maxLength: 2});
const start = weighted<string>(
	[3, oneOf('')],
	[3, oneOf('shift+up enter', 'shift+up up enter', "'/edit' enter")],
	[3, oneOf("'/me '", "'/topic '", "'/msg carol '", "' /me '", "ctrl+g 'me '")],
	[1, group.map(names => `'/msg ${names} '`)],
	[2, fc.tuple(oneOf('reply', 'edit'), position).map(([name, number]) => `'/${name} ${number} '`)],
);
const text = weighted<Step>(
	[4, fc.record({type: oneOf('type', 'paste'), bytes})],
	[1, fc.record({type: oneOf('editor'), bytes, meanwhile: interruptions})],
	[
		1,
		fc.record({type: oneOf('ambiguousInput'), answer: oneOf('right enter', 'right right enter'), meanwhile}),
	],
);
const end = weighted<string>(
	[4, oneOf('enter')],
	[1, oneOf('', 'enter right enter', 'escape', 'ctrl+c', 'ctrl+u')],
);
const again = fc.tuple(oneOf('resend', 'send'), oneOf(1, 2, 3)).map(([name, id]) => `'/${name} ${id}' enter`);
const mistake = fc.oneof(
	fc.record({type: oneOf('misread'), key: oneOf('alt+1', 'alt+2', 'alt+3')}),
	fc.record({
		type: oneOf('slip'),
		command: oneOf('/mgs bob', '/msg bob:', '/msg carol, bob', '/reply 2', '/reply 6'),
	}),
);
const recall = oneOf('', 'up', 'up up', 'down', 'ctrl+r enter', 'ctrl+y', 'ctrl+_', "'/resend'");
/** The user accepts a new carol, who then acquires the name bob. */
const carolTakesBob: readonly Step[] = [
	{type: 'replace', friend: 'carol'},
	{type: 'accept', friend: 'carol'},
	{type: 'takeName', friend: 'carol', from: 'bob'},
	{type: 'tick'},
];
/** Uniformly random keys would hardly ever send anything, so most steps come in the order of a real task. */
const task = weighted<ReadonlyArray<Step | readonly Step[]>>(
	[6, fc.tuple(start, text, interruptions, end, interruptions)],
	[
		4,
		fc.tuple(
			oneOf("'/msg bob' enter", "'/msg carol,bob' enter", `'/msg ${everybody}' enter`),
			meanwhile,
			oneOf('', "'/reply 6 '", "'/reply 9 '", "'/edit #11 '"),
			fc.record({type: oneOf('type'), bytes}),
			oneOf('enter'),
			oneOf({type: 'apply'}),
		),
	],
	[
		1,
		fc.tuple(
			oneOf("'/msg bob' enter '%'"),
			oneOf(carolTakesBob),
			oneOf('enter', "ctrl+u '/msg bob %' enter '%' enter"),
		),
	],
	[3, fc.tuple(move, recall, oneOf('enter'))],
	[1, fc.tuple(oneOf({type: 'refuse'}), move, oneOf("'/resend' enter", "'/resend ' tab enter"))],
	[2, fc.tuple(move, mistake, meanwhile)],
	[1, fc.tuple(fc.record({type: oneOf('exit', 'restore')}), move, again)],
	[1, fc.tuple(move, again)],
	[1, fc.array(anyKey, {maxLength: 6})],
	[1, fc.array(incoming, {maxLength: 4})],
	[2, fc.tuple(fc.oneof(changeOfName, incoming), oneOf({type: 'tick'}))],
);
const scripts = fc
	.array(task, {minLength: 1, maxLength: 16, size: 'max'})
	.map((tasks): readonly Step[] => tasks.flat(2));

/** Fixed scripts for likely leaks, and for leaks that no other test would notice. */
const counterexamples: ReadonlyArray<readonly Step[]> = [
	['shift+up enter', {type: 'paste', bytes: 2 * maxTextBytes}, 'enter'],
	["'%' enter alt+1 up enter"],
	["'/reply 9 %' enter", "'/msg bob,carol' enter", "'/send 1' enter"],
	["alt+1 '/me %' enter '/msg bob,carol' enter '/send 1' enter"],
	["'/foo bar' enter '%' enter '/msg carol' enter '/send 1' enter"],
	["'/foo bar' enter '%' enter", {type: 'exit'}, "'/msg carol' enter '/send 1' enter"],
	['alt+2', {type: 'misread', key: 'alt+3'}],
	["'%' enter alt+1 ctrl+r enter enter"],
	["'%' ctrl+u alt+1 ctrl+y enter"],
	["'/reply 1 %' enter alt+1"],
	["'/goto 1' enter", {type: 'editor', bytes: 0, meanwhile: [{type: 'answerReads'}]}, 'enter'],
	[{type: 'editor', bytes: 0, meanwhile: ['alt+1']}, 'enter'],
	["'/goto 1' enter", {type: 'ambiguousInput', answer: 'right enter', meanwhile: [{type: 'answerReads'}]}],
	["'/goto 1' enter ctrl+g 'me %'", {type: 'answerReads'}, 'enter'],
	[{type: 'rename', friend: 'bob'}, {type: 'tick'}, {type: 'replace', friend: 'bob'}, "'%' enter"],
	[{type: 'replace', friend: 'bob'}, "'%' enter", {type: 'apply'}, "'/resend' enter '%' enter"],
	[{type: 'replace', friend: 'bob'}, "'%' enter", {type: 'apply'}, "'!new' enter '/resend' enter"],
	["'/join #main' enter '/reply 2 %' enter", {type: 'answerReads'}, {type: 'restore'}, "'/resend 1' enter"],
	["'/reply 2 %' enter", {type: 'answerReads'}, {type: 'restore'}, "'/resend 1' enter"],
	[
		"'/reply 2 %' enter '%' enter '%'",
		{type: 'exit'},
		"'/send 1' enter '/send 2' enter",
		{type: 'answerReads'},
	],
	["'%' enter", {type: 'exit'}, "'/resend 1' enter"],
	["'/join #main' enter '/reply 4 %' enter", {type: 'answerReads'}],
	["'/msg bob,carol' enter '/reply 9 %' enter", {type: 'restore'}, "'/resend 1' enter"],
	["'/msg bob,dominique_dale' enter '/edit #10 %' enter"],
	[`'/msg ${everybody}' enter '%' enter`],
	["'%'", ...carolTakesBob, 'enter'],
	[{type: 'rename', friend: 'bob'}, {type: 'tick'}, "'%' enter"],
	["'/msg bob,carol' enter", {type: 'rename', friend: 'bob'}, {type: 'tick'}, "'%' enter"],
	["'/reply 6 '", {type: 'type', bytes: 2 * maxTextBytes}, 'enter'],
	[{type: 'lag'}, {type: 'replace', friend: 'carol'}, "'/msg bob,carol' enter '%' enter"],
	[
		{type: 'replace', friend: 'bob'},
		"'/msg bob,carol' enter '%' enter",
		{type: 'apply'},
		"'/msg bob' enter '!new' enter",
		{type: 'apply'},
		"'/msg bob,carol' enter '/resend' enter",
	],
];

/** The situations that the random scripts must reach. */
const onBothScreens = [
	...['type', 'paste', 'ambiguousInput'].map(via => `entered by ${via}`),
	...['message', 'long message', 'reply', 'long reply', 'edit'],
	...['resent', 'resent after an exit', 'resent after a restore', 'sent in an outage'],
	...['sent to a new nick', 'declined for a new owner', 'sent to a chosen new owner'],
	...['message in a group', 'reply in a group', 'edit in a group', 'sent to a group with a new nick'],
	...['declined for a new owner in a group', 'sent to a chosen new owner in a group'],
	...['sent through a lagging replica', 'a new owner took another name'],
	...['held back after a misread key', 'held back after a slip'],
];
const onlyInTui = ['entered by editor', 'waited for an original', 'reached the conversation limit'];

const inTui = [...onBothScreens, ...onlyInTui];

test.each<[string, Opener, readonly string[]]>([
	['the TUI at 80 columns', onEffect => new ScreenInChat(onEffect), [...inTui, 'sent to seven people']],
	[
		'the TUI at 40 columns',
		onEffect => new ScreenInChat(onEffect, {columns: 40, rows: 11}),
		[...inTui, 'refused for lack of room'],
	],
	['line mode', onEffect => new LineModeInChat(onEffect), [...onBothScreens, 'sent to seven people']],
])('text typed in a private conversation of %s reaches only those it names', async (_, open, situations) => {
	jest.useFakeTimers({now: noon, doNotFake: ['nextTick', 'queueMicrotask', 'setImmediate']});
	onCleanup(() => void jest.useRealTimers());
	const covered = new Set<string>();
	await fc.assert(
		fc.asyncProperty(scripts, steps => new Run(open, situation => covered.add(situation)).check(steps)),
		{numRuns: 250, examples: counterexamples.map(steps => [steps])},
	);
	expect(situations.filter(each => !covered.has(each))).toEqual([]);
});
