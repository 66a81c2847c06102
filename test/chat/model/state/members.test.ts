import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {Members, noMembers, programNameKey} from '../../../../source/chat/model/state/members.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import type {Denial, InviteRequest, Opener, Request} from '../../../../source/chat/model/state/types.ts';

const hash = (name: string) => Buffer.from(name).toString('hex').padEnd(32, '0');
const opener = (person: string, change: Partial<Opener> = {}): Opener => ({
	device: hash(person),
	nameKey: person,
	claimsName: true,
	standing: 'none',
	invitation: null,
	...change,
});
const invite = (word: string, nick = 'bob', access: InviteRequest['access'] = 'write'): InviteRequest => ({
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

	test('that look like the system nick can be neither claimed nor invited in a new chat', () => {
		const members = new Members();
		expect(members.open(opener(programNameKey, {standing: 'open'}), 'n', 0)).toBe('nameTaken');
		expect(members.invite(invite('word', programNameKey), 0)).toBe('nameTaken');
	});

	test('lose only the spelling that their owner has replaced', () => {
		const members = new Members();
		const claim = (person: string, nameKey: string, nick: string) =>
			members.open(opener(person, {standing: 'open', intent: 'rename', nameKey}), nick, 0);
		// Log version 19 could give one spelling to two people.
		claim('sam', 'sam', 'sam');
		for (const [key, nick] of [
			['first', 'first'],
			['fam', 'ſam'],
			['fam', 'fam'],
		])
			claim('eve', key!, nick!);
		const keysOf = (nick: string) => members.spelledLike(nick).map(({key}) => key);
		expect(['sam', 'fam', 'first'].map(keysOf)).toEqual([['sam'], ['fam'], ['first']]);
	});

	test('are listed for members other than gateways', () => {
		const members = new Members();
		for (const [nick, access] of [
			['bob', 'write'],
			['irc', 'gateway'],
		] as const) {
			members.invite(invite(nick, nick, access), 0);
			members.open(opener(nick, {invitation: hash(nick)}), nick, 0);
		}

		expect(members.memberNicks()).toEqual(['bob']);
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

	test('lose their name in the order of fewest messages and longest absence, unless they are new', () => {
		const people = Array.from({length: 5000}, (_, index) => `s${index}`);
		const messagesOf = (index: number) => (index >= 4002 ? 0 : [1, 2, 3].includes(index) ? 1 : 2);
		const members = new Members({
			...noMembers,
			strangers: people.map((person, index) => [hash(person), messagesOf(index), 0]),
			names: {owned: people.map(key => [hash(key), [{key, nick: key}]]), retired: []},
		});
		for (const person of ['s1', 'new']) come(members, person);
		expect(people.filter(key => members.ownerOf(key) === undefined)).toEqual(['s2']);
		expect([members.hasSpoken(hash('s2')), members.spelledLike('s2')]).toEqual([false, []]);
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

	describe.each(['none', 'open', 'secret'] as const)('for a sender with the standing %s', standing => {
		const now = 5000;
		const invited = (access: InviteRequest['access'] = 'write', madeAt = now, nick = 'bob') => {
			const members = new Members();
			members.invite(invite('word', nick, access), madeAt);
			return members;
		};
		const changedBy = (change: (members: Members) => unknown) => {
			const members = invited();
			change(members);
			return members;
		};
		const linked = () => {
			const members = new Members();
			members.open(opener('ann', {standing: 'secret'}), 'ann', now);
			members.invite(invite('word', 'ann', 'recovery'), now);
			return members;
		};
		const present = (members: Members, person = 'bob') =>
			members.open(opener(person, {standing, nameKey: 'bob', invitation: hash('word')}), 'bob', now);

		test('a valid invitation makes a member', () => {
			const members = invited();
			expect(present(members)).toBeUndefined();
			expect(members.readDenial(hash('bob'), null, now)).toBeUndefined();
		});

		test.each<[string, () => Members, Denial]>([
			['unknown', () => new Members(), 'invitationUnknown'],
			['expired', () => invited('write', now - 1001), 'invitationExpired'],
			['from the future', () => invited('write', now + 1001), 'invitationExpired'],
			['read-only', () => invited('read'), 'readOnly'],
			['for another name', () => invited('write', now, 'ann'), 'notInvitedName'],
			['used', () => changedBy(members => present(members, 'first')), 'invitationUsed'],
			['revoked', () => changedBy(members => members.revoke('bob')), 'invitationUnknown'],
			['a link', linked, 'invitationIsLink'],
		])('an invitation makes nobody a member if it is %s', (_, prepare, denial) => {
			const members = prepare();
			const answer = present(members);
			expect(members.readDenial(hash('bob'), null, now)).toBe('notMember');
			if (standing === 'none') expect(answer).toBe(denial);
		});
	});

	test('a read-only invitation neither reserves a name nor conflicts with its owner', () => {
		const members = new Members();
		members.invite(invite('earlier', 'bob', 'read'), 0);
		expect(members.spelledLike('bob')).toEqual([]);
		members.invite(invite('word'), 0);
		members.open(opener('bob', {invitation: hash('word')}), 'n', 0);
		expect(members.invite(invite('later', 'bob', 'read'), 0)).toBeUndefined();
		for (const word of ['earlier', 'later'])
			expect(members.readDenial(hash('x'), hash(word), 0)).toBeUndefined();
	});

	test('a guest from the time when it was open gets in only under an invited name', () => {
		const members = new Members();
		members.open(opener('guest', {standing: 'open'}), 'n', 0);
		members.invite(invite('word'), 0);
		members.open(opener('ann', {standing: 'secret'}), 'n', 0);
		members.invite(invite('link', 'ann', 'recovery'), 0);
		expect(
			['word', 'link'].map(word => members.open(opener('guest', {invitation: hash(word)}), 'n', 0)),
		).toEqual(['notInvitedName', 'invitationIsLink']);
	});

	test('a load session that redeems an invitation gets the invited name, and no other', () => {
		const members = new Members();
		members.invite(invite('word'), 0);
		members.open(opener('eve', {invitation: hash('word'), nameKey: 'admin', claimsName: false}), 'admin', 0);
		expect(members.namesOf(hash('eve')).nick).toBe('bob');
	});

	test("a member leaves another's invitation unused, and a used one cannot be issued again", () => {
		const members = new Members();
		for (const nick of ['ann', 'bob']) members.invite(invite(nick, nick), 0);
		members.open(opener('ann', {invitation: hash('ann')}), 'n', 0);
		for (const claimsName of [true, false])
			expect(members.open(opener('ann', {invitation: hash('bob'), claimsName}), 'n', 0)).toBeUndefined();
		expect(members.readDenial(hash('bob'), hash('bob'), 0)).toBeUndefined();
		expect(members.invite(invite('ann', 'eve'), 0)).toBe('invitationUsed');
	});

	test('an open invitation outlasts the revocation of another name, and a table full of expired ones', () => {
		const token = {madeAt: 0, usedBy: null, access: 'write'} as const;
		const invitations = Array.from({length: 1000}, (_, index) => {
			const key = `n${index}`;
			return {...token, hash: hash(key), validForMs: index === 0 ? 9 : 1, name: {key, nick: key}};
		});
		const members = new Members({...noMembers, invitations});
		members.invite(invite('word'), 5);
		members.revoke('bob');
		expect(['n0', 'n1'].map(word => members.readDenial(hash('x'), hash(word), 5))).toEqual([
			undefined,
			'invitationUnknown',
		]);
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

	test('after any history, no invitation for a revoked name lets its owner or a stranger read', () => {
		const name = fc.constantFrom('ann', 'bob');
		const action = fc.constantFrom('read', 'write', 'gateway', 'recovery', 'join', 'rename', 'revoke');
		const history = fc.array(fc.tuple(action, name, name), {maxLength: 30, size: 'max'});
		fc.assert(
			fc.property(history, steps => {
				const members = new Members();
				const issued = {ann: [] as string[], bob: [] as string[]};
				for (const [index, [action, person, nameKey]] of steps.entries()) {
					const invitations = issued[nameKey];
					if (action === 'join')
						members.open(opener(person, {nameKey, invitation: invitations.at(-1) ?? null}), nameKey, 0);
					else if (action === 'rename') members.open(opener(person, {nameKey, intent: 'rename'}), nameKey, 0);
					else if (action === 'revoke') {
						const devices = [members.ownerOf(nameKey) ?? [], hash('stranger')].flat();
						members.revoke(nameKey);
						for (const device of devices)
							expect([null, ...invitations].filter(each => !members.readDenial(device, each, 0))).toEqual([]);
					} else if (!members.invite(invite(`${index}.`, nameKey, action), 0))
						invitations.push(hash(`${index}.`));
				}
			}),
			{numRuns: 300},
		);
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

	test('gives its sender no session to write in', () => {
		const {apply} = createChat();
		apply(revoke);
		expect(apply(request('c0', 2, 1))).toMatchObject([{status: 'expired'}]);
	});

	test('ends a load session, which has no name to lose', () => {
		const {apply} = createChat();
		apply(open('c2', opener('eve', {nameKey: 'load', claimsName: false})));
		const load = (sequence: number) => ({...request('c2', 2, sequence), target: {room: '#load'}});
		expect(apply(load(1), revoke, load(2)).map(({status}) => status)).toEqual(['ok', 'opened', 'expired']);
	});

	test.each<[string, (members: Members) => unknown]>([
		['a revocation', members => members.revoke('eve')],
		['a recovery', members => members.invite(invite('back', 'eve', 'recovery'), 0)],
		['the removal of a device', members => members.removeDevice(opener('eve'), hash('phone'))],
	])('is announced to the endpoint, which disconnects the devices: %s', (_, remove) => {
		const {members} = createChat().chat;
		members.link({...opener('eve'), type: 'link', invitation: hash('link')}, 0);
		members.addDevice(hash('phone'), '', hash('link'), 0);
		remove(members);
		expect(members.removalCount).toBe(1);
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

test('a load session, which may bear any nick, can only post labelled messages to #load', () => {
	const chat = new ReplicatedState({sessions: 9});
	const head = {client: 'c', nick: 'admin'};
	const by = opener('eve', {standing: 'open', claimsName: false});
	chat.apply(1, {at: 1, requests: [{...head, type: 'openSession', nonce: 'x', opener: by}]});
	const reference = {kind: 'reply', position: 9} as const;
	const targets = [
		{room: '#ops'},
		{room: '#load', isTopic: true},
		{room: '#load', reference},
		{room: '#load'},
	] as const;
	const requests = targets.map(
		(target, index): Request => ({
			...head,
			type: 'message',
			session: 1,
			sequence: index + 1,
			text: 'x',
			target,
		}),
	);
	const {messages, results} = chat.apply(2, {at: 1, requests});
	expect(results.slice(0, 3)).toMatchObject(Array(3).fill({denial: 'loadOnly'}));
	expect(messages).toMatchObject([{nick: '[admin]'}]);
});

test('a denied request gets the same answer after a snapshot', () => {
	const chat = new ReplicatedState({sessions: 9});
	const request = {type: 'openSession', client: 'c', nonce: 'x', nick: 'bob', opener: opener('bob')} as const;
	const {results} = chat.apply(1, {at: 1, requests: [request]});
	expect([new ReplicatedState({sessions: 9}, chat.state()).resultOf(request)]).toEqual(results);
});
