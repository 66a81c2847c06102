import {describe, expect, test} from '@jest/globals';
import {ClientStore} from '../../../../source/chat/client/store/client-store.ts';
import {nameKeyOf} from '../../../../source/chat/model/protocol/names.ts';
import {newNonce} from '../../../../source/chat/model/protocol/nonce.ts';
import {decodeLogLines} from '../../../../source/chat/model/state/log-lines.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import {decodeState, encodeState} from '../../../../source/chat/model/state/state-codec.ts';
import type {ClientRequest, Destination, Request} from '../../../../source/chat/model/state/types.ts';
import {completeRequest} from '../../../../source/chat/server/endpoint/request-completion.ts';
import {personOf} from '../../../support/person-of.ts';
import {ManualChat} from '../manual-chat.ts';

function startChat(others = ['bob', 'cyd', 'dee']) {
	const chat = new ManualChat();
	for (const nick of others) chat.open(nick, nick);
	const session = chat.startClient(new ClientStore());
	chat.open('alice', 'alice');
	const send = (text: string, target: Destination) => {
		const result = session.submit(text, target);
		chat.applyRequests('alice');
		chat.publishMessages();
		return result;
	};
	return {chat, send, last: () => chat.log.at(-1)?.target};
}

const ids = (...people: string[]) => people.map(personOf);
const reply = {kind: 'reply', position: 1} as const;

describe('a message to several people', () => {
	test('is logged without the names of its author and of repeated people', async () => {
		const {chat, send, last} = startChat();
		chat.rename('bob', 'robert');
		await send('one', {room: '@alice,cyd,bob,robert'});
		expect(last()).toMatchObject({room: '@cyd,bob', readers: ids('alice', 'cyd', 'bob')});
		await send('two', {room: '@bob,robert'});
		expect(last()).toMatchObject({room: '@bob', readers: ids('alice', 'bob')});
		await send('three', {room: '@alice,Alice'});
		expect(last()).toMatchObject({room: '@alice', readers: ids('alice')});
	});

	test('has eight readers at most', async () => {
		const others = [...'bcdefghj'];
		const {send, last} = startChat(others);
		expect(await send('nine', {room: `@${others}`})).toMatchObject({denial: 'groupTooLarge'});
		await send('eight', {room: `@${others.slice(1)},alice`});
		expect(last()?.readers).toEqual(ids('alice', ...others.slice(1)));
	});

	test('reaches a person whose name key has a comma', async () => {
		const {chat, send, last} = startChat();
		const [nick, device] = ['bobꓹcyd', personOf('old')];
		chat.members.open(
			{device, standing: 'open', claimsName: true, invitation: null, nameKey: nameKeyOf(nick)},
			nick,
			0,
		);
		await send('hello', {room: `@${nick},dee`});
		expect(last()?.readers).toEqual(ids('alice', 'old', 'dee'));
	});

	test.each(['@zed,bob,cyd', '@bob,zed,cyd', '@bob,cyd,zed'])('goes to nobody in %s', async room => {
		const {chat, send} = startChat();
		const failure = {denial: 'nameUnknown', name: 'zed', reason: expect.stringContaining('zed')};
		expect(await send('secret', {room})).toMatchObject(failure);
		expect(chat.log).toEqual([]);
	});

	test.each(['bob', 'cyd', 'dee'])(
		'goes to nobody once the name %s has changed hands, until !new in a pair',
		async name => {
			const {chat, send, last} = startChat();
			const room = '@bob,cyd,dee';
			// Alice knows two of the names only as the other readers of this message.
			chat.post('bob', '@alice,cyd,dee', 'hello');
			chat.publishMessages();
			chat.replace(name, 'newcomer');
			for (const text of ['secret', '!new', 'secret'])
				expect(await send(text, {room})).toMatchObject({denial: 'recipientChanged', name});
			for (const target of [{}, {room}])
				expect(await send('secret', {...target, reference: reply})).toMatchObject({
					denial: 'nameUnknown',
					name,
				});
			expect(await send('', {reference: {kind: 'react', position: 1, emoji: '+1'}})).toMatchObject({
				status: 'ok',
			});
			await send('!new', {room: `@${name}`});
			expect(await send('welcome', {room})).toMatchObject({status: 'ok'});
			expect(last()?.readers).toContain(personOf('newcomer'));
		},
	);

	test('is answered by a reply that names exactly its people, or nobody', async () => {
		const {chat, send, last} = startChat();
		chat.post('bob', '@alice,cyd', 'hello');
		for (const room of ['@bob', '@cyd', '@bob,dee', '@bob,cyd,dee'])
			expect(await send('secret', {room, reference: reply})).toMatchObject({denial: 'otherConversation'});
		for (const target of [{}, {room: '@cyd,bob'}, {room: '@bob,alice,cyd'}]) {
			expect(await send('answer', {...target, reference: reply})).toMatchObject({status: 'ok'});
			expect(last()).toMatchObject({room: '@bob,cyd', readers: ids('alice', 'bob', 'cyd')});
		}
	});

	test('is saved for the next run with each of its people', async () => {
		const {chat, send} = startChat();
		await send('hello', {room: '@bob,cyd'});
		const {correspondents} = chat.store;
		correspondents.user = personOf('alice');
		expect(correspondents.save(['#main', '@bob,cyd', '@bob'])?.people).toEqual([
			{room: '@bob', person: personOf('bob')},
			{room: '@cyd', person: personOf('cyd')},
		]);
	});
});

describe('a replica', () => {
	function startState(version: number) {
		const state = new ReplicatedState({sessions: 10});
		let log = '';
		const apply = (request: Request) => {
			const applied = state.apply(state.appliedSlot + 1, {at: 0, requests: [request]});
			log += applied.logText;
			return applied.results[0];
		};
		const complete = (request: ClientRequest, optIn: {withGroups?: true} = {withGroups: true}) =>
			completeRequest(
				request,
				{device: personOf(request.nick), invitation: null, isTrusted: false, ...optIn},
				state,
				true,
				newNonce,
			);
		apply({type: 'raiseLogVersion', version});
		for (const nick of ['bob', 'cyd', 'alice'])
			apply(
				complete({
					type: 'openSession',
					client: personOf(nick),
					nonce: newNonce(),
					nick,
					claimsName: true,
				}) as Request,
			);
		const message = {
			type: 'message',
			client: personOf('alice'),
			session: state.appliedSlot,
			sequence: 1,
			nick: 'alice',
			text: 'secret',
			target: {room: '@bob,cyd'},
		} as const;
		return {state, apply, complete, message, log: () => log};
	}

	test('refuses groups before log version 21, and from connections that have not opted in', () => {
		const [older, newer] = [startState(20), startState(21)];
		expect(older.complete(older.message)).toBe('groupsUnsupported');
		expect(newer.complete(newer.message, {})).toMatch(/withGroups/);
	});

	test('declines a name that has lost its owner on the way, and still names it after a restart', () => {
		const {state, apply, complete, message, log} = startState(21);
		const request = complete(message) as Request;
		apply(complete({type: 'revoke', client: newNonce(), nonce: newNonce(), nick: 'bob'}) as Request);
		const declined = {status: 'declined', denial: 'recipientChanged', name: 'bob'};
		expect(apply(request)).toMatchObject(declined);
		const replayed = new ReplicatedState({sessions: 10});
		replayed.replay(decodeLogLines(log())!, state.end);
		const content = decodeState(JSON.parse(JSON.stringify(encodeState(state.state()))))!;
		const resumed = new ReplicatedState({sessions: 10}, {...content, end: state.end});
		for (const each of [replayed, resumed]) expect(each.resultOf(request)).toMatchObject(declined);
	});
});
