/** @stall-free-clock */
import {afterEach, expect, jest, test} from '@jest/globals';
import fc from 'fast-check';
import {systemClientEnvironment} from '../../../../source/chat/client/system-client-environment.ts';
import {
	type ChatMessage,
	type Client,
	connect,
	createIdentity,
	replyTo,
	type Session,
	targetOf,
} from '../../../../source/chat/index.ts';
import {roomOf} from '../../../../source/chat/model/state/rooms.ts';
import {emojiNames} from '../../../../source/chat/model/state/types.ts';
import {closeAfterTest} from '../../../support/cleanup.ts';
import {type InProcessCluster, startCluster, until} from '../../server/test-cluster.ts';

/** Stands for a key or an invitation, which no error may quote. */
const secretWord = 'nobodymayseethiswordinanyerror22';
/** Stands for the text of a message, and is replaced with one that identifies its call. */
const someText = 'text';

const junk = fc.oneof(
	fc.constantFrom(
		undefined,
		null,
		'',
		false,
		true,
		0,
		-1,
		1.5,
		2 ** 53,
		Number.NaN,
		Number.POSITIVE_INFINITY,
	),
	fc.constantFrom<unknown>(
		'1',
		'@ann',
		'#main',
		'\ud800',
		'x'.repeat(5000),
		secretWord,
		Symbol('junk'),
		Promise.resolve(),
		() => {},
	),
	fc.anything({
		maxDepth: 1,
		withBigInt: true,
		withDate: true,
		withMap: true,
		withNullPrototype: true,
		withTypedArray: true,
	}),
);
const usually = (arbitrary: fc.Arbitrary<unknown>) =>
	fc.oneof({arbitrary, weight: 9}, {arbitrary: junk, weight: 1});
const oneOf = (...values: unknown[]) => usually(fc.constantFrom(...values));
const listOf = (item: fc.Arbitrary<unknown>) => usually(fc.array(item, {maxLength: 3}));

/** An object with the `required` fields and some of the others. It sometimes has an unknown key. */
function objectOf(fields: Record<string, fc.Arbitrary<unknown>>, ...required: string[]) {
	const known = fc.record(fields, {requiredKeys: required});
	const extended = fc
		.tuple(known, fc.constantFrom('to', 'readers', secretWord), junk)
		.map(([object, key, value]) => ({...object, [key]: value}));
	return usually(fc.oneof({arbitrary: known, weight: 9}, {arbitrary: extended, weight: 1}));
}

const text = oneOf(someText);
const room = oneOf('#main', '#ops', '@ann', '@eve', '@nobody', '#Ops', '@', undefined);
const nick = oneOf('bot', 'ann', 'no nick');
const position = oneOf(1, 2, 3, 4, 0, 1_000_000);
const emoji = oneOf(...emojiNames);
const flag = oneOf(true, false, undefined);
const callback = oneOf(() => {});
const reference = objectOf({kind: oneOf('reply', 'edit', 'react'), position, emoji}, 'kind', 'position');
const target = fc.oneof(
	objectOf({room, isNotice: flag, isTopic: flag}),
	objectOf({room, reference}),
	objectOf({room, recipient: oneOf('0'.repeat(32), undefined)}),
);
const filters = objectOf({
	room,
	recipient: oneOf(undefined, '0'.repeat(32)),
	text,
	from: nick,
	after: position,
	before: position,
	by: oneOf(1, -1),
	limit: position,
});
const presence = objectOf(
	{nick, rooms: listOf(room), away: text, userName: nick, realName: text},
	'nick',
	'rooms',
);

/** The calls of the library. Those that only return a value are followed by a call that uses it. */
const callsOf = (client: Client, session: Session) => ({
	...client,
	...session,
	subscribe: client.store.subscribe,
	session: (nick: string) => client.session(nick).open(),
	userSession: (nick: string) => client.userSession(nick).open(),
	targetOf: (text: string, ...rest: Parameters<typeof targetOf>) => session.submit(text, targetOf(...rest)),
	replyTo: (text: string, message: ChatMessage) => session.submit(text, replyTo(message)),
	createIdentity,
});
type CallName = Exclude<keyof ReturnType<typeof callsOf>, 'clusterId' | 'store' | 'nick'>;
type Call = {readonly name: CallName; readonly values: readonly unknown[]};

function arbitraryCall(messages: readonly ChatMessage[]): fc.Arbitrary<Call> {
	const table: Record<CallName, fc.Arbitrary<unknown[]>> = {
		submit: fc.oneof(fc.tuple(text), fc.tuple(text, target), fc.tuple(text, junk)),
		targetOf: fc.tuple(text, room, fc.option(target, {nil: undefined})),
		replyTo: fc.tuple(text, oneOf(...messages, messages)),
		reply: fc.tuple(position, text),
		edit: fc.tuple(position, text),
		delete: fc.tuple(position),
		react: fc.tuple(position, emoji),
		open: fc.tuple(nick),
		rename: fc.tuple(nick),
		close: fc.tuple(junk),
		session: fc.tuple(nick),
		userSession: fc.tuple(nick),
		untilProfile: fc.tuple(junk),
		read: fc.tuple(filters),
		setPresence: fc.tuple(listOf(presence)),
		subscribe: fc.tuple(callback),
		createIdentity: fc.tuple(junk),
	};
	return fc.oneof(
		...Object.entries(table).map(([name, values]) => ({
			arbitrary: fc.record({name: fc.constant(name as CallName), values}),
			weight: {submit: 30, targetOf: 10, close: 1}[name] ?? 4,
		})),
	);
}

/** The errors of the calls that may throw or reject. */
const allowedErrors: Partial<Record<CallName | 'connect', object>> = {
	connect: {code: 'invalid'},
	read: {code: 'invalid'},
	setPresence: {code: 'invalid'},
	subscribe: {code: 'invalid'},
	replyTo: {name: 'TypeError'},
	createIdentity: {name: 'TypeError'},
};

function checkError(name: keyof typeof allowedErrors, error: unknown): undefined {
	if (!allowedErrors[name]) throw error;
	expect(error).toMatchObject({...allowedErrors[name], message: expect.not.stringContaining(secretWord)});
}

/**
 * Returns the only room in which the text of a call may appear. `history` is the chat, from the first message
 * on.
 */
function intendedRoom({name, values}: Call, history: readonly ChatMessage[]): unknown {
	const conversationAt = (position: unknown) => {
		const message = history.find(each => each.position === position);
		return message && (roomOf(message) === '@bot' ? `@${message.nick}` : roomOf(message));
	};
	if (name === 'reply' || name === 'edit') return conversationAt(values[0]);
	if (name === 'replyTo') return conversationAt(Object(values[1]).position);
	if (values.length === 1) return '#main';
	const {room, reference} = name === 'targetOf' ? {...Object(values[2]), room: values[1]} : Object(values[1]);
	return reference ? conversationAt(reference.position) : room;
}

/** Waits for calls. A client repeats an event that the replica refuses, so they might then never end. */
async function untilEnded(cluster: InProcessCluster, calls: Promise<unknown>): Promise<void> {
	let hasEnded = false;
	void Promise.allSettled([calls]).then(() => {
		hasEnded = true;
	});
	await until(() => hasEnded || cluster.logText(0).includes('refused'), 'the end of all calls', 1);
	expect(cluster.logText(0)).not.toContain('refused');
	await calls;
}

afterEach(() => {
	jest.restoreAllMocks();
});

test('with arbitrary arguments, every call ends, no event is malformed, and texts reach only their targets', async () => {
	const cluster = await startCluster(0, {writeBytesPerSecond: 0});
	const {config} = cluster;
	const replica = config.replicas[0]!;
	const dial = jest.spyOn(systemClientEnvironment, 'dial');
	const identity = createIdentity();
	const observer = closeAfterTest(await connect({cluster: config, credentials: {identity}}));
	await observer.session('bot').submit('its own', targetOf('#ops'));
	await cluster.connect().session('eve').submit('in public');
	await cluster.connect().session('ann').submit('in private', {room: '@bot'});
	await observer.session('bot').submit('its own', targetOf('@ann'));
	await until(() => cluster.messages(0).length === 4, 'the first messages in the log');
	const fromAnn = await observer.read({room: '@ann', recipient: cluster.messages(0)[2]!.author});
	const history = [...(await observer.read({})), ...fromAnn];
	expect(history.map(roomOf)).toEqual(['#ops', '#main', '@bot', '@ann']);

	// The address is never junk, which might be another valid one.
	const addresses = [
		replica,
		{...replica, port: -1},
		{...replica, host: ''},
		{...replica, certificate: secretWord},
	];
	const credentials = objectOf(
		{
			identity: oneOf(identity, identity, {...identity, publicKey: createIdentity().publicKey}),
			invitation: oneOf(undefined),
			secret: oneOf((await cluster.operator()).secret, undefined),
			isGuest: flag,
		},
		'identity',
	);
	const changedOption = fc.oneof(
		...Object.entries({
			chat: junk,
			cluster: objectOf({f: oneOf(0), replicas: listOf(oneOf(...addresses))}, 'f', 'replicas'),
			credentials,
			subscribeFrom: fc.oneof(junk, objectOf({after: position}), objectOf({last: position})),
			withAmendments: flag,
			// A short timeout is valid, but lets reads go unanswered on a busy machine.
			readTimeoutMs: junk.filter(ms => !(typeof ms === 'number' && ms > 0 && ms < 10_000)),
			onMessages: junk,
			onRedacted: junk,
			onDenied: junk,
			onThrottled: junk,
		}).map(([key, value]) => fc.record({[key]: value})),
	);

	const callsByText = new Map<string, Call>();
	async function make(calls: ReturnType<typeof callsOf>, call: Call): Promise<void> {
		const ownText = `call ${callsByText.size}`;
		callsByText.set(ownText, call);
		const values = call.values.map(value => (value === someText ? ownText : value));
		const reusedTarget = call.name === 'submit' && Object(values[1]).room && {...Object(values[1])};
		try {
			const result = Reflect.apply(
				calls[call.name],
				undefined,
				reusedTarget ? values.with(1, reusedTarget) : values,
			);
			if (reusedTarget) reusedTarget.room = '#changed';
			expect((await result)?.reason ?? '').not.toContain(secretWord);
		} catch (error) {
			checkError(call.name, error);
		}
	}

	const program = fc.array(arbitraryCall(history.slice(0, 3)), {minLength: 15, maxLength: 15});
	const property = fc.asyncProperty(changedOption, program, junk, async (option, program, reason) => {
		const options = {cluster: config, credentials: {identity}, subscribeFrom: 'now', ...option} as const;
		const client = await connect(options).catch(error => checkError('connect', error));
		if (!client) return;
		closeAfterTest(client);
		const calls = callsOf(client, client.session('bot'));
		await untilEnded(cluster, Promise.all(program.map(call => make(calls, call))));
		await untilEnded(
			cluster,
			expect(client.session('bot').submit('still working')).resolves.toMatchObject({status: 'ok'}),
		);
		client.close(reason as string);
	});
	await fc.assert(property, {numRuns: 200, endOnFailure: true});

	await observer.session('bot').submit('the end');
	await until(() => cluster.chatLog(0).includes('the end'), 'the last message in the log');
	const messages = cluster.messages(0);
	const posted = messages.filter(({text}) => callsByText.has(text));
	const isMisplaced = (message: ChatMessage) =>
		roomOf(message) !== intendedRoom(callsByText.get(message.text)!, messages);
	expect(posted.filter(isMisplaced).map(message => [callsByText.get(message.text), roomOf(message)])).toEqual(
		[],
	);
	expect(posted.map(roomOf)).toEqual(expect.arrayContaining(['#main', '#ops', '@ann']));
	expect(dial.mock.calls.filter(([{host, port}]) => host !== replica.host || port !== replica.port)).toEqual(
		[],
	);
});
