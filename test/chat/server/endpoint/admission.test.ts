import {describe, expect, test} from '@jest/globals';
import {generate} from 'selfsigned';
import {
	type Credentials,
	helloOf,
	newCredentials,
	signedPersonOf,
} from '../../../../source/chat/model/people/credentials.ts';
import type {Challenge, SignedPerson} from '../../../../source/chat/model/protocol/events.ts';
import {
	createIdentity,
	deviceIdOf,
	invitationHashOf,
	newWord,
} from '../../../../source/chat/model/protocol/identity.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import type {Access, ClientRequest, Denial} from '../../../../source/chat/model/state/types.ts';
import type {EndpointHandlers} from '../../../../source/chat/server/endpoint/client-endpoint.ts';
import {pollUntil} from '../../../support/wait.ts';
import {healthyState} from '../../client/fake-replica.ts';
import {messageAt} from '../../client/fixtures.ts';
import {
	connectClient,
	createOpenRequest,
	createRequest,
	refusalOf,
	secret,
	secretOf,
	startEndpoint,
	TestClient,
} from './fixtures.ts';

describe('the client handshake', () => {
	test.each([true, false])('says whether the replica may lag: %s', async mayLag => {
		const {connect} = await startWithMembers(true, {isUpToDate: () => !mayLag});
		const {client} = await connect(newCredentials());
		expect((await client.next('welcome')).mayLag ?? false).toBe(mayLag);
	});

	test("is refused with another connection's signature or an invalid proof of the secret", async () => {
		const {port} = await startEndpoint();
		const first = new TestClient(port);
		const hello = helloOf('client', newCredentials(), await first.next('challenge'));
		expect(await refusalOf(port, () => hello)).toBe('invalid signature');
		const forged = (challenge: Challenge) => ({
			...helloOf('client', newCredentials(), challenge),
			proof: '0'.repeat(64),
		});
		expect(await refusalOf(port, forged)).toBe('secretDiffers');
		first.socket.emit('hello', hello);
		await first.next('welcome');
	});

	test.each([
		['client', 'signature', 'invalid signature'],
		['client', 'proof', 'secretDiffers'],
		['monitor', 'signature', 'invalid signature'],
		['monitor', 'proof', 'secretDiffers'],
	] as const)('is refused if a %s replays a %s that was accepted before', async (role, field, reason) => {
		const {port} = await startEndpoint();
		const credentials = {...newCredentials(), secret};
		const first = new TestClient(port);
		const recorded: Record<string, unknown> = helloOf(role, credentials, await first.next('challenge'));
		first.socket.emit('hello', recorded);
		await first.next('welcome');
		const replay = (challenge: Challenge) => ({
			...helloOf(role, credentials, challenge),
			[field]: recorded[field],
		});
		expect(await refusalOf(port, replay)).toBe(reason);
	});

	test('cannot be relayed by a server with a different certificate', async () => {
		const createCertificate = async () => (await generate([], {keyType: 'ec'})).cert;
		const [own, other] = [await createCertificate(), await createCertificate()];
		const {port} = await startEndpoint({certificate: own});
		const refusalFor = (certificate: string, credentials: Credentials) =>
			refusalOf(port, challenge => helloOf('client', credentials, challenge, certificate));
		expect(await refusalFor(other, newCredentials())).toBe('invalid signature');
		expect(await refusalFor(other, {...newCredentials(), secret})).toBe('secretDiffers');
		await expect(refusalFor(own, {...newCredentials(), secret})).rejects.toThrow('the hello was accepted');
	});

	test.each([
		[true, 'invitationUnknown'],
		[false, 'replica 1 is catching up, and cannot check invitations yet'],
	])('denies an unknown invitation only if the replica is up to date (%s)', async (isUpToDate, reason) => {
		const {port} = await startEndpoint({
			isOpen: false,
			handlers: {readDenial: () => 'invitationUnknown', isUpToDate: () => isUpToDate},
		});
		const credentials = {...newCredentials(), invitation: newWord()};
		expect(await refusalOf(port, challenge => helloOf('client', credentials, challenge))).toBe(reason);
	});

	test("treats a client with another cluster's secret as an ordinary client", async () => {
		const {port} = await startEndpoint();
		await connectClient(port, {...newCredentials(), secret: Buffer.alloc(32, 1)});
	});

	test('determines the opener that is recorded for a session', async () => {
		const {laptop: member, port, requests} = await startWithMembers(false);
		const operator = {...newCredentials(), secret};
		const word = newWord();
		for (const credentials of [{...member, invitation: word}, operator]) {
			const client = await connectClient(port, credentials);
			client.attachSessions('a');
			client.submit(createOpenRequest('a', 'Alice'));
			client.submit(createRequest('a', 1));
			await client.waitForServer();
		}

		const opener = {nameKey: 'allce', spelling: 'alice', claimsName: true};
		expect(requests.map(request => (request.type === 'openSession' ? request.opener : undefined))).toEqual([
			{
				...opener,
				device: deviceIdOf(member.identity.publicKey),
				standing: 'none',
				invitation: invitationHashOf(word),
			},
			undefined,
			{...opener, device: deviceIdOf(operator.identity.publicKey), standing: 'secret', invitation: null},
			undefined,
		]);
	});
});

test('an invitation-only chat refuses strangers and former members', async () => {
	const members = new Set<string>();
	const {port} = await startEndpoint({
		isOpen: false,
		handlers: {readDenial: person => (members.has(person) ? undefined : 'notMember')},
	});
	const identity = createIdentity();
	for (const role of ['client', 'monitor'] as const)
		expect(await refusalOf(port, challenge => helloOf(role, {identity}, challenge))).toBe('notMember');

	members.add(deviceIdOf(identity.publicKey));
	const member = await connectClient(port, {identity});
	const operator = await new TestClient(port).hello('monitor', {identity: createIdentity(), secret});
	members.clear();
	expect(await member.next('refused')).toBe('notMember');
	await operator.waitForServer();
});

describe('a gateway that reconnects with a user who is not a member', () => {
	async function reconnect(replica: {isUpToDate: boolean; isMember: boolean}, denial: Denial = 'notMember') {
		const {log, port} = await startEndpoint({
			isOpen: false,
			handlers: {
				readDenial: () => (replica.isMember ? undefined : denial),
				isUpToDate: () => replica.isUpToDate,
			},
		});
		const user = newCredentials();
		const device = deviceIdOf(user.identity.publicKey);
		log.messages.push(messageAt(1, {target: {room: '@ann', readers: [device]}}));
		const gateway = new TestClient(port);
		const challenge = await gateway.next('challenge');
		gateway.socket.emit('hello', helloOf('client', {...newCredentials(), secret}, challenge));
		gateway.socket.emit('attachSessions', {
			secrets: [secretOf('a')],
			person: signedPersonOf(user, challenge),
		});
		await gateway.waitForServer();
		const readMessages = async () => {
			gateway.socket.emit('read', {id: 0, after: 0, by: 1, limit: 10});
			return (await gateway.next('read')).messages;
		};
		return {device, gateway, readMessages};
	}

	test('is told at once that the user has lost access', async () => {
		const {device, gateway, readMessages} = await reconnect({isUpToDate: true, isMember: false});
		expect(gateway.unreadCount('peopleDenied')).toBe(1);
		expect(await gateway.next('peopleDenied')).toEqual([device]);
		expect(await readMessages()).toEqual([]);
	});

	test('is told so by a lagging replica when that has caught up', async () => {
		const replica = {isUpToDate: false, isMember: false};
		const {device, gateway, readMessages} = await reconnect(replica);
		expect(await readMessages()).toEqual([]);
		expect(gateway.unreadCount('peopleDenied')).toBe(0);
		replica.isUpToDate = true;
		expect(await gateway.next('peopleDenied')).toEqual([device]);
	});

	test.each<Denial>(['notMember', 'invitationUnknown'])(
		'is asked by a lagging replica to open the session later, instead of getting %s',
		async denial => {
			const {gateway} = await reconnect({isUpToDate: false, isMember: false}, denial);
			gateway.socket.emit('submit', [{...createOpenRequest('a'), client: 0}]);
			expect(await gateway.next('results')).toMatchObject([{status: 'busy'}]);
		},
	);

	test("gets the user's private messages once a lagging replica has learned that the user is a member", async () => {
		const replica = {isUpToDate: false, isMember: false};
		const {readMessages} = await reconnect(replica);
		replica.isMember = true;
		expect(await readMessages()).toHaveLength(1);
	});
});

/** Starts an endpoint with real members. It never sweeps, so whatever it does, it does at once. */
async function startWithMembers(isOpen: boolean, handlers: Partial<EndpointHandlers> = {}) {
	const chat = new ReplicatedState({sessions: 1});
	const {members} = chat;
	const fixture = await startEndpoint({
		isOpen,
		limits: {sweepIntervalMs: 600_000},
		handlers: {
			chat: () => chat,
			readDenial: (device, invitation) => members.readDenial(device, invitation, 0),
			...handlers,
		},
	});
	const [laptop, phone] = [newCredentials(), newCredentials()];
	const sender = {device: deviceOf(laptop), standing: 'secret', invitation: 'link'} as const;
	members.open({...sender, nameKey: 'bob', claimsName: true}, 'bob', 0);
	members.link({...sender, type: 'link'}, 0);
	members.addDevice(deviceOf(phone), '', 'link', 0);
	fixture.log.messages.push(messageAt(1, {target: {room: '@bob', readers: [sender.device]}}));

	/**
	 * Sends a hello. `read` resolves with the number of messages that the client may read, or with its refusal.
	 */
	async function connect(credentials: Credentials) {
		const client = new TestClient(fixture.port);
		const challenge = await client.next('challenge');
		client.socket.emit('hello', helloOf('client', credentials, challenge));
		const refusal = client.next('refused');
		return {
			client,
			refusal,
			sign: (person: Credentials) => signedPersonOf(person, challenge),
			bring: (name: string, person: SignedPerson) =>
				client.socket.emit('attachSessions', {secrets: [secretOf(name)], person}),
			read() {
				client.socket.emit('read', {id: 0, after: 0, by: 1, limit: 10});
				return Promise.race([refusal, client.next('read').then(({messages}) => messages.length)]);
			},
		};
	}

	return {
		...fixture,
		chat,
		members,
		laptop,
		phone,
		connect,
		removePhone: () => members.removeDevice(sender, deviceOf(phone)),
	};
}

const deviceOf = ({identity}: Credentials) => deviceIdOf(identity.publicKey);

describe('a guest whose session began before the chat was closed', () => {
	/**
	 * Resolves with `accepted`, `busy` or the denial of one request. The guest has an invitation with this
	 * access.
	 */
	async function outcomeOf(
		request: ClientRequest,
		{access = 'read' as Access, claimsName = true, isUpToDate = true, isSentByMember = false} = {},
	) {
		const {chat, connect, laptop, members, requests} = await startWithMembers(false, {
			isUpToDate: () => isUpToDate,
			serviceState: () => ({...healthyState, appliedSlot: 1}),
		});
		const guest = {...newCredentials(), invitation: newWord()};
		const common = {device: deviceOf(guest), invitation: invitationHashOf(guest.invitation)};
		const opener = {...common, claimsName, nameKey: 'allce', standing: 'open'} as const;
		chat.apply(1, {at: 0, requests: [{...createOpenRequest('a'), opener}]});
		members.invite({...common, type: 'invite', access, nick: 'eve', nameKey: 'eve', validForMs: 1000}, 0);
		const {client, read} = await connect(isSentByMember ? laptop : guest);
		client.attachSessions('a');
		client.submit(request);
		await read();
		if (requests.length > 0) return 'accepted';
		const [result] = await client.next('results');
		return result!.status === 'refused' ? result!.reason : result!.status;
	}

	const [message, opening] = [createRequest('a', 1), createOpenRequest('a', 'eve')];
	const link = {...opening, type: 'link', invitation: 'a'.repeat(32)} as const;

	test.each<[string, ClientRequest, Parameters<typeof outcomeOf>[1], string]>([
		['cannot post as a reader', message, {}, 'readOnly'],
		['cannot post in a load session', {...message, target: {room: '#load'}}, {claimsName: false}, 'readOnly'],
		['cannot put an opening into the log', opening, {}, 'readOnly'],
		['cannot put a link into the log', link, {}, 'readOnly'],
		['cannot lend the session to a member', message, {isSentByMember: true}, 'otherName'],
		['cannot post with an unused invitation', message, {access: 'write'}, 'notMember'],
		['can redeem an invitation', opening, {access: 'write'}, 'accepted'],
		['can link at a replica that has missed the redemption', link, {access: 'write'}, 'accepted'],
		[
			'waits at a replica that has missed the new session',
			{...message, session: 2},
			{access: 'write'},
			'busy',
		],
		['waits at a replica that is behind', message, {isUpToDate: false}, 'busy'],
	])('%s', async (_, request, options, outcome) => {
		expect(await outcomeOf(request, options)).toBe(outcome);
	});
});

describe('an additional person on a connection', () => {
	test.each([
		{type: 'link', invitation: 'a'.repeat(32)},
		{type: 'addDevice', name: ''},
		{type: 'removeDevice', removed: 'a'.repeat(32)},
		{type: 'revoke'},
	])('can neither change devices through a gateway nor borrow its secret: %j', async change => {
		const {connect, phone, requests} = await startWithMembers(true);
		const {bring, client, read, sign} = await connect({...newCredentials(), secret});
		bring('a', sign(phone));
		client.socket.emit('submit', [{...createOpenRequest('a'), ...change, client: 0}]);
		await read();
		expect([requests, client.unreadCount('results')]).toEqual([[], 1]);
	});

	test('loses a session that is reattached without their signature', async () => {
		const {connect, phone, requests} = await startWithMembers(true);
		const own = newCredentials();
		const {bring, client, read, sign} = await connect(own);
		bring('a', sign(phone));
		client.socket.emit('submit', [{...createOpenRequest('a'), client: 0}]);
		client.socket.emit('attachSessions', {secrets: [secretOf('a')]});
		client.socket.emit('submit', [{...createOpenRequest('a'), client: 1}]);
		await read();
		expect(requests).toMatchObject([phone, own].map(each => ({opener: {device: deviceOf(each)}})));
	});

	test.each([true, false])(
		"is refused with somebody else's signature, which was accepted before (%s) or not",
		async wasAccepted => {
			const {connect, laptop} = await startWithMembers(true);
			const {bring, read, sign} = await connect(newCredentials());
			const own = sign(newCredentials());
			if (wasAccepted) bring('a', own);
			bring('b', {...own, publicKey: laptop.identity.publicKey});
			expect(await read()).toBe('invalid signature');
		},
	);

	test("is refused with a signature that is replayed from the gateway's earlier connection", async () => {
		const {connect, phone} = await startWithMembers(true);
		const gateway = {...newCredentials(), secret};
		const first = await connect(gateway);
		const recorded = first.sign(phone);
		first.bring('a', recorded);
		expect(await first.read()).toBe(1);
		const second = await connect(gateway);
		second.bring('a', recorded);
		expect(await second.read()).toBe('invalid signature');
	});

	test('reads their private messages with one of their devices, until that is removed', async () => {
		const {connect, phone, removePhone} = await startWithMembers(true);
		const {bring, client, read, sign} = await connect(newCredentials());
		bring('a', sign(phone));
		expect([await read(), client.unreadCount('profile')]).toEqual([1, 1]);
		removePhone();
		expect([await read(), client.unreadCount('peopleDenied')]).toEqual([0, 1]);
		bring('b', sign(phone));
		expect([await read(), client.unreadCount('peopleDenied')]).toEqual([0, 2]);
	});

	test('is introduced only after the pages that lack their private messages', async () => {
		const {connect, endpoint, laptop, log, phone} = await startWithMembers(true);
		const {bring, client, sign} = await connect(newCredentials());
		client.socket.emit('subscribe', {after: 1, bytes: 4096});
		await client.next('messages');
		const target = {room: '@bob', readers: [deviceOf(laptop)]};
		for (let position = 2; position <= 20; position++) {
			log.messages.push(messageAt(position, {target}));
			endpoint.publishMessages(log.messages.slice(-1));
		}

		// The first few empty pages arrive now, and the replica withholds the others.
		await client.waitForServer();
		const events: string[] = [];
		client.socket.onAny(event => events.push(event));
		bring('a', sign(phone));
		await client.next('profile');
		expect(events).toEqual(['messages', 'profile']);
	});

	test("submits nothing as the gateway's owner after losing access", async () => {
		const {connect, phone, removePhone, requests} = await startWithMembers(false);
		const {bring, client, sign} = await connect({...newCredentials(), secret});
		const open = () => {
			client.socket.emit('submit', [{...createOpenRequest('a'), client: 0}]);
			return client.waitForServer();
		};
		bring('a', sign(phone));
		await open();
		removePhone();
		await open();
		expect(requests).toMatchObject([{opener: {device: deviceOf(phone)}}]);
	});

	test('is reported at once if the connection has no room for them', async () => {
		const {connect, phone} = await startWithMembers(true);
		const {bring, client, read, sign} = await connect(newCredentials());
		for (const name of 'abcdefgh') bring(name, sign(newCredentials()));
		bring('i', sign(phone));
		expect([await read(), client.unreadCount('peopleDenied')]).toEqual([0, 1]);
		expect(await client.next('peopleDenied')).toEqual([deviceOf(phone)]);
	});

	test('has a current profile when their session opens, although the replica learned of the link late', async () => {
		const {connect, endpoint, laptop, members} = await startWithMembers(true);
		const {bring, client, sign} = await connect(newCredentials());
		const tablet = newCredentials();
		bring('a', sign(tablet));
		expect(await client.next('profile')).toMatchObject({person: deviceOf(tablet)});
		members.link({type: 'link', device: deviceOf(laptop), standing: 'secret', invitation: 'later'}, 0);
		members.addDevice(deviceOf(tablet), '', 'later', 0);
		const {client: session, nonce} = createOpenRequest('a');
		endpoint.sendResults([{status: 'opened', client: session, nonce, session: 1, sequence: 0}]);
		await client.next('results');
		expect(client.unreadCount('profile')).toBe(1);
		expect(await client.next('profile')).toMatchObject({person: deviceOf(laptop)});
	});

	test.each([
		['a guest', {}, 8],
		['a gateway', {secret}, 9],
	])('counts towards the limit on the writers of %s', async (_, rights, count) => {
		const {connect, requests} = await startWithMembers(true);
		const {bring, client, read, sign} = await connect({...newCredentials(), ...rights});
		for (let index = 0; index < 9; index++) {
			bring(`p${index}`, sign(newCredentials()));
			client.socket.emit('submit', [{...createOpenRequest(`p${index}`), client: index}]);
		}

		await read();
		expect(requests).toHaveLength(count);
	});
});

test.each([
	['an open', true, 0],
	['a closed', false, 'deviceRemoved'],
])('a device that is removed from %s chat loses its private messages at once', async (_, isOpen, after) => {
	const {connect, phone, removePhone} = await startWithMembers(isOpen);
	const {read} = await connect(phone);
	expect(await read()).toBe(1);
	removePhone();
	expect(await read()).toBe(after);
});

test('a device with a link is not welcomed if the link turns out to be void when the replica has caught up', async () => {
	const confirmations: Array<(slot: number) => void> = [];
	const {connect, laptop, members} = await startWithMembers(false, {
		confirm: done => {
			confirmations.push(done);
			return () => {};
		},
	});
	const invitation = newWord();
	members.link(
		{type: 'link', device: deviceOf(laptop), standing: 'none', invitation: invitationHashOf(invitation)},
		0,
	);
	const {client, read} = await connect({...newCredentials(), invitation});
	await pollUntil(() => confirmations.length + client.unreadCount('welcome') > 0, 'the hello');
	expect(confirmations).toHaveLength(1);
	members.revoke('bob');
	confirmations[0]!(1);
	expect([await read(), client.unreadCount('welcome')]).toEqual(['invitationUnknown', 0]);
});

test.each(['invitationUnknown', 'notMember'] as const)(
	'a replica that does not know that it lags catches up before it answers %s',
	async denial => {
		let hasCaughtUp = false;
		const confirm = (done: (slot: number) => void) => {
			const timer = setImmediate(() => {
				hasCaughtUp = true;
				done(1);
			});
			return () => clearImmediate(timer);
		};
		const readDenial = () => (hasCaughtUp ? undefined : denial);
		const {port} = await startEndpoint({isOpen: false, handlers: {confirm, readDenial}});
		await expect(
			refusalOf(port, challenge => helloOf('client', newCredentials(), challenge)),
		).rejects.toThrow('the hello was accepted');
	},
);

test('a stranger is denied while a skipped slot holds up every linearizable read', async () => {
	const {port} = await startEndpoint({
		isOpen: false,
		limits: {helloTimeoutMs: 5000},
		handlers: {
			confirm: () => () => {},
			readDenial: () => 'notMember',
			serviceState: () => ({...healthyState, hole: 1, isHoleSkipped: true}),
		},
	});
	expect(await refusalOf(port, challenge => helloOf('client', newCredentials(), challenge))).toBe(
		'notMember',
	);
});

test('a revoked member does not get the message that follows the revocation', async () => {
	const {connect, endpoint, laptop, log, members} = await startWithMembers(false);
	const {client, refusal} = await connect(laptop);
	client.socket.emit('subscribe', {after: 1});
	await client.next('messages');
	members.revoke('bob');
	endpoint.publishMessages(log.write(1));
	expect(await Promise.race([refusal, client.next('messages')])).toBe('notMember');
});

test('a holder of the secret learns of their revocation in an idle chat too', async () => {
	const {connect, endpoint, laptop, members} = await startWithMembers(false);
	const {client, read} = await connect({...laptop, secret});
	await read();
	members.revoke('bob');
	endpoint.sendResults([]);
	expect(await client.next('profile')).toMatchObject({nick: null});
});

test('a private message and a reply get a salt, so that the log hash confirms no guess at their text', async () => {
	const {connect, laptop, requests} = await startWithMembers(true);
	const {client, read} = await connect(laptop);
	client.attachSessions('a');
	const targets = [{room: '@bob'}, {reference: {kind: 'reply', position: 1}}] as const;
	client.submit(...targets.map((target, index) => ({...createRequest('a', index + 1), target})));
	await read();
	expect(requests).toMatchObject(Array(2).fill({target: {salt: expect.stringMatching(/^[\da-f]{32}$/)}}));
});

test('a used invitation keeps a new device out of an open chat, but not a guest who has a name', async () => {
	const {connect, members, requests} = await startWithMembers(true, {readDenial: () => 'invitationUsed'});
	const guest = newCredentials();
	members.open(
		{device: deviceOf(guest), standing: 'open', invitation: null, nameKey: 'eve', claimsName: true},
		'eve',
		0,
	);
	for (const credentials of [newCredentials(), guest]) {
		const {client, read} = await connect(credentials);
		client.attachSessions('a');
		client.submit(createOpenRequest('a'));
		await read();
	}

	expect(requests).toMatchObject([{opener: {device: deviceOf(guest)}}]);
});

test('only holders of the cluster secret may change the members', async () => {
	const {port, requests} = await startEndpoint();
	for (const credentials of [newCredentials(), {...newCredentials(), secret}]) {
		const client = await connectClient(port, credentials);
		client.attachSessions('a');
		client.submit({...createOpenRequest('a'), type: 'revoke'});
		await client.waitForServer();
		if (!('secret' in credentials))
			expect(await client.next('results')).toMatchObject([
				{status: 'refused', reason: 'this requires the cluster secret: see --data'},
			]);
	}

	expect(requests).toHaveLength(1);
});

test("detaching a person's sessions makes room for another person", async () => {
	const {endpoint, port, requests} = await startEndpoint();
	const client = new TestClient(port);
	const challenge = await client.next('challenge');
	client.socket.emit('hello', helloOf('client', newCredentials(), challenge));
	await client.next('welcome');
	const people = Array.from({length: 10}, () => newCredentials());
	for (const [index, credentials] of people.entries()) {
		const person = signedPersonOf(credentials, challenge);
		client.socket.emit('attachSessions', {secrets: [secretOf(`p${index}`)], person});
		// The first seven sessions stay attached; each later one is detached again to free the eighth place.
		if (index > 6) client.socket.emit('detachSessions', [index]);
	}

	await client.waitForServer();
	const opening = {...createOpenRequest('p10', 'late'), client: 10};
	client.socket.emit('attachSessions', {
		secrets: [secretOf('p10')],
		person: signedPersonOf(people[9]!, challenge),
	});
	client.socket.emit('submit', [opening]);
	await client.waitForServer();
	expect(requests).toHaveLength(1);
	expect(endpoint.clients).toBe(1);
});

test('verifies any number of signatures for a connection that is not a gateway', async () => {
	const {port} = await startEndpoint();
	const client = new TestClient(port);
	const challenge = await client.next('challenge');
	client.socket.emit('hello', helloOf('client', newCredentials(), challenge));
	await client.next('welcome');
	const bring = (credentials: Credentials) =>
		client.socket.emit('attachSessions', {secrets: [], person: signedPersonOf(credentials, challenge)});
	for (let count = 0; count < 40; count++) bring(newCredentials());
	const forged = {
		...signedPersonOf(newCredentials(), challenge),
		publicKey: newCredentials().identity.publicKey,
	};
	client.socket.emit('attachSessions', {secrets: [], person: forged});
	expect(await client.next('refused')).toBe('invalid signature');
});

test('a client can neither raise the log version nor claim its own privileges', async () => {
	const {port, requests} = await startEndpoint();
	const credentials = newCredentials();
	const client = await connectClient(port, credentials);
	client.attachSessions('a');
	const opener = {
		claimsName: true,
		device: 'f'.repeat(32),
		nameKey: 'root',
		standing: 'secret',
		invitation: null,
	};
	const forged = {...createOpenRequest('a', 'alice'), client: 0, opener};
	client.socket.emit('submit', [forged]);
	const raise = {type: 'raiseLogVersion', client: 0, version: 17};
	client.socket.emit('submit', [raise]);
	expect(await client.next('refused')).toContain('malformed');
	expect(requests).toMatchObject([
		{opener: {device: deviceIdOf(credentials.identity.publicKey), nameKey: 'allce'}},
	]);
});

test('a replica does not deny a message whose session it has not reached', async () => {
	const {port} = await startEndpoint({handlers: {serviceState: () => ({...healthyState, appliedSlot: 5})}});
	const client = await connectClient(port);
	client.attachSessions('a');
	client.submit(...[5, 6].map(session => ({...createRequest('a', 1), session, target: {room: '@newcomer'}})));
	expect(await client.next('results')).toMatchObject([{status: 'refused'}, {status: 'busy'}]);
});
