import {describe, expect, test} from '@jest/globals';
import type {ReadRequest} from '../../../source/chat/protocol/events.ts';
import {connectClient, type EndpointFixture, startEndpoint, type TestClient} from './fixtures.ts';

let fixture: EndpointFixture;
let client: TestClient;

async function start(options: Parameters<typeof startEndpoint>[0] = {}): Promise<void> {
	fixture = await startEndpoint(options);
	client = await connectClient(fixture.port);
}

async function read(request: Partial<ReadRequest>) {
	client.socket.emit('read', {after: 0, by: -1, limit: 1000, ...request});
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
		await start({limits: {searchedBytes: 40_000}});
		fixture.log.write(250);
		fixture.log.write(1, 'a Needle');
		fixture.log.write(749);
		expect(await read({text: 'needle'})).toEqual({after: 600, end: 1000, positions: []});
		expect(fixture.log.reads).toBe(0);
		expect(await read({text: 'needle', before: 601})).toEqual({after: 200, end: 600, positions: [251]});
		expect(fixture.log.reads).toBe(1);
	});

	test('returns an empty range for positions that are not in its log yet', async () => {
		await start();
		expect(await read({})).toEqual({after: 0, end: 0, positions: []});
		fixture.log.write(10);
		expect(await read({before: 12})).toEqual({after: 11, end: 11, positions: []});
		expect(await read({by: 1, after: 10, before: 12})).toEqual({after: 10, end: 10, positions: []});
	});

	test('limits the response size, and serves one request per connection at a time', async () => {
		await start();
		fixture.log.write(200, 'x'.repeat(4096));
		for (let count = 0; count < 5; count++) client.socket.emit('read', {after: 0, by: -1, limit: 1000});
		const {messages} = await client.next('read');
		expect(messages.at(-1)!.position).toBe(200);
		expect(messages.length).toBeGreaterThan(50);
		expect(JSON.stringify(messages).length).toBeLessThan(270_000);
		await client.waitForServer();
		expect(client.unreadCount('read')).toBe(0);
	});

	test('refuses malformed requests', async () => {
		await start({limits: {protocolErrors: 3}});
		for (const wrong of [{by: 0}, {text: 'x'.repeat(101)}, {limit: 0}])
			client.socket.emit('read', {after: 0, by: -1, limit: 1, ...wrong});
		expect(await client.next('refused')).toContain('malformed');
	});
});
