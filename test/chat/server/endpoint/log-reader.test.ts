import {describe, expect, jest, test} from '@jest/globals';
import {maxConcurrentReads, type ReadRequest} from '../../../../source/chat/model/protocol/events.ts';
import {encodeChatMessage} from '../../../../source/chat/model/state/message-codec.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import {defaultEndpointLimits} from '../../../../source/chat/server/endpoint/limits.ts';
import {readNoSlot} from '../../../support/message-reader.ts';
import {messageAt} from '../../client/fixtures.ts';
import {
	connectClient,
	connectReader,
	type EndpointFixture,
	startEndpoint,
	type TestClient,
} from './fixtures.ts';

let fixture: EndpointFixture;
let client: TestClient;

async function start(options: Parameters<typeof startEndpoint>[0] = {}): Promise<void> {
	fixture = await startEndpoint(options);
	client = await connectClient(fixture.port);
}

async function read(request: Partial<ReadRequest>) {
	client.socket.emit('read', {id: 0, after: 0, by: -1, limit: 1000, ...request});
	const {after, end, messages} = await client.next('read');
	return {after, end, positions: messages.map(({position}) => position)};
}

describe('LogReader', () => {
	test('reads backward and forward within a range, up to the limit', async () => {
		await start();
		fixture.log.write(450);
		expect(await read({limit: 3})).toEqual({after: 447, end: 450, positions: [448, 449, 450]});
		expect(await read({limit: 3, before: 202})).toEqual({after: 198, end: 201, positions: [199, 200, 201]});
		expect(await read({limit: 3, by: 1, after: 199})).toEqual({
			after: 199,
			end: 202,
			positions: [200, 201, 202],
		});
		expect(await read({after: 99, before: 102})).toEqual({after: 99, end: 101, positions: [100, 101]});
		expect((await read({})).positions).toHaveLength(450);
		expect(await read({by: 1, after: 450})).toEqual({after: 450, end: 450, positions: []});
	});

	test('decodes only sections that may match, and reports how far it searched', async () => {
		const sectionBytes = 100 * encodeChatMessage(messageAt(500, {text: 'hi', at: 500})).length;
		await start({limits: {searchedBytes: 3.5 * sectionBytes}});
		fixture.log.write(250);
		fixture.log.write(1, 'a Needle');
		fixture.log.write(749);
		expect(await read({text: 'needle'})).toEqual({after: 600, end: 1000, positions: []});
		expect(fixture.log.reads).toBe(0);
		expect(await read({text: 'needle', before: 601})).toEqual({after: 200, end: 600, positions: [251]});
		expect(fixture.log.reads).toBe(1);
	});

	test('decodes only the sections that reach into a period, whatever the order of the times', async () => {
		await start();
		fixture.log.write(500);
		const {messages} = fixture.log;
		for (const [index, message] of messages.entries())
			messages[index] = {...message, at: {20: 5000, 21: 6000, 450: 5999}[index + 1] ?? 4999};
		expect(await read({since: 5000, until: 6000})).toEqual({after: 0, end: 500, positions: [20, 450]});
		expect(fixture.log.reads).toBe(2);
	});

	test('returns an empty range for positions that are not in its log yet', async () => {
		await start();
		expect(await read({})).toEqual({after: 0, end: 0, positions: []});
		fixture.log.write(10);
		expect(await read({before: 12})).toEqual({after: 11, end: 11, positions: []});
		expect(await read({by: 1, after: 10, before: 12})).toEqual({after: 10, end: 10, positions: []});
	});

	test('keeps concurrent responses within the send queue, although JSON inflates control characters', async () => {
		await start();
		fixture.log.write(200, '\u0005'.repeat(4096));
		client.socket.emit('read', {id: 0, after: 0, by: -1, limit: 1000});
		const {length} = JSON.stringify(await client.next('read'));
		expect(maxConcurrentReads * length).toBeLessThan(defaultEndpointLimits.hardBytes);
	});

	test('limits the response size', async () => {
		await start();
		fixture.log.write(200, 'x'.repeat(4096));
		client.socket.emit('read', {id: 0, after: 0, by: -1, limit: 1000});
		const {messages} = await client.next('read');
		expect(messages.at(-1)!.position).toBe(200);
		expect(messages.length).toBeGreaterThan(50);
		expect(JSON.stringify(messages).length).toBeLessThan(270_000);
	});

	test('ends a page at the size that the client has asked for', async () => {
		await start();
		fixture.log.write(10, 'x'.repeat(4096));
		client.socket.emit('read', {id: 0, after: 0, by: 1, limit: 1000, bytes: 4096});
		expect(await client.next('read')).toMatchObject({after: 0, end: 1});
	});

	test('ignores the requests of a connection that has too many in progress', async () => {
		await start();
		fixture.log.write(10);
		const disk = Promise.withResolvers<void>();
		fixture.log.beforeRead = () => disk.promise;
		for (let id = 0; id < maxConcurrentReads + 3; id++)
			client.socket.emit('read', {id, after: 0, by: -1, limit: 1});
		await client.waitForServer();
		disk.resolve();
		for (let count = 0; count < maxConcurrentReads; count++) await client.next('read');
		expect(await read({limit: 2})).toMatchObject({positions: [9, 10]});
	});

	test('answers a short read while a search on the same connection is in progress', async () => {
		const chat = new ReplicatedState({sessions: 1});
		jest.spyOn(chat.members, 'isMember').mockReturnValue(true);
		await start({handlers: {chat: () => chat}});
		fixture.log.write(1000);
		const disk = Promise.withResolvers<void>();
		const reached = Promise.withResolvers<void>();
		const {beforeRead} = fixture.log;
		fixture.log.beforeRead = () => {
			fixture.log.beforeRead = beforeRead;
			reached.resolve();
			return disk.promise;
		};
		client.socket.emit('read', {id: 1, after: 0, before: 1001, by: -1, limit: 1, text: 'zebra'});
		await reached.promise;
		expect(await read({limit: 1})).toMatchObject({positions: [1000]});
		disk.resolve();
		expect(await client.next('read')).toMatchObject({after: 0, end: 1000, messages: []});
	});

	test('decodes an edited message only if its latest edit matches, however far away that is', async () => {
		const edits = new Map([
			[5, 50],
			[150, 950],
		]);
		await start({handlers: {lastEditOf: position => edits.get(position)}});
		const {log} = fixture;
		log.write(1000);
		for (const [position, edit] of edits) {
			const text = `needle ${edit === 50 ? 'near' : 'far'}`;
			const target = {reference: {kind: 'edit', position}} as const;
			log.messages[edit - 1] = {...log.messages[edit - 1]!, text, target};
			log.currentTexts.set(position, text);
		}

		expect(await read({text: 'zebra'})).toMatchObject({positions: []});
		expect(log.reads).toBe(0);
		for (const by of [-1, 1] as const) {
			expect(await read({text: 'needle', by})).toMatchObject({positions: [5, 150]});
			expect(await read({text: 'far', by, before: 200})).toMatchObject({positions: [150]});
			expect(await read({text: '你好', by, after: 3, before: 7})).toMatchObject({positions: [4, 6]});
		}
	});

	test('counts the sections with distant edits toward the limit of a search', async () => {
		const sectionBytes = 100 * encodeChatMessage(messageAt(500, {at: 500, text: 'hi'})).length;
		const lastEditOf = (position: number) => (position === 5 ? 950 : undefined);
		await start({handlers: {lastEditOf}, limits: {searchedBytes: 1.5 * sectionBytes}});
		fixture.log.write(1000);
		expect(await read({text: 'zebra', by: 1})).toMatchObject({end: 100});
	});

	test('does not visit the positions that a trimmed log has dropped', async () => {
		const end = 100_000;
		const bytes = Buffer.from(`${JSON.stringify(messageAt(end))}\n`);
		const lastEditOf = jest.fn(() => undefined);
		await start({handlers: {lastEditOf, readSection: async () => ({after: 0, end, bytes})}});
		expect(await read({text: 'zebra'})).toEqual({after: 0, end, positions: []});
		expect(lastEditOf.mock.calls.length).toBeLessThan(10);
	});

	test('skips no edited match when it pages, not even at the end of the range', async () => {
		await start({handlers: {lastEditOf: position => ({5: 50, 30: 150})[position]}});
		const {log} = fixture;
		log.write(200);
		log.messages[19] = messageAt(20, {text: 'needle'});
		for (const [position, edit] of [
			[5, 50],
			[30, 150],
		] as const) {
			log.messages[edit - 1] = messageAt(edit, {
				text: 'needle',
				target: {reference: {kind: 'edit', position}},
			});
			log.currentTexts.set(position, 'needle');
		}

		expect(await read({text: 'needle', by: 1, limit: 1})).toMatchObject({positions: [5]});
		expect(await read({text: 'needle', before: 31})).toMatchObject({positions: [5, 20, 30]});
	});

	test.each([{text: 'pin4'}, {text: 'pin4', room: '@'}, {from: 'ann'}, {room: '@'}, {}])(
		"does the same work for %j whatever other people's private messages say",
		async filter => {
			const observe = async (text: string) => {
				const handlers = {lastEditOf: (position: number) => (position === 5 ? 250 : undefined)};
				const lastEditOf = jest.spyOn(handlers, 'lastEditOf');
				await start({handlers});
				const {log} = fixture;
				log.write(300);
				log.write(1, 'a public pin4');
				const target = {room: '@bob', readers: ['1'.repeat(32), '2'.repeat(32)], salt: '3'.repeat(32)};
				log.messages[4] = messageAt(5, {text, target});
				log.messages[249] = messageAt(250, {
					text,
					target: {...target, reference: {kind: 'edit', position: 5}},
				});
				const parse = jest.spyOn(JSON, 'parse');
				const answer = await read(filter);
				const decoded = parse.mock.calls.map(([json]) => json).filter(json => json.startsWith('{"position"'));
				parse.mockRestore();
				expect(answer.positions).not.toContain(5);
				expect(lastEditOf.mock.calls).not.toContainEqual([5]);
				return {answer, decoded, reads: log.reads};
			};

			expect(await observe('pin470')).toEqual(await observe('pin999'));
		},
	);

	test("does not count other people's private messages toward the limit", async () => {
		await start();
		const {target} = await connectReader(fixture.port);
		fixture.log.messages.push(messageAt(1), messageAt(2, {target}));
		expect(await read({limit: 1})).toMatchObject({positions: [1]});
	});

	test("finds a message that is followed by many of other people's private messages", async () => {
		await start();
		const {target} = await connectReader(fixture.port);
		fixture.log.write(1);
		for (let position = 2; position <= 50; position++)
			fixture.log.messages.push(messageAt(position, {target}));
		expect(await read({})).toEqual({after: 0, end: 50, positions: [1]});
	});

	test("shows a slot without other people's private messages, or those of the next slot", async () => {
		await start({handlers: {readSlot: async slot => ({...(await readNoSlot(slot)), end: 2})}});
		const {target} = await connectReader(fixture.port);
		fixture.log.messages.push(messageAt(1), messageAt(2, {target}), messageAt(3));
		expect(await read({slot: 1})).toEqual({after: 0, end: 2, positions: [1]});
	});

	test('leaves out a private message whose reader loses access during the read', async () => {
		const chat = new ReplicatedState({sessions: 1});
		fixture = await startEndpoint({handlers: {chat: () => chat}});
		const {log, port} = fixture;
		const reader = await connectReader(port);
		({client} = reader);
		log.write(100);
		log.messages.push(messageAt(101, {target: reader.target}));
		expect((await read({})).positions).toContain(101);
		log.reads = 0;
		log.beforeRead = async () => {
			if (log.reads === 2) jest.spyOn(chat.members, 'personOf').mockReturnValue('1'.repeat(32));
		};
		expect((await read({})).positions).not.toContain(101);
	});

	test.each([{by: 0}, {text: 'x'.repeat(101)}, {limit: 0}])('refuses a request with %j', async wrong => {
		await start();
		client.socket.emit('read', {id: 0, after: 0, by: -1, limit: 1, ...wrong});
		expect(await client.next('refused')).toContain('malformed');
	});
});
