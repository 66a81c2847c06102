/**
 * Writes a set's second chat: a personal one, which has been restored, and in which people talk in groups.
 */
import {writeFileSync} from 'node:fs';
import {waitUntil} from '../../cli/test-process.ts';
import {enter, Workspace} from './workspace.ts';

const post = (chat: Workspace, nick: string, ...requests: readonly object[]) =>
	chat.post(nick, requests, ['--groups']);

async function writeAndRestore(chat: Workspace): Promise<void> {
	const cluster = await chat.startCluster();
	for (const nick of ['eve', 'dan', 'bob', 'cyd']) await post(chat, nick, {text: `hello from ${nick}`});
	await post(chat, 'ann', {text: 'before the restore', room: '@bob,cyd'});
	await post(chat, 'cyd', {react: 5, emoji: 'tada'});
	await chat.run('operator', ['backup', 'backup']);
	await cluster.stop('SIGINT');
	await chat.run('operator', ['restore', 'backup', '--replace']);
}

/** Ends with a deletion, whose checkpoint takes all of this out of the journal. */
async function converseBeforeCheckpoint(chat: Workspace): Promise<void> {
	const room = '@bob,cyd';
	await post(chat, 'ann', {text: 'the code is swordfish', room}, {text: 'lunch at twelve?', room});
	await post(chat, 'bob', {replyTo: 8, text: 'fine by me'});
	await post(chat, 'ann', {edit: 8, text: 'lunch at one?'});
	await post(chat, 'cyd', {react: 8, emoji: '+1'});
	await chat.run('operator', ['revoke', 'dan']);
	await post(chat, 'ann', {delete: 7});
	await chat.untilErased('swordfish');
}

async function converseAfterCheckpoint(chat: Workspace): Promise<void> {
	await post(chat, 'bob', {text: 'who books a desk?', room: '@ann,cyd'});
	await post(chat, 'cyd', {replyTo: 13, text: 'I will'});
	await post(chat, 'bob', {edit: 13, text: 'who books a table?'});
	await post(
		chat,
		'ann',
		{react: 14, emoji: '+1'},
		{text: 'another group', room: '@bob,eve'},
		{text: 'just us two', room: '@bob'},
	);
	await post(chat, 'eve', {text: 'goodbye from eve'});
}

async function ignoreAndDraft(chat: Workspace): Promise<void> {
	const screen = await chat.openScreen('bob', /goodbye from eve/);
	await enter(screen, '/ignore eve');
	await chat.untilStored('devices/bob', /ignored\.json$/, 'eve');
	await enter(screen, '/msg ann,cynthia');
	await screen.waitUntil(/cyd is now cynthia/);
	await screen.type('half a shared thought');
	await screen.waitUntil(/half a shared thought/);
	screen.kill('SIGTERM');
	await screen.waitForExit();
	await chat.untilStored('devices/bob', /groups\.json$/, 'half a shared thought');
}

async function serveToBrowsers(chat: Workspace): Promise<void> {
	const web = chat.start('ann', ['web', '--keep-link', '--listen', '127.0.0.1:0']);
	await waitUntil(() => web.stdout.endsWith('\n'), 'the link');
	writeFileSync(chat.path('link'), (await web.stop('SIGINT')).stdout);
}

export async function writePersonalChat(checkout: string): Promise<Workspace> {
	const chat = new Workspace(checkout);
	await chat.directory.writeConfig(0);
	await writeAndRestore(chat);
	const cluster = await chat.startCluster();
	await converseBeforeCheckpoint(chat);
	await converseAfterCheckpoint(chat);
	await chat.readByIrc('ann', 'goodbye from eve');

	const lines = await chat.openScreen('cyd', /you are cyd/, ['--plain']);
	await enter(lines, '/nick cynthia');
	await lines.waitUntil(/now cynthia/);
	await enter(lines, '/msg ann,bob');
	await lines.waitUntil(/writing to ann, bob/);
	await enter(lines, 'cyd is now cynthia');
	await lines.waitUntil(/#20 /);
	await ignoreAndDraft(chat);
	await serveToBrowsers(chat);

	await chat.killCluster(cluster);
	await lines.waitUntil(/offline/);
	lines.write('queued in the outage\r/mgs\rheld in the outage\r');
	await chat.untilStored('devices/cyd', /outbox.*groups\.json$/, 'queued in the outage');
	await chat.untilStored('devices/cyd', /held-lines.*json$/, 'held in the outage');
	await lines.dispose();
	return chat;
}
