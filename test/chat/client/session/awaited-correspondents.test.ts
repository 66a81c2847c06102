import {describe, expect, test} from '@jest/globals';
import {ClientError} from '../../../../source/chat/client/client-error.ts';
import {ClientStore} from '../../../../source/chat/client/store/client-store.ts';
import {targetOf} from '../../../../source/chat/model/state/rooms.ts';
import {ManualChat} from '../manual-chat.ts';

/** Restarts alice's client after her conversation with bob, whose name has passed to a newcomer. */
function restart() {
	const chat = new ManualChat();
	chat.open('bob', 'bob');
	chat.post('alice', '@bob', 'hello');
	chat.replace('bob', 'newcomer');
	const store = new ClientStore();
	const reads: Array<PromiseWithResolvers<void>> = [];
	const session = chat.startClient(store, {}, undefined, () => {
		reads.push(Promise.withResolvers());
		return reads.at(-1)!.promise;
	});
	const finishRead = async () => {
		store.correspondents.add(chat.log[0]!);
		reads.at(-1)!.resolve();
		await reads.at(-1)!.promise;
		chat.applyRequests('alice');
	};
	return {chat, finishRead, reads, session, store, texts: () => chat.log.slice(1).map(({text}) => text)};
}

describe('a session that reads its correspondents', () => {
	test('holds a message to a name, and those behind it, until the read is done', async () => {
		const {chat, finishRead, reads, session, texts} = restart();
		const rooms = ['#main', '@bob', '#ops', '@bob'];
		const results = rooms.map(room => session.submit(room, targetOf(room)));
		chat.applyRequests('alice');
		expect(texts()).toEqual(['#main']);
		await finishRead();
		const declined = {denial: 'recipientChanged'};
		expect(await Promise.all(results)).toMatchObject([{status: 'ok'}, declined, {status: 'ok'}, declined]);
		expect(reads).toHaveLength(1);
	});

	test('fails the message if the read fails, and reads again for the next', async () => {
		const {chat, finishRead, reads, session, texts} = restart();
		const [first, second] = ['one', 'two'].map(text => session.submit(text, targetOf('@bob')));
		chat.applyRequests('alice');
		reads[0]!.reject(new ClientError('unanswered', 'no answer'));
		expect(await first).toMatchObject({status: 'failed', code: 'unanswered', sequence: null});
		await finishRead();
		expect(await second).toMatchObject({denial: 'recipientChanged'});
		expect(texts()).toEqual([]);
	});

	test('goes on at once if the waiting message is withdrawn', async () => {
		const {chat, finishRead, session, store, texts} = restart();
		void session.submit('private', targetOf('@bob'));
		void session.submit('public');
		chat.applyRequests('alice');
		expect(session.withdraw(store.getSnapshot().pending[0]!.key)).toBe(true);
		chat.applyRequests('alice');
		expect(texts()).toEqual(['public']);
		await finishRead();
		expect(texts()).toEqual(['public']);
	});
});
