import {randomBytes} from 'node:crypto';
import {describe, expect, test} from '@jest/globals';
import {ReplicatedState} from '../../../source/chat/model/state/replicated-state.ts';
import {OperatorCommands} from '../../../source/chat/server/operator-commands.ts';
import {ManualClock} from '../../replication/manual-clock.ts';

const ids = [0, 1, 2];
/**
 * The state of a healthy leader with two peers. `peerSlots` has the delivered slot of each peer that it hears
 * from.
 */
const healthy = {
	id: 0,
	phase: 'leading',
	deliveredSlot: 0,
	appliedSlot: 0,
	peerSlots: [0, 0],
	voters: ids,
	active: ids,
	hasMajority: true,
};

function createCommands(changes: Partial<typeof healthy> = {}) {
	const {id, phase, deliveredSlot, appliedSlot, peerSlots, voters, active, hasMajority} = {
		...healthy,
		...changes,
	};
	const clock = new ManualClock();
	const foundings: unknown[] = [];
	const runs = new Map([[1, {run: 'first'}]]);
	const peers = ids.filter(peer => peer !== id);
	const replica = {
		core: {options: {id}, proposer: {phase}, learner: {deliveredSlot}, voters: {ids: voters}},
		machine: {
			appliedSlot,
			replicaSet: {peers: ids.map(id => ({id}))},
			state: new ReplicatedState({sessions: 1}),
		},
		voters: {
			active,
			livePeers: new Map(peerSlots.map((slot, index) => [peers[index], {deliveredSlot: slot}])),
		},
		peers: {senderOf: (peer: number) => runs.get(peer)},
		clusterClock: clock,
		found: (requests: unknown) => foundings.push(requests),
		read(done: () => void) {
			if (hasMajority) done();
			return () => {};
		},
	};
	const commands = new OperatorCommands(replica as never, {clock, randomBytes});
	return {clock, commands, foundings, runs};
}

const refusal = (reason: string) => ({ok: false, reason: expect.stringContaining(reason)});

describe('`found`', () => {
	test('starts a log if no replica has one', () => {
		const {commands, foundings} = createCommands();
		expect(commands.execute({kind: 'found'})).toEqual({ok: true});
		expect(foundings).toEqual([[expect.objectContaining({version: expect.any(Number)})]]);
	});

	test.each([
		[{peerSlots: [0, 1]}, 'already been founded'],
		[{deliveredSlot: 1}, 'already been founded'],
		[{appliedSlot: 1}, 'already been founded'],
		[{peerSlots: [0]}, 'cannot reach r2'],
		[{id: 1}, 'only r0 can found'],
	])('never starts a second log: %j', (changes, reason) => {
		const {commands, foundings} = createCommands(changes);
		expect(commands.execute({kind: 'found'})).toMatchObject(refusal(reason));
		expect(foundings).toEqual([]);
	});
});

describe('a restart', () => {
	test.each([
		[{phase: 'idle'}, 'no longer the leader'],
		[{active: [0, 1]}, 'r2 does not vote'],
		[{voters: [0, 1], active: [0, 1]}, 'both are needed'],
	])('is refused if it could cost the majority: %j', (changes, reason) => {
		expect(createCommands(changes).commands.execute({kind: 'reserveRestart', id: 1})).toEqual(
			refusal(reason),
		);
	});

	test('is reserved for one replica, until it has restarted or 30 seconds have passed', () => {
		const {clock, commands, runs} = createCommands();
		const reserve = (id: number) => commands.execute({kind: 'reserveRestart', id}).ok;
		expect([reserve(1), reserve(1), reserve(2)]).toEqual([true, true, false]);
		runs.set(1, {run: 'second'});
		expect([reserve(2), reserve(1)]).toEqual([true, false]);
		clock.advance(30_000);
		expect(reserve(1)).toBe(true);
	});
});

test.each([true, false])(
	'the members are listed only if a majority confirms them (%s)',
	async hasMajority => {
		const {clock, commands} = createCommands({hasMajority});
		const result = commands.listMembers();
		clock.advance(5000);
		expect(await result).toMatchObject({ok: hasMajority});
	},
);
