/** @stall-free-clock */
import {describe, expect, test} from '@jest/globals';
import {serverDecoders} from '../../../source/chat/model/protocol/client-codec.ts';
import {decodeLogLines} from '../../../source/chat/model/state/log-lines.ts';
import {encodeMessageRow} from '../../../source/chat/model/state/message-codec.ts';
import {decodeRequest} from '../../../source/chat/model/state/request-codec.ts';
import {type FakeReplica, startFakeCluster, statusOf, until} from './fake-replica.ts';
import {createClient, messageAt} from './fixtures.ts';

/** Sends an event that the protocol's types do not allow. */
function send(replica: FakeReplica, name: string, payload: unknown): void {
	for (const socket of replica.sockets)
		(socket as {emit: (name: string, payload: unknown) => void}).emit(name, payload);
}

async function startClient() {
	const {cluster, r0} = await startFakeCluster(1);
	const descriptions: string[] = [];
	const client = createClient({
		cluster,
		onConnectionStatus: ({description}) => descriptions.push(description),
	});
	const session = client.session('alice');
	await session.submit('one');
	return {client, descriptions, r0, session};
}

describe('Client', () => {
	test('ignores events with unknown names', async () => {
		const {r0, session} = await startClient();
		for (const name of ['typing', 'constructor', '__proto__']) send(r0, name, {});
		expect(await session.submit('two')).toMatchObject({status: 'ok', retries: 0});
		expect(r0.hellos).toHaveLength(1);
	});

	test.each(['results', 'messages', 'rooms', 'welcome'])(
		'reconnects after a malformed %s event, and says why',
		async name => {
			const {descriptions, r0, session} = await startClient();
			send(r0, name, [null]);
			expect(await session.submit('two')).toMatchObject({status: 'ok', position: 2});
			expect(r0.hellos).toHaveLength(2);
			expect(descriptions).toContainEqual(expect.stringContaining(`sent a malformed ${name} event`));
		},
	);

	test.each([
		['declined', {status: 'failed', denial: 'unrecognized'}],
		['refused', {status: 'failed', denial: 'unrecognized'}],
		['postponed', {status: 'unknown'}],
	])('settles a message that is %s for an unknown reason, and sends the next', async (status, expected) => {
		const {r0, session} = await startClient();
		r0.onMessage(request => {
			delete r0.behavior.submit;
			if (status !== 'refused') r0.chat.setSequence(request.client, request.sequence);
			send(r0, 'results', [[0, request.session, request.sequence, status, 'roomLocked']]);
		});
		expect(await session.submit('two')).toMatchObject(expected);
		expect(await session.submit('three')).toMatchObject({status: 'ok', position: 2});
	});

	test('takes the refusal of a connection with an unknown code for a denial', async () => {
		const {client, r0} = await startClient();
		r0.behavior.sendsChallenge = false;
		send(r0, 'refused', 'personSuspended');
		await until('it is denied', () => client.store.getSnapshot().connection.isDenied === true);
	});
});

describe('serverDecoders', () => {
	const [first, second] = [messageAt(1), messageAt(2)];
	/** Decodes a page whose first message has these additional columns. */
	const decodeWith = (...columns: readonly unknown[]) =>
		serverDecoders.messages({
			after: 0,
			end: 2,
			isLive: true,
			messages: [[...encodeMessageRow(first), ...columns], encodeMessageRow(second)],
		})?.messages;

	test.each([{kind: 'pin'}, {kind: 'react', emoji: 'fire'}])(
		'skips the amendment %j, which replicas reject',
		kind => {
			const target = {reference: {...kind, position: 1}};
			expect(decodeWith(target)).toEqual([second]);
			const onReplica = (each: object) => [
				decodeLogLines(`${JSON.stringify({...first, ...each})}\n`),
				decodeRequest([first.client, 1, 1, 'bob', '', each]),
			];
			expect(onReplica({reference: {kind: 'delete', position: 1}})).not.toContain(undefined);
			expect(onReplica(target)).toEqual([undefined, undefined]);
		},
	);

	test('keeps a message without its unknown reactions and attributes', () => {
		const reactions = ['fire', 'tada'].map(emoji => ({position: 3, nick: 'bob', emoji}));
		expect(decodeWith(null, {reactions})).toEqual([{...first, reactions: [reactions[1]]}, second]);
		expect(decodeWith(null, {reactions: [reactions[0]]})).toEqual([first, second]);
		expect(decodeWith({isUrgent: true})).toEqual([first, second]);
	});

	test('does not take a malformed item for an unknown one', () => {
		for (const reference of ['pin', {}, {kind: 7}, {kind: 'edit', position: 'one'}])
			expect(decodeWith({reference})).toBeUndefined();
		for (const target of [null, [], 'pin']) expect(decodeWith(target)).toBeUndefined();
		expect(serverDecoders.events(['rebooted'])).toBeUndefined();
		expect(serverDecoders.results([[0, 1, 1, 'declined', 7]])).toBeUndefined();
	});

	test('skips reported events of an unknown type or cause', () => {
		const known = {type: 'diskFast', view: 0, replica: 0, at: 1};
		const events = [
			{...known, type: 'rebooted'},
			{...known, type: 'leaderSuspected', reason: {type: 'slow'}},
			known,
		];
		expect(serverDecoders.events(events)).toEqual([known]);
	});

	test('marks unknown denials, roles and kinds', () => {
		expect(serverDecoders.results([[0, 0, 0, 'denied', first.client, 'banned']])).toMatchObject([
			{denial: 'unrecognized'},
		]);
		const slotStates = {from: 1, states: 'EX', views: [0, 0]};
		expect(serverDecoders.status({...statusOf(0), role: 'witness', slotStates})).toMatchObject({
			role: 'unrecognized',
			slotStates,
		});
		const slot = {slot: 1, kinds: ['poll'], from: 1, through: 1, noOps: []};
		expect(
			serverDecoders.read({id: 0, after: 0, end: 0, messages: [], isLive: false, slot})?.page.slot?.kinds,
		).toEqual(['unrecognized']);
		const list = {members: [], invitations: [{name: null, kind: 'guest', expiresAt: 1}]};
		expect(serverDecoders.commandResult({ok: true, list})).toMatchObject({
			list: {invitations: [{kind: 'unrecognized'}]},
		});
	});

	test('accepts a nick from a newer Unicode version, and a refusal whose address is lost', () => {
		expect(serverDecoders.redacted([[1, '\u0378']])).toHaveLength(1);
		expect(
			serverDecoders.events([{type: 'connectionRefused', network: '', view: 0, replica: 0, at: 1}]),
		).toHaveLength(1);
	});
});
