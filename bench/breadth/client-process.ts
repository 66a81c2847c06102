import assert from 'node:assert/strict';
import type * as Library from '../../source/chat/index.ts';
import {importBuilt, serveJob} from './library-job.ts';
import {createSentences} from './team-chat.ts';

/** The jobs for the client library. Each connects to the cluster of the working directory, as new people. */
const {connect, createIdentity, readConfig} = await importBuilt<typeof Library>('source/chat/index.js');
const cluster = readConfig('cluster.json');
const nickPrefix = `bot${process.pid}x`;
const newClient = (options: Pick<Library.ConnectOptions, 'subscribeFrom' | 'onMessages'> = {}) =>
	connect({cluster, credentials: {identity: createIdentity()}, ...options});

async function openSession(client: Library.Client, index = 0): Promise<Library.Session> {
	const session = client.session(`${nickPrefix}${index}`);
	assert.equal(await session.open(), undefined);
	return session;
}

async function comeOnline(index: number): Promise<Library.Client> {
	const client = await newClient({subscribeFrom: 'now'});
	const session = await openSession(client, index);
	// Only a few silent newcomers are listed.
	await session.submit('hello');
	client.setPresence([{nick: session.nick, rooms: ['#main', `#room${index}`]}]);
	return client;
}

function untilListed({store}: Library.Client, people: number): Promise<void> {
	return new Promise(resolve => {
		const check = () => {
			const listed = store.getSnapshot().people?.filter(({nick}) => nick.startsWith(nickPrefix));
			if (listed?.length !== people) return;
			unsubscribe();
			resolve();
		};
		const unsubscribe = store.subscribe(check);
		check();
	});
}

await serveJob({
	async submit(count) {
		const session = await openSession(await newClient());
		const texts = Array.from({length: Number(count)}, createSentences());
		return async () => {
			for (const text of texts) assert.equal((await session.submit(text)).status, 'ok');
		};
	},
	async search(text) {
		const client = await newClient();
		await client.read({limit: 1});
		return async () => assert.equal((await client.read({text}))[0]?.position, 1);
	},
	async follow() {
		const [last] = await (await newClient()).read({limit: 1});
		const {promise, resolve} = Promise.withResolvers<void>();
		const onMessages = (messages: readonly Library.ChatMessage[]) => {
			if (messages.some(({position}) => position === last!.position)) resolve();
		};
		return () => newClient({subscribeFrom: {after: 0}, onMessages}).then(() => promise);
	},
	async arrive(count) {
		const online = await Promise.all(Array.from({length: Number(count)}, (_, index) => comeOnline(index)));
		const untilAllListed = () => Promise.all(online.map(client => untilListed(client, online.length)));
		await untilAllListed();
		return async () => {
			for (let arrivals = 0; arrivals < 5; arrivals++) {
				online.push(await comeOnline(online.length));
				await untilAllListed();
			}
		};
	},
});
