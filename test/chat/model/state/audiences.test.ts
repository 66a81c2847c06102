import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import {filterOfConversation} from '../../../../source/chat/model/people/conversation-filter.ts';
import {Renames} from '../../../../source/chat/model/people/names.ts';
import {audienceOf, audiencesIn} from '../../../../source/chat/model/state/audiences.ts';
import {encodeChatMessage} from '../../../../source/chat/model/state/message-codec.ts';
import {createTest} from '../../../../source/chat/model/state/message-filter.ts';
import {conversationOf} from '../../../../source/screen/conversations.ts';
import {messageAt} from '../../client/fixtures.ts';

test('audiencesIn finds exactly the audiences of the messages, whatever their texts imitate', () => {
	const text = fc.string({
		unit: fc.constantFrom('"', '\\', 'ж', ']', '"author":"a","nick":"b","room":"#fake"'),
	});
	const target = fc.constantFrom(
		undefined,
		{isTopic: true},
		{room: '#żółw'},
		{room: '#ops', reference: {kind: 'reply', position: 1, nick: 'ann'}},
		{room: '@Zoë', readers: ['1', '2'], salt: 's'},
		{room: '@Zoë', readers: ['3', '2'], salt: 's'},
		{room: '@ann,Zoë', readers: ['3', '1', '2'], salt: 's'},
	);
	fc.assert(
		fc.property(fc.array(fc.record({text, nick: text, target})), all => {
			const messages = all.map((content, index) => messageAt(index + 1, content));
			const lines = Buffer.from(messages.map(encodeChatMessage).join(''));
			expect(audiencesIn(lines.toString('latin1'))).toEqual([...new Set(messages.map(audienceOf))]);
		}),
	);
});

test('audiencesIn leaves it to others to report a damaged line', () => {
	expect(() => audiencesIn('"author":"a","nick":"b","room":"#\\x"')).not.toThrow();
});

test("a conversation's filter covers its messages, however names have changed hands", () => {
	const names = ['ann', 'Bob', 'bob', 'Robert', 'İpek', 'cy'];
	const [name, person] = [fc.constantFrom(...names), fc.constantFrom('1', '2', '3', '4')];
	const people = fc.uniqueArray(
		fc.record({person, nick: name, formerNicks: fc.subarray(names, {maxLength: 2})}),
		{
			selector: each => each.person,
		},
	);
	const known = fc.dictionary(fc.constantFrom('bob', 'robert', 'cy'), person);
	const readers = fc.uniqueArray(fc.tuple(person, name), {minLength: 2, selector: ([id]) => id});
	fc.assert(
		fc.property(people, known, readers, (people, known, [author, ...others]) => {
			const renames = new Renames({people, slot: 1}).knownAs(each => known[each]);
			const message = messageAt(1, {
				author: author![0],
				nick: author![1],
				target: {room: `@${others.map(([, nick]) => nick)}`, readers: [author!, ...others].map(([id]) => id)},
			});
			const conversation = conversationOf(message, {ownNicks: ['ann'], renames});
			fc.pre(conversation !== null);
			expect(createTest(filterOfConversation(conversation, renames))(message)).toBe(true);
		}),
		{numRuns: 2000},
	);
});
