import {describe, expect, jest, test} from '@jest/globals';
import {isPrivate} from '../../../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../../../source/chat/model/state/types.ts';
import type {ClientConnection} from '../../../../source/chat/server/endpoint/client-connection.ts';
import {MessageGate} from '../../../../source/chat/server/endpoint/message-gate.ts';
import {messageAt} from '../../client/fixtures.ts';

const secret = messageAt(2, {text: 'pin470', target: {room: '@bob', readers: ['b0'.repeat(16)]}});
const page = {after: 0, end: 3, messages: [messageAt(1), secret, messageAt(3)], isLive: true};

const createConnection = (isReader: boolean) =>
	({
		mayRead: (message: ChatMessage) => isReader || !isPrivate(message),
		refuse: jest.fn(),
		socket: {emit: jest.fn()},
	}) as unknown as ClientConnection;

function createGate() {
	const [publish, onViolation] = [jest.fn(), jest.fn()];
	return {gate: new MessageGate({publish}, onViolation), publish, onViolation};
}

describe('MessageGate', () => {
	test.each<[string, (gate: MessageGate, connection: ClientConnection) => void]>([
		['a page', (gate, connection) => gate.send(connection, page)],
		['an answer', (gate, connection) => gate.answer(connection, 7, page)],
	])('sends %s with a private message to its reader, and disconnects anybody else', (_, send) => {
		const {gate, onViolation} = createGate();
		const [reader, stranger] = [createConnection(true), createConnection(false)];
		for (const connection of [stranger, reader]) send(gate, connection);
		expect(stranger.socket.emit).not.toHaveBeenCalled();
		expect(stranger.refuse).toHaveBeenCalled();
		expect(reader.socket.emit).toHaveBeenCalledTimes(1);
		expect(reader.refuse).not.toHaveBeenCalled();
		expect(onViolation.mock.calls).toEqual([[expect.stringMatching(/^privacy check failed: .* message 2 /)]]);
		expect(onViolation).not.toHaveBeenCalledWith(expect.stringMatching(/pin470|bob/));
	});

	test('broadcasts no private message, even if all receivers may read it', () => {
		const {gate, onViolation, publish} = createGate();
		const receivers = [createConnection(true), createConnection(true)];
		gate.broadcast(receivers, page, 'chat', []);
		expect(publish).not.toHaveBeenCalled();
		for (const {refuse} of receivers) expect(refuse).toHaveBeenCalled();
		expect(onViolation).toHaveBeenCalledTimes(1);
	});
});
