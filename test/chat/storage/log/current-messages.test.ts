import {describe, expect, jest, test} from '@jest/globals';
import {References} from '../../../../source/chat/model/state/references.ts';
import {readCurrentMessages} from '../../../../source/chat/storage/log/current-messages.ts';
import {rangeOf} from '../../../support/message-range.ts';
import {textOfBytes} from '../../../support/text-of-bytes.ts';
import {messageAt} from '../../client/fixtures.ts';
import {connectClient, startEndpoint} from '../../server/endpoint/fixtures.ts';

/** Creates a log whose first 20 messages were edited 500 positions apart. */
function createScatteredEdits() {
	const messages = Array.from({length: 10_000}, (_, index) => messageAt(index + 1, {text: `${index + 1}`}));
	const edits = messages.slice(0, 20).map(({position}) => [position, [500 * position]] as const);
	const chat = {redacted: new Map(), references: new References({edits, reactions: [], erased: []})};
	const read = jest.fn(async (after: number, limit: number) =>
		rangeOf(messages.slice(after, after + limit), after),
	);
	const decodeSome = (_section: unknown, [first]: readonly number[]) =>
		rangeOf(messages.slice(first! - 1, 100), first! - 1);
	const readMessages = readCurrentMessages.bind(undefined, {read, decodeSome, written: async () => {}}, chat);
	return {read, readMessages};
}

test('a page ends early if edits have made its messages longer', async () => {
	const text = textOfBytes(4000);
	const messages = [messageAt(1), messageAt(2), messageAt(3, {text})];
	const references = new References({edits: [[1, [3]]], reactions: [], erased: []});
	const read = async (after: number, limit: number) => rangeOf(messages.slice(after, after + limit), after);
	const log = {read, written: async () => {}};
	const page = await readCurrentMessages(log, {redacted: new Map(), references}, 0, 2, 2000, () => true);
	expect(page).toMatchObject({end: 1, messages: [{text}]});
});

test('a page ends at the same position, however long its hidden messages are', async () => {
	const ends = [1, 4000].map(async bytes => {
		const messages = Array.from({length: 50}, (_, index) => messageAt(index + 1, {text: textOfBytes(bytes)}));
		const read = async (after: number, limit: number) => rangeOf(messages.slice(after, after + limit), after);
		const chat = {redacted: new Map(), references: new References()};
		return (await readCurrentMessages({read, written: async () => {}}, chat, 0, 50, 2000, () => false)).end;
	});
	expect(await Promise.all(ends)).toEqual([20, 20]);
});

describe('reading messages whose edits are far apart', () => {
	test('a page ends after a few reads of the log', async () => {
		const {read, readMessages} = createScatteredEdits();
		expect(await readMessages(0, 20, 100_000, () => true)).toMatchObject({
			end: 2,
			messages: [{text: '500'}, {text: '1000'}],
		});
		expect(read).toHaveBeenCalledTimes(3);
	});

	test('edits that are in the page itself need no further read, and do not end it', async () => {
		const {read, readMessages} = createScatteredEdits();
		const {end, messages} = await readMessages(0, 10_000, Number.POSITIVE_INFINITY, () => true);
		expect(end).toBe(10_000);
		expect(messages.slice(18, 21).map(({text}) => text)).toEqual(['9500', '10000', '21']);
		expect(read).toHaveBeenCalledTimes(1);
	});

	test('the edits of unwanted messages are not read', async () => {
		const {read, readMessages} = createScatteredEdits();
		expect(await readMessages(0, 20, 100_000, () => false)).toMatchObject({end: 20});
		expect(read).toHaveBeenCalledTimes(1);
	});

	test.each([-1, 1] as const)('a request in direction %i reads only the edits that it returns', async by => {
		const {read, readMessages} = createScatteredEdits();
		const {log, port} = await startEndpoint({handlers: {readMessages}});
		log.write(20);
		const client = await connectClient(port);
		client.socket.emit('read', {id: 0, after: 0, by, limit: 1});
		expect(await client.next('read')).toMatchObject({messages: [{text: by < 0 ? '10000' : '500'}]});
		expect(read).toHaveBeenCalledTimes(1);
		client.socket.emit('read', {id: 1, after: 0, by, limit: 20});
		const {messages} = await client.next('read');
		expect(messages.map(({text}) => text)).toEqual(log.messages.map(({position}) => `${500 * position}`));
	});
});
