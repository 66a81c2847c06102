import {messageBytes, serveRuns} from '../timed-run.ts';
import {dial} from './events.ts';

/** Generates load for the floor. The sessions of a connection share their packets, as in the real client. */
const leaderUrl = process.argv[2]!;

serveRuns(({clients, sessionsPerConnection}, onAcknowledged) => {
	const texts = Array.from({length: sessionsPerConnection}, () => 'x'.repeat(messageBytes));
	const sockets = Array.from({length: clients / sessionsPerConnection}, () => dial(leaderUrl));
	const keepSending = (socket: ReturnType<typeof dial>, index: number) => {
		let sentAt = performance.now();
		socket.emit('submit', texts);
		socket.on('done', () => {
			const now = performance.now();
			for (let session = 0; session < sessionsPerConnection; session++)
				onAcknowledged(index * sessionsPerConnection + session, now - sentAt);
			sentAt = now;
			socket.emit('submit', texts);
		});
	};

	// All sockets connect first, because a busy server accepts only one connection per turn of its event loop.
	const connected = sockets.map(socket => new Promise<void>(resolve => socket.once('connect', resolve)));
	void Promise.all(connected).then(() => sockets.forEach(keepSending));

	return async () => {
		for (const socket of sockets) socket.close();
		return {view: 0, viewChanges: 0};
	};
});
