import {describe, expect, test} from '@jest/globals';
import {generate} from 'selfsigned';
import {
	type Credentials,
	helloOf,
	newCredentials,
	signedPersonOf,
} from '../../../source/chat/client/credentials.ts';
import type {Challenge} from '../../../source/chat/protocol/events.ts';
import {
	createIdentity,
	deviceIdOf,
	invitationHashOf,
	newWord,
} from '../../../source/chat/protocol/identity.ts';
import {healthyState} from '../client/fake-replica.ts';
import {messageAt} from '../client/fixtures.ts';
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
		const {port, requests} = await startEndpoint({
			isOpen: false,
			handlers: {
				readDenial: () => undefined,
				confirm: done => {
					done(0);
					return () => {};
				},
			},
		});
		const [member, operator] = [newCredentials(), {...newCredentials(), secret}];
		const word = newWord();
		for (const credentials of [{...member, invitation: word}, operator]) {
			const client = await connectClient(port, credentials);
			client.attachSessions('a');
			client.submit(createOpenRequest('a', 'Alice'));
			client.submit(createRequest('a', 1));
			await client.waitForServer();
		}

		const opener = {nameKey: 'allce', claimsName: true};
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
	async function reconnect(replica: {isUpToDate: boolean; isMember: boolean}) {
		const {log, port} = await startEndpoint({
			isOpen: false,
			handlers: {
				readDenial: () => (replica.isMember ? undefined : 'notMember'),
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

	test('is asked by a lagging replica to open the session later', async () => {
		const {gateway} = await reconnect({isUpToDate: false, isMember: false});
		gateway.socket.emit('submit', [{...createOpenRequest('a'), client: 0}]);
		expect(await gateway.next('results')).toMatchObject([{status: 'busy'}]);
	});

	test("gets the user's private messages once a lagging replica has learned that the user is a member", async () => {
		const replica = {isUpToDate: false, isMember: false};
		const {readMessages} = await reconnect(replica);
		replica.isMember = true;
		expect(await readMessages()).toHaveLength(1);
	});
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

test('limits the signatures verified for a connection that is not a gateway', async () => {
	const {port} = await startEndpoint();
	const client = new TestClient(port);
	const challenge = await client.next('challenge');
	client.socket.emit('hello', helloOf('client', newCredentials(), challenge));
	await client.next('welcome');
	const bring = (credentials: Credentials) =>
		client.socket.emit('attachSessions', {secrets: [], person: signedPersonOf(credentials, challenge)});
	const first = newCredentials();
	for (let count = 0; count < 30; count++) bring(first);
	await client.waitForServer();
	for (let count = 0; count < 16; count++) bring(newCredentials());
	expect(await client.next('refused')).toBe('too many people on this connection');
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
	const forged = {...createOpenRequest('a'), client: 0, opener};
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
