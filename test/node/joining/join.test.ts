import {createHmac} from 'node:crypto';
import {describe, expect, test} from '@jest/globals';
import {handleJoinRequest, JoinClient, type JoinResponse} from '../../../source/node/joining/join.ts';
import type {Join} from '../../../source/node/requests.ts';
import {systemHost} from '../../../source/replication/index.ts';
import {refusedWith} from '../refusal.ts';

const key = Buffer.from('the secret');
const [ours, theirs] = ['a'.repeat(32), 'b'.repeat(32)];
const deep = `${'['.repeat(30_000)}${']'.repeat(30_000)}`;
const newcomer = {address: 'new:1', storageId: '0'.repeat(32), apply() {}};

/** Returns a member of a cluster, which records the nodes that it admits. */
function createMember(cluster = ours) {
	const admitted: Join[] = [];
	const node = {
		description: {cluster, nextId: 1, members: [], version: 1},
		addMember: async (join: Join) => admitted.push(join),
	};
	return {admitted, node, answer: (body: string) => handleJoinRequest(body, key, node, idleClient)};
}

type Post = (body: string) => Promise<JoinResponse>;

function createClient(post: Post): JoinClient {
	const joinChannel = {listen: async () => {}, post: (_: string, body: string) => post(body)};
	return new JoinClient({...systemHost, joinChannel}, key, () => {});
}

const idleClient = createClient(() => Promise.reject(new Error('no answer')));

const joinThrough = (post: Post) => createClient(post).join(['member:1'], newcomer);

/** Resolves with a genuine request to join, as an eavesdropper would see it. */
async function overhearRequest(): Promise<string> {
	const {answer} = createMember();
	let last = '';
	await joinThrough(body => {
		last = body;
		return answer(body);
	});
	return last;
}

describe('an overheard request to join', () => {
	test.each([
		['address', 'new:1', 'thief:1'],
		['storage', newcomer.storageId, '1'.repeat(32)],
		['id', '"nextId":1', '"nextId":2'],
		['cluster', ours, theirs],
		['nonce', '"nonce":"', '"nonce":"0'],
	])('is refused with another %s', async (_, genuine, forged) => {
		const {admitted, answer} = createMember();
		const {status} = await answer((await overhearRequest()).replace(genuine, forged));
		expect([status, admitted]).toEqual([403, []]);
	});

	test('is refused by another cluster with the same secret', async () => {
		const {admitted, answer} = createMember(theirs);
		const {status} = await answer(await overhearRequest());
		expect([status, admitted]).toEqual([409, []]);
	});
});

test('a request of the earlier protocol admits nobody', async () => {
	const {admitted, answer} = createMember();
	const {status} = await answer((await overhearRequest()).replace('"protocol":2,', ''));
	expect([status, admitted]).toEqual([426, []]);
});

test('a node that is still starting admits nobody', async () => {
	expect(await handleJoinRequest(await overhearRequest(), key, undefined, idleClient)).toMatchObject({
		status: 503,
	});
});

test.each(['nonce', 'cluster', 'join', 'proof'])(
	'a request with a deeply nested %s is refused',
	async field => {
		const request = `${(await overhearRequest()).slice(0, -1)},"${field}":${deep}}`;
		expect([400, 403]).toContain((await createMember().answer(request)).status);
	},
);

test('a signed request is refused if its address would make every node throw', async () => {
	const {admitted, answer} = createMember();
	const join = {address: `${'a'.repeat(9000)}:1`, storageId: ours, nextId: 1, version: 1};
	const proof = createHmac('sha256', key)
		.update(JSON.stringify(['request', '', ours, join]))
		.digest('hex');
	const {status} = await answer(JSON.stringify({nonce: '', cluster: ours, join, proof}));
	expect([status, admitted]).toEqual([400, []]);
});

describe('a joining node', () => {
	const refusal = refusedWith('MISCONFIGURED', 'cannot prove that it knows the secret');

	test('refuses an answer that was altered', async () => {
		const {answer} = createMember();
		const joined = joinThrough(async request => {
			const {status, body} = await answer(request);
			return {status, body: body.replace('"id":1', '"id":0')};
		});
		await expect(joined).rejects.toMatchObject(refusal);
	});

	test("does not ask to join if it lacks the cluster's version", async () => {
		const {admitted, answer, node} = createMember();
		node.description.version = 2;
		await expect(joinThrough(answer)).rejects.toThrow('has version 2');
		expect(admitted).toEqual([]);
	});

	test('refuses a deeply nested answer', async () => {
		const body = `{"answer":${deep},"proof":"${'0'.repeat(64)}"}`;
		await expect(joinThrough(async () => ({status: 200, body}))).rejects.toMatchObject(refusal);
	});

	test.each([
		{cluster: {}},
		{members: null},
		{members: [null]},
		{members: [{id: 0, address: 'nowhere', storageId: ours}]},
		{members: [{id: 0, address: '\u001b:1', storageId: ours}]},
		{nextId: -1},
		{version: '1'},
		{commandTypes: [1]},
	])('refuses a signed answer with %j', async fields => {
		const {answer, node} = createMember();
		Object.assign(node.description, fields);
		await expect(joinThrough(answer)).rejects.toMatchObject(refusedWith('MISCONFIGURED', 'malformed'));
	});

	test('refuses a signed welcome without a valid id', async () => {
		const {answer, node} = createMember();
		node.addMember = async () => -1;
		await expect(joinThrough(answer)).rejects.toMatchObject(refusedWith('MISCONFIGURED', 'malformed'));
	});

	test('ignores an unknown field, but only if the signature covers it', async () => {
		const {answer, node} = createMember();
		Object.assign(node.description, {later: 'signed'});
		expect(await joinThrough(answer)).toEqual({cluster: ours, id: 1, members: [], nextId: 1, version: 1});
		const altered = joinThrough(async request => {
			const {status, body} = await answer(request);
			return {status, body: body.replace('signed', 'forged')};
		});
		await expect(altered).rejects.toMatchObject(refusal);
	});

	test.each([
		['description', 0],
		['welcome', 1],
	])('refuses a %s that is replayed from its own earlier attempt', async (_, index) => {
		const {answer} = createMember();
		const answers: JoinResponse[] = [];
		const requestsPerAttempt = 2;
		const client = createClient(async request => {
			answers.push(answers.length === requestsPerAttempt + index ? answers[index]! : await answer(request));
			return answers.at(-1)!;
		});
		await client.join(['member:1'], newcomer);
		await expect(client.join(['member:1'], newcomer)).rejects.toMatchObject(refusal);
	});

	test('refuses an answer to an earlier request', async () => {
		const earlier = await createMember().answer(await overhearRequest());
		await expect(joinThrough(async () => earlier)).rejects.toMatchObject(refusal);
	});
});
