import {expect, jest, test} from '@jest/globals';
import fc from 'fast-check';
import {includesName, nicksOf} from '../../../source/chat/model/people/names.ts';
import {nameKeyOf} from '../../../source/chat/model/protocol/names.ts';
import type {Principal} from '../../../source/chat/server/endpoint/admission.ts';
import {PresenceTable} from '../../../source/chat/server/endpoint/presence-table.ts';
import {conversationOf} from '../../../source/screen/conversations.ts';
import {drawScreen} from '../../../source/screen/screen-content.ts';
import {textOf} from '../../../source/screen/text/text-rows.ts';
import {showConversation} from '../../../source/screen/update/conversations.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {personOf} from '../../support/person-of.ts';
import {noon} from '../fixtures.ts';
import {ScreenInChat} from '../screen-in-chat.ts';

const people = ['one', 'two', 'three'];
/** Families of letters that are linked by their looks, their case or their compatibility form. */
const families = ['sSſfѕｓ', 'nΝνv', 'hНнB', 'ΥυuY'];
const histories = fc
	.tuple(fc.constantFrom('', 'christoph'), fc.constantFrom(...families))
	.chain(([start, family]) => {
		const nick = fc
			.tuple(fc.constantFrom(...family), fc.constantFrom(...'aaAа'))
			.map(letters => `${start}${letters.join('')}m`);
		const step = fc.tuple(fc.constantFrom('open', 'rename', 'invite'), fc.constantFrom(...people), nick);
		return fc.array(step, {minLength: 3, maxLength: 8});
	});

/** Returns those of `nicks` under which the replica lists a person who announces them. */
function listedNicks({members}: ScreenInChat, person: string, nicks: readonly string[]): readonly string[] {
	const table = new PresenceTable({now: () => 0, time: () => noon}, () => members, {
		writeDenial: () => undefined,
	});
	const principal: Principal = {
		role: 'client',
		device: person,
		person,
		invitation: null,
		isTrusted: true,
		proof: null,
	};
	const connection = {
		principal,
		network: '',
		findPerson: (other: string) => (other === person ? principal : undefined),
	};
	table.setClient(
		connection,
		nicks.map(nick => ({nick, rooms: [], away: null})),
	);
	return table.lists(0).all.people.map(({nick}) => nick);
}

/**
 * Returns what the screen calls the author of a private message: beside it, in the title, and in the
 * introduction.
 */
function shownNicks({log, screen}: ScreenInChat, person: string): readonly string[] {
	const message = log.find(({author}) => author === person);
	if (!message) return [];
	const {state} = showConversation(screen.state, conversationOf(message, screen.state)!, screen.input);
	const {rows, title} = drawScreen(state, screen.input).panes.chat!;
	const text = [title, ...rows].map(textOf).join('\n');
	return [new RegExp(`(\\S+) [@ ] ${message.text}`), /\[@([^\s\]]+)\]/, /Only you and (\S+)/].map(
		pattern => pattern.exec(text)![1]!,
	);
}

test("nobody's label in messages, presence or titles is another person's, or looks like their nick", () => {
	jest.useFakeTimers();
	onCleanup(() => void jest.useRealTimers());
	const property = fc.property(histories, steps => {
		const chat = new ScreenInChat(() => {});
		for (const [action, person, nick] of steps) chat[action](person, nick);
		for (const person of people) chat.post(person, '@alice', `from ${person}`);
		chat.publishMessages();
		jest.advanceTimersByTime(500);
		chat.screen.close();
		// Two people who both write under a spelling that nobody owns share a conversation; see `Correspondents`.
		const unowned = chat.log.filter(({nick}) => chat.members.spelledLike(nick).length === 0);
		fc.pre(new Set(unowned.map(each => conversationOf(each, chat.screen.state))).size === unowned.length);
		const tried = steps.map(([, , nick]) => nick);
		const labels = people.map(personOf).map(id => ({
			owned: nicksOf(chat.members.namesOf(id)),
			shown: shownNicks(chat, id),
			listed: listedNicks(chat, id, tried),
		}));
		for (const one of labels)
			for (const {owned, shown} of labels.filter(other => other !== one)) {
				const imitates = (label: string) =>
					shown.includes(label) ||
					includesName(owned, label) ||
					owned.map(nameKeyOf).includes(nameKeyOf(label));
				expect([...one.shown, ...one.listed].filter(imitates)).toEqual([]);
			}
	});
	fc.assert(property, {
		examples: [
			[
				[
					['open', 'two', 'fam'],
					['open', 'two', 'ſam'],
					['open', 'one', 'sam'],
				],
			],
		],
	});
});
