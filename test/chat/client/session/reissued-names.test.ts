/**
 * Runs random histories of private messages, renames, reissued names, `!new` and restarts through alice's
 * session, and checks each of her messages against a model of whom she means:
 *
 * - A message to a name reaches only the person whom her client remembers by that name, if any.
 * - A successful `!new` rebinds only that name, which is then not declined while that person owns it.
 */

import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import type {SubmitResult} from '../../../../source/chat/client/session/session-results.ts';
import {ClientStore} from '../../../../source/chat/client/store/client-store.ts';
import {nicksOf} from '../../../../source/chat/model/people/names.ts';
import {targetOf} from '../../../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../../../source/chat/model/state/types.ts';
import {personOf} from '../../../support/person-of.ts';
import {ManualChat} from '../manual-chat.ts';

const alice = personOf('alice');
const names = ['sam', 'zoe', 'max'];
const name = fc.constantFrom(...names);
const step = fc.oneof(
	fc.record({type: fc.constant('invite'), name}),
	fc.record({type: fc.constant('rename'), name, to: name}),
	fc.record({type: fc.constant('receive'), name}),
	fc.record({type: fc.constant('reply'), text: fc.constantFrom('text', '!new')}),
	// The texts of one step are queued together.
	{
		weight: 3,
		arbitrary: fc.record({
			type: fc.constant('send'),
			name,
			texts: fc.constantFrom(['text'], ['text'], ['!new'], ['text', '!new', 'text']),
		}),
	},
	{weight: 2, arbitrary: fc.record({type: fc.constant('deliver')})},
	fc.record({type: fc.constant('restart'), kept: fc.subarray(names), readsHistory: fc.boolean()}),
);
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

/** Whom alice means by each name, as far as one run of her client can know. */
class Model {
	readonly remembered = new Map<string, string>();
	/** The latest `!new` to each name. */
	readonly chosen = new Map<string, {readonly person: string; readonly position: number}>();

	/**
	 * The result of a `!new` does not say whom it has reached, so the client remembers nobody until it reads
	 * that.
	 */
	choose(name: string, person: string, position: number): void {
		this.chosen.set(name, {person, position});
		this.remembered.delete(name);
	}

	read({author, nick, position, target, text}: ChatMessage): void {
		const isOwn = author === alice;
		const name = isOwn ? target!.room!.slice(1) : nick;
		const person = isOwn ? target!.readers!.at(-1)! : author;
		if (position < (this.chosen.get(name)?.position ?? 0)) return;
		if (isOwn && text === '!new' && !target!.reference) this.choose(name, person, position);
		if (!this.remembered.has(name)) this.remembered.set(name, person);
	}
}

class History {
	readonly #chat = new ManualChat();
	readonly #people: string[] = [];
	#session = this.#chat.startClient(new ClientStore());
	#model = new Model();
	#deliveredCount = 0;
	#hasReissued = false;

	constructor() {
		this.#chat.open('alice', 'alice');
		this.#invite('sam');
	}

	run(step: Step): void {
		const chat = this.#chat;
		const owner = 'name' in step ? this.#ownerOf(step.name) : undefined;
		switch (step.type) {
			case 'invite':
				this.#invite(step.name);
				break;
			case 'rename':
				if (owner) chat.rename(owner, step.to);
				break;
			case 'receive':
				if (owner) chat.post(owner, '@alice', '!new');
				break;
			case 'reply':
				void this.#session.reply(chat.log.length, step.text);
				chat.applyRequests('alice');
				break;
			case 'send':
				this.#send(step.name, step.texts);
				break;
			case 'deliver':
				for (const message of chat.log.slice(this.#deliveredCount)) this.#model.read(message);
				chat.publishMessages(this.#deliveredCount);
				this.#deliveredCount = chat.log.length;
				break;
			case 'restart':
				this.#restart(step.kept);
				this.#deliveredCount = step.readsHistory ? 0 : chat.log.length;
				break;
		}
	}

	#ownerOf(name: string): string | undefined {
		return this.#people.find(person => nicksOf(this.#chat.members.namesOf(personOf(person))).includes(name));
	}

	/** Invites a new person. If the name has an owner, the newcomer replaces them under their current nick. */
	#invite(name: string): void {
		const owner = this.#ownerOf(name);
		const person = `person ${this.#people.length}`;
		if (owner) this.#chat.replace(owner, person);
		else this.#chat.invite(person, name);
		this.#people.push(person);
		this.#hasReissued ||= owner !== undefined;
	}

	#send(name: string, texts: readonly string[]): void {
		for (const text of texts)
			this.#session.submitUntracked(text, result => this.#check(name, text, result), targetOf(`@${name}`));
		this.#chat.applyRequests('alice');
	}

	#check(name: string, text: string, result: SubmitResult): void {
		const {remembered, chosen} = this.#model;
		if (result.status === 'ok') {
			const reached = this.#chat.log[result.position - 1]!.target!.readers!.at(-1)!;
			if (text === '!new') this.#model.choose(name, reached, result.position);
			else if (remembered.has(name)) expect({name, reached}).toEqual({name, reached: remembered.get(name)});
			return;
		}

		const owner = this.#ownerOf(name);
		if (owner === undefined) return;
		const mustSucceed = text === '!new' || !this.#hasReissued || chosen.get(name)?.person === personOf(owner);
		expect({name, denial: result.denial, mustSucceed}).toEqual({
			name,
			denial: 'recipientChanged',
			mustSucceed: false,
		});
	}

	/** Restarts the client, which saves the conversations with the `kept` names. */
	#restart(kept: readonly string[]): void {
		const {correspondents} = this.#chat.store;
		correspondents.user = alice;
		const saved = correspondents.save(kept.map(name => `@${name}`))!;
		const model = new Model();
		// A conversation that has followed a rename is saved under a name that no message has used.
		for (const {room, person} of saved.people) model.remembered.set(room.slice(1), person);
		for (const [name, person] of this.#model.remembered)
			if (kept.includes(name)) model.remembered.set(name, person);
		this.#model = model;
		this.#session = this.#chat.startClient(new ClientStore());
		this.#chat.store.correspondents.restore(saved);
		this.#chat.publishRoster();
	}
}

test('a message to a name reaches only the person who is meant by it', () => {
	const property = fc.property(fc.array(step, {maxLength: 50, size: 'max'}), steps => {
		const history = new History();
		for (const each of steps) history.run(each);
	});
	fc.assert(property, {numRuns: 500});
});
