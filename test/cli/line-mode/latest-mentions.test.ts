import {expect, test} from '@jest/globals';
import {readLatestMentions} from '../../../cli/line-mode/latest-mentions.ts';
import {roomOf} from '../../../source/chat/model/state/rooms.ts';
import {addressesRoom, isMentionOf} from '../../../source/chat/model/text/addressing.ts';
import {mentionsUser} from '../../../source/screen/attention.ts';
import {newConversation} from '../../../source/screen/state.ts';
import {Random} from '../../../source/simulation/random.ts';
import {screenInputOf, uiStateOf} from '../../screen/fixtures.ts';
import {IndexedChat, idOf} from '../../support/indexed-chat.ts';

const stateIn = (rooms: readonly string[], change = {}) =>
	uiStateOf({conversations: ['#main', ...rooms].map(name => newConversation(name)), ...change});

async function start(chat: IndexedChat, state, known?, options = {}) {
	await chat.flush();
	const read = chat.connect('alice', options);
	const {result, ...cost} = await chat.measure(() =>
		readLatestMentions({read, state, input: screenInputOf(), through: chat.position, known}),
	);
	return {...cost, known: result.known, texts: result.mentions.map(({text}) => text)};
}

/**
 * Looks at every message: explicit mentions count anywhere, and others among the last 200 of a joined room.
 */
function expectedIn(chat: IndexedChat, state) {
	const all = chat.currentFor('alice');
	const rooms = state.conversations.map(({name}) => name);
	const recent = new Set(rooms.flatMap(room => all.filter(each => roomOf(each) === room).slice(-200)));
	const isMention = each =>
		isMentionOf(each, ['alice']) ||
		(rooms.includes(roomOf(each)) && addressesRoom(each)) ||
		(recent.has(each) && mentionsUser(each, state));
	return all
		.filter(each => each.nick !== 'alice' && isMention(each))
		.slice(-20)
		.map(({text}) => text);
}

function chatter(chat: IndexedChat, random: Random, count: number, rooms: number, rate: number): void {
	for (let step = 0; step < count; step++) {
		const room = random.chance(0.5) ? '#main' : `#r${random.below(rooms)}`;
		const text = `${chat.position} ${'.'.repeat(200)}`;
		if (!random.chance(rate)) chat.say('bob', room, text);
		else if (random.chance(0.2)) chat.refer('bob', 'reply', chat.say('alice', room, 'a question'), text);
		else
			chat.say(
				'bob',
				room,
				`${random.pick(['@alice', 'Alice:', 'alice', '@all', '@alicia', '`@alice`'])} ${text}`,
			);
	}
}

test.each([
	[1, 0.003, false],
	[1, 0.05, false],
	[100, 0.002, false],
	[5, 0.004, true],
	[2, 0.008, true],
])(
	'a first start in %d rooms finds every mention in one pass (rate %d, old replica: %s)',
	async (count, rate, isOld) => {
		const chat = new IndexedChat(['alice', 'bob']);
		chatter(chat, new Random(count), 8000, count + 2, rate);
		const state = stateIn(Array.from({length: count}, (_, index) => `#r${index}`));
		const {texts, share, sent} = await start(chat, state, undefined, {isOld});
		expect(texts).toEqual(expectedIn(chat, state));
		expect(texts.length).toBeGreaterThan(3);
		if (isOld) expect(sent).toBeLessThan(2000);
		else expect(share).toBeLessThan(1.05);
		await chat.log.close();
	},
);

test('a returning device searches only what is new, and notices what has become of older messages', async () => {
	const random = new Random(1);
	const chat = new IndexedChat(['alice', 'bob']);
	const [plain, oldest] = [
		chat.say('bob', '#other', 'nothing yet'),
		chat.say('bob', '#other', '@alice oldest'),
	];
	chatter(chat, random, 6000, 2, 0);
	const later = Array.from({length: 19}, (_, index) => chat.say('bob', '#other', `@alice ${index}`));
	const state = stateIn(['#r0']);
	const first = await start(chat, state);
	expect(first.known.positions).toEqual([oldest, ...later]);

	chat.refer('bob', 'delete', oldest);
	chat.refer('bob', 'delete', later[0]!);
	chat.refer('bob', 'edit', later[1]!, 'for somebody else');
	const second = await start(chat, state, first.known);
	expect(second.texts).toEqual(expectedIn(chat, state));

	chat.refer('bob', 'edit', plain, '@alice now');
	chatter(chat, random, 100, 2, 0);
	chat.say('bob', '#r0', '@all new');
	const third = await start(chat, state, second.known);
	expect(third.texts).toEqual(expectedIn(chat, state));
	expect([third.texts[0], third.texts.at(-1)]).toEqual(['@alice now', '@all new']);
	// Each remembered mention costs one section.
	expect(third.share).toBeLessThan(0.6);
	expect(third.sent).toBeLessThan(150);
	await chat.log.close();
});

test('a returning device finds the mention in an edit although its replica sends no edits', async () => {
	const chat = new IndexedChat(['alice', 'bob']);
	const plain = chat.say('bob', '#other', 'nothing yet');
	const {known} = await start(chat, stateIn([]));
	chat.refer('bob', 'edit', plain, '@alice now');
	expect((await start(chat, stateIn([]), known, {isOld: true})).texts).toEqual(['@alice now']);
	await chat.log.close();
});

test('what a device remembers does not hide the mentions of a new nick, a new room or somebody no longer ignored', async () => {
	const chat = new IndexedChat(['alice', 'bob', 'eve']);
	chat.say('bob', '#main', '@ally');
	chat.say('bob', '#ops', '@all');
	chat.say('eve', '#main', '@alice');
	const ignored = new Map([[idOf('eve'), 'eve']]);
	const {known, texts} = await start(chat, stateIn([], {ignored}));
	expect(texts).toEqual([]);
	expect((await start(chat, stateIn([], {ignored, ownNicks: ['alice', 'ally']}), known)).texts).toEqual([
		'@ally',
	]);
	expect((await start(chat, stateIn(['#ops'], {ignored}), known)).texts).toEqual(['@all']);
	expect((await start(chat, stateIn([]), known)).texts).toEqual(['@alice']);
	await chat.log.close();
});
