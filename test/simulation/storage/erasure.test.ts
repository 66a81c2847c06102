import {describe, expect, jest, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {SimulatedDisk} from '../../../source/simulation/simulated-disk.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {clusterSecret} from '../founding.ts';
import {SimulatedClient} from '../simulated-client.ts';
import {Simulation} from '../simulation.ts';
import {msPerUnit} from '../time-units.ts';

const second = 1000 / msPerUnit;
const password = 'hunter2';

/** Returns the replicas that have the password in any file. */
const replicasWithPassword = ({machines}: Simulation) =>
	machines.flatMap(({id, disk}) =>
		[...disk.contents().values()].some(file => file.includes(password)) ? id : [],
	);

async function until(simulation: Simulation, condition: () => boolean): Promise<void> {
	const end = simulation.eventQueue.now + 30 * second;
	while (!condition()) {
		if (simulation.eventQueue.now > end) throw new Error(`timed out: ${condition}`);
		await simulation.advance(1);
	}
}

async function startChat(clientCount: number) {
	const simulation = new Simulation(1, 3, noFaults).start();
	const clients = Array.from(
		{length: clientCount},
		(_, index) => new SimulatedClient(simulation, `c${index}`, [0]),
	);
	await simulation.advance(second);
	for (const client of clients) client.openSession();
	await simulation.advance(second);
	return {simulation, clients, author: clients.at(-1)!};
}

async function deleteLastMessage(simulation: Simulation, author: SimulatedClient): Promise<void> {
	const {answeredCount} = author;
	author.deleteLastMessage();
	await until(simulation, () => author.answeredCount > answeredCount);
}

/**
 * Cuts off replica 0, which then votes for one message in each of seven slots, with the password in the last.
 * The other replicas decide the same messages in fewer slots, so that the log ends before that vote.
 */
async function voteBeyondLog() {
	const {simulation, clients, author} = await startChat(7);
	simulation.links.isolate(0);
	for (const client of clients) {
		client.submit(client === author ? password : undefined, {room: '#ops'});
		await simulation.advance(10);
	}

	// Only the author retries at the other replicas. The other messages are lost with the leader's queue.
	author.restrictTo([1]);
	const staleSlot = simulation.machines[0]!.core!.acceptor.highestAcceptedSlot;
	await until(simulation, () => !author.isWaiting);
	await deleteLastMessage(simulation, author);
	expect(simulation.machines[1]!.currentRun!.state.appliedSlot).toBeLessThan(staleSlot - 2);
	return {simulation, clients, staleSlot};
}

async function restart(simulation: Simulation, id: ReplicaId): Promise<void> {
	simulation.crash(id);
	await simulation.advance(1);
	simulation.machines[id]!.start();
}

describe('a deleted text', () => {
	test('leaves the journal of a former leader that has voted beyond the end of the log', async () => {
		const {simulation} = await voteBeyondLog();
		await simulation.advance(10 * second);
		expect(replicasWithPassword(simulation)).toEqual([0]);
		simulation.links.rejoin(0);
		await simulation.advance(10 * second);
		expect(replicasWithPassword(simulation)).toEqual([]);
	});

	test('leaves all journals again if an election decides such a vote after the deletion', async () => {
		const {simulation, staleSlot} = await voteBeyondLog();
		await simulation.advance(10 * second);
		const leader = simulation.leader!;
		simulation.crash(leader);
		simulation.links.rejoin(0);
		const follower = simulation.machines[3 - leader]!;
		await until(simulation, () => follower.currentRun!.state.appliedSlot >= staleSlot);
		expect(JSON.stringify(simulation.checker.decided.get(staleSlot))).toContain(password);
		await restart(simulation, leader);
		await simulation.advance(10 * second);
		expect(replicasWithPassword(simulation)).toEqual([]);
	});
});

test.each([5, 0])('the texts of one slot can be erased one after the other, %d s apart', async pause => {
	const {simulation, clients} = await startChat(12);
	for (const [index, client] of clients.entries()) client.submit(`${password} ${index}`, {room: '#ops'});
	await until(simulation, () => clients.every(client => !client.isWaiting));
	const slots = [...simulation.checker.decided.values()].filter(value => value.includes(password));
	expect(slots.length).toBeLessThan(clients.length);
	for (const client of clients) {
		await deleteLastMessage(simulation, client);
		await simulation.advance(pause * second);
	}

	await simulation.advance(10 * second);
	expect(replicasWithPassword(simulation)).toEqual([]);
	await restart(simulation, 0);
	await simulation.advance(10 * second);
	expect(simulation.machines[0]!.currentRun!.log).toBe(simulation.machines[1]!.currentRun!.log);
	expect(replicasWithPassword(simulation)).toEqual([]);
});

test('a replica that fetches the log may lack a topic before it has reached its redaction', async () => {
	const {simulation, clients, author} = await startChat(2);
	const {ids, links, machines} = simulation;
	const stateOf = (id: ReplicaId) => machines[id]!.currentRun!.state;
	links.isolate(2);
	author.submit(password, {room: '#ops', isTopic: true});
	await until(simulation, () => !author.isWaiting);
	for (let count = 0; count < 100; count++) {
		clients[0]!.submit(`${count} ${'x'.repeat(2000)}`, {room: '#dev'});
		await until(simulation, () => !clients[0]!.isWaiting);
	}

	const credentials = {identity: author.host.newIdentity(), secret: clusterSecret};
	const operator = new Client({
		cluster: simulation.cluster,
		credentials,
		environment: author.host.environment,
	});
	simulation.checker.onErased(1);
	expect(await simulation.result(operator.administer({type: 'redact', position: 1}, 'root'))).toBeUndefined();
	await simulation.advance(10 * second);
	links.narrow(ids, [2], 100);
	links.rejoin(2);
	// The checker compares the state after each part of the log.
	await until(simulation, () => stateOf(2).position > 0);
	expect(stateOf(2).rooms.state()).toContainEqual(expect.objectContaining({name: '#ops', topic: ''}));
	expect(stateOf(2).redacted.size).toBe(0);
	await until(simulation, () => stateOf(2).hash === stateOf(0).hash);
});

test('a replica starts without its state cache after a torn record of deletions and one more deletion', async () => {
	const {simulation, author} = await startChat(1);
	const machine = simulation.machines[2]!;
	machine.crash();
	const torn = new Map(machine.disk.contents()).set(machine.paths.redactions, Buffer.from('{"slo'));
	machine.disk = new SimulatedDisk(simulation.random, torn);
	machine.start();
	author.submit(password, {room: '#ops'});
	await until(simulation, () => !author.isWaiting);
	await deleteLastMessage(simulation, author);
	await simulation.advance(10 * second);
	simulation.faults = {...noFaults, cacheLoss: 1};
	await restart(simulation, 2);
	await expect(until(simulation, () => machine.core !== undefined)).resolves.toBeUndefined();
	expect(machine.currentRun!.state.hash).toBe(simulation.machines[0]!.currentRun!.state.hash);
});

test('a vote beyond the end of an idle log does not block a linearizable read', async () => {
	const {simulation} = await voteBeyondLog();
	simulation.links.rejoin(0);
	const done = jest.fn();
	simulation.machines[0]!.currentRun!.handle(replica => replica.read(done));
	await simulation.advance(10 * second);
	expect(done).toHaveBeenCalled();
});

test('a flood of deletions shares checkpoints, which only append to the redaction records', async () => {
	const {simulation, author} = await startChat(1);
	const {currentRun, disk, paths} = simulation.machines[0]!;
	const checkpoint = jest.spyOn(currentRun!.replica.machine, 'checkpoint');
	const start = simulation.eventQueue.now;
	const deletions = 60;
	const versions = new Set<string>();
	for (let count = 0; count < deletions; count++) {
		author.submit(`${password} ${count}`, {room: '#ops'});
		await until(simulation, () => !author.isWaiting);
		await deleteLastMessage(simulation, author);
		versions.add(disk.contents().get(paths.redactions)?.toString() ?? '');
	}

	const seconds = (simulation.eventQueue.now - start) / second;
	expect(checkpoint.mock.calls.length).toBeLessThanOrEqual(1 + seconds / 3);
	await simulation.advance(10 * second);
	expect(replicasWithPassword(simulation)).toEqual([]);
	const records = disk.contentOf(paths.redactions).toString();
	expect(versions.size).toBeGreaterThan(2);
	for (const version of versions) expect(records.slice(0, version.length)).toBe(version);
	expect(records.match(/"slot":/g)).toHaveLength(deletions);

	checkpoint.mockClear();
	await simulation.advance(10 * second);
	expect(checkpoint).not.toHaveBeenCalled();
});
