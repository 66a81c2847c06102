import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {
	amend,
	isAmendment,
	maxEditsPerMessage,
	maxReactionsPerMessage,
} from '../../../../source/chat/model/state/amendments.ts';
import {decodeLogLines} from '../../../../source/chat/model/state/log-lines.ts';
import {toOriginal} from '../../../../source/chat/model/state/references.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import {decodeState, encodeState} from '../../../../source/chat/model/state/state-codec.ts';
import type {
	ChatMessage,
	MessageRequest,
	Reference,
	Request,
} from '../../../../source/chat/model/state/types.ts';

const idOf = (name: string) => Buffer.from(name).toString('hex').padEnd(32, '0');
const salt = '5'.repeat(32);

/** A replicated state, plus a follower state that is built only from the first one's log. */
class Chat {
	readonly state = new ReplicatedState({sessions: 1000});
	readonly follower = new ReplicatedState({sessions: 1000});
	readonly messages: ChatMessage[] = [];
	readonly #sessions = new Map<string, {session: number; sequence: number; nick: string}>();
	lastRequest: MessageRequest | undefined;

	apply(request: Request) {
		const {logText, messages, results} = this.state.apply(this.state.appliedSlot + 1, {
			at: 1,
			requests: [request],
		});
		this.follower.replay(decodeLogLines(logText)!, this.state.end);
		this.messages.push(...messages);
		return results[0]!;
	}

	open(name: string, nick = name, invitation: string | null = null): void {
		const client = idOf(name);
		const opener = {
			device: client,
			nameKey: nick,
			claimsName: true,
			standing: 'open' as const,
			invitation,
		};
		const {session, sequence} = this.apply({
			type: 'openSession',
			client,
			nonce: nick,
			nick,
			opener: {...opener, intent: 'rename'},
		});
		this.#sessions.set(name, {session, sequence, nick});
	}

	/** Returns the position of the message, or its denial. */
	say(name: string, text: string, target?: MessageRequest['target']): number | string {
		if (!this.#sessions.has(name)) this.open(name);
		const session = this.#sessions.get(name)!;
		session.sequence++;
		const referred = this.messages.find(({position}) => position === target?.reference?.position);
		const original = target?.reference?.position === 0 ? null : referred && toOriginal(referred);
		const request = {type: 'message', client: idOf(name), ...session, text} as const;
		this.lastRequest = {...request, ...(target && {target}), ...(original !== undefined && {original})};
		const result = this.apply(this.lastRequest);
		if (result.status === 'declined') return result.denial;
		return result.status === 'ok' ? result.position : result.status;
	}

	refer(name: string, reference: Reference, room?: string): number | string {
		const text =
			reference.kind === 'delete' || reference.kind === 'react' ? '' : `text ${this.messages.length}`;
		return this.say(name, text, {reference, salt, ...(room && {room})});
	}

	/** Returns the denial, if there is one. */
	redact(position: number, nonce = 'n'): string | undefined {
		const root = idOf('root');
		const result = this.apply({type: 'redact', client: root, nonce, nick: 'root', device: root, position});
		return result.status === 'denied' ? result.denial : undefined;
	}

	whisper(from: string, to: string): number | string {
		return this.say(from, 'secret', {room: `@${to}`, readers: [idOf(from), idOf(to)], salt: '1'.repeat(32)});
	}
}

const kinds = (position: number): readonly Reference[] => [
	{kind: 'reply', position},
	{kind: 'edit', position},
	{kind: 'react', position, emoji: '+1'},
	{kind: 'delete', position},
];

describe('References', () => {
	test('lets anyone reply and react, and only the author edit and delete', () => {
		const chat = new Chat();
		chat.say('ann', 'hi', {room: '#ops'});
		expect(kinds(1).map(each => chat.refer('bob', each))).toEqual([2, 'notAuthor', 3, 'notAuthor']);
		expect(kinds(1).map(each => chat.refer('ann', each))).toEqual([4, 5, 6, 7]);
		expect(chat.messages[1]!.target).toEqual({
			room: '#ops',
			reference: {kind: 'reply', position: 1, nick: 'ann'},
		});
		expect([...chat.state.references.erased]).toEqual([1, 5]);
		expect(kinds(1).map(each => chat.refer('ann', each))).toEqual(Array(4).fill('messageRedacted'));
	});

	test('decides by person, also when a name has changed owners', () => {
		const chat = new Chat();
		chat.say('ann', 'hi');
		const change = {client: 'operator', device: idOf('operator'), nick: 'ann', nameKey: 'ann'};
		const invitation = idOf('word');
		chat.apply({...change, type: 'revoke', nonce: '1'});
		chat.apply({
			...change,
			type: 'invite',
			nonce: '2',
			invitation,
			access: 'write',
			validForMs: 1000,
			reissues: true,
		});
		chat.open('ann', 'anna');
		chat.open('eve', 'ann', invitation);
		expect(chat.refer('eve', {kind: 'edit', position: 1})).toBe('notAuthor');
		expect(chat.refer('ann', {kind: 'edit', position: 1})).toBe(2);
	});

	test('declines references to missing and to unreadable messages alike', () => {
		const chat = new Chat();
		chat.whisper('ann', 'bob');
		chat.whisper('ann', 'bob');
		chat.refer('ann', {kind: 'delete', position: 2});
		for (const position of [0, 1, 2, 3, 99])
			expect(kinds(position).map(each => chat.refer('eve', each))).toEqual(Array(4).fill('messageUnknown'));
	});

	test('gives a reference to a private message the same readers and its own salt', () => {
		const chat = new Chat();
		chat.whisper('ann', 'bob');
		chat.refer('bob', {kind: 'reply', position: 1}, '@eve');
		expect(chat.messages[1]!.target).toMatchObject({room: '@ann', readers: [idOf('bob'), idOf('ann')], salt});
		chat.refer('ann', {kind: 'delete', position: 1});
		expect(chat.messages[2]!.target).toMatchObject({room: '@bob', readers: [idOf('ann'), idOf('bob')], salt});
		expect(chat.state.redacted.size).toBe(0);
	});

	test('never publishes a reply that was addressed to a person', () => {
		const chat = new Chat();
		chat.say('ann', 'hi');
		expect(chat.refer('bob', {kind: 'reply', position: 1}, '@ann')).toBe('messageUnknown');
	});

	test('declines a reply to a private message that was addressed to a room, or has no salt', () => {
		const chat = new Chat();
		chat.whisper('ann', 'bob');
		const reference = {kind: 'reply', position: 1} as const;
		expect([chat.refer('bob', reference, '#main'), chat.say('bob', 'hi', {reference})]).toEqual([
			'messageUnknown',
			'messageUnknown',
		]);
	});

	test('keeps a reply in the room that it names, and a notice a notice', () => {
		const chat = new Chat();
		chat.say('ann', 'hi');
		const reference = {kind: 'reply', position: 1} as const;
		chat.say('bob', 'beep', {room: '#main', isNotice: true, reference});
		expect(chat.messages[1]?.target).toEqual({isNotice: true, reference: {...reference, nick: 'ann'}});
	});

	test('keeps two different reactions of one person, and lets them delete a message that they cannot edit further', () => {
		const chat = new Chat();
		chat.say('ann', 'hi');
		for (const emoji of ['+1', 'eyes'] as const) chat.refer('bob', {kind: 'react', position: 1, emoji});
		expect(chat.state.references.reactionsOf(1)).toHaveLength(2);
		for (let count = 0; count < maxEditsPerMessage; count++) chat.refer('ann', {kind: 'edit', position: 1});
		expect(chat.refer('ann', {kind: 'delete', position: 1})).toEqual(expect.any(Number));
	});

	test('redacts only the message that is named, once, with the topic that it has set', () => {
		const chat = new Chat();
		for (const room of ['#dev', '#ops']) chat.say('ann', 'password', {room, isTopic: true});
		chat.say('ann', 'hi');
		chat.refer('ann', {kind: 'edit', position: 3});
		chat.say('ann', 'last');
		const results = [0, 6, 2, 2, 5].map((position, index) => chat.redact(position, `n${index}`));
		expect(results).toEqual(['messageUnknown', 'messageUnknown', undefined, 'messageRedacted', undefined]);
		expect([...chat.state.references.erased]).toEqual([2, 5]);
		expect(chat.state.rooms.state().map(({topic}) => topic)).toEqual(['password', '', '']);
	});

	test('keeps edits, reactions and redactions in a snapshot', () => {
		const chat = new Chat();
		for (const text of ['kept', 'redacted']) chat.say('ann', text);
		for (const reference of kinds(1).slice(1, 3)) chat.refer('ann', reference);
		chat.redact(2);
		const {references, redacted} = new ReplicatedState({sessions: 1000}, chat.state.state());
		expect([references.editsOf(1), references.reactionsOf(1)?.length]).toEqual([[3], 1]);
		expect([[...references.erased], [...redacted]]).toEqual([[2], [[2, 'root']]]);
	});

	test('declines a duplicate of a declined request, although it would be allowed by now', () => {
		const chat = new Chat();
		expect(chat.refer('bob', {kind: 'reply', position: 1})).toBe('messageUnknown');
		const duplicate = chat.lastRequest!;
		chat.say('ann', 'hi');
		expect(chat.state.isObsolete(duplicate)).toBe(true);
		const original = toOriginal(chat.messages[0]!);
		expect(chat.apply({...duplicate, original})).toMatchObject({
			status: 'declined',
			denial: 'messageUnknown',
		});
		expect(chat.say('bob', 'next')).toBe(2);
	});

	test('asks for a retry if the receiving replica did not have the message yet, and keeps the sequence number', () => {
		const chat = new Chat();
		chat.say('ann', 'hi');
		const target = {reference: {kind: 'reply', position: 1}} as const;
		const request = {...chat.lastRequest!, sequence: 2, target};
		expect(chat.apply(request)).toMatchObject({status: 'busy', sequence: 2});
		const original = toOriginal(chat.messages[0]!);
		expect(chat.apply({...request, original})).toMatchObject({status: 'ok', position: 2});
		expect(chat.apply(request)).toMatchObject({status: 'ok', position: 2});
		expect(chat.follower.state()).toEqual(chat.state.state());
	});

	test('declines references to amendments, topics and load-test messages', () => {
		const chat = new Chat();
		chat.say('ann', 'hi');
		chat.refer('ann', {kind: 'edit', position: 1});
		chat.say('ann', 'plans', {room: '#ops', isTopic: true});
		chat.say('ann', 'load', {room: '#load'});
		for (const position of [2, 3, 4])
			expect(kinds(position).map(each => chat.refer('ann', each))).toEqual(Array(4).fill('messageUnknown'));
	});

	test('limits the edits and reactions of a message, and still lets people take a reaction back', () => {
		const chat = new Chat();
		chat.say('ann', 'hi');
		const react = (name: string) => chat.refer(name, {kind: 'react', position: 1, emoji: 'eyes', undoes: 2});
		for (let count = 0; count < maxReactionsPerMessage; count++) react(`p${count}`);
		expect(react('bob')).toBe('tooManyReactions');
		react('p7');
		expect(chat.state.references.reactionsOf(1)!.map(({nick}) => nick)).not.toContain('p7');
		expect(chat.state.references.reactionsOf(1)).toHaveLength(maxReactionsPerMessage - 1);
		for (let count = 0; count < maxEditsPerMessage; count++) chat.refer('ann', {kind: 'edit', position: 1});
		expect(chat.refer('ann', {kind: 'edit', position: 1})).toBe('tooManyEdits');
	});

	test.each([1, 2])('redacts a message with its edits if an administrator names position %i', position => {
		const chat = new Chat();
		chat.say('ann', 'hi');
		for (const _ of [1, 2]) chat.refer('ann', {kind: 'edit', position: 1});
		chat.redact(position);
		expect([...chat.state.references.erased]).toEqual([1, 2, 3]);
		expect([...chat.state.redacted]).toEqual([[1, 'root']]);
	});

	test('reaches the same result from the log, from a snapshot, and in a client that sees amendments twice', () => {
		const step = fc.tuple(fc.constantFrom('ann', 'bob', 'cyd'), fc.nat(7), fc.integer({min: 1, max: 6}));
		fc.assert(
			fc.property(fc.array(step, {maxLength: 60, size: 'max'}), steps => {
				const chat = new Chat();
				for (const [name, action, position] of steps)
					if (action === 7) chat.whisper(name, 'bob');
					else if (action === 6) chat.say(name, 'hi');
					else chat.refer(name, kinds(position)[action > 3 ? 2 : action]!);

				const {end, ...content} = chat.state.state();
				expect(chat.follower.state()).toEqual({end, ...content});
				expect(decodeState(JSON.parse(JSON.stringify(encodeState(content))))).toEqual(content);
				const {references} = chat.state;
				for (const original of chat.messages.filter(each => !isAmendment(each))) {
					const {position} = original;
					const amendments = chat.messages.filter(each => each.target?.reference?.position === position);
					const current = amendments.reduce(amend, original);
					expect(amendments.reduce(amend, current)).toEqual(current);
					expect(current.lastEdit).toBe(references.editsOf(position)?.at(-1));
					expect(current.editCount).toBe(references.editsOf(position)?.length);
					expect(current.reactions).toEqual(references.reactionsOf(position));
					expect(current.isDeleted === true).toBe(references.erased.has(position));
				}
			}),
		);
	});
});

describe('a private message', () => {
	const toBob = {room: '@bob', readers: [idOf('ann'), idOf('bob')], salt};

	test('is declined if its name has another owner by now, or is not the person that the sender means', () => {
		const chat = new Chat();
		for (const name of ['bob', 'eve']) chat.open(name);
		const stamps = [
			{nameKey: 'eve'},
			{nameKey: 'bob', recipient: idOf('eve')},
			{nameKey: 'bob', recipient: idOf('bob')},
		];
		expect(stamps.map(stamp => chat.say('ann', 'secret', {...toBob, ...stamp}))).toEqual([
			'recipientChanged',
			'recipientChanged',
			1,
		]);
		const reference = {kind: 'reply', position: 1} as const;
		expect(chat.say('ann', 'more', {reference, salt, nameKey: 'eve'})).toBe('otherConversation');
	});

	test('to oneself has one reader, even if the replica took the device for another person', () => {
		const chat = new Chat();
		expect(chat.say('ann', 'note', {room: '@ann', nameKey: 'ann', readers: [idOf('ann')], salt})).toBe(1);
		chat.say('ann', 'note', {room: '@ann', nameKey: 'ann', readers: [idOf('phone'), idOf('ann')], salt});
		expect(chat.messages.map(({target}) => target?.readers)).toEqual([[idOf('ann')], [idOf('ann')]]);
	});

	test('can be deleted and reacted to after its recipient has left, but gets no new text', () => {
		const chat = new Chat();
		chat.open('bob');
		chat.whisper('ann', 'bob');
		chat.apply({
			type: 'revoke',
			client: 'root',
			device: idOf('root'),
			nonce: '1',
			nick: 'bob',
			nameKey: 'bob',
		});
		expect(kinds(1).map(each => chat.refer('ann', each))).toEqual(['nameUnknown', 'nameUnknown', 2, 3]);
	});
});
