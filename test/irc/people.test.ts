import {expect, test} from '@jest/globals';
import {People} from '../../source/irc/people.ts';

const here = (nick: string, ...rooms: readonly string[]) => ({nick, rooms, away: null});

test('reports each remote join, part and quit once', () => {
	const people = new People();
	expect(people.update([here('Zoe', '#main', '#ops')], 0)).toEqual([
		{nick: 'Zoe', joined: ['#main', '#ops'], parted: [], hasLeft: false},
	]);
	expect(people.update([here('Zoe', '#main', '#ops')], 1000)).toEqual([]);
	expect(people.update([here('Zoe', '#main')], 2000)).toEqual([
		{nick: 'Zoe', joined: [], parted: ['#ops'], hasLeft: false},
	]);
	expect(people.get('zoe')).toEqual(here('Zoe', '#main'));
	expect(people.update([], 3000)).toEqual([{nick: 'Zoe', joined: [], parted: ['#main'], hasLeft: true}]);
});

test("ignores the cluster's list for local users until some time after they have left", () => {
	const people = new People();
	people.set(here('bob', '#main'));
	expect(people.update([], 0)).toEqual([]);
	expect(people.update([here('bob')], 0)).toEqual([]);
	expect(people.in('#main')).toEqual([here('bob', '#main')]);
	expect(people.own).toHaveLength(1);
	people.remove('Bob', 1000);
	expect(people.update([here('bob', '#main')], 2000)).toEqual([]);
	expect([people.in(), people.own]).toEqual([[], []]);
	// Bob is still listed after the grace period, so he must be connected elsewhere.
	expect(people.update([here('bob', '#main')], 20_000)).toMatchObject([{nick: 'bob', joined: ['#main']}]);
});

test('remembers departed users, with their real names', () => {
	const people = new People();
	const bob = (realName: string) => ({...here('bob', '#main'), realName});
	people.set(bob('Bob'));
	people.remove('bob', 0);
	people.set(bob('Robert'));
	people.remove('bob', 0);
	people.update([here('Zoe')], 0);
	people.update([], 1000);
	expect(people.earlier('BOB').map(({realName}) => realName)).toEqual(['Robert', 'Bob']);
	expect(people.earlier('zoe')).toHaveLength(1);
	expect(people.count()).toEqual({own: 0, maxOwn: 0, all: 0, maxAll: 1});
});
