/** Writes the closed chat at the top of a set, and what its operator makes of it after the crash. */
import {cpSync, rmSync, writeFileSync} from 'node:fs';
import {enter, Workspace} from './workspace.ts';

const firstLine = (text: string) => `${text.split('\n')[0]}\n`;

/** Erases texts before anything else is written, because that empties the journals. */
async function eraseTexts(chat: Workspace): Promise<void> {
	await chat.post('carol', [{text: 'my password is hunter2'}, {text: 'buy cheap pills'}, {delete: 1}]);
	await chat.run('operator', ['redact', '2']);
	await chat.untilErased('hunter2', 'cheap pills');
}

async function converse(chat: Workspace): Promise<void> {
	await chat.post('alice', [
		{text: 'hello from alice'},
		{text: 'release day', room: '#ops', topic: true},
		{text: 'the release is at ten', room: '#ops'},
	]);
	await chat.post('bob', [{text: 'hello from bob'}, {replyTo: 6, text: 'I will be there'}]);
	await chat.post('alice', [
		{text: 'for your eyes only', room: '@bob'},
		{edit: 6, text: 'the release is at noon'},
	]);
	await chat.post('bob', [{text: 'nobody else will see it', room: '@alice'}]);
	await chat.post('carol', [
		{react: 6, emoji: '+1'},
		{text: 'grüße, 你好 🎉', notice: true},
	]);
}

/** Renames bob, and leaves a setting and two drafts on his first device. */
async function renameAndDraft(chat: Workspace): Promise<void> {
	const screen = await chat.openScreen('bob', /hello from bob/);
	await enter(screen, '/nick robert');
	await screen.waitUntil(/now robert/);
	await enter(screen, '/set theme light');
	await chat.untilStored('devices/bob', /settings\.json$/, 'light');
	await enter(screen, '/msg alice');
	await screen.waitUntil(/nobody else will see it/);
	await screen.type('half a private thought');
	screen.write('\u001b1');
	await screen.waitUntil(/hello from bob/);
	await screen.type('half a public thought');
	await screen.waitUntil(/half a public thought/);
	screen.kill('SIGTERM');
	await screen.waitForExit();
	for (const draft of ['half a private thought', 'half a public thought'])
		await chat.untilStored('devices/bob', /state\.json$/, draft);
}

export async function writeClosedChat(checkout: string): Promise<Workspace> {
	const chat = new Workspace(checkout, ['--chat', 'local']);
	const invite = async (...args: string[]) => firstLine(await chat.run('operator', ['invite', ...args]));
	await chat.directory.writeConfig(1, {tls: true, open: false});
	await chat.run('operator', ['secret']);
	const cluster = await chat.startCluster();
	await chat.run('carol', ['join'], await invite('carol'));
	await eraseTexts(chat);

	for (const nick of ['alice', 'bob']) await chat.run(nick, ['join'], await invite(nick));
	await chat.run('phone', ['join'], firstLine(await chat.run('bob', ['link'])));
	writeFileSync(chat.path('invitation'), await invite('dave', '--expires', '3650'));
	const recorder = chat.start('operator', ['record', 'recording.jsonl']);
	await chat.untilStored('.', /^recording/, '"messages"');
	await converse(chat);
	await chat.untilStored('.', /^recording/, 'grüße');
	await recorder.stop('SIGINT');
	await chat.readByIrc('alice', 'grüße');
	await renameAndDraft(chat);
	await chat.post('phone', [{text: 'bob is now robert'}, {text: 'still between us', room: '@alice'}]);
	await chat.post('carol', [{text: 'goodbye from carol'}]);
	await chat.untilStored('data', /read-marks$/, '@alice');
	await chat.run('operator', ['backup', 'backup']);

	const screen = await chat.openScreen('carol', /hello from bob/);
	await chat.killCluster(cluster);
	await enter(screen, 'typed in the outage');
	await chat.untilStored('devices/carol', /outbox.*json$/, 'typed in the outage');
	await screen.dispose();
	return chat;
}

/** Copies the crashed chat, whose own files must stay as they are. */
function copyOf(chat: Workspace, checkout: string): Workspace {
	const copy = new Workspace(checkout);
	for (const name of ['cluster.json', 'data']) cpSync(chat.path(name), copy.path(name), {recursive: true});
	return copy;
}

/** Backs up and restores the chat on a machine that has only replica 0, and makes a ticket of the result. */
export async function writeSurvivor(chat: Workspace, checkout: string): Promise<void> {
	const survivor = copyOf(chat, checkout);
	for (const name of ['replica-1', 'replica-1.used', 'replica-2', 'replica-2.used'])
		rmSync(survivor.path(`data/${name}`), {recursive: true});
	await survivor.run('operator', ['backup', chat.path('unconfirmed-backup')], '', 4);
	await survivor.run('operator', ['restore', 'data', '--replace']);
	writeFileSync(chat.path('restored-ticket'), await survivor.run('operator', ['ticket']));
}

/** Starts replica 2 on an old copy of its directory, and keeps the verdict of its peers. */
export async function writeVerdict(chat: Workspace, checkout: string): Promise<void> {
	const later = copyOf(chat, checkout);
	const cluster = await later.startCluster();
	for (const text of ['one', 'two', 'three']) await later.post('operator', [{text}]);
	await cluster.stop('SIGINT');
	rmSync(later.path('data/replica-2'), {recursive: true});
	cpSync(chat.path('data/replica-2'), later.path('data/replica-2'), {recursive: true});
	const replicas = ['0', '2'].map(id => later.start('operator', ['replica', id]));
	await later.untilStored('data/replica-2', /^outdated$/, 'peer');
	for (const replica of replicas) await replica.stop('SIGKILL');
	cpSync(later.path('data/replica-2/outdated'), chat.path('outdated'));
}
