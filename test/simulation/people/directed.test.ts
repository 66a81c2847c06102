import {describe, expect, test} from '@jest/globals';
import {Random} from '../../../source/simulation/random.ts';
import {textOfBytes} from '../../support/text-of-bytes.ts';
import {heal} from '../faults/fault-injector.ts';
import {PeopleSimulation} from './people-simulation.ts';
import type {Terminal} from './terminal.ts';

test('guests stop writing once every replica has closed the chat, and members go on', async () => {
	const simulation = new PeopleSimulation(1, 3, {open: true}, new Random(1)).start();
	await simulation.perform(simulation.community.gather());
	await expect(simulation.closeChat()).resolves.toBeUndefined();
	expect(simulation.coverage.has('a reader was refused in a session from before the chat was closed')).toBe(
		true,
	);
});

test('a message that a busy replica still holds is not reported as failed when another refuses it', async () => {
	const [busy, lagging] = [0, 2];
	const options = {open: false, writeBytesPerSecond: 1000, endpointLimits: {writeBurstSeconds: 1}};
	const simulation = new PeopleSimulation(1, 3, options, new Random(1)).start();
	const {community, links} = simulation;
	await simulation.perform(community.join('zoë'));
	const seat = community.seats[0]!;
	const {terminal} = seat;
	terminal.host.restrictTo([busy]);
	await simulation.perform(terminal.say(seat, {kind: 'public', room: '#main'}, 'hello'));
	links.isolate(lagging);
	await simulation.perform(community.join('王小明'));

	// The first message overdraws the write budget, so the second is answered with `busy` and stays queued.
	await simulation.perform(terminal.say(seat, {kind: 'public', room: '#main'}, textOfBytes(4000)));
	simulation.coverage.clear();
	const result = terminal.say(seat, {kind: 'private', to: [{nick: '王小明'}]}, '你好');
	community.start(result);
	await simulation.until(() => simulation.coverage.has('a person exhausted their write budget'));

	// The busy replica does not notice that the client has left, and the lagging one does not know the
	// recipient.
	terminal.host.cut([busy]);
	terminal.host.restrictTo([busy, lagging]);
	terminal.client.moveTo(lagging);
	await simulation.perform(result);
	await simulation.until(() => community.transcript.entries.length === 3);
	expect(await result).toMatchObject({status: 'unknown', denial: 'nameUnknown'});
});

test.each([
	['connections break', 0],
	['only a lagging replica answers', 30_000],
])('a private message outlasts a lookup of its recipient while %s', async (_, waitMs) => {
	const lagging = 2;
	const simulation = new PeopleSimulation(1, 3, {open: false}, new Random(1)).start();
	const {community, links} = simulation;
	for (const nick of ['zoë', 'bob']) await simulation.perform(community.join(nick));
	const seat = community.seats[0]!;
	const {terminal} = seat;
	const {client, host} = terminal;
	host.restrictTo([0]);
	links.isolate(lagging);
	await simulation.perform(terminal.say(seat, {kind: 'public', room: '#main'}, 'hello'));
	await simulation.until(() => client.store.receivedPosition === 1);

	let welcomes = 0;
	const {onReceived} = host;
	host.onReceived = (event, ...rest) => {
		onReceived?.(event, ...rest);
		if (event === 'welcome') welcomes++;
	};
	host.restrictTo([lagging]);
	const reconnect = async () => {
		const before = welcomes;
		host.breakConnections();
		await simulation.until(() => welcomes > before);
	};
	await reconnect();
	const result = terminal.say(seat, {kind: 'private', to: [{nick: 'bob'}]}, 'psst');
	community.start(result);
	for (let count = 0; count < 5; count++) await (waitMs > 0 ? simulation.advance(waitMs) : reconnect());
	heal(simulation, simulation.ids);
	await simulation.perform(result);
	expect(await result).toMatchObject({status: 'ok', position: 2});
});

test('no key of a revoked person reads their private messages in an open chat', async () => {
	const simulation = new PeopleSimulation(1, 3, {open: true}, new Random(1)).start();
	const {community} = simulation;
	await simulation.perform(Promise.all([community.join('zoë'), community.join('bob')]));
	const seatsOf = (nick: string) => community.seats.filter(({device}) => device.person.nick === nick);
	const [zoë, bob] = [seatsOf('zoë')[0]!, seatsOf('bob')[0]!];
	await simulation.perform(community.link(bob));
	await simulation.perform(zoë.terminal.say(zoë, {kind: 'private', to: [{nick: 'bob'}]}, 'psst'));
	await simulation.perform(community.revoke(bob.device.person));
	for (const seat of seatsOf('bob')) await simulation.perform(community.restart(seat));

	const terminals = seatsOf('bob').map(({terminal}) => terminal);
	const reads = Promise.all(terminals.map(each => each.read({after: 0, by: 1, limit: 10, text: 'psst'})));
	await simulation.perform(reads);
	expect(await reads).toEqual([true, true, true]);
});

describe('a change that a cut-off replica holds while the session table turns over', () => {
	const cutOff = 2;

	/** Lets `change` reach the cut-off replica first and then another. Heals the cut once `later` has run. */
	async function holdCopy(
		simulation: PeopleSimulation,
		{client, host}: Terminal,
		change: () => Promise<unknown>,
		later: () => Promise<unknown>,
	): Promise<void> {
		const {community, links, machines} = simulation;
		const queue = machines[cutOff]!.core!.requests;
		for (const terminal of community.terminals) terminal.host.restrictTo([0, 1]);
		host.restrictTo([cutOff]);
		client.moveTo(cutOff);
		await simulation.advance(1000);
		links.isolate(cutOff);
		community.start(change());
		await simulation.until(() => queue.size > 0);
		host.restrictTo([0, 1]);
		client.moveTo(0);
		await simulation.perform(undefined);
		await simulation.perform(later());
		await simulation.perform(community.join('王小明'));
		const {terminal} = community.seats.at(-1)!;
		for (let count = 0; count < 110; count++)
			await simulation.perform(terminal.client.session('王小明').rename('王小明'));
		expect(queue.size).toBe(1);
		heal(simulation, simulation.ids);
		await simulation.until(() => queue.size === 0);
		await simulation.advance(1000);
	}

	async function startWithBob() {
		const options = {open: false, sessions: 8, writeBytesPerSecond: 10_000_000};
		const simulation = new PeopleSimulation(1, 3, options, new Random(1)).start();
		await simulation.perform(simulation.community.join('bob'));
		const members = () => simulation.machines[0]!.currentRun!.state.members;
		return {simulation, community: simulation.community, bob: simulation.community.seats[0]!, members};
	}

	test('does not undo a later rename', async () => {
		const {simulation, bob, members} = await startWithBob();
		const rename = (nick: string) => () => bob.session.rename(nick);
		await holdCopy(simulation, bob.terminal, rename('rob'), rename('robert'));
		expect(members().namesOf(bob.device.person.id).nick).toBe('robert');
	});

	test("does not revoke the name's next owner", async () => {
		const {simulation, community, bob, members} = await startWithBob();
		const revoke = () => community.revoke(bob.device.person);
		await holdCopy(simulation, community.terminals[0]!, revoke, async () => {});
		expect(members().memberNicks()).toContain('bob');
	});
});
