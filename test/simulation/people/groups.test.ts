import {describe, expect, test} from '@jest/globals';
import {Random} from '../../../source/simulation/random.ts';
import type {CoveragePoint} from '../checkers/coverage.ts';
import {heal} from '../faults/fault-injector.ts';
import {type RunReport, simulate} from '../run.ts';
import {PeopleSimulation} from './people-simulation.ts';
import type {Seat} from './terminal.ts';
import type {Intent} from './transcript.ts';

const to = (...nicks: string[]): Intent => ({kind: 'private', to: nicks.map(nick => ({nick}))});
const say = (seat: Seat, intent: Intent) => seat.terminal.say(seat, intent, 'psst');

/** Starts a chat in which everybody but `bot` opts in to groups. */
async function startWith(nicks: readonly string[], open: boolean) {
	const simulation = new PeopleSimulation(1, 3, {open}, new Random(1)).start();
	const {community} = simulation;
	for (const nick of nicks) await simulation.perform(community.join(nick, {withGroups: nick !== 'bot'}));
	const perform = async <Result>(activity: Promise<Result>) => {
		await simulation.perform(activity);
		return activity;
	};
	return {simulation, community, seats: community.seats, entries: community.transcript.entries, perform};
}

describe.each([
	['an open chat', true],
	['a closed chat', false],
])('a group in %s', (_name, open) => {
	test('keeps its eight people through a reply from each', async () => {
		const nicks = ['hal', 'ann', 'gil', 'bob', 'fay', 'cat', 'eve', 'dan'];
		const {simulation, seats, entries, perform} = await startWith([...nicks, 'ivy'], open);
		expect(await perform(say(seats[0]!, to(...nicks.slice(1))))).toMatchObject({status: 'ok'});
		for (const seat of seats.slice(0, 8).toReversed()) {
			const result = await perform(say(seat, {kind: 'reply', original: entries.at(-1)!}));
			expect(result).toMatchObject({status: 'ok'});
		}

		await simulation.advance(1000);
		const counts = seats.map(({terminal}) => terminal.client.store.getSnapshot().messages.length);
		expect(counts).toEqual([9, 9, 9, 9, 9, 9, 9, 9, 0]);
	});

	test('can be read, but not written to, by a member whose connection has not opted in', async () => {
		const {simulation, seats, entries, perform} = await startWith(['ann', 'bob', 'bot'], open);
		const [ann, , bot] = seats as [Seat, Seat, Seat];
		expect(await perform(say(ann, to('bob', 'bot')))).toMatchObject({status: 'ok'});
		const original = entries[0]!;
		const intents: Intent[] = [
			to('ann', 'bob'),
			{kind: 'reply', original},
			{kind: 'react', original, emoji: '+1'},
		];
		for (const intent of intents) expect(await perform(say(bot, intent))).toMatchObject({status: 'failed'});
		expect(await perform(say(ann, to('bot')))).toMatchObject({status: 'ok', position: 2});
		await simulation.advance(1000);
		expect(await perform(bot.terminal.read({after: 0, by: 1, limit: 10, text: 'psst'}))).toBe(true);
		expect(bot.terminal.client.store.getSnapshot().messages).toMatchObject([{position: 1}, {position: 2}]);
	});

	test('lets a reply, but no new message, reach the new owner of a known name', async () => {
		const {simulation, community, seats, entries, perform} = await startWith(['ann', 'bob', 'cat'], open);
		const {transcript} = community;
		const [ann, , cat] = seats as [Seat, Seat, Seat];
		const formerBob = transcript.ownerOf('bob')!;
		expect(await perform(say(ann, to('bob')))).toMatchObject({status: 'ok'});
		await perform(community.revoke(formerBob));
		const bob = community.seats.findLast(({device}) => device.person.nick === 'bob')!;
		expect(bob.device.person).not.toBe(formerBob);
		expect(await perform(say(bob, to('ann', 'cat')))).toMatchObject({status: 'ok'});
		await simulation.advance(1000);

		const group = [{nick: 'bob'}, {nick: 'cat'}];
		const reply = await perform(say(ann, {kind: 'reply', original: entries.at(-1)!, to: group}));
		expect(reply).toMatchObject({status: 'ok', position: 3});
		await simulation.advance(1000);
		const [, , logged] = ann.terminal.client.store.getSnapshot().messages;
		expect(logged!.target!.readers).toEqual([ann, bob, cat].map(({device}) => device.person.id));
		expect(await perform(say(ann, to('bob', 'cat')))).toMatchObject({
			denial: 'recipientChanged',
			name: 'bob',
		});
	});

	test.each(['bob', 'cat', 'dan'])(
		'gets nothing from a replica that has missed the reissue of %s',
		async nick => {
			const cutOff = 2;
			const {simulation, community, seats, entries, perform} = await startWith(
				['ann', 'bob', 'cat', 'dan'],
				open,
			);
			const ann = seats[0]!;
			for (const {host} of community.terminals) host.restrictTo([host === ann.terminal.host ? cutOff : 0]);
			ann.terminal.client.moveTo(cutOff);
			await simulation.advance(1000);
			simulation.links.isolate(cutOff);
			await perform(community.revoke(community.transcript.ownerOf(nick)!));
			const result = say(ann, to('bob', 'cat', 'dan'));
			await simulation.until(() => simulation.machines[cutOff]!.core!.requests.size > 0);
			heal(simulation, simulation.ids);
			expect(await perform(result)).toMatchObject({status: 'failed', denial: 'recipientChanged', name: nick});
			expect(entries).toEqual([]);
		},
	);
});

test('random runs often reach the main situations of a group', async () => {
	// Any change to the code shifts the counts, which are about three times as high. See simulation.test.ts for
	// the rest.
	const minimums: ReadonlyArray<readonly [situation: CoveragePoint, count: number]> = [
		['a group logged a message', 25],
		['a group logged a reference: reply', 8],
		['a group logged a reference: edit', 2],
		['a group logged a reference: delete', 2],
		['a group logged a reference: react', 2],
		['a group overlapped another', 25],
		['a group was addressed by a former nick', 6],
		['a group with a retired or reissued name was declined', 5],
		['a group message was withheld from somebody else', 80],
		['a group message reached a connection that had not opted in', 25],
		['a search found a group message', 4],
	];
	const reports: RunReport[] = [];
	for (let seed = 1; seed <= 12; seed++) reports.push(await simulate({seed, profile: 'people'}));
	expect(reports.flatMap(({failure}) => failure ?? [])).toEqual([]);
	const countOf = (situation: string) =>
		reports.reduce((sum, {coverage}) => sum + (coverage[situation] ?? 0), 0);
	expect(minimums.filter(([situation, count]) => countOf(situation) < count)).toEqual([]);
}, 600_000);

test('a majority that lags behind its lost leader does not tell a new member that they are revoked', async () => {
	expect((await simulate({seed: 799_440_791, profile: 'people'})).failure).toBeFalsy();
});
