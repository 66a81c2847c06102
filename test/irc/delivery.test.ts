import {EventEmitter} from 'node:events';
import {setImmediate} from 'node:timers/promises';
import {expect, test} from '@jest/globals';
import {UserError} from '../../source/common/errors.ts';
import {Delivery, type DeliveryHost, type Speaker} from '../../source/irc/delivery.ts';
import type {Device} from '../../source/irc/devices.ts';
import type {IrcConnection} from '../../source/irc/irc-connection.ts';
import {Progress} from '../../source/irc/progress.ts';
import {messageAt} from '../chat/client/fixtures.ts';

const room = '#main';
const missed = [1, 2].map(position => messageAt(position, {text: `missed ${position}`}));
const page = {end: missed.length, messages: missed};

/**
 * Starts to replay two messages, one in each chunk. The test ends every wait: for a page of the history, and
 * for the client to read its output.
 */
async function startReplay(maxMissed = missed.length) {
	const reads: Array<PromiseWithResolvers<typeof page>> = [];
	const drains: Array<() => void> = [];
	const output: string[] = [];
	const history = {
		latest: (after: number) => (after === page.end ? [] : undefined),
		page: () => new Promise((resolve, reject) => reads.push({resolve, reject} as (typeof reads)[number])),
	};
	const host = {history, maxMissed, position: page.end, isLate: () => false, save() {}};
	const connection = {
		socket: new EventEmitter(),
		rooms: new Set([room]),
		enabled: new Set(),
		tags: {hasTime: false, hasIds: false, foundings: []},
		pings: {maxUnconfirmed: 1, ready() {}},
		unreadBytes: 0,
		drained: () => new Promise<void>(resolve => drains.push(resolve)),
		send: (line: string) => output.push(line),
		deliver: (lines: string) => output.push(lines),
	};
	const device: Device = {
		key: 'desk 1',
		rooms: new Map([[room, new Progress('paused', 0)]]),
		joined: [room],
		clients: [],
		queries: new Map(),
		writers: new Set(),
	};
	const delivery = new Delivery(
		host as unknown as DeliveryHost,
		connection as unknown as IrcConnection,
		{session: {id: 'own'}} as Speaker,
		device,
	);
	void delivery.begin(room);
	await setImmediate();
	return {
		delivery,
		history,
		reads,
		output,
		progress: device.rooms.get(room)!,
		answerRead: () => setImmediate(reads.shift()!.resolve(page)),
		failRead: () => setImmediate(reads.shift()!.reject(new UserError('no replica answers'))),
		drain: () => setImmediate(drains.shift()!()),
	};
}

test('a room goes live only at the end of its replay', async () => {
	const {delivery, output, answerRead, drain} = await startReplay();
	for (const endWait of [answerRead, drain, drain]) {
		expect(delivery.isCurrent(room)).toBe(false);
		await endWait();
	}

	expect(delivery.isCurrent(room)).toBe(true);
	expect(output.join('').match(/missed \d/g)).toEqual(['missed 1', 'missed 2']);
});

test('a room goes live if its history cannot be read', async () => {
	const {delivery, output, failRead} = await startReplay();
	await failRead();
	expect(delivery.isCurrent(room)).toBe(true);
	expect(output).toEqual([expect.stringContaining('could not be read')]);
});

test('a closed delivery has no live room, and starts no replay', async () => {
	const {delivery, reads, failRead} = await startReplay();
	await failRead();
	delivery.close(false);
	void delivery.begin(room);
	await setImmediate();
	expect(delivery.isCurrent(room)).toBe(false);
	expect(reads).toEqual([]);
});

const cancellations: Array<[string, (delivery: Delivery) => unknown]> = [
	['the client leaves its room', delivery => delivery.end(room)],
	['the delivery is closed', delivery => delivery.close(false)],
	['another replay starts', delivery => delivery.begin(room)],
];

test.each(cancellations)('a replay sends nothing more and does not go live once %s', async (_, cancel) => {
	const inRead = await startReplay();
	const inFailingRead = await startReplay();
	const inCount = await startReplay(1);
	const betweenChunks = await startReplay();
	await betweenChunks.answerRead();
	for (const [{delivery, output, progress}, endWait] of [
		[inRead, inRead.answerRead],
		[inFailingRead, inFailingRead.failRead],
		[inCount, inCount.answerRead],
		[betweenChunks, betweenChunks.drain],
	] as const) {
		cancel(delivery);
		const before = {sent: output.length, state: progress.state};
		await endWait();
		expect({sent: output.length, state: progress.state}).toEqual(before);
	}
});

test('a replay does not go live if its delivery is closed during its last read', async () => {
	const {delivery, history, progress, answerRead, drain} = await startReplay();
	await answerRead();
	history.latest = () => {
		queueMicrotask(() => delivery.close(false));
		return [];
	};
	await drain();
	await drain();
	expect(progress.state).toBe('closed');
});
