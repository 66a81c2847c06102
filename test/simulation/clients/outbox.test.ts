import {describe, expect, jest, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import {
	mergeOutboxes,
	type OutboxEntry,
	type OutboxFile,
} from '../../../source/chat/client/session/outbox.ts';
import type {PendingMessage} from '../../../source/chat/client/store/pending-messages.ts';
import {invitationHashOf} from '../../../source/chat/model/protocol/identity.ts';
import type {ChatMessage, Destination} from '../../../source/chat/model/state/types.ts';
import {testSeed} from '../../support/seed.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {clusterSecret} from '../founding.ts';
import {Simulation} from '../simulation.ts';

/** Starts a chat in which amy and bob have written one message each. */
async function startChat(seed = 1, sessions = 100) {
	const simulation = new Simulation(seed, 3, noFaults, {checksClients: false, sessions}).start();
	const log: ChatMessage[] = [];
	simulation.onApplied = (_slot, _value, {messages}) => {
		for (const message of messages) log[message.position - 1] = message;
	};
	const host = simulation.clientNetwork.addHost('laptop');
	const amy = host.newIdentity();
	const files: Array<readonly OutboxEntry[]> = [[], []];

	async function until(isTrue: () => boolean): Promise<void> {
		for (let steps = 0; !isTrue(); steps++) {
			if (steps > 20_000) throw new Error(`never true: ${isTrue}`);
			await simulation.advance(1);
		}
	}

	/**
	 * Opens a window, which adopts both files. It is killed after `steps` writes and transmissions: from then
	 * on, it has no effect on the disk or the network.
	 */
	function open({
		steps = Number.POSITIVE_INFINITY,
		own = 0,
		nick = 'amy',
		identity = amy,
		credentials = {},
	} = {}) {
		const fileOf = (index: number): OutboxFile => ({
			entries: files[index]!,
			write(entries) {
				if (--steps >= 0) files[index] = entries;
			},
		});
		const client = new Client({
			cluster: simulation.cluster,
			credentials: {identity, secret: clusterSecret, ...credentials},
			subscribeFrom: {after: 0},
			outbox:
				identity === amy
					? {...fileOf(own), entries: mergeOutboxes(fileOf(own), [fileOf(1 - own)])}
					: undefined,
			environment: {
				...host.environment,
				dial(...parameters) {
					const channel = host.environment.dial(...parameters);
					return {
						send(name, value) {
							if (--steps >= 0) channel.send(name, value);
						},
						close: () => channel.close(),
					};
				},
			},
		});
		const session = client.userSession(nick);
		const pending = () => client.store.getSnapshot().pending.filter(({state}) => state !== 'decided');
		// A replica that the client has only postponed counts as reached, but does not release the held messages.
		const isSettled = () =>
			client.wasReached &&
			!client.outbox?.unofferedCount &&
			pending().every(({reason}) => reason && !reason.includes('checking'));
		return {
			client,
			session,
			pending,
			isAlive: () => steps >= 0,
			settled: () => until(isSettled).then(pending),
			killAfter(count: number) {
				steps = count;
			},
			kill() {
				steps = -1;
				client.close();
			},
			/** Acts like /resend without an id. */
			resend() {
				for (const {key, text, target, state, isUnknown} of pending()) {
					if (state !== 'failed' || isUnknown) continue;
					client.store.pending.forget(key);
					void session.submit(text, target);
				}
			},
		};
	}

	async function sayHello(
		nick: string,
		identity = host.newIdentity(),
		target?: Destination,
		credentials = {},
	) {
		const window = open({nick, identity, credentials});
		void window.session.submit('hello', target);
		await window.settled();
		window.client.close();
	}

	/** Closes a window while its second message is in flight. The message arrives if `isReceived`. */
	async function closeWhileSending(isReceived: boolean, target?: Destination) {
		const window = open();
		void window.session.submit('first');
		await window.settled();
		if (isReceived) host.stopReading();
		else host.cut(simulation.ids);
		void window.session.submit('second', target);
		await simulation.advance(50);
		host.breakConnections();
		window.client.close();
		host.heal();
	}

	await sayHello('amy', amy);
	await sayHello('bob', undefined, {room: '@amy'});
	return {simulation, log, files, open, sayHello, closeWhileSending};
}

const declinedReply = {reference: {kind: 'reply', position: 1_000_000}} as const;
const targets: ReadonlyArray<Destination | undefined> = [
	undefined,
	{room: '#ops'},
	{room: '@bob'},
	{reference: {kind: 'reply', position: 1}},
	{reference: {kind: 'edit', position: 1}},
	declinedReply,
];

/** Whether a text is either logged or offered, once. It may be both only if the offer admits the doubt. */
function isAccountedFor(
	text: string,
	log: readonly ChatMessage[],
	offered: readonly PendingMessage[],
): boolean {
	const logged = log.filter(each => each.text === text).length;
	const offers = offered.filter(each => each.text === text);
	return (
		logged + offers.length === 1 || (logged === 1 && offers.length === 1 && offers[0]!.isUnknown === true)
	);
}

describe('the outbox', () => {
	test.each([100, 1])(
		'neither loses nor doubles a message if windows are killed at any step (%i sessions)',
		async sessions => {
			for (let seed = testSeed; seed < testSeed + 5; seed++) {
				const {simulation, log, files, open} = await startChat(seed, sessions);
				const {random} = simulation;
				const accepted: string[] = [];
				for (let round = 0; round < 20; round++) {
					const window = open({steps: random.below(random.pick([4, 40, 40])), own: random.below(2)});
					for (let turn = 0; turn < 20 && window.isAlive(); turn++) {
						const parts = ['a', 'b'].slice(random.below(8)).map(part => `${round}.${turn}${part}`);
						const target = random.pick(targets);
						for (const text of parts) void window.session.submit(text, target);
						if (random.chance(0.2)) window.resend();
						await simulation.settle();
						if (window.isAlive()) accepted.push(...parts);
						if (random.chance(0.02)) simulation.crash(simulation.leader ?? 0);
						await simulation.advance(random.below(20));
						for (const machine of simulation.machines) if (!machine.currentRun) machine.start();
					}

					window.kill();
				}

				const last = open();
				const offered = await last.settled();
				// Give late requests time to arrive.
				await simulation.advance(500);
				const wrong = accepted.filter(text => !isAccountedFor(text, log, offered));
				expect({seed, wrong}).toEqual({seed, wrong: []});
				expect(accepted.length).toBeGreaterThan(0);
				for (const {key} of offered) last.client.store.pending.forget(key);
				await simulation.settle();
				expect(files).toEqual([[], []]);
			}
		},
	);

	test.each([0, 1])(
		'accounts for a message that is resent in a second session, if killed at any step (%i sent before)',
		async earlier => {
			for (let steps = 1, hasSurvived = false; !hasSurvived; steps++) {
				const {simulation, log, open, sayHello} = await startChat(1, 1);
				const window = open();
				await simulation.result(window.session.open());
				if (earlier > 0) await simulation.result(window.session.submit('earlier'));
				const evicted = window.session.id;
				await sayHello('cat');
				window.killAfter(steps);
				void window.session.submit('resent');
				await simulation.advance(100);
				hasSurvived = window.isAlive();
				window.kill();
				const offered = await open().settled();
				const isRight = isAccountedFor('resent', log, offered);
				expect({steps, offered, isRight}).toEqual({steps, offered, isRight: true});
				if (hasSurvived)
					expect(log.at(-1)).toMatchObject({text: 'resent', client: expect.not.stringMatching(evicted)});
			}
		},
	);

	test.each([
		['applied', true, undefined, []],
		['lost', false, undefined, [{isUnknown: false, reason: 'not sent before the window closed'}]],
		['declined', true, declinedReply, [{isUnknown: true, reason: 'may have been sent'}]],
	])('settles a message in flight that was %s', async (_, isReceived, target, expected) => {
		const {open, closeWhileSending} = await startChat();
		await closeWhileSending(isReceived, target);
		expect(await open().settled()).toMatchObject(expected);
	});

	test('does not call a private message unsent because its device is removed during the search', async () => {
		const {simulation, log, open, closeWhileSending} = await startChat();
		await closeWhileSending(true, {room: '@bob'});
		const operator = open({identity: simulation.clientNetwork.addHost('desk').newIdentity()});
		const window = open();
		const {read} = window.client.store;
		jest.spyOn(window.client.store, 'read').mockImplementationOnce(async request => {
			const invitation = invitationHashOf('a'.repeat(32));
			await operator.client.administer(
				{type: 'invite', invitation, access: 'recovery', validForMs: 60_000},
				'amy',
			);
			return read(request);
		});
		expect(await window.settled()).toMatchObject([{text: 'second', isUnknown: true}]);
		expect(log.at(-1)!.text).toBe('second');
	});

	test('does not trust the sequence number of an evicted session', async () => {
		const {open, closeWhileSending, sayHello} = await startChat(1, 1);
		await closeWhileSending(false);
		await sayHello('cat');
		expect(await open().settled()).toMatchObject([{isUnknown: true, reason: 'may have been sent'}]);
	});

	test.each([undefined, {kind: 'edit', position: 1} as const])(
		'trusts neither the sequence number nor the reference %j after a restore',
		async reference => {
			const {files, open, closeWhileSending} = await startChat();
			await closeWhileSending(false, {room: '#ops', ...(reference && {reference})});
			files[0] = files[0]!.map(entry => ({...entry, cluster: 'another'}));
			const window = open();
			expect(window.client.outbox?.unofferedCount).toBe(reference ? 1 : 0);
			const [offer] = await window.settled();
			expect(offer).toMatchObject({isUnknown: true, reason: expect.stringContaining('may have been sent')});
			expect(offer!.target).toEqual({room: '#ops'});
		},
	);

	test('keeps a private message from the next owner of its name, however often it is resent', async () => {
		const {simulation, log, open, closeWhileSending, sayHello} = await startChat();
		await closeWhileSending(false, {room: '@bob'});
		const window = open();
		expect(await window.settled()).toMatchObject([{target: {recipient: log[1]!.author}}]);
		void window.client.administer({type: 'revoke'}, 'bob');
		await simulation.advance(100);
		const invitation = 'a'.repeat(32);
		void window.client.administer(
			{
				type: 'invite',
				invitation: invitationHashOf(invitation),
				access: 'write',
				validForMs: 60_000,
				reissues: true,
			},
			'bob',
		);
		await simulation.advance(100);
		await sayHello('bob', undefined, undefined, {invitation});
		for (let attempt = 0; attempt < 2; attempt++) {
			window.resend();
			expect(await window.settled()).toMatchObject([
				{text: 'second', reason: expect.stringContaining('"!new"')},
			]);
		}
	});

	test('offers any number of messages, without a connection', async () => {
		const {open} = await startChat();
		const window = open();
		for (let count = 0; count < 300; count++) void window.session.submit('queued');
		window.client.close();
		expect(open().pending()).toHaveLength(300);
	});
});
