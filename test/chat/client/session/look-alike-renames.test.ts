import {describe, expect, test} from '@jest/globals';
import {ClientStore} from '../../../../source/chat/client/store/client-store.ts';
import {nicksOf} from '../../../../source/chat/model/people/names.ts';
import {conversationOf} from '../../../../source/screen/conversations.ts';
import {LineModeInChat} from '../../../screen/line-mode-in-chat.ts';
import {personOf} from '../../../support/person-of.ts';
import {ManualChat} from '../manual-chat.ts';

/** Starts a chat in which alice and `nick`, the person `other`, have written to each other. */
function startWith(nick: string) {
	const chat = new ManualChat();
	const session = chat.startClient(new ClientStore());
	chat.open('alice', 'alice');
	chat.invite('other', nick);
	chat.post('other', '@alice', 'question');
	chat.post('alice', `@${nick}`, 'answer');
	chat.publishMessages();
	const ownNames = () => chat.members.namesOf(personOf('alice'));
	const conversations = () =>
		chat.log.map(each => conversationOf(each, {ownNicks: nicksOf(ownNames()), renames: chat.store.renames}));
	return {chat, conversations, ownNames, session};
}

describe('a rename to a look-alike', () => {
	test("keeps the user's private messages, also in a new client", () => {
		const {chat, conversations} = startWith('bob');
		chat.rename('alice', 'aIice');
		expect(conversations()).toEqual(['@bob', '@bob']);
		chat.store = new ClientStore();
		chat.publishRoster();
		expect(conversations()).toEqual(['@bob', '@bob']);
	});

	test('keeps them in line mode, which may read them before the store has announced the roster', () => {
		const chat = new LineModeInChat(() => {});
		chat.invite('other', 'bob');
		chat.post('other', '@alice', 'question');
		chat.rename('alice', 'aIice');
		const names = chat.members.namesOf(personOf('alice'));
		chat.screen.dispatch({type: 'renamed', nick: names.nick!, takenNick: 'alice'});
		expect(conversationOf(chat.log[0]!, chat.screen.state)).toBeNull();
		expect(chat.screen.conversationOf(chat.log[0]!)).toBe('@bob');
		chat.close();
	});

	test('keeps them while the roster is held back', () => {
		const {chat, conversations, ownNames, session} = startWith('bob');
		const publishProfile = (slot: number) =>
			chat.store.setProfile({...ownNames(), device: personOf('alice'), devices: [], isChatOpen: true, slot});
		publishProfile(100);
		for (const [index, nick] of ['aIice', 'a1ice'].entries()) {
			void session.rename(nick);
			chat.applyRequests('alice');
			chat.post('other', `@${nick}`, 'more');
			publishProfile(101 + index);
			expect(new Set(conversations())).toEqual(new Set(['@bob']));
			chat.publishRoster();
		}
	});

	test("moves the other person's open conversation along with its messages", () => {
		const {chat, conversations} = startWith('Emliy');
		chat.rename('other', 'Emily');
		expect(conversations()).toEqual(['@emily', '@emily']);
		expect(chat.store.renames.conversationOf('@emliy')).toBe('@emily');
	});

	test('does not lead any other look-alike to that person', () => {
		const {chat} = startWith('Emliy');
		chat.rename('other', 'Emily');
		expect(chat.store.renames.conversationOf('@Ernily')).toBe('@ernily');
	});

	test('does not give them the messages of an earlier owner of the name', () => {
		const {chat, conversations} = startWith('Emliy');
		chat.replace('other', 'successor');
		chat.rename('successor', 'Emily');
		chat.post('successor', '@alice', 'hello');
		expect(conversations()).toEqual(['@emliy', '@emliy', '@emily']);
		expect(chat.store.renames.conversationOf('@emliy')).toBe('@emliy');
	});

	test('does not lead the old spelling to them once somebody else has it', () => {
		const {chat} = startWith('νika');
		chat.rename('other', 'vika');
		chat.invite('third', 'Νika');
		expect(chat.members.memberNicks()).toEqual(['vika', 'Νika']);
		expect(chat.store.renames.conversationOf('@Νika')).toBe('@νika');
	});
});
