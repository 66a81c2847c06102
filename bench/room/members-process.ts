import {resolve} from 'node:path';
import {pathToFileURL} from 'node:url';
import type {Credentials} from '../../source/chat/model/people/credentials.ts';
import {serveRooms} from './timed-room.ts';

/**
 * Invited members, who use the client library of a checkout. The arguments are that checkout and a
 * cluster.json.
 */
const [, , checkout, configPath] = process.argv;
const importFromCheckout = (path: string) => import(pathToFileURL(resolve(checkout!, path)).href);
const {connect, createIdentity, readConfig}: typeof import('../../source/chat/index.ts') =
	await importFromCheckout('dist/source/chat/index.js');
const {Client}: typeof import('../../source/chat/client/client.ts') = await importFromCheckout(
	'dist/source/chat/client/client.js',
);
const {invitationHashOf, newWord}: typeof import('../../source/chat/model/protocol/identity.ts') =
	await importFromCheckout('dist/source/chat/model/protocol/identity.js');
const {readCredentials}: typeof import('../credentials.ts') =
	await importFromCheckout('bench/credentials.ts');

const cluster = readConfig(configPath!);
const operator = new Client({cluster, credentials: await readCredentials(configPath!)});
const members = new Map<string, Credentials>();

function check(failure: object | undefined): void {
	if (failure) throw new Error(`a request has failed: ${JSON.stringify(failure)}`);
}

async function invite(nick: string): Promise<Credentials> {
	const invitation = newWord();
	const terms = {access: 'write', validForMs: 86_400_000, inviter: 'admin'} as const;
	check(
		await operator.administer({type: 'invite', invitation: invitationHashOf(invitation), ...terms}, nick),
	);
	return {identity: createIdentity(), invitation};
}

serveRooms(async (index, onText) => {
	const nick = `member${index}`;
	const credentials = members.get(nick) ?? (await invite(nick));
	members.set(nick, credentials);
	const client = await connect({
		cluster,
		credentials,
		subscribeFrom: 'now',
		onMessages(messages) {
			for (const {text} of messages) onText(text);
		},
	});
	const session = client.session(nick);
	check(await session.open());
	return {
		write: text =>
			session.submit(text, {room: '#team'}).then(result => result.status === 'ok' || check(result)),
		leave: () => client.close(),
	};
});
