import {describe, expect, test} from '@jest/globals';
import {Members, noMembers, programNameKey} from '../../../source/chat/state/members.ts';
import {ReplicatedState} from '../../../source/chat/state/replicated-state.ts';
import type {Access, InviteRequest, Opener, Request} from '../../../source/chat/state/types.ts';

const hash = (name: string) => Buffer.from(name).toString('hex').padEnd(32, '0');
const opener = (person: string, change: Partial<Opener> = {}): Opener => ({
	device: hash(person),
	nameKey: person,
	claimsName: true,
	standing: 'none',
	invitation: null,
	...change,
});
const invite = (word: string, nick = 'bob', access: Access = 'write'): InviteRequest => ({
	type: 'invite',
	invitation: hash(word),
	access,
	validForMs: 1000,
	device: hash('operator'),
	nick,
	nameKey: nick,
	reissues: true,
});
/** Round-trips the members through JSON, as installing a snapshot does. */
const reopened = (members: Members): Members => new Members(JSON.parse(JSON.stringify(members.state())));

describe('names', () => {
	test('belong to the first person who used them', () => {
		const members = new Members();
		const alice = opener('alice', {standing: 'open'});
		const impostor = opener('eve', {standing: 'open', nameKey: 'alice'});
		expect(members.open(alice, 'n', 0)).toBeUndefined();
		expect(members.open(impostor, 'n', 0)).toBe('nameTaken');
		expect(reopened(members).open(impostor, 'n', 0)).toBe('nameTaken');
		expect(members.open(alice, 'n', 0)).toBeUndefined();
	});

	test('that look like the system nick cannot be claimed, even if a stored state says otherwise', () => {
		const members = new Members({
			...noMembers,
			members: [['alice', 0, 0]],
			names: {owned: [['alice', [{key: programNameKey, nick: 'system'}]]], retired: []},
		});
		for (const person of ['alice', 'eve']) {
			const claim = opener(person, {standing: 'open', nameKey: programNameKey});
			expect(members.open(claim, 'n', 0)).toBe('nameTaken');
			members.revoke(programNameKey);
			for (const each of [members, reopened(members)]) expect(each.open(claim, 'n', 0)).toBe('nameTaken');
		}
	});

	test("of load tests are not claimed, and may be another user's name", () => {
		const members = new Members();
		const load = (person: string) => opener(person, {nameKey: 'load', standing: 'open', claimsName: false});
		for (const person of ['a', 'b']) expect(members.open(load(person), 'n', 0)).toBeUndefined();
		expect(members.open(opener('c', {nameKey: 'load', standing: 'open'}), 'n', 0)).toBeUndefined();
		expect(members.open(load('a'), 'n', 0)).toBeUndefined();
	});

	test('of strangers are limited, and never evict those of members', () => {
		const members = new Members();
		members.invite(invite('word'), 0);
		members.open(opener('bob', {invitation: hash('word')}), 'n', 0);
		for (let index = 0; index < 6000; index++) members.open(opener(`s${index}`, {standing: 'open'}), 'n', 0);
		const {strangers} = members.state();
		expect(strangers).toHaveLength(5000);
		expect(strangers.at(-1)).toEqual([hash('s5999'), 0, 0]);
		expect(members.open(opener('eve', {nameKey: 'bob', standing: 'open'}), 'n', 0)).toBe('nameTaken');
	});
});

describe('people who have written', () => {
	const come = (members: Members, person: string) => members.open(opener(person, {standing: 'open'}), 'n', 0);
	const write = (members: Members, person: string, count: number) => {
		for (; count > 0; count--) members.countMessage(hash(person));
	};

	test('become regulars after eight messages, while members are regulars from the start', () => {
		const members = new Members();
		members.invite(invite('word', 'member'), 0);
		members.open(opener('member', {invitation: hash('word')}), 'n', 0);
		for (const person of ['silent', 'new', 'regular']) come(members, person);
		write(members, 'new', 7);
		write(members, 'regular', 20);
		write(members, 'unknown', 20);
		const people = ['member', 'silent', 'new', 'regular', 'unknown'].map(hash);
		for (const each of [members, reopened(members)]) {
			expect(people.map(person => each.hasSpoken(person))).toEqual([false, false, true, true, false]);
			expect(people.map(person => each.isRegular(person))).toEqual([true, false, false, true, false]);
		}
	});

	test('are evicted last, and newcomers get time to write first', () => {
		let members = new Members();
		for (const person of ['regular', 'new', 'silent']) come(members, person);
		write(members, 'regular', 8);
		write(members, 'new', 1);
		const isKnown = (person: string) => members.ownerOf(person) !== undefined;
		for (let index = 0; index < 4998; index++) come(members, `s${index}`);
		expect(['regular', 'new', 'silent'].map(isKnown)).toEqual([true, true, false]);
		for (let index = 0; index < 20_000; index++) {
			come(members, `t${index}`);
			if (index >= 500) write(members, `t${index - 500}`, 3);
			if (index === 10_000) members = reopened(members);
		}

		expect(['regular', 'new', 't19000'].map(isKnown)).toEqual([true, false, true]);
	});
});

describe('a closed chat', () => {
	test('admits members by invitation, and invitations expire by log time', () => {
		const members = new Members();
		expect(members.open(opener('bob'), 'n', 0)).toBe('notMember');
		expect(members.open(opener('bob', {invitation: hash('word')}), 'n', 0)).toBe('invitationUnknown');
		members.invite(invite('word'), 5000);
		expect(members.readDenial(hash('bob'), hash('word'), 6001)).toBe('invitationExpired');
		expect(members.readDenial(hash('bob'), hash('word'), 6000)).toBeUndefined();
		// An invitation created while the clocks were far ahead is also rejected.
		expect(members.readDenial(hash('bob'), hash('word'), 3999)).toBe('invitationExpired');
		expect(members.open(opener('bob', {invitation: hash('word')}), 'n', 6000)).toBeUndefined();
		expect(members.open(opener('eve', {invitation: hash('word')}), 'n', 6000)).toBe('invitationUsed');
		const later = reopened(members);
		expect(later.open(opener('bob'), 'n', 9_000_000)).toBeUndefined();
		expect(later.readDenial(hash('bob'), null, 9_000_000)).toBeUndefined();
		expect(later.readDenial(hash('eve'), null, 0)).toBe('notMember');
	});

	test('an invitation is not used up under another name', () => {
		const members = new Members();
		members.invite(invite('word'), 0);
		members.open(opener('alice', {standing: 'open'}), 'n', 0);
		const bob = opener('bob', {invitation: hash('word'), nameKey: 'alice'});
		expect(members.open(bob, 'n', 0)).toBe('notInvitedName');
		expect(members.open({...bob, nameKey: 'bob'}, 'n', 0)).toBeUndefined();
	});

	test('a read-only invitation can be shared, and does not allow writing', () => {
		const members = new Members();
		members.invite(invite('word', 'bob', 'read'), 0);
		for (const person of ['a', 'b']) {
			expect(members.readDenial(hash(person), hash('word'), 0)).toBeUndefined();
			expect(members.open(opener(person, {invitation: hash('word')}), 'n', 0)).toBe('readOnly');
		}
	});

	test('a gateway invitation grants gateway status until it is revoked', () => {
		const members = new Members();
		members.invite(invite('word', 'team', 'gateway'), 0);
		members.open(opener('team', {invitation: hash('word')}), 'n', 0);
		for (const each of [members, reopened(members)])
			expect([each.isGateway(hash('team')), each.isGateway(hash('bob'))]).toEqual([true, false]);
		members.revoke('team');
		expect(members.isGateway(hash('team'))).toBe(false);
	});

	test('a revoked user is no longer a member', () => {
		const members = new Members();
		members.invite(invite('word'), 0);
		members.open(opener('bob', {invitation: hash('word'), claimsName: false}), 'n', 0);
		members.revoke('bob');
		expect(members.readDenial(hash('bob'), hash('word'), 0)).toBe('invitationUnknown');
	});

	test('revoking an invited name cancels the invitation', () => {
		for (const access of ['write', 'read'] as const) {
			const members = new Members();
			members.invite(invite('word', 'bob', access), 0);
			expect(members.revoke('bob')).toBeUndefined();
			expect(members.readDenial(hash('x'), hash('word'), 0)).toBe('invitationUnknown');
			expect(members.revoke('bob')).toBe('nameUnknown');
		}
	});
});

describe('revocation', () => {
	const secret = {standing: 'open'} as const;
	const request = (client: string, session: number, sequence: number, text = 'x'): Request => ({
		type: 'message',
		client,
		session,
		sequence,
		text,
		nick: 'eve',
	});
	const open = (client: string, by: Opener, nonce = 'x') =>
		({type: 'openSession', client, nonce, nick: 'eve', opener: by}) as const;
	const operator = {client: 'c0', nonce: 'x', nick: 'eve', device: hash('operator'), nameKey: 'operator'};
	const revoke: Request = {...operator, type: 'revoke', nameKey: 'eve'};
	const inviteAgain: Request = {...invite('two', 'eve'), client: 'c9', nonce: 'x'};
	const join = (word: string, nonce?: string) => open('c1', opener('eve', {invitation: hash(word)}), nonce);
	/** Creates a chat in which Eve is a member with an open session. */
	const createChat = () => {
		const chat = new ReplicatedState({sessions: 9});
		const apply = (...requests: Request[]) => chat.apply(chat.appliedSlot + 1, {at: 1, requests}).results;
		apply({...operator, ...invite('one', 'eve'), nonce: 'w'}, join('one'));
		return {chat, apply};
	};

	test('ends the sessions of the revoked user within the same slot', () => {
		const {chat, apply} = createChat();
		const results = apply(request('c1', 1, 1), revoke, request('c1', 1, 2));
		expect(results.map(({status}) => status)).toEqual(['ok', 'opened', 'expired']);
		// A message applied before the revocation keeps its result.
		expect(apply(request('c1', 1, 1), request('c1', 1, 2))).toMatchObject([
			{status: 'ok', position: 1},
			{status: 'expired', unknownThrough: 1},
		]);
		expect(apply(join('one', 'y'))).toMatchObject([{status: 'denied', denial: 'invitationUnknown'}]);
		// Rejoining does not reopen the old session, because the client has given up on this message.
		apply(inviteAgain, {...join('two'), client: 'c2'});
		expect(apply(request('c1', 1, 2))).toMatchObject([{status: 'expired'}]);
		expect(chat.position).toBe(1);
	});

	test('makes a message obsolete once it has ended its session', () => {
		const {chat, apply} = createChat();
		const message = request('c1', 1, 1);
		apply(revoke);
		expect(chat.isObsolete(message)).toBe(false);
		const [result] = apply(message);
		expect([chat.isObsolete(message), chat.resultOf(message)]).toEqual([true, result]);
	});

	test('is applied once, even if the request is decided repeatedly', () => {
		const {chat, apply} = createChat();
		const [first] = apply(revoke);
		apply(inviteAgain, join('two', 'y'));
		expect(apply(revoke)).toEqual([first]);
		expect(chat.members.isMember(hash('eve'))).toBe(true);
	});

	test('ends sessions under a retired name, even those that need no membership', () => {
		const {apply} = createChat();
		apply(open('c2', opener('eve', secret)));
		expect(apply(request('c2', 2, 1))).toMatchObject([{status: 'ok'}]);
		apply(revoke);
		expect(apply(request('c2', 2, 2))).toMatchObject([{status: 'expired'}]);
	});
});

test('the replicated state denies a session with a taken name, and a message whose nick differs from its session', () => {
	const chat = new ReplicatedState({sessions: 9});
	const request = (client: string, session: number, sequence: number, nick: string): Request => ({
		type: 'message',
		client,
		session,
		sequence,
		nick,
		text: 'x',
	});
	const apply = (each: Request) => chat.apply(chat.appliedSlot + 1, {at: 1, requests: [each]}).results[0];
	const open = (client: string, person: string) =>
		apply({
			type: 'openSession',
			client,
			nonce: 'x',
			nick: 'alice',
			opener: opener(person, {nameKey: 'alice', standing: 'open'}),
		});
	expect(open('c1', 'alice')).toMatchObject({status: 'opened', session: 1});
	expect(open('c2', 'eve')).toEqual({
		status: 'denied',
		client: 'c2',
		nonce: 'x',
		session: 0,
		sequence: 0,
		denial: 'nameTaken',
	});
	expect(apply(request('c1', 1, 1, 'bob'))).toMatchObject({status: 'expired'});
	expect(apply(request('c1', 1, 1, 'alice'))).toMatchObject({status: 'ok', position: 1});
	expect(apply(request('c2', 2, 1, 'alice'))).toMatchObject({status: 'expired'});
	const restored = new ReplicatedState({sessions: 9}, chat.state());
	for (const {members} of [chat, restored])
		expect(['alice', 'eve'].map(person => members.hasSpoken(hash(person)))).toEqual([true, false]);
});
