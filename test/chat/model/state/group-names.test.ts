import {expect, test} from '@jest/globals';
import {validateTarget} from '../../../../source/chat/model/protocol/target-validation.ts';
import {groupKey, namesOf, privateRoom} from '../../../../source/chat/model/state/group-names.ts';
import {personOf} from '../../../support/person-of.ts';

test('a conversation has one name, in which folding makes no new comma', () => {
	expect(privateRoom(namesOf('@Bob,ann,BOB'))).toBe('@ann,bob');
	expect(namesOf(privateRoom(['Ann🄂bob', 'cyd']))).toEqual(['ann🄂bob', 'cyd']);
});

test('the key of a group depends on each reader, but not on their order', () => {
	const [ann = '', ...others] = ['ann', 'bob', 'cyd', 'dee'].map(personOf);
	const key = groupKey([ann, ...others]);
	expect(key).toMatch(/^[0-9a-f]{24}$/);
	expect(groupKey([...others, ann])).toBe(key);
	for (const index of others.keys()) expect(groupKey([ann, ...others.toSpliced(index, 1)])).not.toBe(key);
});

test.each([
	[{room: '@ann,'}, /a name is missing/],
	[{room: '@ann, bob'}, /without spaces/],
	[{room: '@ann,b!b'}, /^b!b: a nick is/],
	[{room: '@a,b,c,d,e,f,g,h,i'}, /8 people/],
	[{room: '@ann,bob', recipient: personOf('ann')}, /one for each name/],
	[{room: '@ann', recipient: ''}, /the id of a person/],
])('the target %j is invalid', (target, reason) => {
	expect(validateTarget(target, 'text')).toMatch(reason);
});
