import {expect, test} from '@jest/globals';
import type {MessageRequest} from '../../../source/chat/model/state/types.ts';
import {defaultSettings, toCoreOptions} from '../../../source/replication/settings.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {SimulatedClient} from '../simulated-client.ts';
import {Simulation} from '../simulation.ts';

/** A slot takes more than two heartbeats, so every request is retransmitted before it is decided. */
const delay = [150, 210] as const;
/** The time for several slots. */
const period = 4000;
const replyToFirst = {target: {reference: {kind: 'reply', position: 1}}} as const;

/** Starts five distant replicas, and opens a session on replica 1. */
async function start() {
	const faults = {...noFaults, messageDelay: delay, controlDelay: delay};
	const options = {...toCoreOptions(defaultSettings), checksClients: false};
	const simulation = new Simulation(1, 5, faults, options).start();
	new SimulatedClient(simulation, 'ann', [1]).openSession();
	await simulation.advance(2 * period);
	const {replica, state} = simulation.machines[1]!.currentRun!;
	const {client, session, nick} = state.state().sessions.at(-1)!;
	const first: MessageRequest = {type: 'message', client, session, sequence: 1, nick, text: 'first'};
	const second = {...first, sequence: 2, text: 'second'};
	const slotsAfter = async (...requests: readonly MessageRequest[]) => {
		const {appliedSlot} = state;
		replica.propose(requests);
		await simulation.advance(period);
		return state.appliedSlot - appliedSlot;
	};
	return {simulation, state, first, second, slotsAfter};
}

test.each<[name: string, flaw: Partial<MessageRequest>, down: readonly number[]]>([
	['skips a sequence number', {sequence: 9}, []],
	['is too long to be retransmitted to a dead peer', {sequence: 9, text: 'x'.repeat(800)}, [2]],
	['names a session in a future slot', {session: 1e9}, []],
	['lacks the original of its reference', replyToFirst, []],
])('a message that %s does not circulate between distant replicas', async (_, flaw, down) => {
	const {simulation, state, first, second, slotsAfter} = await start();
	for (const id of down) simulation.machines[id]!.crash({isNoticed: false});

	await slotsAfter(first);
	expect(await slotsAfter({...second, ...flaw})).toBeGreaterThan(0);
	expect([await slotsAfter(), state.position]).toEqual([0, 1]);
	expect([await slotsAfter(second), state.position]).toEqual([1, 2]);
});

test('the retry of a reply that lacked its original is relayed along a chain of replicas', async () => {
	const {simulation, state, first, second, slotsAfter} = await start();
	const reply: MessageRequest = {...second, ...replyToFirst};
	await slotsAfter(first);
	await slotsAfter(reply);
	simulation.links.connectOnly([1, 2], [2, 3], [3, 0], [0, 4]);

	await slotsAfter({...reply, original: {author: '', nick: first.nick, room: 'main', readers: null}});
	expect([state.isObsolete(reply), simulation.leader]).toEqual([true, 0]);
});
