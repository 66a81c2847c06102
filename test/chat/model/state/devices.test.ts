import {describe, expect, test} from '@jest/globals';
import {nameKeyOf} from '../../../../source/chat/model/protocol/names.ts';
import {newNonce} from '../../../../source/chat/model/protocol/nonce.ts';
import {DeviceTable} from '../../../../source/chat/model/state/device-table.ts';
import {linkValidForMs} from '../../../../source/chat/model/state/invitation-table.ts';
import {decodeLogLines} from '../../../../source/chat/model/state/log-lines.ts';
import {createVersionRequest, latestLogVersion} from '../../../../source/chat/model/state/log-version.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import {decodeState, encodeState} from '../../../../source/chat/model/state/state-codec.ts';
import type {
	AdminChange,
	ClientRequest,
	DeviceChange,
	Invite,
	Opener,
	Request,
} from '../../../../source/chat/model/state/types.ts';
import {completeRequest} from '../../../../source/chat/server/endpoint/request-completion.ts';
import {personOf as idOf} from '../../../support/person-of.ts';

type Rights = {readonly word?: string; readonly hasSecret?: boolean};

/** A chat whose devices and invitations are named by words. It checks that its log and its snapshot agree. */
class Chat {
	state = new ReplicatedState({sessions: 100});
	time = 0;
	readonly #replayed = new ReplicatedState({sessions: 100});
	readonly #isOpen: boolean;
	#count = 0;

	constructor(kind: 'open' | 'closed', version = latestLogVersion) {
		this.#isOpen = kind === 'open';
		this.apply(createVersionRequest(version));
	}

	apply(...requests: Request[]) {
		const applied = this.state.apply(this.state.appliedSlot + 1, {at: this.time, requests});
		this.#replayed.replay(decodeLogLines(applied.logText)!, this.state.end);
		const {end, ...content} = this.state.state();
		expect(this.#replayed.state()).toEqual({end, ...content});
		const decoded = decodeState(JSON.parse(JSON.stringify(encodeState(content))))!;
		this.state = new ReplicatedState({sessions: 100}, {...decoded, end});
		return applied;
	}

	complete(device: string, request: ClientRequest, {word, hasSecret = false}: Rights = {}): Request {
		const principal = {device: idOf(device), invitation: word ? idOf(word) : null, isTrusted: hasSecret};
		const completed = completeRequest(request, principal, this.state, this.#isOpen, newNonce) as Request;
		if (this.state.logVersion.version !== 19) return completed;
		// Stored logs of version 19 have no stamps.
		return JSON.parse(
			JSON.stringify(completed, (key, value) => (/spelling$/i.test(key) ? undefined : value)),
		);
	}

	/** Returns the denial of a change, or undefined if it was made. */
	change(device: string, change: AdminChange | DeviceChange, rights?: Rights, nick = 'n') {
		const head = {client: `c${++this.#count}`, nonce: 'n', nick};
		const [result] = this.apply(this.complete(device, {...change, ...head}, rights)).results;
		return result?.status === 'denied' ? result.denial : undefined;
	}

	invite(nick: string, word: string, access: Invite['access'] = 'write', more: Partial<Invite> = {}) {
		const change = {type: 'invite', invitation: idOf(word), access, validForMs: 1000, ...more} as const;
		return this.change('operator', change, {hasSecret: true}, nick);
	}

	link = (device: string, word: string, rights?: Rights) =>
		this.change(device, {type: 'link', invitation: idOf(word)}, rights);
	revoke = (nick: string) => this.change('operator', {type: 'revoke'}, {hasSecret: true}, nick);
	add = (device: string, word: string) => this.change(device, {type: 'addDevice', name: device}, {word});
	remove = (device: string, removed: string) =>
		this.change(device, {type: 'removeDevice', removed: idOf(removed)});

	open(device: string, nick: string, {intent, ...rights}: Rights & Pick<Opener, 'intent'> = {}) {
		const client = `c${++this.#count}`;
		const request = {type: 'openSession', client, nonce: 'n', nick, claimsName: true} as const;
		const [result] = this.apply(this.complete(device, {...request, ...(intent && {intent})}, rights)).results;
		let sequence = 0;
		const message = (room?: string): ClientRequest => ({
			...{type: 'message', client, session: result!.session, sequence: ++sequence, nick, text: 'hi'},
			...(room && {target: {room}}),
		});
		return {
			denial: result?.status === 'denied' ? result.denial : undefined,
			message,
			/** Returns the message, or undefined if it was not applied. */
			say: (room?: string) => this.apply(this.complete(device, message(room), rights)).messages[0],
		};
	}
}

/** Creates a chat in which bob has the devices `laptop` and `phone`, and ann has `desk`. */
function createChat(kind: 'open' | 'closed', version?: number): Chat {
	const chat = new Chat(kind, version);
	for (const [nick, device] of Object.entries({bob: 'laptop', ann: 'desk'})) {
		if (kind === 'closed') chat.invite(nick, `for ${nick}`);
		chat.open(device, nick, {word: `for ${nick}`});
	}

	expect([chat.link('laptop', 'first'), chat.add('phone', 'first')]).toEqual([undefined, undefined]);
	return chat;
}

const [bob, ann] = [idOf('laptop'), idOf('desk')];

function testDevices(kind: 'open' | 'closed'): void {
	test('write and are addressed as one person', () => {
		const chat = createChat(kind);
		expect(chat.open('phone', 'bob').say('@ann')).toMatchObject({author: bob, target: {readers: [bob, ann]}});
		expect(chat.open('desk', 'ann').say('@bob')?.target?.readers).toEqual([ann, bob]);
	});

	test('have the people of a private message resolved before it is proposed', () => {
		const chat = createChat(kind);
		const {message} = chat.open('phone', 'bob');
		expect(chat.complete('phone', message('@ann'))).toMatchObject({target: {readers: [bob, ann]}});
		expect(chat.complete('phone', message('@nobody'))).toBe('nameUnknown');
		const reply = {...message(), target: {room: '@ann', reference: {kind: 'reply', position: 1}}} as const;
		expect(chat.complete('phone', reply)).toEqual({
			...reply,
			target: {...reply.target, nameKey: nameKeyOf('ann'), salt: expect.any(String)},
		});
	});

	test('keep their private messages even if a lagging replica took the device for a person', () => {
		const chat = createChat(kind);
		const request = createChat(kind).complete('tablet', chat.open('phone', 'bob').message('@ann'));
		expect(request).toMatchObject({target: {readers: [idOf('tablet'), ann]}});
		expect(chat.apply(request).messages[0]?.target?.readers).toEqual([bob, ann]);
	});

	test('cannot be added with a link that is used, expired, unknown or an ordinary invitation', () => {
		const chat = createChat(kind);
		chat.link('phone', 'late');
		chat.invite('eve', 'ordinary');
		expect(['first', 'guessed', 'ordinary'].map(word => chat.add('thief', word))).toEqual([
			'invitationUsed',
			'invitationUnknown',
			'invitationUnknown',
		]);
		chat.time = linkValidForMs + 1;
		expect(chat.add('thief', 'late')).toBe('invitationExpired');
		expect(chat.state.members.devicesOf(bob)).toHaveLength(2);
	});

	test('of another person are refused, and leave the link unused', () => {
		const chat = createChat(kind);
		chat.link('desk', 'of ann');
		expect([chat.add('laptop', 'of ann'), chat.add('phone', 'of ann')]).toEqual([
			'deviceTaken',
			'deviceTaken',
		]);
		expect(chat.add('tablet', 'of ann')).toBeUndefined();
	});

	test('are not added by opening a session with a link, as an IRC password would', () => {
		const chat = createChat(kind);
		chat.link('laptop', 'second');
		expect(chat.open('derived', 'eve', {word: 'second'}).denial).toBe('invitationIsLink');
		expect(chat.add('tablet', 'second')).toBeUndefined();
	});

	test.each([
		['laptop', 'phone'],
		['phone', 'laptop'],
	])('never act again once removed, even with the secret: %s', (removed, kept) => {
		const chat = createChat(kind);
		const session = chat.open(removed, 'bob', {hasSecret: true});
		chat.link(removed, 'void');
		chat.link(kept, 'valid');
		expect(chat.remove(kept, removed)).toBeUndefined();
		expect(session.say()).toBeUndefined();
		expect([
			chat.open(removed, 'bob', {hasSecret: true}).denial,
			chat.link(removed, 'again'),
			chat.add(removed, 'valid'),
			chat.remove(removed, kept),
			chat.state.members.readDenial(idOf(removed), idOf('valid'), 0),
		]).toEqual(Array(5).fill('deviceRemoved'));
		expect([chat.add('thief', 'void'), chat.add('tablet', 'valid')]).toEqual([
			'invitationUnknown',
			undefined,
		]);
		expect(chat.open(kept, 'bob').say()?.author).toBe(bob);
	});

	test('cannot remove the last device, or that of another person', () => {
		const chat = createChat(kind);
		expect([chat.remove('desk', 'desk'), chat.remove('desk', 'phone')]).toEqual([
			'lastDevice',
			'deviceUnknown',
		]);
	});

	test('keep working when they present their link again, but leave it used after its maker is gone', () => {
		const chat = createChat(kind);
		expect([chat.add('phone', 'first'), chat.open('phone', 'bob', {word: 'first'}).denial]).toEqual([
			undefined,
			undefined,
		]);
		chat.remove('phone', 'laptop');
		expect([chat.add('thief', 'first'), chat.remove('phone', 'phone')]).toEqual([
			'invitationUsed',
			'lastDevice',
		]);
	});

	test('all end with a revocation, which does not revive a removed first device', () => {
		const chat = createChat(kind);
		const session = chat.open('phone', 'bob');
		chat.remove('phone', 'laptop');
		chat.link('phone', 'second');
		chat.revoke('bob');
		expect(session.say()).toBeUndefined();
		expect(chat.add('tablet', 'second')).toBe('invitationUnknown');
		chat.invite('bob', 'again', 'write', {reissues: true});
		expect(chat.open('laptop', 'bob', {word: 'again'}).denial).toBe('deviceRemoved');
		expect(chat.open('phone', 'bob', {word: 'again'}).say()!.author).not.toBe(bob);
	});

	test('become new people with each revocation, which can be invited again', () => {
		const chat = createChat(kind);
		const authors = [1, 2].map(round => {
			chat.revoke('bob');
			chat.invite('bob', `round ${round}`, 'write', {reissues: true});
			return chat.open('laptop', 'bob', {word: `round ${round}`}).say()!.author;
		});
		expect(new Set([bob, ...authors]).size).toBe(3);

		chat.link('laptop', 'second');
		chat.add('phone', 'second');
		expect(chat.remove('phone', 'laptop')).toBeUndefined();
		expect(chat.state.members.state().devices.retired).toEqual([idOf('laptop')]);
	});

	test('of a person revoked under log version 20 are detached when the version is raised', () => {
		const chat = createChat(kind, 20);
		const personOf = (device: string) => chat.state.members.personOf(idOf(device));
		chat.revoke('bob');
		chat.revoke('ann');
		chat.open('laptop', 'rob', {hasSecret: true});
		chat.invite('ann', 'again', 'write', {reissues: true});
		chat.open('desk', 'ann', {word: 'again'});
		// A restore by the previous release writes a state that lists nobody as revoked.
		const {end, ...content} = chat.state.state();
		const restored = new ReplicatedState({sessions: 100}, {end, ...content});
		const head = {position: end.position, slot: end.slot + 1};
		restored.replay(
			[
				{...head, state: {...content, revoked: []}},
				{...head, logVersion: 21},
			],
			end,
		);
		expect(restored.members.personOf(bob)).not.toBe(bob);

		expect(personOf('laptop')).toBe(bob);
		chat.apply(createVersionRequest());
		expect(personOf('laptop')).not.toBe(bob);
		expect(chat.open('laptop', 'rob', {hasSecret: true}).say()?.author).toBe(personOf('laptop'));
		expect(personOf('desk')).toBe(ann);
	});

	test('are all removed when an operator lets their person back in', () => {
		const chat = createChat(kind);
		chat.link('phone', 'stolen');
		expect([chat.invite('nobody', 'x', 'recovery'), chat.invite('bob', 'back', 'recovery')]).toEqual([
			'nameUnknown',
			undefined,
		]);
		expect(['laptop', 'phone'].map(each => chat.open(each, 'bob').denial)).toEqual([
			'deviceRemoved',
			'deviceRemoved',
		]);
		expect([chat.add('thief', 'stolen'), chat.add('new', 'back')]).toEqual(['invitationUnknown', undefined]);
		expect(chat.open('new', 'bob').say()?.author).toBe(bob);
	});

	test('cannot be added with a recovery link that a later one has replaced', () => {
		const chat = createChat(kind);
		for (const word of ['leaked', 'back']) expect(chat.invite('bob', word, 'recovery')).toBeUndefined();
		expect([chat.add('new', 'back'), chat.add('thief', 'leaked')]).toEqual([undefined, 'invitationUnknown']);
	});

	test('are limited to eight, and a flood of links evicts only links of the same person', () => {
		const chat = createChat(kind);
		chat.link('desk', 'of ann');
		chat.invite('eve', 'for eve');
		for (let index = 0; index < 50; index++) chat.link('phone', `flood ${index}`);
		const links = chat.state.members.state().invitations.filter(each => each.access === 'link');
		expect(links.map(({person}) => person)).toEqual([ann, bob, bob, bob, bob]);
		expect([chat.link('phone', 'of ann'), chat.link('phone', 'for eve')]).toEqual([
			'invitationUsed',
			'invitationUsed',
		]);
		expect(chat.add('tablet', 'of ann')).toBeUndefined();
		const added = Array.from(
			{length: 6},
			(_, index) =>
				chat.link('phone', `w${index}`) ??
				chat.link('phone', `spare ${index}`) ??
				chat.add(`d${index}`, `w${index}`),
		);
		expect(added).toEqual(Array(6).fill(undefined));
		expect([chat.link('phone', 'ninth'), chat.add('ninth', 'spare 5')]).toEqual([
			'tooManyDevices',
			'tooManyDevices',
		]);
	});
}

describe('devices in an open chat', () => testDevices('open'));
describe('devices in a closed chat', () => testDevices('closed'));

describe('links', () => {
	test('cannot be made by readers, gateways or devices without a name', () => {
		const chat = createChat('closed');
		chat.invite('guests', 'reading', 'read');
		chat.invite('irc', 'serving', 'gateway');
		chat.open('gateway', 'irc', {word: 'serving'});
		expect([chat.link('guest', 'a', {word: 'reading'}), chat.link('gateway', 'b')]).toEqual([
			'notMember',
			'linkForbidden',
		]);
		expect(new Chat('open').link('stranger', 'c')).toBe('noName');
	});

	test('of an operator admit a device without the secret, but those of a stranger confer no membership', () => {
		const closed = new Chat('closed');
		closed.open('server', 'root', {hasSecret: true});
		closed.link('server', 'word', {hasSecret: true});
		closed.add('laptop', 'word');
		expect(closed.open('laptop', 'root').say()?.author).toBe(idOf('server'));
		const {members} = createChat('open').state;
		expect(members.readDenial(idOf('phone'), idOf('first'), 0)).toBe('notMember');
	});
});

test('a new device waits for the log only while its link is unused or unknown', () => {
	const chat = createChat('open');
	chat.link('laptop', 'unused');
	chat.invite('eve', 'ordinary');
	const mayBeLinked = (device: string, word: string) =>
		chat.state.members.mayBeLinked(idOf(device), idOf(word));
	expect(['unused', 'unknown', 'first', 'ordinary'].map(word => mayBeLinked('new', word))).toEqual([
		true,
		true,
		false,
		false,
	]);
	expect(['phone', 'desk'].map(device => mayBeLinked(device, 'unused'))).toEqual([false, false]);
});

test('a removed device never acts as its person again, even once its removal is forgotten', () => {
	const table = new DeviceTable();
	const add = (id: string) => table.add('first', {id, name: '', addedAt: 1});
	add('kept');
	table.remove('first', 'first');
	for (let index = 0; index <= 1000; index++) {
		add(`d${index}`);
		table.remove('first', `d${index}`);
	}

	expect(['first', 'd0', 'd1'].map(id => table.personOf(id))).toEqual(['', 'd0', '']);
	expect(['first', 'kept', 'd1', ''].map(id => table.devicesOf(id).length)).toEqual([1, 0, 0, 0]);
});

test('a removed first device stays removed after its person has been evicted', () => {
	const chat = createChat('open');
	chat.remove('phone', 'laptop');
	const {members} = chat.state;
	for (let index = 0; index < 5000; index++) {
		const opener = {
			device: idOf(`${index}`),
			nameKey: `${index}`,
			claimsName: true,
			standing: 'open' as const,
		};
		members.open({...opener, invitation: null}, `${index}`, 0);
	}

	expect(members.ownerOf(nameKeyOf('bob'))).toBeUndefined();
	expect(['laptop', 'phone'].map(each => members.personOf(idOf(each)))).toEqual(['', idOf('phone')]);
});

describe('nicks', () => {
	test('change only by a rename, and the former nick still reaches the person', () => {
		const chat = createChat('closed');
		expect(chat.open('laptop', 'bot').denial).toBe('otherName');
		expect(chat.state.members.renamedPeople()).toEqual([]);
		chat.open('phone', 'robert', {intent: 'rename'});
		chat.open('laptop', 'bob');
		const names = {person: bob, nick: 'robert', formerNicks: ['bob']};
		expect(chat.state.members.renamedPeople()).toEqual([names]);
		expect(chat.open('desk', 'ann').say('@bob')?.target?.readers).toEqual([ann, bob]);
	});

	const rename = (chat: Chat, device: string, nick: string) =>
		chat.open(device, nick, {intent: 'rename'}).denial;

	test('are reserved by an invitation until it expires, unless it is read-only', () => {
		const chat = createChat('closed');
		chat.invite('carl', 'for carl');
		chat.invite('press', 'for readers', 'read');
		expect([rename(chat, 'desk', 'Carl'), rename(chat, 'desk', 'press')]).toEqual(['nameTaken', undefined]);
		expect(chat.invite('ann', 'for another')).toBe('nameOwned');
		chat.time = 1001;
		expect(rename(chat, 'desk', 'carl')).toBeUndefined();
		// A new leader's clock may be behind.
		chat.time = 1000;
		expect(chat.open('new', 'carl', {word: 'for carl'}).denial).toBe('nameTaken');
	});

	test('can be respelled without using up a rename, which frees the old spelling', () => {
		const chat = createChat('closed');
		for (const nick of ['ian', ...'abcdef', 'lan']) expect(rename(chat, 'phone', nick)).toBeUndefined();
		const spelledLike = (nick: string) => chat.state.members.spelledLike(nick).map(name => name.nick);
		expect(['ian', 'lan', 'bob'].map(spelledLike)).toEqual([[], ['lan'], ['bob']]);
		for (const nick of ['ann', 'ANN', 'Ann', 'aNN', 'AnN', 'anN', 'ANn', 'anna'])
			expect(rename(chat, 'desk', nick)).toBeUndefined();
	});

	test('return, with a recovery, to the one that the operator names', () => {
		const chat = createChat('closed');
		for (const nick of ['robert', 'thief']) rename(chat, 'phone', nick);
		chat.invite('robert', 'back', 'recovery');
		expect(chat.state.members.namesOf(bob).nick).toBe('robert');
	});

	test('that were reissued belong to their new owner alone', () => {
		const chat = createChat('closed');
		chat.change('operator', {type: 'revoke'}, {hasSecret: true}, 'bob');
		chat.invite('bob', 'again', 'write', {reissues: true});
		chat.open('new', 'bob', {word: 'again'});
		expect(chat.open('new', 'bob').say()?.author).toBe(idOf('new'));
	});

	test('go to the latest invitation', () => {
		const chat = new Chat('closed');
		const words = ['lost', 'sent again'];
		for (const word of words) chat.invite('carl', word);
		expect(words.map(word => chat.open('new', 'carl', {word}).denial)).toEqual([
			'invitationUnknown',
			undefined,
		]);
	});

	test('of operators are claimed by their first invitation for another name', () => {
		const chat = new Chat('closed');
		for (const inviter of ['carl', 'admin', 'root']) chat.invite('carl', inviter, 'write', {inviter});
		expect(chat.state.members.namesOf(idOf('operator'))).toMatchObject({nick: 'admin', formerNicks: []});
	});

	test('are retired by a revocation, until an invitation reissues them', () => {
		const chat = createChat('closed');
		rename(chat, 'phone', 'robert');
		chat.change('operator', {type: 'revoke'}, {hasSecret: true}, 'bob');
		expect(['bob', 'robert'].map(nick => rename(chat, 'desk', nick))).toEqual(['nameTaken', 'nameTaken']);
		expect(chat.invite('bob', 'again')).toBe('nameRetired');
		chat.invite('bob', 'again', 'write', {reissues: true});
		expect(chat.open('new', 'bob', {word: 'again'}).say()?.author).toBe(idOf('new'));
	});

	test('are limited, but a recovery gives back the nick, renames and devices that a thief has used up', () => {
		const chat = createChat('closed');
		for (const nick of 'abcdefg') {
			expect(rename(chat, 'phone', nick)).toBeUndefined();
			chat.link('phone', nick);
			chat.add(nick, nick);
		}

		expect([rename(chat, 'phone', 'h'), rename(chat, 'phone', 'a'), rename(chat, 'desk', 'bob')]).toEqual([
			'tooManyRenames',
			undefined,
			'nameTaken',
		]);
		expect([chat.invite('bob', 'back', 'recovery'), chat.add('new', 'back')]).toEqual([undefined, undefined]);
		expect(chat.state.members.namesOf(bob).nick).toBe('bob');
		expect([rename(chat, 'new', 'robert'), chat.link('new', 'next')]).toEqual([undefined, undefined]);
	});
});

/** Returns a rename as a replica completes it now, to be applied later. */
function receiveRename(chat: Chat, device: string, nick: string): Request {
	const head = {client: device, nonce: newNonce(), nick};
	return chat.complete(device, {...head, type: 'openSession', claimsName: true, intent: 'rename'});
}

test.each([
	{version: 19, nick: 'bea'},
	{version: 20, nick: 'cat'},
])('a late copy of an earlier rename leaves the nick $nick in log version $version', ({version, nick}) => {
	const chat = createChat('closed', version);
	const first = receiveRename(chat, 'laptop', 'bea');
	for (const request of [first, receiveRename(chat, 'laptop', 'cat'), first]) chat.apply(request);
	expect(chat.state.members.namesOf(bob).nick).toBe(nick);
	chat.apply(receiveRename(chat, 'laptop', 'bea'));
	expect(chat.state.members.namesOf(bob).nick).toBe('bea');
});

describe('names that look different but that clients take for one', () => {
	const names = [
		['sam', 'ſam', 'fam'],
		['Νικος', 'νικος', 'vικος'],
	];

	test.each(names)('%s, whether invited, owned or retired, blocks %s', (nick, twin, lookalikeOfTwin) => {
		const chat = createChat('closed');
		chat.open('laptop', lookalikeOfTwin, {intent: 'rename'});
		const head = {client: 'c', nonce: 'n', nick: twin};
		const attempts: ClientRequest[] = [
			{...head, type: 'openSession', claimsName: true},
			{...head, type: 'openSession', claimsName: true, intent: 'rename'},
			{...head, type: 'invite', invitation: idOf('twin'), access: 'write', validForMs: 1000},
			{...head, type: 'invite', invitation: idOf('twin'), access: 'gateway', validForMs: 1000},
		];
		for (const step of [
			() => chat.invite(nick, 'word'),
			() => chat.open('tablet', nick, {word: 'word'}).denial,
			() => chat.change('operator', {type: 'revoke'}, {hasSecret: true}, nick),
		]) {
			expect(step()).toBeUndefined();
			expect(attempts.map(each => chat.complete('laptop', each))).toEqual(Array(4).fill('nameTaken'));
		}
	});

	const invite = {type: 'invite', invitation: idOf('twin'), access: 'write', validForMs: 1000} as const;

	test.each(names)('%s blocks claims of %s that were received earlier', (nick, twin, lookalikeOfTwin) => {
		const chat = createChat('open');
		const steps = [
			() => chat.invite(nick, 'word'),
			() => chat.open('tablet', nick, {word: 'word'}).denial,
			() => chat.change('operator', {type: 'revoke'}, {hasSecret: true}, nick),
		];
		const claims = steps.map(() => [
			receiveRename(chat, 'laptop', twin),
			chat.complete('new', {
				type: 'openSession',
				client: newNonce(),
				nonce: 'n',
				nick: twin,
				claimsName: true,
			}),
			chat.complete('operator', {...invite, client: newNonce(), nonce: 'n', nick: twin}),
		]);
		const respelling = receiveRename(chat, 'laptop', twin);
		for (const [index, step] of steps.entries()) {
			expect(step()).toBeUndefined();
			for (const claim of claims[index]!)
				expect(chat.apply(claim).results).toMatchObject([{denial: 'nameTaken'}]);
		}

		expect(chat.open('laptop', lookalikeOfTwin, {intent: 'rename'}).denial).toBeUndefined();
		expect(chat.apply(respelling).results).toMatchObject([{denial: 'nameTaken'}]);
	});

	test.each(names)('%s blocks the messages of an older session under %s', (nick, twin, lookalikeOfTwin) => {
		const chat = createChat('closed');
		const own = chat.open('laptop', lookalikeOfTwin, {intent: 'rename'});
		const older = chat.open('laptop', twin);
		expect(older.say()?.nick).toBe(twin);
		for (const step of [() => chat.invite(nick, 'word'), () => chat.open('tablet', nick, {word: 'word'})]) {
			step();
			expect([chat.complete('laptop', older.message()), own.say()?.nick]).toEqual([
				'nameTaken',
				lookalikeOfTwin,
			]);
		}
	});

	test('an expired invitation loses its spelling, even if the clock is then set back', () => {
		const chat = createChat('closed');
		const rename = receiveRename(chat, 'laptop', 'ſam');
		chat.invite('sam', 'word');
		const opening = {type: 'openSession', client: 'c', nonce: 'n', nick: 'sam', claimsName: true} as const;
		const redemption = chat.complete('tablet', opening, {word: 'word'});
		chat.time = 2000;
		expect(chat.apply(rename).results).toMatchObject([{status: 'opened'}]);
		chat.time = 0;
		expect(chat.apply(redemption).results).toMatchObject([{denial: 'nameTaken'}]);
	});

	test('an inviter gets neither the spelling that they invite nor that of a name without a stamp', () => {
		const chat = createChat('open', 19);
		chat.open('tablet', 'sue');
		chat.apply(createVersionRequest());
		for (const inviter of ['ſam', 'ſue']) {
			expect(chat.invite('sam', inviter, 'write', {inviter})).toBeUndefined();
			expect(chat.state.members.namesOf(idOf('operator')).nick).toBeNull();
		}
	});

	test('log version 19 has no stamps, and those whom it gave one spelling can write after the upgrade', () => {
		const chat = createChat('closed', 19);
		const rename = receiveRename(chat, 'laptop', 'ſam');
		chat.invite('sam', 'word', 'write', {inviter: 'root'});
		chat.open('tablet', 'sam', {word: 'word'});
		expect(chat.apply(rename).results).toMatchObject([{status: 'opened'}]);
		expect(JSON.stringify([rename, chat.state.state()])).not.toContain('spelling');
		chat.apply(createVersionRequest());
		expect(chat.open('laptop', 'ſam', {intent: 'rename'}).say()).toBeDefined();
		expect(chat.open('tablet', 'sam').say()).toBeDefined();
	});

	test.each(names)('%s gets the private messages for %s', (nick, twin, lookalikeOfTwin) => {
		const chat = createChat('open');
		chat.open('tablet', nick);
		expect(chat.open('laptop', lookalikeOfTwin, {intent: 'rename'}).denial).toBeUndefined();
		expect(chat.open('desk', 'ann').say(`@${twin}`)?.target?.readers).toEqual([ann, idOf('tablet')]);
	});
});

describe('a private message', () => {
	const lookAlikes = [
		['Lan', 'Ian'],
		['julia', 'juila'],
		['แดง', 'แตง'],
	];

	test.each(lookAlikes)(
		'does not reach %s under the name %s, even if that was once invited',
		(nick, other) => {
			const chat = createChat('open');
			chat.invite(other, 'expired');
			chat.time += 2000;
			expect(chat.open('tablet', nick).denial).toBeUndefined();
			const {message} = chat.open('desk', 'ann');
			expect(chat.complete('desk', message(`@${other}`))).toBe('nameUnknown');
		},
	);

	test('reaches a person under their former nick, in any case or Unicode form', () => {
		const chat = createChat('open');
		chat.open('laptop', 'robert', {intent: 'rename'});
		for (const name of ['@BOB', '@ｂｏｂ', '@Robert'])
			expect(chat.open('desk', 'ann').say(name)?.target?.readers).toEqual([ann, bob]);
	});

	test.each([
		['reply', 'nameUnknown'],
		['edit', expect.any(Object)],
		['delete', expect.any(Object)],
	] as const)('under a look-alike is checked only if it is new: %s', (kind, expected) => {
		const chat = createChat('open');
		chat.open('tablet', 'Lan');
		const request = {
			...chat.open('desk', 'ann').message(),
			target: {room: '@Ian', reference: {kind, position: 1}},
		};
		expect(chat.complete('desk', request as ClientRequest)).toEqual(expected);
	});
});

describe.each([20, latestLogVersion])('a late copy of a change from log version %i', version => {
	const invite = {type: 'invite', access: 'write', invitation: idOf('word'), validForMs: 1000} as const;
	const changes: ReadonlyArray<readonly [nick: string, change: object, status: string]> = [
		['rob', {type: 'openSession', claimsName: true, intent: 'rename'}, 'opened'],
		['eve', invite, 'opened'],
		['ann', {...invite, access: 'recovery'}, 'opened'],
		['ann', {type: 'revoke'}, 'opened'],
		['bob', {type: 'link', invitation: idOf('word')}, 'opened'],
		['bob', {type: 'addDevice', name: 'laptop'}, 'opened'],
		['bob', {type: 'removeDevice', removed: idOf('phone')}, 'opened'],
		['bob', {type: 'redact', position: 1}, 'opened'],
		['bob', {type: 'changeReplicas', after: 0, places: [{id: 0, host: 'ant', port: 1}]}, 'opened'],
		['eve', {type: 'revoke'}, 'denied'],
		['bob', {type: 'redact', position: 2}, 'denied'],
	];

	test.each(changes)('only gets the first result: %s %j', (nick, change, status) => {
		const chat = createChat('open', version);
		chat.open('desk', 'ann').say();
		const request = {...change, client: 'late', nonce: 'n', nick} as ClientRequest;
		const copy = chat.complete('laptop', request, {hasSecret: true, word: 'first'});
		const {results} = chat.apply(copy);
		expect(results).toMatchObject([{status}]);
		chat.apply(createVersionRequest());
		const others = Array.from({length: 110}, (_, index) =>
			['bob', 'system'].map(nick => {
				const rename = {type: 'openSession', claimsName: true, intent: 'rename', nonce: 'n', nick} as const;
				return chat.complete('laptop', {...rename, client: `${nick} ${index}`});
			}),
		);
		chat.apply(...others.flat());
		expect(chat.state.isObsolete(copy)).toBe(true);
		expect(chat.apply(copy)).toMatchObject({results, logText: expect.stringContaining('noOp')});
	});
});
