import {describe, expect, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import {invitationHashOf, newWord} from '../../../source/chat/model/protocol/identity.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {clusterSecret} from '../founding.ts';
import {Simulation} from '../simulation.ts';
import {msPerUnit} from '../time-units.ts';

const room = '#team';

/**
 * Starts a closed chat, and counts what its replicas read of their logs. All durations are simulated
 * milliseconds.
 */
async function startRoom(options = {}) {
	const faults = {
		...noFaults,
		messageDelay: [1, 1],
		controlDelay: [1, 1],
		writeDelay: [1, 1],
		bandwidth: 1_000_000,
	};
	const simulation = new Simulation(1, 3, faults, {
		checksClients: false,
		open: false,
		writeBytesPerSecond: 0,
		sessions: 1000,
		batchRequests: 1000,
		batchBytes: 500_000,
		queueRequests: 1000,
		...options,
	});
	const disks = {readBytes: 0};
	for (const {disk, paths} of simulation.machines) {
		const {openLog} = disk;
		disk.openLog = async path => {
			const file = await openLog(path);
			const read = async (...range) => {
				const result = await file.read(...range);
				disks.readBytes += result.bytesRead;
				return result;
			};
			return path === paths.chatLog ? {...file, read} : file;
		};
	}

	// The scrubber would read the log too.
	simulation.cluster = {...simulation.cluster, scrubMs: 0};
	const {clientNetwork, cluster} = simulation.start();
	const wait = ms => simulation.advance(ms / msPerUnit);
	await wait(1000);

	function connect(nick, credentials, subscribeFrom) {
		const host = clientNetwork.addHost(nick);
		host.delay = [1, 1];
		const seen = {messages: [], requests: 0, pages: 0};
		host.onSent = event => event === 'subscribe' && seen.requests++;
		host.onReceived = event => event === 'messages' && seen.pages++;
		const client = new Client({
			cluster,
			subscribeFrom,
			credentials: {identity: host.newIdentity(), ...credentials},
			environment: host.environment,
			onMessages: page => seen.messages.push(...page),
		});
		return {nick, host, client, seen, session: client.session(nick)};
	}

	const operator = connect('root', {secret: clusterSecret}, null);
	async function invite(nick, access = 'write') {
		const invitation = newWord(operator.host.environment.randomBytes(32));
		const terms = {invitation: invitationHashOf(invitation), access, validForMs: 1e8, inviter: 'root'};
		expect(await operator.client.administer({type: 'invite', ...terms}, nick)).toBeUndefined();
		const person = connect(nick, {invitation}, {after: 0});
		if (access === 'write') expect(await person.session.open()).toBeUndefined();
		else await person.client.untilProfile();
		return person;
	}

	/** Lets these people write as fast as they can for `ms`, and resolves with the number of their messages. */
	async function write(writers, ms) {
		const end = simulation.timeMs + ms;
		const keepWriting = async ({session}) => {
			let count = 0;
			for (; simulation.timeMs < end; count++)
				expect((await session.submit('x'.repeat(100), {room})).status).toBe('ok');
			return count;
		};
		const counts = await simulation.result(Promise.all(writers.map(keepWriting)));
		return counts.reduce((sum, count) => sum + count);
	}

	const gather = count =>
		simulation.result(Promise.all(Array.from({length: count}, (_, index) => invite(`member${index}`))));
	const log = () => simulation.machines[simulation.leader].currentRun.replica.machine.state.end;
	const lagOf = ({client}) => log().position - client.store.receivedPosition;
	return {simulation, disks, operator, invite, gather, write, wait, log, lagOf};
}

describe('a busy room', () => {
	test('makes the replicas read a small multiple of what is written, however many readers page', async () => {
		// With so small a burst, readers are cut off again and again, and have to page.
		const chat = await startRoom({endpointLimits: {minBurstBytes: 1024}});
		const {simulation, disks, operator, gather, write, wait, log, lagOf} = chat;
		const members = await gather(24);
		const [ann, bob, cyd, late] = members;
		const say = async result => (await simulation.result(result)).position;
		const writing = write(members.slice(4), 3000);
		const [deleted, redacted, edited] = [
			await say(ann.session.submit('a password', {room})),
			await say(ann.session.submit('an insult', {room})),
			await say(ann.session.submit('a typo', {room})),
		].map(Number);
		late.host.stopReading();
		await say(ann.session.delete(deleted));
		await say(ann.session.edit(edited, 'corrected'));
		await say(bob.session.react(edited, '+1'));
		await say(ann.session.submit('between us', {room: `@${bob.nick}`}));
		await simulation.result(operator.client.administer({type: 'redact', position: redacted}, 'root'));
		simulation.crash(0);
		await writing;
		late.host.heal();
		// A new reader gets all of this from the sections that the others have left in memory.
		const newcomer = await simulation.result(chat.invite('newcomer', 'read'));
		await wait(5000);

		expect(log().position).toBeGreaterThan(500);
		expect([...members, newcomer].map(lagOf).filter(lag => lag > 0)).toEqual([]);
		expect(members.reduce((sum, {seen}) => sum + seen.requests, 0)).toBeGreaterThan(4 * members.length);
		// Each of three replicas reads its log once for all readers, and a section again for each erasure.
		expect(disks.readBytes).toBeLessThan(5 * log().bytes);
		const publicOf = ({client}) => client.store.getSnapshot().messages.filter(({target}) => !target.readers);
		for (const person of [bob, late, newcomer]) expect(publicOf(person)).toEqual(publicOf(cyd));
		const textsOf = ({seen}) => seen.messages.map(({text}) => text).filter(text => !text.startsWith('x'));
		expect(textsOf(newcomer)).toEqual(['', '', 'corrected']);
		expect(members.filter(each => textsOf(each).includes('between us'))).toEqual([ann, bob]);
	});

	test('keeps readers on fast links live, and sends them fewer packets than there are slots', async () => {
		const {gather, write, wait, log, lagOf} = await startRoom({endpointLimits: {packetsPerMs: 0.2}});
		const members = await gather(16);
		await write(members, 2000);
		const before = {slot: log().slot, ...members[0].seen};
		const count = await write(members, 4000);
		const {pages, requests} = members[0].seen;
		// A reader that could only ever be sent the minimum burst would ask about every 50 messages.
		expect(count).toBeGreaterThan(1000);
		expect(requests - before.requests).toBeLessThanOrEqual(6);
		expect(pages - before.pages).toBeLessThan((log().slot - before.slot) / 2);
		await wait(200);
		expect(members.map(lagOf).filter(lag => lag > 0)).toEqual([]);
	});

	test('lets a distant reader catch up although more than a page is written in each round trip', async () => {
		const {simulation, invite, gather, write, lagOf} = await startRoom({endpointLimits: {pageMessages: 420}});
		const members = await gather(4);
		const writers = members.flatMap(({client, nick}) =>
			Array.from({length: 8}, () => ({session: client.session(nick)})),
		);
		const reader = await simulation.result(invite('reader', 'read'));
		reader.host.delay = [50, 50];
		let lag = 0;
		simulation.eventQueue.schedule(9000 / msPerUnit, () => (lag = lagOf(reader)));
		const perMs = (await write(writers, 9000)) / 9000;
		expect(500 * perMs).toBeGreaterThan(420);
		// The reader lacks only what is on its way, which takes 250 ms.
		expect(lag).toBeLessThan(400 * perMs);
	});

	test('sends a lone message to everybody as soon as its result', async () => {
		const {simulation, gather, wait, lagOf} = await startRoom({endpointLimits: {packetsPerMs: 0.01}});
		const members = await gather(16);
		for (const text of ['one', 'two']) {
			await wait(1000);
			await simulation.result(members[0].session.submit(text, {room}));
			expect(members.map(lagOf).filter(lag => lag > 0)).toEqual([]);
		}
	});

	test('does not broadcast a text that was erased while its group rested', async () => {
		const {simulation, gather, wait} = await startRoom({
			endpointLimits: {packetsPerMs: 0.001, maxRestMs: 900},
		});
		const [{session}, reader] = await gather(2);
		await simulation.result(session.submit('hello', {room}));
		const {position} = await simulation.result(session.submit('a password', {room}));
		await simulation.result(session.delete(position));
		await wait(1000);
		expect(reader.seen.messages).toMatchObject([{text: 'hello'}, {text: '', isDeleted: true}]);
	});

	test.each([
		['member', 'has stopped', 'write', host => host.stopReading()],
		['read-only link', 'has stopped', 'read', host => host.stopReading()],
		['member', 'is slow', 'write', host => (host.downlink.kilobitsPerSecond = 64)],
		['read-only link', 'is slow', 'read', host => (host.downlink.kilobitsPerSecond = 64)],
	])('lets a %s that %s fall behind alone', async (_who, _how, access, hinder) => {
		const {simulation, invite, gather, write, wait, lagOf} = await startRoom();
		const members = await gather(8);
		const laggard = await simulation.result(invite('laggard', access));
		const usual = await write(members, 2000);
		hinder(laggard.host);
		expect(await write(members, 2000)).toBeGreaterThan(0.95 * usual);
		await wait(100);
		expect(members.map(lagOf).filter(lag => lag > 0)).toEqual([]);
		expect(lagOf(laggard)).toBeGreaterThan(usual / 2);
		laggard.host.heal();
		await wait(5000);
		expect(lagOf(laggard)).toBe(0);
	});
});
