import {statSync} from 'node:fs';
import {dirname, join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {readAll} from '../../../../source/chat/client/reading/log-reads.ts';
import {filterOfConversation} from '../../../../source/chat/model/people/conversation-filter.ts';
import {Renames} from '../../../../source/chat/model/people/names.ts';
import {repliedPosition} from '../../../../source/chat/model/state/amendments.ts';
import {audienceOf} from '../../../../source/chat/model/state/audiences.ts';
import {createTest} from '../../../../source/chat/model/state/message-filter.ts';
import {replicaPaths} from '../../../../source/chat/storage/directory/paths.ts';
import {recoverChat} from '../../../../source/chat/storage/log/recover-chat.ts';
import {readStateCache, writeStateCache} from '../../../../source/chat/storage/log/state-cache.ts';
import {systemDisk} from '../../../../source/replication/index.ts';
import {Random} from '../../../../source/simulation/random.ts';
import {IndexedChat, idOf} from '../../../support/indexed-chat.ts';

const nicks = ['ann', 'bob', 'Zoë', 'bot'];
const padding = '.'.repeat(2000);
const everything = {after: 0, by: 1, limit: 100_000} as const;
const positionsOf = (messages: ReadonlyArray<{position: number}>) => messages.map(({position}) => position);

/** Builds about 20 sections, in which the busy audiences change, so that each is missing from many. */
async function randomChat(random: Random): Promise<IndexedChat> {
	const chat = new IndexedChat(nicks);
	const trimmedAt = random.pick([-1, 100]);
	const text = () =>
		`${random.pick(['tea', 'Café', '@ann', 'bob: hi'])} ${random.chance(0.5) ? padding : ''}`;
	let [nick, room] = ['ann', '#main'];
	for (let step = 0; step < 1200; step++) {
		if (step === trimmedAt) chat.trim();
		if (step === 600) await chat.flush();
		if (random.chance(0.08)) {
			nick = random.pick(nicks);
			const others = nicks.filter(each => each !== nick);
			room = random.pick([
				'#main',
				'#ops',
				'#żółw',
				'#load',
				`@${random.pick(others)}`,
				`@${others.slice(1)}`,
			]);
		}

		if (step === 0 || random.chance(0.85)) chat.say(nick, room, text());
		else {
			const earlier = random.pick(random.chance(0.5) ? chat.written : chat.written.slice(-10));
			const kind = random.pick(['reply', 'reply', 'edit', 'delete'] as const);
			chat.refer(earlier.nick, kind, earlier.position, kind === 'delete' ? '' : text());
		}
	}

	await chat.flush();
	return chat;
}

test.each([1, 2, 3, 4, 5])(
	'a read returns the same with and without the index, amid edits, erasures and trimming (seed %d)',
	async seed => {
		const random = new Random(seed);
		const chat = await randomChat(random);
		const maybe = <Value>(value: Value) => (random.chance(0.4) ? value : {});
		const selection = () => ({
			...maybe({text: random.pick(['', 'cafe', '@ann', 'tea'])}),
			...(random.chance(0.3)
				? {room: '@', with: [[random.pick([...nicks, 'ZOË', idOf('bob')])]]}
				: {...maybe({room: random.pick(['#main', '#ops', '#żółw', '#load', '@'])})}),
			...maybe({except: [audienceOf(random.pick(chat.written))]}),
		});
		const bytes = {with: 0, without: 0};
		for (let count = 0; count < 40; count++) {
			const nick = random.pick(nicks);
			const alternative = () => ({...selection(), after: random.below(chat.position)});
			const filter = {
				...(random.chance(0.3) ? {any: [alternative(), alternative(), alternative()]} : selection()),
				...maybe({since: 1000 * random.below(chat.position)}),
			};
			const [after, before] = [random.below(300), chat.position + 1 - random.below(300)];
			const request = {...filter, after, before, by: random.pick([-1, 1] as const), limit: 100_000};
			const limits = {searchedBytes: random.pick([1, 16_777_216])};
			const expected = chat
				.currentFor(nick)
				.filter(({position}) => position > after && position < before)
				.filter(createTest(filter))
				.map(({position, text}) => [position, text]);
			for (const key of ['with', 'without'] as const) {
				const read = chat.connect(nick, {hasIndex: key === 'with', limits});
				const {result, share} = await chat.measure(() => readAll(read, request));
				expect([request, result.messages.map(({position, text}) => [position, text])]).toEqual([
					request,
					expected,
				]);
				bytes[key] += share;
			}
		}

		expect(bytes.with).toBeLessThan(0.9 * bytes.without);
		await chat.log.close();
	},
);

describe('a thread', () => {
	test.each([6, 7, 8])(
		'is found whole from any of its messages, in pages and either direction (seed %d)',
		async seed => {
			const random = new Random(seed);
			const chat = await randomChat(random);
			const replies = chat.written.filter(message => repliedPosition(message));
			for (let count = 0; count < 30; count++) {
				const [nick, {position: thread}] = [random.pick(nicks), random.pick(replies)];
				const readable = new Map(chat.currentFor(nick).map(message => [message.position, message]));
				const rootOf = (position: number): number => {
					const parent = repliedPosition(readable.get(position) ?? {});
					return parent ? rootOf(parent) : position;
				};
				const read = chat.connect(nick, {limits: {searchedBytes: random.pick([1, 16_777_216])}});
				// A page may also come from another replica.
				const readPage = request => (random.chance(0.8) ? read : chat.connect(nick))({...request, limit: 2});
				const by = random.pick([-1, 1] as const);
				const {messages} = await readAll(readPage, {...everything, by, before: chat.position + 1, thread});
				expect(positionsOf(messages)).toEqual(
					[...readable.keys()].filter(each => rootOf(each) === rootOf(thread)),
				);
			}

			await chat.log.close();
		},
	);

	test('of 5,000 replies, 2,000 deep, travels alone, and is read at most twice', async () => {
		const chat = new IndexedChat(nicks);
		const root = chat.say('ann', '#main', 'the question');
		let deep = root;
		for (let count = 0; count < 5000; count++) {
			if (count % 5 < 2) deep = chat.refer('bob', 'reply', deep, 'deeper')!;
			else chat.refer('bob', 'reply', root, 'an answer');
			chat.refer('bot', 'reply', chat.say('bot', '#main', 'something else'), 'an answer to that');
		}

		await chat.flush();
		const read = chat.connect('ann');
		const {share, sent} = await chat.measure(() => readAll(read, {...everything, thread: deep}));
		expect(sent).toBe(5001);
		expect(share).toBeLessThan(2.5);
		await chat.log.close();
	});
});

describe('in a long chat', () => {
	async function longChat(): Promise<IndexedChat> {
		const chat = new IndexedChat(nicks);
		for (let count = 0; count < 6000; count++) {
			chat.say('bot', count % 2 ? '#main' : '@ann', padding);
			if (count % 20 === 0) chat.say('Zoë', '@bob', 'not for ann');
			if (count % 1500 === 0) chat.say('bob', '#quiet', 'rare');
			if (count % 1500 === 700) chat.say('ann', '@bob', 'rare');
		}

		await chat.flush();
		return chat;
	}

	test('a quiet room or conversation costs a twentieth of the log, and those of others cost nothing', async () => {
		const chat = await longChat();
		const open = (nick: string, conversation: string) =>
			chat.measure(() =>
				readAll(chat.connect(nick), {
					...everything,
					by: -1,
					...filterOfConversation(conversation, new Renames()),
				}),
			);
		for (const conversation of ['#quiet', '@bob']) {
			const {sent, share} = await open('ann', conversation);
			expect(sent).toBe(4);
			expect(share).toBeLessThan(1 / 20);
		}

		// The time of a read must not tell that two other people talk.
		const {share} = await open('ann', '@nobody');
		for (const conversation of ['@zoë', '@bob,zoë'])
			expect(await open('ann', conversation)).toMatchObject({share});
		await chat.log.close();
	});

	test('an index without audiences gains them at the next start, although its checksums are valid', async () => {
		const chat = await longChat();
		await chat.log.close();
		const paths = {...replicaPaths(dirname(chat.path)), chatLog: chat.path};
		const marks = chat.log.marks.map(mark => ({
			...mark,
			summary: mark.summary && {...mark.summary, audiences: undefined},
		}));
		await writeStateCache(paths.snapshot, {state: chat.state.state(), marks}, systemDisk);
		const options = {disk: systemDisk, paths, start: chat.state.end, sessions: 10, onError() {}, log() {}};
		await (await recoverChat(options)).chatLog.close();
		const audiencesOf = all => all.map(({summary}) => summary?.audiences?.toSorted());
		expect(audiencesOf((await readStateCache(paths.snapshot, systemDisk))!.marks)).toEqual(
			audiencesOf(chat.log.marks),
		);
	});
});

test('the stored index is less than 1% of the log, also with short messages in 500 equally busy rooms', async () => {
	const random = new Random(1);
	const chat = new IndexedChat(nicks);
	const {state} = new IndexedChat([]);
	for (let count = 0; count < 30_000; count++) chat.say('ann', `#room${random.below(500)}`, 'ok');
	await chat.flush();
	await chat.log.close();
	const path = join(dirname(chat.path), 'snapshot');
	await writeStateCache(path, {state: state.state(), marks: chat.log.marks}, systemDisk);
	expect(statSync(path).size).toBeLessThan(statSync(chat.path).size / 100);
});
